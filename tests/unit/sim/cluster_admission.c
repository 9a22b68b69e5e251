/* Simulated members join, and restart without a leader, and none serves from too old a state. */
#include "sim/lib/cluster.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void members_join_and_serve_without_a_leader(void **state)
{
    struct cluster_result sum = {0};
    (void)state;
    for (uint64_t seed = 200; seed < 208; seed++) {
        struct cluster_result r;
        cluster_run(&(struct cluster_options){.seed = seed, .seconds = 20}, &r);
        assert_string_equal(r.text, "");
        sum.changes += r.changes;
        sum.local_servers += r.local_servers;
    }
    assert_true(sum.changes > 0 && sum.local_servers > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(members_join_and_serve_without_a_leader)};
    return cmocka_run_group_tests_name("sim/cluster_admission", tests, NULL, NULL);
}
