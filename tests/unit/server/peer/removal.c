/* A report of removal stops a member only if nobody contradicts it, and with status 0 only if it
 * was verified or a majority agrees. */
#include "server/peer/removal.h"

#include "server/peer/identity.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SECOND (LAB_FIRST + 1)
#define THIRD  (LAB_FIRST + 2)

static struct lab lab;

static bool is_settled(struct lab *l)
{
    for (size_t i = 0; i < LAB_SIDES; i++)
        if (state_members(member_state(l->sides[i].member))->n < LAB_SIDES ||
            !identity_has_known_leader(l->sides[i].peers))
            return false;
    return lab_all_connected(l);
}

static struct side *in_a_cluster(void)
{
    lab_open(&lab);
    for (size_t i = 0; i < LAB_SIDES; i++)
        lab_start(&lab, i);
    lab_until(&lab, is_settled);
    return &lab.sides[0];
}

static bool is_alone(struct lab *l)
{
    const struct peers *p = l->sides[0].peers;
    return !identity_has_known_leader(p) && !peers_is_connected(p, SECOND) &&
           !peers_is_connected(p, THIRD);
}

static struct side *alone(void)
{
    struct side *s = in_a_cluster();
    lab_stop(&lab, 1);
    lab_stop(&lab, 2);
    lab_until(&lab, is_alone);
    return s;
}

static void report_twice(struct side *s, uint64_t from, bool verified)
{
    removal_reported(s->peers, from, verified, "removed");
    assert_int_equal(s->removed + s->stopped, 0);
    lab_skip_ms(&lab, REMOVAL_WAIT_MS);
    removal_reported(s->peers, from, verified, "removed");
}

static void expect(struct side *s, unsigned removed, unsigned stopped)
{
    assert_int_equal(s->removed, removed);
    assert_int_equal(s->stopped, stopped);
    lab_close(&lab);
}

static void a_contradicted_report_is_ignored(void **state)
{
    (void)state;
    struct side *s = in_a_cluster();
    report_twice(s, SECOND, true);
    expect(s, 0, 0);
}

static void a_strangers_report_is_ignored(void **state)
{
    (void)state;
    struct side *s = alone();
    report_twice(s, 0x99, true);
    expect(s, 0, 0);
}

static void a_single_report_must_be_verified_for_status_0(void **state)
{
    (void)state;
    for (unsigned verified = 0; verified < 2; verified++) {
        struct side *s = alone();
        report_twice(s, SECOND, verified);
        expect(s, verified, !verified);
    }
}

static void a_majority_is_believed(void **state)
{
    (void)state;
    struct side *s = alone();
    removal_reported(s->peers, SECOND, false, "removed");
    assert_int_equal(s->removed, 0);
    removal_reported(s->peers, THIRD, false, "removed");
    expect(s, 1, 0);
}

static void a_recovered_cluster_stops_a_member_that_has_a_leader(void **state)
{
    (void)state;
    for (unsigned verified = 0; verified < 2; verified++) {
        struct side *s = in_a_cluster();
        removal_reported(s->peers, SECOND, verified, "gone on " REMOVAL_BY_RECOVERY);
        expect(s, verified, !verified);
    }
}

/* Without a turn of the loop no election starts, as on a learner. */
static void a_silent_leader_does_not_count(void **state)
{
    (void)state;
    in_a_cluster();
    const struct side *follower = &lab.sides[lab_leader(&lab) == 0];
    lab_skip_ms(&lab, IDENTITY_LEADER_SILENT_MS);
    assert_int_not_equal(consensus_leader(member_consensus(follower->member)), 0);
    assert_false(identity_has_known_leader(follower->peers));
    lab_close(&lab);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_contradicted_report_is_ignored),
        cmocka_unit_test(a_strangers_report_is_ignored),
        cmocka_unit_test(a_single_report_must_be_verified_for_status_0),
        cmocka_unit_test(a_majority_is_believed),
        cmocka_unit_test(a_recovered_cluster_stops_a_member_that_has_a_leader),
        cmocka_unit_test(a_silent_leader_does_not_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
