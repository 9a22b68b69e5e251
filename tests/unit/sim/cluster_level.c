/* Simulated clusters go through upgrades, downgrades and raises, and nothing goes wrong. */
#include "sim/lib/cluster.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void every_step_of_an_upgrade_happens(void **state)
{
    struct cluster_result sum = {0};
    (void)state;
    for (uint64_t seed = 100; seed < 112; seed++) {
        struct cluster_result r;
        cluster_run(&(struct cluster_options){.seed = seed, .seconds = 20, .mixed_levels = true},
                    &r);
        assert_string_equal(r.text, "");
        sum.upgrades += r.upgrades;
        sum.downgrades += r.downgrades;
        sum.raises += r.raises;
        sum.not_capable += r.not_capable;
        sum.newer_entries += r.newer_entries;
        sum.shut_out += r.shut_out;
    }
    assert_true(sum.upgrades > 0 && sum.downgrades > 0 && sum.raises > 0);
    assert_true(sum.not_capable > 0 && sum.newer_entries > 0 && sum.shut_out > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_step_of_an_upgrade_happens)};
    return cmocka_run_group_tests_name("sim/cluster_level", tests, NULL, NULL);
}
