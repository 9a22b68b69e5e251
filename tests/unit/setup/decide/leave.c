/* The decision of `moat leave` agrees with the conditions of release 0.5.0 for all facts. */
#include "setup/decide/leave.h"

#include "facts.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define VOTER_COUNTS 5u
#define COMBINATIONS (DIR_COMBINATIONS * 4 * 4 * VOTER_COUNTS * VOTER_COUNTS * 8)

static bool take_facts(unsigned counter, struct leave_facts *f)
{
    *f = (struct leave_facts){take_dir(&counter)};
    f->listing = take(&counter, 4);
    f->location = take(&counter, 4);
    f->other_voters = take(&counter, VOTER_COUNTS);
    f->other_voters_up = take(&counter, VOTER_COUNTS);
    f->holds_ca = take(&counter, 2);
    f->has_lost_address = take(&counter, 2);
    f->knows_no_other_member = take(&counter, 2);
    return is_written_by_a_release(&f->dir) && f->dir.progress != PLAN_NONE &&
           f->other_voters_up <= f->other_voters;
}

static struct leave_decision released_cluster_check(const struct leave_facts *f)
{
    struct leave_decision d = {.ends_cluster =
                                   !f->dir.is_join && f->dir.progress < PLAN_CONFIGURED};
    if (!is_startable(&f->dir))
        return d;
    if (f->location == RUNS_ELSEWHERE || f->location == RUNS_UNCLEAR) {
        d.objection = f->location == RUNS_UNCLEAR ? LEAVE_LOCATION_UNCLEAR : LEAVE_NO_OBJECTION;
        d.only_local = d.ends_cluster = true;
        return d;
    }
    if (f->listing == LEAVE_LISTED) {
        d.ends_cluster = f->other_voters == 0;
        d.removes_member = f->other_voters_up > f->other_voters / 2;
        if (!d.removes_member)
            d.objection = f->other_voters == 0 ? LEAVE_LAST_VOTER : LEAVE_LOSES_QUORUM;
        else if (f->location == RUNS_UNSEEN && has_joined(&f->dir) && f->has_lost_address)
            d.objection = LEAVE_ADDRESS_LOST;
        return d;
    }
    const bool never_ran = f->dir.is_join && f->dir.progress == PLAN_CONFIGURED && !f->dir.has_data;
    if (never_ran || f->listing == LEAVE_REMOVED)
        return d;
    d.objection = f->listing == LEAVE_NAME_REUSED ? LEAVE_OTHER_MEMBER : LEAVE_NO_QUORUM;
    d.ends_cluster = f->listing != LEAVE_NAME_REUSED && f->knows_no_other_member;
    return d;
}

static void leave_decides_as_released(void **state)
{
    (void)state;
    struct leave_facts f;
    for (unsigned i = 0; i < COMBINATIONS; i++) {
        if (!take_facts(i, &f))
            continue;
        struct leave_decision want = released_cluster_check(&f);
        if (want.objection == LEAVE_NO_OBJECTION && f.holds_ca && !want.ends_cluster)
            want.objection = LEAVE_HOLDS_CA;
        const struct leave_decision got = leave_decide(&f);
        if (got.objection != want.objection || got.removes_member != want.removes_member ||
            got.only_local != want.only_local || got.ends_cluster != want.ends_cluster)
            fail_msg("combination %u: objection %d, expected %d", i, got.objection, want.objection);
    }
}

static void a_removal_keeps_the_quorum_and_never_comes_from_a_copy(void **state)
{
    (void)state;
    struct leave_facts f;
    unsigned removals = 0;
    for (unsigned i = 0; i < COMBINATIONS; i++) {
        if (!take_facts(i, &f) || !leave_decide(&f).removes_member)
            continue;
        removals++;
        assert_true(2 * f.other_voters_up > f.other_voters);
        assert_true(f.location == RUNS_HERE || f.location == RUNS_UNSEEN);
    }
    assert_true(removals > 0);
}

static void outbound_members_only_add_objections(void **state)
{
    (void)state;
    struct leave_facts f;
    unsigned unseen = 0;
    for (unsigned i = 0; i < COMBINATIONS; i++) {
        if (!take_facts(i, &f) || !leave_decide(&f).removes_member)
            continue;
        struct leave_facts centre = f;
        centre.is_last_reachable = true;
        assert_int_equal(leave_decide(&centre).objection, LEAVE_LAST_REACHABLE);
        assert_true(leave_decide(&centre).removes_member);
        centre.links_others = true;
        assert_int_equal(leave_decide(&centre).objection, LEAVE_LINKS_OTHERS);
        assert_false(leave_decide(&centre).removes_member);

        struct leave_facts leaf = f;
        leaf.is_outbound = true;
        const bool may_be_copy = f.location == RUNS_UNSEEN && has_joined(&f.dir);
        unseen += may_be_copy;
        assert_int_equal(leave_decide(&leaf).objection,
                         may_be_copy ? LEAVE_OUTBOUND_UNSEEN : leave_decide(&f).objection);
    }
    assert_true(unseen > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(leave_decides_as_released),
        cmocka_unit_test(a_removal_keeps_the_quorum_and_never_comes_from_a_copy),
        cmocka_unit_test(outbound_members_only_add_objections),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
