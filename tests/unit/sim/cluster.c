/* A seed decides everything that happens to several members, and much does; and what they do wrong
 * is noticed. */
#include "sim/lib/cluster.h"

#include "sim/lib/equal.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void one_seed_is_one_history(void **state)
{
    (void)state;
    struct cluster_result first;
    struct cluster_result again;
    struct cluster_result other;
    cluster_run(&(struct cluster_options){.seed = 1, .seconds = 6}, &first);
    cluster_run(&(struct cluster_options){.seed = 1, .seconds = 6}, &again);
    cluster_run(&(struct cluster_options){.seed = 2, .seconds = 6}, &other);
    assert_string_equal(first.text, "");
    assert_false(first.failed || again.failed || other.failed);
    assert_true(first.trace == again.trace);
    assert_true(first.trace != other.trace);
    assert_int_equal(first.messages, again.messages);
    assert_int_equal(first.sim_ns, again.sim_ns);
}

static bool has_rare_events(const struct cluster_result *sum)
{
    return sum->forced > 0 && sum->broken_installs > 5 && sum->restores > 0 && sum->stranded > 10 &&
           sum->pauses > 5 && sum->power_losses_ahead > 5;
}

/* Every change to the protocol changes what a seed does, so rare events get further seeds. */
static void much_happens(void **state)
{
    (void)state;
    struct cluster_result sum = {0};
    for (uint64_t seed = 20; seed < 36 || (seed < 100 && !has_rare_events(&sum)); seed++) {
        struct cluster_result r;
        cluster_run(&(struct cluster_options){.seed = seed, .seconds = 20}, &r);
        assert_string_equal(r.text, "");
        assert_true(r.members > 0 && r.acknowledged > 0 && r.reads > 0 && r.elections > 0);
        sum.crashes += r.crashes;
        sum.cuts += r.cuts;
        sum.pauses += r.pauses;
        sum.disk_errors += r.disk_errors;
        sum.full_disks += r.full_disks;
        sum.bad_links += r.bad_links;
        sum.slow_disks += r.slow_disks;
        sum.power_losses_ahead += r.power_losses_ahead;
        sum.snapshots += r.snapshots;
        sum.broken_installs += r.broken_installs;
        sum.restores += r.restores;
        sum.stranded += r.stranded;
        sum.changes += r.changes;
        sum.left += r.left;
        sum.forced += r.forced;
        sum.renewals += r.renewals;
        sum.v2_expired += r.v2_expired;
        sum.watched += r.watched;
    }
    assert_true(sum.crashes > 30 && sum.cuts > 10);
    assert_true(sum.disk_errors > 5 && sum.full_disks > 5 && sum.snapshots > 20);
    assert_true(sum.bad_links > 20 && sum.slow_disks > 20);
    assert_true(sum.changes > 20 && sum.left > 5);
    assert_true(has_rare_events(&sum));
    assert_true(sum.renewals > 100 && sum.watched > 1000 && sum.v2_expired > 100);
}

/* A check that is excused too often finds nothing. */
static void the_checks_of_leases_and_moves_apply_often(void **state)
{
    (void)state;
    struct cluster_result sum = {0};
    for (uint64_t seed = 1; seed <= 24; seed++) {
        struct cluster_result r;
        cluster_run(
            &(struct cluster_options){.seed = seed, .seconds = 8, .mixed_levels = seed % 4 == 0},
            &r);
        assert_string_equal(r.text, "");
        sum.direct_renewals += r.direct_renewals;
        sum.timely_renewals += r.timely_renewals;
        sum.older_renewals += r.older_renewals;
        sum.handed_over += r.handed_over;
        sum.graces += r.graces;
        sum.overdue_leases += r.overdue_leases;
        sum.equal_idle += r.equal_idle;
        sum.equal_loaded += r.equal_loaded;
        sum.to_protocol_3 += r.to_protocol_3;
    }
    assert_true(sum.direct_renewals > 100 && sum.timely_renewals > 100 && sum.older_renewals > 20);
    assert_true(sum.handed_over > 100 && sum.graces > 20 && sum.overdue_leases > 50);
    assert_int_equal(sum.equal_idle + sum.equal_loaded, 24);
    assert_true(sum.equal_idle >= 2 && sum.equal_loaded >= 12);
    assert_true(sum.to_protocol_3 > 1000);
}

static void equally_slow_disks_and_loaded_links_cause_no_move(void **state)
{
    (void)state;
    struct odds odds = odds_defaults;
    struct cluster_result r = {0};
    odds.equal_slow_disk_ppm = odds.equal_slow_link_ppm = odds.equal_load_ppm = 1000000;
    odds.equal_distant_ppm = odds.equal_mixed_ppm = 0;
    for (uint64_t seed = 1; seed <= 30; seed++) {
        equal_run(&(struct cluster_options){.seed = seed, .odds = &odds}, &r);
        assert_string_equal(r.text, "");
    }
    assert_int_equal(r.equal_loaded, 30);
}

/* Consensus rests on what is said to be on disk. */
static void disks_that_lie_are_noticed(void **state)
{
    (void)state;
    struct cluster_result r = {0};
    for (uint64_t seed = 1; seed < 40 && !r.failed; seed++)
        cluster_run(&(struct cluster_options){.seed = seed, .seconds = 20, .lies = 300000}, &r);
    assert_true(r.failed);
    assert_string_not_equal(r.text, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_seed_is_one_history),
        cmocka_unit_test(much_happens),
        cmocka_unit_test(the_checks_of_leases_and_moves_apply_often),
        cmocka_unit_test(equally_slow_disks_and_loaded_links_cause_no_move),
        cmocka_unit_test(disks_that_lie_are_noticed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
