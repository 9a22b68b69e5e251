/* The simulated clients reach their limits, and the members refuse what the model refuses. */
#include "sim/lib/cluster.h"
#include "sim/lib/world.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void limits_refuse_writes_on_one_member(void **state)
{
    uint64_t limited = 0;
    (void)state;
    for (uint64_t seed = 2; seed < 200 && limited < 20; seed += 2) {
        struct world_result r;
        world_run(&(struct world_options){.seed = seed, .ops = 3000, .crashes = 5}, &r);
        assert_string_equal(r.text, "");
        limited += r.limited;
    }
    assert_true(limited >= 20);
}

static void limits_refuse_writes_in_a_cluster(void **state)
{
    uint64_t limited = 0;
    (void)state;
    for (uint64_t seed = 1; seed < 50 && limited < 20; seed++) {
        struct cluster_result r;
        cluster_run(&(struct cluster_options){.seed = seed, .seconds = 20, .limits = true}, &r);
        assert_string_equal(r.text, "");
        limited += r.limited;
    }
    assert_true(limited >= 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(limits_refuse_writes_on_one_member),
        cmocka_unit_test(limits_refuse_writes_in_a_cluster),
    };
    return cmocka_run_group_tests_name("sim/limits_model", tests, NULL, NULL);
}
