/* The level is raised only when every member supports it, and newer entries wait for the raise. */
#include "db/member/level.h"

#include "group.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct member *member_of(struct group *g, size_t i)
{
    return g->m[i].node.member;
}

static void assert_level(struct group *g, unsigned level)
{
    group_pass_ms(g, 500);
    for (size_t i = 0; i < GROUP_N; i++)
        assert_int_equal(state_level(g->m[i].node.state), level);
}

static void on_done(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct asker *a = CONTAINER_OF(p, struct asker, proposal);
    (void)why;
    a->told++;
    a->error = reply->error;
    buf_fini(&reply->body);
}

static const struct member_proposal_ops ops = {.done = on_done};

static enum etcd_error outcome(struct group *g, const struct asker *a)
{
    group_pass_ms(g, 500);
    assert_int_equal(a->told, 1);
    return a->error;
}

static enum etcd_error raise_through(struct group *g, size_t i)
{
    struct asker a = {.proposal.ops = &ops};
    (void)member_raise_level(member_of(g, i), &a.proposal, LEVEL_NEWEST, (struct slice){0});
    return outcome(g, &a);
}

static enum etcd_error propose_newest_kind(struct group *g, size_t i)
{
    struct asker a = {.proposal.ops = &ops};
    (void)member_propose(member_of(g, i), &a.proposal,
                         &(struct member_request){.field = RAFT_REQUEST_DOWNGRADE_VERSION_TEST});
    return outcome(g, &a);
}

static void restart_with(struct group *g, size_t i, unsigned level)
{
    g->links[i].level_max = level;
    group_restart(g, i);
    group_lead(g, 0);
}

static void a_newer_entry_stays_out_of_the_log_until_the_raise(void **state)
{
    struct group g;
    (void)state;
    group_open(&g);
    group_lead(&g, 0);
    uint64_t committed = consensus_committed(g.m[0].node.consensus);
    assert_int_equal(propose_newest_kind(&g, 0), ETCD_NOT_CAPABLE);
    assert_int_equal(propose_newest_kind(&g, 1), ETCD_NOT_CAPABLE);
    assert_int_equal(consensus_committed(g.m[0].node.consensus), committed);
    assert_int_equal(raise_through(&g, 1), ETCD_OK);
    assert_level(&g, LEVEL_NEWEST);
    assert_int_equal(propose_newest_kind(&g, 2), ETCD_OK);
    (void)group_revision(&g);
    group_close(&g);
}

static void an_old_or_absent_member_blocks_the_raise_and_is_named(void **state)
{
    struct group g;
    struct err err = {0};
    (void)state;
    group_open(&g);
    restart_with(&g, 2, LEVEL_BASE);
    assert_int_equal(raise_through(&g, 0), ETCD_NOT_CAPABLE);
    assert_int_equal(member_check_raise(member_of(&g, 0), LEVEL_NEWEST, &err), RC_VERSION);
    assert_non_null(strstr(err.text, "member 72 supports only level 3"));
    restart_with(&g, 2, LEVEL_NEWEST);
    member_connected(member_of(&g, 0), GROUP_FIRST + 2, false);
    assert_int_equal(raise_through(&g, 1), ETCD_NOT_CAPABLE); /* only the leader misses it */
    err = (struct err){0};
    assert_int_equal(member_check_raise(member_of(&g, 0), LEVEL_NEWEST, &err), RC_AGAIN);
    assert_non_null(strstr(err.text, "member 72 is not connected"));
    assert_level(&g, LEVEL_BASE);
    group_close(&g);
}

/* Member 1 knows member 2 only through the leader's reports. */
static void a_follower_leaves_a_member_without_a_link_for_the_leader_to_check(void **state)
{
    (void)state;
    for (unsigned level = LEVEL_NEWEST - 1; level <= LEVEL_NEWEST; level++) {
        struct group g;
        group_open(&g);
        g.protocol = MEMBER_PROTOCOL_LEASES;
        for (size_t i = 0; i < GROUP_N; i++) {
            group_connect(&g, i, false);
            group_connect(&g, i, true);
        }
        group_lead(&g, 0);
        restart_with(&g, 2, level);
        g.up[1][2] = g.up[2][1] = false;
        member_connected(member_of(&g, 1), GROUP_FIRST + 2, false);
        member_connected(member_of(&g, 2), GROUP_FIRST + 1, false);
        group_pass_ms(&g, 15000);
        assert_int_equal(raise_through(&g, 1), level == LEVEL_NEWEST ? ETCD_OK : ETCD_NOT_CAPABLE);
        group_close(&g);
    }
}

static void a_follower_that_missed_the_raise_catches_up(void **state)
{
    struct group g;
    (void)state;
    group_open(&g);
    group_lead(&g, 0);
    g.silent[0][2] = true;
    assert_int_equal(raise_through(&g, 0), ETCD_OK);
    group_connect(&g, 2, false);
    g.silent[0][2] = false;
    assert_int_equal(propose_newest_kind(&g, 0), ETCD_OK);
    assert_int_equal(state_level(g.m[2].node.state), LEVEL_BASE);
    group_connect(&g, 2, true);
    assert_level(&g, LEVEL_NEWEST);
    group_close(&g);
}

static void a_new_cluster_is_raised_when_its_last_founder_connects(void **state)
{
    struct group g;
    (void)state;
    group_found(&g, (unsigned[]){LEVEL_NEWEST, LEVEL_NEWEST, LEVEL_NEWEST});
    group_connect(&g, 0, true);
    group_connect(&g, 2, false);
    (void)group_elect(&g, 0, GROUP_N);
    assert_level(&g, LEVEL_BASE);
    group_restart(&g, 0);
    group_restart(&g, 1);
    group_lead(&g, 0);
    assert_level(&g, LEVEL_NEWEST);
    group_close(&g);
}

static void upgrading_an_old_founder_does_not_raise_the_level(void **state)
{
    struct group g;
    (void)state;
    group_found(&g, (unsigned[]){LEVEL_NEWEST, LEVEL_NEWEST, LEVEL_BASE});
    group_connect(&g, 0, true);
    group_connect(&g, 1, true);
    group_lead(&g, 0);
    restart_with(&g, 2, LEVEL_NEWEST);
    assert_level(&g, LEVEL_BASE);
    assert_int_equal(raise_through(&g, 2), ETCD_OK);
    assert_level(&g, LEVEL_NEWEST);
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_newer_entry_stays_out_of_the_log_until_the_raise),
        cmocka_unit_test(an_old_or_absent_member_blocks_the_raise_and_is_named),
        cmocka_unit_test(a_follower_leaves_a_member_without_a_link_for_the_leader_to_check),
        cmocka_unit_test(a_follower_that_missed_the_raise_catches_up),
        cmocka_unit_test(a_new_cluster_is_raised_when_its_last_founder_connects),
        cmocka_unit_test(upgrading_an_old_founder_does_not_raise_the_level),
    };
    return cmocka_run_group_tests_name("member/level", tests, NULL, NULL);
}
