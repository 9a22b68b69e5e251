/* Reads among several voters: the same seed gives the same, and what is confirmed is right. */
#include "sim/lib/rounds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void rounds_confirm_refuse_and_hold(void **state)
{
    (void)state;
    uint64_t reads = 0;
    uint64_t refused = 0;
    uint64_t elections = 0;
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct rounds_result r;
        struct rounds_result again;
        rounds_run(seed, 2000, &r);
        rounds_run(seed, 2000, &again);
        assert_false(r.failed);
        assert_true(r.trace == again.trace);
        reads += r.reads;
        refused += r.refused;
        elections += r.elections;
    }
    assert_true(reads > 1000 && refused > 100 && elections > 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rounds_confirm_refuse_and_hold),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
