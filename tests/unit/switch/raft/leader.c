/* The interim member as the leader. An entry is written as {term, index}. */
#include "lab.h"

#define PUT                                                                                        \
    {                                                                                              \
        .data = SLICE_INIT("put")                                                                  \
    }
#define READ                                                                                       \
    {                                                                                              \
        .data = SLICE_INIT("8 bytes.")                                                             \
    }
#define REMOVE                                                                                     \
    {                                                                                              \
        .type = RAFTPB_ENTRY_CONF_CHANGE, .data = SLICE_INIT("\x10\x01\x18\x03")                   \
    }

static void elect(struct etcd_peer *p)
{
    uint64_t term = status(p).term + 1;
    p->peers_run_moat = true;
    pass(p, 2 * ELECTION);
    GIVE(p, PRE_VOTE_RESP, 2, term);
    GIVE(p, VOTE_RESP, 2, term);
    assert_int_equal(status(p).leader, 1);
}

/* Lead in term 2, with entry 2 committed by member 2 and applied. */
static void establish(struct etcd_peer *p)
{
    elect(p);
    GIVE(p, APP_RESP, 2, 2, .index = 2);
    interim_applied(p->raft, 2, NULL);
}

static uint64_t last(const struct etcd_peer *p)
{
    return etcd_wal_last_index(p->wal);
}

/* Let time pass while member 2 responds. Return the number of ticks with a transfer. */
static unsigned keep_leading(struct etcd_peer *p, unsigned ticks)
{
    unsigned paused = 0;
    while (ticks-- > 0) {
        pass(p, 1);
        OFFER(p, HEARTBEAT_RESP, 2, 2);
        paused += status(p).transferee != 0;
    }
    return paused;
}

static void test_a_sole_voter_leads_at_once(void **state)
{
    struct etcd_peer *p = *state;
    interim_applied(p->raft, 1, &(struct raftpb_conf_state){{1}, 1});
    interim_read(p->raft, 1);
    etcd_peer_settle(p);
    assert_int_equal(status(p).commit, 2);
    assert_int_equal(p->read_index, 2);
}

static void test_only_an_entry_of_this_term_on_a_quorum_of_voters_commits(void **state)
{
    struct etcd_peer *p = *state;
    GIVE(p, APP, 2, 1, .log_term = 1, .index = 1, ENTRIES({1, 2}));
    elect(p);
    GIVE(p, APP_RESP, 2, 2, .index = 2);
    GIVE(p, APP_RESP, 4, 2, .index = 3);
    GIVE(p, APP_RESP, 3, 2, .index = 99);
    assert_int_equal(status(p).commit, 1);
    GIVE(p, APP_RESP, 2, 2, .index = 3);
    assert_int_equal(sent(p, RAFTPB_APP, 2).commit, 3);
    pass(p, 1);
    assert_int_equal(sent(p, RAFTPB_HEARTBEAT, 3).commit, 0);
}

static void test_the_leader_counts_its_own_copy_when_it_is_durable(void **state)
{
    struct etcd_peer *p = *state;
    establish(p);
    OFFER(p, PROP, 2, ENTRIES(PUT));
    OFFER(p, APP_RESP, 2, 2, .index = 3);
    assert_int_equal(status(p).commit, 2);
    etcd_peer_settle(p);
    assert_int_equal(status(p).commit, 3);
}

static void test_lost_entries_are_sent_again(void **state)
{
    struct etcd_peer *p = *state;
    establish(p);
    pass(p, 2);
    GIVE(p, HEARTBEAT_RESP, 3, 2);
    assert_int_equal(sent(p, RAFTPB_APP, 3).index, 2);
    GIVE(p, APP_RESP, 3, 2, .index = 2, .reject = true, .reject_hint = 0);
    assert_int_equal(sent(p, RAFTPB_APP, 3).index, 0);
    GIVE(p, APP_RESP, 3, 2, .index = 0);
    assert_int_equal(sent(p, RAFTPB_APP, 3).entry_n, 2);
}

static void test_a_member_that_needs_a_snapshot_is_reported_once(void **state)
{
    struct etcd_peer *p = *state;
    etcd_wal_add_snapshot(p->wal, &(struct raftpb_snapshot){9, 1, p->conf});
    assert_int_equal(etcd_wal_sync(p->wal), RC_OK);
    p->applied = 9;
    etcd_peer_restart(p);
    elect(p);
    for (int i = 0; i < 2; i++) {
        GIVE(p, APP_RESP, 3, 2, .index = 9, .reject = true, .reject_hint = 1);
        assert_int_equal(p->sent_n, 0);
        interim_connected(p->raft, 3);
        assert_int_equal(sent(p, RAFTPB_APP, 3).index, 9);
    }
    assert_int_equal(p->warnings, 1);
}

static void test_messages_in_flight_and_uncommitted_entries_are_limited(void **state)
{
    struct etcd_peer *p = *state;
    establish(p);
    p->sent_n = 0;
    for (size_t i = 0; i < INTERIM_UNCOMMITTED_MAX + 5; i++) {
        interim_propose(p->raft, RAFTPB_ENTRY_NORMAL, SLICE_LIT("put"));
        interim_flush(p->raft);
    }
    assert_int_equal(count(p, RAFTPB_APP, 2), INTERIM_FLIGHTS_MAX);
    assert_int_equal(last(p), 2 + INTERIM_UNCOMMITTED_MAX);
}

static void test_bytes_in_flight_are_limited(void **state)
{
    struct etcd_peer *p = *state;
    static uint8_t data[INTERIM_FLIGHT_BYTES_MAX / 4];
    establish(p);
    for (int i = 0; i < 6; i++)
        interim_append(p->raft, slice_of(data, sizeof(data)));
    OFFER(p, HEARTBEAT_RESP, 2, 2);
    assert_int_equal(count(p, RAFTPB_APP, 2), 4);
    OFFER(p, APP_RESP, 2, 2, .index = 3);
    assert_int_equal(count(p, RAFTPB_APP, 2), 1);
}

static void test_the_leader_steps_down_without_a_quorum(void **state)
{
    struct etcd_peer *p = *state;
    establish(p);
    keep_leading(p, 10 * ELECTION);
    pass(p, ELECTION);
    GIVE(p, HEARTBEAT_RESP, 4, 2);
    assert_int_equal(status(p).leader, 1);
    pass(p, ELECTION);
    assert_int_equal(status(p).leader, 0);
}

static void test_the_leader_steps_down_if_its_disk_hangs(void **state)
{
    struct etcd_peer *p = *state;
    establish(p);
    OFFER(p, PROP, 2, ENTRIES(PUT));
    keep_leading(p, 6 * ELECTION);
    assert_int_equal(status(p).leader, 0);
}

static void test_a_leader_that_a_returning_member_deposes_campaigns_at_once(void **state)
{
    struct etcd_peer *p = *state;
    establish(p);
    GIVE(p, APP_RESP, 3, 9);
    pass(p, 1);
    assert_int_equal(sent(p, RAFTPB_PRE_VOTE, 2).term, 10);
}

static void test_changes_enter_the_log_one_at_a_time(void **state)
{
    struct etcd_peer *p = *state;
    elect(p);
    GIVE(p, PROP, 2, ENTRIES(REMOVE, REMOVE));
    GIVE(p, APP_RESP, 2, 2, .index = 2);
    for (uint64_t index = 2; index < 4; index++) {
        assert_int_equal(last(p), index);
        interim_applied(p->raft, index, NULL);
        etcd_peer_settle(p);
        assert_true(status(p).changing);
        GIVE(p, APP_RESP, 2, 2, .index = index + 1);
    }
    interim_applied(p->raft, 4, &(struct raftpb_conf_state){{2}, 1});
    assert_int_equal(status(p).leader, 0);
}

static void test_proposals_that_would_crash_etcd_are_dropped(void **state)
{
    struct etcd_peer *p = *state;
    establish(p);
    GIVE(p, PROP, 2, ENTRIES({.data = SLICE_INIT("end")}));
    GIVE(p, PROP, 2, ENTRIES({.type = RAFTPB_ENTRY_CONF_CHANGE_V2}));
    GIVE(p, PROP, 2, ENTRIES({.type = RAFTPB_ENTRY_CONF_CHANGE, .data = SLICE_INIT("\x10")}));
    assert_int_equal(last(p), 2);
}

static void test_a_repeated_context_needs_a_new_confirmation(void **state)
{
    struct etcd_peer *p = *state;
    establish(p);
    GIVE(p, READ_INDEX, 3, ENTRIES(READ));
    struct slice round = sent(p, RAFTPB_HEARTBEAT, 2).context;
    GIVE(p, HEARTBEAT_RESP, 4, 2, .context = round);
    assert_int_equal(count(p, RAFTPB_READ_INDEX_RESP, 3), 0);
    GIVE(p, HEARTBEAT_RESP, 2, 2, .context = round);
    assert_true(slice_is(first_data(sent(p, RAFTPB_READ_INDEX_RESP, 3)), "8 bytes."));
    GIVE(p, READ_INDEX, 3, ENTRIES(READ));
    assert_int_equal(count(p, RAFTPB_READ_INDEX_RESP, 3), 0);
    GIVE(p, HEARTBEAT_RESP, 2, 2, .context = round);
    assert_int_equal(count(p, RAFTPB_READ_INDEX_RESP, 3), 0);
}

static void test_a_limited_number_of_reads_waits_for_the_first_commit(void **state)
{
    struct etcd_peer *p = *state;
    elect(p);
    for (size_t i = 0; i < INTERIM_READS_MAX + 5; i++)
        GIVE(p, READ_INDEX, 3, ENTRIES(READ));
    pass(p, 1);
    GIVE(p, HEARTBEAT_RESP, 2, 2, .context = sent(p, RAFTPB_HEARTBEAT, 2).context);
    assert_int_equal(count(p, RAFTPB_READ_INDEX_RESP, 3), 0);
    GIVE(p, APP_RESP, 2, 2, .index = 2);
    assert_int_equal(count(p, RAFTPB_READ_INDEX_RESP, 3), INTERIM_READS_MAX);
    assert_int_equal(sent(p, RAFTPB_READ_INDEX_RESP, 3).index, 2);
}

static void test_an_ended_log_gets_no_writes_or_reads_even_after_a_restart(void **state)
{
    struct etcd_peer *p = *state;
    establish(p);
    assert_int_equal(interim_append(p->raft, SLICE_LIT("end")), 3);
    etcd_peer_settle(p);
    etcd_peer_restart(p);
    elect(p);
    assert_true(status(p).ended);
    interim_read(p->raft, 1);
    GIVE(p, PROP, 2, ENTRIES(PUT));
    GIVE(p, APP_RESP, 2, 3, .index = 4);
    pass(p, 1);
    GIVE(p, HEARTBEAT_RESP, 2, 3, .context = sent(p, RAFTPB_HEARTBEAT, 2).context);
    assert_int_equal(interim_append(p->raft, SLICE_LIT("end")), 0);
    assert_int_equal(last(p), 4);
    assert_int_equal(p->read_number, 0);
}

static void test_a_replaced_takeover_entry_does_not_end_the_log(void **state)
{
    struct etcd_peer *p = *state;
    establish(p);
    interim_append(p->raft, SLICE_LIT("end"));
    GIVE(p, APP, 3, 3, .log_term = 2, .index = 2, ENTRIES({3, 3}));
    elect(p);
    assert_int_equal(interim_append(p->raft, SLICE_LIT("put")), 5);
}

static void test_an_etcd_voter_gets_the_leadership_and_the_held_proposals(void **state)
{
    struct etcd_peer *p = *state;
    elect(p);
    p->peers_run_moat = false;
    GIVE(p, APP_RESP, 4, 2, .index = 2);
    GIVE(p, APP_RESP, 2, 2, .index = 1);
    assert_int_equal(status(p).transferee, 0);
    GIVE(p, APP_RESP, 2, 2, .index = 2);
    assert_int_equal(count(p, RAFTPB_TIMEOUT_NOW, 2), 1);
    GIVE(p, PROP, 3, ENTRIES(PUT));
    assert_int_equal(last(p), 2);
    GIVE(p, HEARTBEAT, 2, 3);
    assert_true(slice_is(first_data(sent(p, RAFTPB_PROP, 2)), "put"));
}

static void test_a_failing_hand_over_rarely_pauses_writes(void **state)
{
    struct etcd_peer *p = *state;
    establish(p);
    p->peers_run_moat = false;
    assert_in_range(keep_leading(p, 10 * ELECTION), 1, ELECTION);
    assert_in_range(keep_leading(p, 1000 * ELECTION), 1, 4 * ELECTION);
}

static void test_the_leadership_does_not_return_at_once(void **state)
{
    struct etcd_peer *p = *state;
    GIVE(p, TIMEOUT_NOW, 2, 1);
    GIVE(p, VOTE_RESP, 2, 2);
    GIVE(p, APP_RESP, 2, 2, .index = 2);
    GIVE(p, APP_RESP, 3, 2, .index = 2);
    assert_int_equal(keep_leading(p, 19), 0);
    assert_int_equal(keep_leading(p, 1), 1);
}

static void test_a_transfer_goes_to_a_live_voter_when_it_has_caught_up(void **state)
{
    struct etcd_peer *p = *state;
    assert_int_equal(interim_transfer(p->raft, 2), RC_NOT_LEADER);
    establish(p);
    assert_int_equal(interim_transfer(p->raft, 4), RC_NOT_FOUND);
    pass(p, ELECTION / 2);
    GIVE(p, APP_RESP, 3, 2, .index = 1);
    assert_int_equal(interim_transfer(p->raft, 0), RC_OK);
    assert_int_equal(count(p, RAFTPB_TIMEOUT_NOW, 3), 0);
    GIVE(p, APP_RESP, 3, 2, .index = 2);
    assert_int_equal(count(p, RAFTPB_TIMEOUT_NOW, 3), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(test_a_sole_voter_leads_at_once),
        LAB_TEST(test_only_an_entry_of_this_term_on_a_quorum_of_voters_commits),
        LAB_TEST(test_the_leader_counts_its_own_copy_when_it_is_durable),
        LAB_TEST(test_lost_entries_are_sent_again),
        LAB_TEST(test_a_member_that_needs_a_snapshot_is_reported_once),
        LAB_TEST(test_messages_in_flight_and_uncommitted_entries_are_limited),
        LAB_TEST(test_bytes_in_flight_are_limited),
        LAB_TEST(test_the_leader_steps_down_without_a_quorum),
        LAB_TEST(test_the_leader_steps_down_if_its_disk_hangs),
        LAB_TEST(test_a_leader_that_a_returning_member_deposes_campaigns_at_once),
        LAB_TEST(test_changes_enter_the_log_one_at_a_time),
        LAB_TEST(test_proposals_that_would_crash_etcd_are_dropped),
        LAB_TEST(test_a_repeated_context_needs_a_new_confirmation),
        LAB_TEST(test_a_limited_number_of_reads_waits_for_the_first_commit),
        LAB_TEST(test_an_ended_log_gets_no_writes_or_reads_even_after_a_restart),
        LAB_TEST(test_a_replaced_takeover_entry_does_not_end_the_log),
        LAB_TEST(test_an_etcd_voter_gets_the_leadership_and_the_held_proposals),
        LAB_TEST(test_a_failing_hand_over_rarely_pauses_writes),
        LAB_TEST(test_the_leadership_does_not_return_at_once),
        LAB_TEST(test_a_transfer_goes_to_a_live_voter_when_it_has_caught_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
