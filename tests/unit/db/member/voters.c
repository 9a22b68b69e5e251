/* Who votes is who the state says. */
#include "lab.h"

#include "db/state/members.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void a_voter_that_is_added_is_needed_until_a_forced_start(void **state)
{
    (void)state;
    struct lab l;
    struct asker a;
    lab_open(&l);
    assert_int_equal(consensus_quorum(l.node.consensus).needed, 1);
    lab_add_voter(&l);
    assert_int_equal(consensus_quorum(l.node.consensus).needed, 2);
    lab_restart(&l, false);
    assert_int_equal(consensus_quorum(l.node.consensus).needed, 2);
    assert_int_equal(state_members(l.node.state)->n, 2);
    lab_restart(&l, true);
    assert_int_equal(consensus_quorum(l.node.consensus).needed, 1);
    assert_int_equal(state_members(l.node.state)->n, 1);
    assert_true(slice_eq(members_find(state_members(l.node.state), NODE_ID)->peer_urls[0],
                         SLICE_LIT(NODE_URL)));
    assert_true(lab_put(&l, &a, "k", 1));
    lab_run(&l);
    assert_int_equal(a.error, ETCD_OK);
    lab_close(&l);
}

static void ask_change(struct lab *l, struct asker *a, uint32_t field, bool learner)
{
    struct slice own = SLICE_LIT(NODE_URL);
    struct slice url = SLICE_LIT("http://127.0.0.1:7");
    struct pb_member self = {.id = NODE_ID, .peer_urls = &own, .peer_urls_n = 1};
    struct pb_member member = {.id = 7, .peer_urls = &url, .peer_urls_n = 1, .is_learner = learner};
    const struct pb_member_change_request r = {&self, &member, 1};
    assert_true(lab_ask(l, a, field, &wire_member_change_request, &r));
}

static enum etcd_error change(struct lab *l, uint32_t field)
{
    struct asker a;
    ask_change(l, &a, field, true);
    while (a.told == 0)
        lab_turn(l);
    return a.error;
}

/* The removal is in the log when the addition is applied. */
static void a_voter_that_is_removed_at_once_is_never_needed(void **state)
{
    (void)state;
    struct lab l;
    struct asker added;
    struct asker removed;
    lab_open(&l);
    ask_change(&l, &added, RAFT_REQUEST_MEMBER_ADD, false);
    (void)node_turn(&l.node);
    ask_change(&l, &removed, RAFT_REQUEST_MEMBER_REMOVE, false);
    (void)node_turn(&l.node);
    lab_run(&l);
    assert_true(added.told == 1 && added.error == ETCD_OK);
    assert_true(removed.told == 1 && removed.error == ETCD_OK);
    assert_int_equal(consensus_quorum(l.node.consensus).needed, 1);
    lab_close(&l);
}

/* The state forgets a member first, and consensus follows: until then it counts. */
static void a_removed_member_leaves_once_consensus_has_followed(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l);
    assert_int_equal(change(&l, RAFT_REQUEST_MEMBER_ADD), ETCD_OK);
    lab_run(&l);
    assert_true(consensus_has_server(l.node.consensus, 7));
    uint64_t version = member_peers_version(l.node.member);
    assert_int_equal(change(&l, RAFT_REQUEST_MEMBER_REMOVE), ETCD_OK);
    assert_true(members_was_removed(state_members(l.node.state), 7));
    assert_false(member_has_left(l.node.member, 7));
    lab_run(&l);
    assert_true(member_has_left(l.node.member, 7));
    assert_false(member_has_left(l.node.member, NODE_ID));
    assert_int_not_equal(member_peers_version(l.node.member), version);
    assert_int_equal(change(&l, RAFT_REQUEST_MEMBER_ADD), ETCD_MEMBER_NOT_FOUND); /* not this ID */
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_voter_that_is_added_is_needed_until_a_forced_start),
        cmocka_unit_test(a_removed_member_leaves_once_consensus_has_followed),
        cmocka_unit_test(a_voter_that_is_removed_at_once_is_never_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
