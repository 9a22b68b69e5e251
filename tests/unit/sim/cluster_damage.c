/* Simulated members repair every kind of damage, and all invariants of the cluster hold. */
#include "sim/lib/cluster.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void every_kind_of_damage_occurs_and_is_repaired(void **state)
{
    unsigned kinds = 0;
    bool all = false;
    struct cluster_result sum = {0};
    (void)state;
    for (uint64_t seed = 1; seed <= 200 && !all; seed++) {
        struct cluster_result r;
        cluster_run(&(struct cluster_options){.seed = seed, .seconds = 15, .damage = DAMAGE_ALL},
                    &r);
        assert_string_equal(r.text, "");
        for (unsigned kind = 0; kind < DAMAGE_KINDS; kind++)
            kinds |= (unsigned)(r.damages[kind] > 0) << kind;
        sum.rebuilds += r.rebuilds;
        sum.repairs += r.repairs;
        sum.damaged_leaders += r.damaged_leaders;
        all = kinds == DAMAGE_ALL && sum.repairs > 0 && sum.rebuilds > 0 && sum.damaged_leaders > 0;
    }
    assert_true(all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_kind_of_damage_occurs_and_is_repaired)};
    return cmocka_run_group_tests_name("sim/cluster_damage", tests, NULL, NULL);
}
