/* The verdict names the worst condition, and counts the members that can be lost. */
#include "doctor/status/verdict.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct view view;

static struct view *cluster(size_t voters, size_t answering, size_t working)
{
    view = (struct view){.sampled_s = 1,
                         .voters = voters,
                         .answering = answering,
                         .voters_answering = answering,
                         .voters_working = working,
                         .unreachable = voters - answering,
                         .has_leader = working > 0};
    return &view;
}

static void assert_verdict(const struct view *v, enum verdict_level level, const char *state,
                           const char *consequence)
{
    const struct verdict got = verdict_of(v);
    assert_string_equal(got.state, state);
    assert_string_equal(got.consequence, consequence);
    assert_int_equal(got.level, level);
}

static void a_healthy_cluster_says_what_it_can_lose(void **state)
{
    (void)state;
    assert_verdict(cluster(1, 1, 1), VERDICT_GOOD, "Healthy", "Stops if 1 member fails.");
    assert_verdict(cluster(2, 2, 2), VERDICT_GOOD, "Healthy", "Stops if 1 member fails.");
    assert_verdict(cluster(3, 3, 3), VERDICT_GOOD, "Healthy", "Can lose 1 member.");
    assert_verdict(cluster(4, 4, 4), VERDICT_GOOD, "Healthy", "Can lose 1 member.");
    assert_verdict(cluster(7, 7, 7), VERDICT_GOOD, "Healthy", "Can lose 3 members.");
}

static void a_missing_member_degrades_the_cluster(void **state)
{
    (void)state;
    assert_verdict(cluster(3, 2, 2), VERDICT_WARNING, "Degraded", "1 member is unreachable.");
    assert_true(
        slice_has_prefix(slice_str(verdict_of(&view).detail), SLICE_LIT("The cluster stops")));
    assert_verdict(cluster(7, 5, 5), VERDICT_WARNING, "Degraded", "2 members are unreachable.");
    assert_true(
        slice_has_prefix(slice_str(verdict_of(&view).detail), SLICE_LIT("Can still lose 1")));
    assert_verdict(cluster(3, 3, 2), VERDICT_WARNING, "Degraded", "1 member has no leader.");
    cluster(4, 3, 3)->unreachable = 0;
    assert_verdict(&view, VERDICT_WARNING, "Degraded", "1 member has not started.");
    cluster(3, 3, 3)->unreachable = 1; /* a learner */
    assert_verdict(&view, VERDICT_WARNING, "Degraded", "1 member is unreachable.");
}

static void missing_links_reduce_what_the_cluster_can_lose(void **state)
{
    (void)state;
    cluster(3, 3, 3)->network.fatal_loss = 1;
    assert_verdict(&view, VERDICT_GOOD, "Healthy", "Has a single point of failure.");
    cluster(5, 5, 5)->network.fatal_loss = 2;
    assert_verdict(&view, VERDICT_GOOD, "Healthy", "Can lose 1 member.");
    cluster(3, 3, 3)->members_n = 1;
    view.members[0].outbound = true; /* and its links are not known yet */
    assert_verdict(&view, VERDICT_GOOD, "Healthy", "Serves requests.");
    cluster(5, 4, 4)->network.fatal_loss = 1;
    assert_non_null(strstr(verdict_of(&view).detail, "now has a single point of failure"));
}

static void a_leader_behind_a_firewall_is_not_a_lost_quorum(void **state)
{
    (void)state;
    assert_verdict(cluster(3, 1, 1), VERDICT_WARNING, "Degraded", "2 members are unreachable.");
}

static void failures_are_told_apart(void **state)
{
    (void)state;
    assert_verdict(cluster(3, 1, 0), VERDICT_BAD, "No quorum", "Writes fail.");
    assert_verdict(cluster(3, 2, 0), VERDICT_BAD, "No leader", "Writes fail.");
    assert_verdict(cluster(3, 0, 0), VERDICT_BAD, "Unreachable", "No member answers.");
    cluster(3, 3, 3)->no_space = true;
    assert_verdict(&view, VERDICT_BAD, "Out of space", "Writes fail.");
    view.corrupt = true;
    assert_verdict(&view, VERDICT_BAD, "Data corrupt", "Writes fail.");
    view.sampled_s = 0;
    assert_verdict(&view, VERDICT_UNKNOWN, "Connecting", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_healthy_cluster_says_what_it_can_lose),
        cmocka_unit_test(a_missing_member_degrades_the_cluster),
        cmocka_unit_test(missing_links_reduce_what_the_cluster_can_lose),
        cmocka_unit_test(a_leader_behind_a_firewall_is_not_a_lost_quorum),
        cmocka_unit_test(failures_are_told_apart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
