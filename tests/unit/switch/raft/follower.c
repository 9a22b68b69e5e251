/* The interim member as a follower, voter and candidate. An entry is written as {term, index}. */
#include "lab.h"

#include "core/base/wr.h"

#define CHANGE RAFTPB_ENTRY_CONF_CHANGE

static uint8_t mebibyte[1u << 20];

static void test_a_vote_is_sent_when_it_is_durable_and_survives_a_restart(void **state)
{
    struct etcd_peer *p = *state;
    OFFER(p, VOTE, 2, 2, .log_term = 1, .index = 1);
    assert_int_equal(p->sent_n, 0);
    etcd_peer_settle(p);
    assert_false(sent(p, RAFTPB_VOTE_RESP, 2).reject);
    etcd_peer_restart(p);
    GIVE(p, VOTE, 3, 2, .log_term = 1, .index = 1);
    assert_true(sent(p, RAFTPB_VOTE_RESP, 3).reject);
}

static void test_a_pre_vote_changes_no_term(void **state)
{
    struct etcd_peer *p = *state;
    GIVE(p, PRE_VOTE, 2, 5, .log_term = 1, .index = 1);
    assert_int_equal(sent(p, RAFTPB_PRE_VOTE_RESP, 2).term, 5);
    GIVE(p, PRE_VOTE, 2, 5);
    assert_true(sent(p, RAFTPB_PRE_VOTE_RESP, 2).reject);
    assert_int_equal(sent(p, RAFTPB_PRE_VOTE_RESP, 2).term, 1);
    assert_int_equal(status(p).term, 1);
}

static void test_only_a_transfer_overrides_a_live_leader(void **state)
{
    struct etcd_peer *p = *state;
    GIVE(p, HEARTBEAT, 2, 2);
    GIVE(p, VOTE, 3, 3, .log_term = 1, .index = 1);
    assert_int_equal(p->sent_n, 0);
    assert_int_equal(status(p).term, 2);
    GIVE(p, VOTE, 3, 3, .log_term = 1, .index = 1, .context = SLICE_LIT("CampaignTransfer"));
    assert_false(sent(p, RAFTPB_VOTE_RESP, 3).reject);
}

static void test_etcd_campaigns_first_but_a_short_log_cannot_delay_the_campaign(void **state)
{
    struct etcd_peer *p = *state;
    pass(p, 2 * ELECTION);
    assert_int_equal(p->sent_n, 0);
    GIVE(p, VOTE, 2, 2);
    assert_true(sent(p, RAFTPB_VOTE_RESP, 2).reject);
    pass(p, ELECTION);
    assert_int_equal(sent(p, RAFTPB_PRE_VOTE, 2).term, 3);
    assert_int_equal(count(p, RAFTPB_PRE_VOTE, 4), 0);
}

static void test_moat_members_use_the_ordinary_timeout(void **state)
{
    struct etcd_peer *p = *state;
    p->peers_run_moat = true;
    pass(p, ELECTION);
    assert_int_equal(p->sent_n, 0);
    pass(p, ELECTION);
    assert_int_equal(sent(p, RAFTPB_PRE_VOTE, 2).term, 2);
}

static void test_only_votes_of_voters_in_this_campaign_count(void **state)
{
    struct etcd_peer *p = *state;
    GIVE(p, TIMEOUT_NOW, 2, 1);
    assert_true(slice_is(sent(p, RAFTPB_VOTE, 3).context, "CampaignTransfer"));
    GIVE(p, VOTE_RESP, 4, 2);
    GIVE(p, VOTE_RESP, 9, 2);
    GIVE(p, VOTE_RESP, 2, 1);
    GIVE(p, PRE_VOTE_RESP, 2, 2);
    GIVE(p, VOTE_RESP, 2, 2, .reject = true);
    assert_int_equal(status(p).leader, 0);
    GIVE(p, VOTE_RESP, 3, 2);
    assert_int_equal(status(p).leader, 1);
}

static void test_a_learner_votes_but_does_not_campaign(void **state)
{
    struct etcd_peer *p = *state;
    interim_applied(p->raft, 1, &(struct raftpb_conf_state){{2}, 1, {1}, 1});
    GIVE(p, TIMEOUT_NOW, 2, 1);
    pass(p, 4 * ELECTION);
    assert_int_equal(p->sent_n, 0);
    GIVE(p, VOTE, 2, 2, .log_term = 1, .index = 1);
    assert_false(sent(p, RAFTPB_VOTE_RESP, 2).reject);
}

static void test_no_campaign_begins_before_a_committed_change_is_applied(void **state)
{
    struct etcd_peer *p = *state;
    /* The second change proves that the first one is committed. */
    GIVE(p, APP, 2, 2, .log_term = 1, .index = 1, ENTRIES({2, 2, CHANGE}, {2, 3, CHANGE}));
    etcd_peer_restart(p);
    GIVE(p, TIMEOUT_NOW, 2, 2);
    pass(p, 4 * ELECTION);
    assert_int_equal(p->sent_n, 0);
    assert_int_equal(status(p).commit, 2);
    interim_applied(p->raft, 2, NULL);
    pass(p, 1);
    assert_int_equal(count(p, RAFTPB_PRE_VOTE, 2), 1);
}

static void test_a_replacing_entry_is_acknowledged_when_it_is_durable(void **state)
{
    struct etcd_peer *p = *state;
    GIVE(p, APP, 2, 2, .log_term = 1, .index = 1, ENTRIES({2, 2}, {2, 3}));
    assert_int_equal(sent(p, RAFTPB_APP_RESP, 2).index, 3);
    GIVE(p, HEARTBEAT, 3, 3);
    assert_int_equal(count(p, RAFTPB_APP_RESP, 3), 0);
    OFFER(p, APP, 3, 3, .log_term = 1, .index = 1, ENTRIES({3, 2}));
    assert_int_equal(sent(p, RAFTPB_APP_RESP, 3).index, 1);
    etcd_peer_settle(p);
    assert_int_equal(sent(p, RAFTPB_APP_RESP, 3).index, 2);
    assert_int_equal(etcd_wal_last_index(p->wal), 2);
}

static void test_a_message_neither_truncates_nor_commits_beyond_its_entries(void **state)
{
    struct etcd_peer *p = *state;
    GIVE(p, APP, 2, 2, .log_term = 1, .index = 1, ENTRIES({2, 2}, {2, 3}));
    OFFER(p, APP, 3, 3, .log_term = 1, .index = 1, ENTRIES({2, 2}), .commit = 3);
    assert_int_equal(status(p).commit, 1); /* until term 3 is durable */
    etcd_peer_settle(p);
    assert_int_equal(status(p).commit, 2);
    assert_int_equal(etcd_wal_last_index(p->wal), 3);
}

static void test_a_rejection_skips_the_entries_that_cannot_match(void **state)
{
    struct etcd_peer *p = *state;
    GIVE(p, APP, 2, 4, .log_term = 1, .index = 1, ENTRIES({2, 2}, {4, 3}, {4, 4}));
    GIVE(p, APP, 3, 5, .log_term = 3, .index = 9);
    struct raftpb_message m = sent(p, RAFTPB_APP_RESP, 3);
    assert_true(m.reject && m.index == 9 && m.reject_hint == 2 && m.log_term == 2);
}

static void test_an_old_leader_learns_the_term_but_gets_no_confirmation(void **state)
{
    struct etcd_peer *p = *state;
    GIVE(p, HEARTBEAT, 3, 3, .context = SLICE_LIT("context"));
    assert_true(slice_is(sent(p, RAFTPB_HEARTBEAT_RESP, 3).context, "context"));
    GIVE(p, HEARTBEAT, 2, 2, .context = SLICE_LIT("context"));
    assert_int_equal(p->sent_n, 1);
    assert_int_equal(sent(p, RAFTPB_APP_RESP, 2).term, 3);
}

static void test_impossible_messages_do_not_change_the_log(void **state)
{
    struct etcd_peer *p = *state;
    GIVE(p, APP, 2, 2, .log_term = 1, .index = 1, ENTRIES({2, 3}));
    GIVE(p, APP, 2, 2, .log_term = 1, .index = 1, ENTRIES({3, 2}));
    GIVE(p, APP, 2, 2, .log_term = 1, .index = 1, ENTRIES({2, 2}, {1, 3}));
    GIVE(p, APP, 2, 2, .log_term = 0, .index = 5, ENTRIES({2, 6}));
    GIVE(p, APP, 3, 2, .log_term = 1, .index = 1, ENTRIES({2, 2}));
    GIVE(p, APP, 2, UINT64_MAX, .log_term = 1, .index = 1, ENTRIES({2, 2}));
    assert_int_equal(etcd_wal_last_index(p->wal), 1);
    assert_false(p->failed);
}

static void test_a_lost_entry_stops_the_member(void **state)
{
    struct etcd_peer *p = *state;
    GIVE(p, HEARTBEAT, 2, 2, .commit = 2);
    pass(p, 4 * ELECTION);
    assert_true(p->failed);
    assert_int_equal(p->sent_n, 0);
}

static void test_a_different_committed_entry_stops_the_member(void **state)
{
    struct etcd_peer *p = *state;
    GIVE(p, APP, 2, 2, ENTRIES({2, 1}, {2, 2}));
    assert_true(p->failed);
    assert_int_equal(etcd_wal_last_index(p->wal), 1);
}

static void test_a_snapshot_is_installed_only_if_the_log_lacks_it(void **state)
{
    struct etcd_peer *p = *state;
    GIVE(p, APP, 2, 2, .log_term = 1, .index = 1, ENTRIES({2, 2}));
    GIVE(p, SNAP, 2, 2, .snapshot = &(struct raftpb_snapshot){2, 2, p->conf});
    assert_int_equal(sent(p, RAFTPB_APP_RESP, 2).index, 2);
    assert_int_equal(status(p).commit, 2);
    GIVE(p, SNAP, 2, 2, .snapshot = &(struct raftpb_snapshot){8, 2, {{2}, 1}});
    assert_int_equal(p->snapshot_index, 0);
    GIVE(p, SNAP, 2, 2, .snapshot = &(struct raftpb_snapshot){9, 2, p->conf});
    assert_int_equal(p->snapshot_index, 9);
    assert_int_equal(p->sent_n, 0);
}

static void test_entries_are_dropped_while_the_disk_is_far_behind(void **state)
{
    struct etcd_peer *p = *state;
    const struct slice data = {mebibyte, sizeof(mebibyte)};
    uint64_t limit = INTERIM_UNSYNCED_BYTES_MAX / data.n;
    for (uint64_t i = 1; i < limit + 5; i++)
        OFFER(p, APP, 2, 1, .log_term = 1, .index = i, ENTRIES({1, i + 1, .data = data}));
    assert_int_equal(etcd_wal_last_index(p->wal), 1 + limit);
}

static void test_a_proposal_waits_for_a_live_leader_and_is_sent_once(void **state)
{
    struct etcd_peer *p = *state;
    GIVE(p, HEARTBEAT, 2, 2);
    pass(p, ELECTION / 2);
    interim_propose(p->raft, RAFTPB_ENTRY_NORMAL, SLICE_LIT("expired"));
    pass(p, 5 * ELECTION);
    assert_int_equal(count(p, RAFTPB_PROP, 2), 0);
    interim_propose(p->raft, RAFTPB_ENTRY_NORMAL, SLICE_LIT("put"));
    GIVE(p, HEARTBEAT, 3, 3);
    assert_true(slice_is(first_data(sent(p, RAFTPB_PROP, 3)), "put"));
    GIVE(p, HEARTBEAT, 2, 4);
    assert_int_equal(count(p, RAFTPB_PROP, 2), 0);
}

static void test_held_proposals_are_limited(void **state)
{
    struct etcd_peer *p = *state;
    size_t limit = INTERIM_HELD_BYTES_MAX / sizeof(mebibyte);
    for (size_t i = 0; i < limit + 5; i++)
        interim_propose(p->raft, RAFTPB_ENTRY_NORMAL, slice_of(mebibyte, sizeof(mebibyte)));
    GIVE(p, HEARTBEAT, 2, 2);
    assert_int_equal(count(p, RAFTPB_PROP, 2), limit);
}

static void test_each_read_attempt_has_its_own_context(void **state)
{
    struct etcd_peer *p = *state;
    struct slice contexts[3];
    for (size_t i = 0; i < 3; i++) {
        if (i == 1)
            etcd_peer_restart(p);
        interim_read(p->raft, 5);
        GIVE(p, HEARTBEAT, 2, 2);
        contexts[i] = first_data(sent(p, RAFTPB_READ_INDEX, 2));
        assert_true(contexts[i].n == 8 && load_u64_big(contexts[i].p) >> 48 == 1);
    }
    assert_false(slice_eq(contexts[1], contexts[2]));
    interim_read(p->raft, 6);
    GIVE(p, READ_INDEX_RESP, 2, 2, .index = 8, ENTRIES({.data = contexts[0]}));
    assert_int_equal(p->read_number, 0);
    GIVE(p, READ_INDEX_RESP, 2, 2, .index = 9, ENTRIES({.data = contexts[1]}));
    assert_int_equal(p->read_number, 5);
    assert_int_equal(p->read_index, 9);
    GIVE(p, HEARTBEAT, 3, 3);
    assert_int_equal(count(p, RAFTPB_READ_INDEX, 3), 1);
}

static void test_unanswered_reads_are_limited_and_recover(void **state)
{
    struct etcd_peer *p = *state;
    GIVE(p, HEARTBEAT, 2, 2);
    for (uint64_t i = 1; i <= INTERIM_READS_MAX + 5; i++) {
        interim_read(p->raft, i);
        interim_flush(p->raft);
    }
    assert_int_equal(count(p, RAFTPB_READ_INDEX, 2), INTERIM_READS_MAX);
    pass(p, 1);
    struct slice context = first_data(sent(p, RAFTPB_READ_INDEX, 2));
    GIVE(p, READ_INDEX_RESP, 2, 2, .index = 1, ENTRIES({.data = context}));
    assert_int_equal(p->read_number, INTERIM_READS_MAX + 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(test_a_vote_is_sent_when_it_is_durable_and_survives_a_restart),
        LAB_TEST(test_a_pre_vote_changes_no_term),
        LAB_TEST(test_only_a_transfer_overrides_a_live_leader),
        LAB_TEST(test_etcd_campaigns_first_but_a_short_log_cannot_delay_the_campaign),
        LAB_TEST(test_moat_members_use_the_ordinary_timeout),
        LAB_TEST(test_only_votes_of_voters_in_this_campaign_count),
        LAB_TEST(test_a_learner_votes_but_does_not_campaign),
        LAB_TEST(test_no_campaign_begins_before_a_committed_change_is_applied),
        LAB_TEST(test_a_replacing_entry_is_acknowledged_when_it_is_durable),
        LAB_TEST(test_a_message_neither_truncates_nor_commits_beyond_its_entries),
        LAB_TEST(test_a_rejection_skips_the_entries_that_cannot_match),
        LAB_TEST(test_an_old_leader_learns_the_term_but_gets_no_confirmation),
        LAB_TEST(test_impossible_messages_do_not_change_the_log),
        LAB_TEST(test_a_lost_entry_stops_the_member),
        LAB_TEST(test_a_different_committed_entry_stops_the_member),
        LAB_TEST(test_a_snapshot_is_installed_only_if_the_log_lacks_it),
        LAB_TEST(test_entries_are_dropped_while_the_disk_is_far_behind),
        LAB_TEST(test_a_proposal_waits_for_a_live_leader_and_is_sent_once),
        LAB_TEST(test_held_proposals_are_limited),
        LAB_TEST(test_each_read_attempt_has_its_own_context),
        LAB_TEST(test_unanswered_reads_are_limited_and_recover),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
