/* When one member requests pre-votes early, and which other candidates it yields to. Whole clusters
 * are tested in tests/unit/sim/cluster_election.c. */
#include "db/raft/driver.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define LEADER (LAB_MEMBER + 2)

static struct lab lab;

static struct lab *connected_member(void)
{
    struct lab *l = lab_one_of_three(&lab);
    consensus_connected(l->consensus, LAB_MEMBER + 1, true);
    consensus_connected(l->consensus, LEADER, true);
    return l;
}

/* libraft's own timeout is set to its maximum, so that it explains no election here. */
static struct lab *follower(void)
{
    struct lab *l = connected_member();
    lab_append(l, consensus_term(l->consensus) + 1, 10, wal_term(l->wal, 10), 10, "x");
    lab_run(l);
    l->consensus->raft.follower_state.randomized_election_timeout = 2 * CONSENSUS_ELECTION_MS;
    assert_int_equal(consensus_leader(l->consensus), LEADER);
    return l;
}

/* Count the messages of one kind that are sent to the other follower within the next ms. */
static unsigned sent_within(struct lab *l, enum message_kind kind, unsigned ms)
{
    unsigned n = 0;
    for (unsigned i = 0; i < ms; i++) {
        struct lab_talk talk = {0};
        lab_pass_ms(l, 1);
        lab_run(l);
        lab_hear(l, 1, 4096, &talk);
        for (size_t k = 0; k < talk.n; k++)
            n += talk.v[k].kind == kind;
        lab_forget(&talk);
    }
    return n;
}

static void receive_pre_vote_request(struct lab *l, uint64_t candidate, uint64_t last_index)
{
    struct raft_message m = {.type = RAFT_REQUEST_VOTE};
    m.request_vote = (struct raft_request_vote){.version = 2,
                                                .term = consensus_term(l->consensus) + 1,
                                                .candidate_id = candidate,
                                                .last_log_index = last_index,
                                                .last_log_term = consensus_term(l->consensus),
                                                .pre_vote = true};
    lab_receive(l, 1, &m);
}

static void receive_pre_vote(struct lab *l)
{
    struct raft_message m = {.type = RAFT_REQUEST_VOTE_RESULT};
    m.request_vote_result =
        (struct raft_request_vote_result){.version = 2,
                                          .term = consensus_term(l->consensus) + 1,
                                          .vote_granted = true,
                                          .pre_vote = true};
    lab_receive(l, 1, &m);
}

static void a_failed_early_election_does_not_delay_the_usual_one(void **state)
{
    (void)state;
    struct lab *l = follower();
    consensus_unreachable(l->consensus, LAB_MEMBER + 1);
    assert_int_equal(sent_within(l, MESSAGE_VOTE, 100), 0);
    consensus_unreachable(l->consensus, LEADER);
    assert_int_equal(sent_within(l, MESSAGE_VOTE, 500), 25);
    assert_int_equal(sent_within(l, MESSAGE_VOTE, 1390), 0);
    assert_int_equal(sent_within(l, MESSAGE_VOTE, 20), 1);
    lab_fini(l);
}

static void a_member_without_a_quorum_keeps_its_leader(void **state)
{
    (void)state;
    struct lab *l = follower();
    consensus_connected(l->consensus, LAB_MEMBER + 1, false);
    consensus_unreachable(l->consensus, LEADER);
    assert_int_equal(consensus_leader(l->consensus), LEADER);
    lab_fini(l);
}

static void without_pre_vote_no_election_starts_early(void **state)
{
    (void)state;
    struct lab *l = follower();
    l->consensus->opt.no_pre_vote = true;
    consensus_unreachable(l->consensus, LEADER);
    assert_int_equal(consensus_leader(l->consensus), LEADER);
    assert_int_equal(sent_within(l, MESSAGE_VOTE, 1500), 0);
    assert_int_equal(consensus_leader(l->consensus), 0); /* so it would vote for another member */
    lab_fini(l);
}

static void a_patient_member_waits_for_its_first_timeout(void **state)
{
    (void)state;
    for (unsigned patient = 0; patient < 2; patient++) {
        struct lab *l = lab_one_of_three(&lab);
        l->consensus->opt.patient = patient;
        consensus_connected(l->consensus, LAB_MEMBER + 1, true);
        assert_int_equal(sent_within(l, MESSAGE_VOTE, 10), !patient);
        lab_fini(l);
    }
}

static void a_paused_member_listens_before_it_blames_the_leader(void **state)
{
    (void)state;
    struct lab *l = follower();
    lab_pass_ms(l, 1500);
    assert_int_equal(sent_within(l, MESSAGE_VOTE, 190), 0);
    assert_int_equal(consensus_leader(l->consensus), LEADER);
    assert_int_equal(sent_within(l, MESSAGE_VOTE, 20), 1);
    lab_fini(l);
}

static void a_candidate_yields_to_a_newer_log_or_a_lower_id(void **state)
{
    (void)state;
    static const struct {
        uint64_t candidate, last_index;
        bool yields;
    } cases[] = {{LAB_MEMBER + 1, 11, false},
                 {LAB_MEMBER - 1, 11, true},
                 {LAB_MEMBER + 1, 12, true},
                 {LAB_MEMBER - 1, 10, false}};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct lab *l = follower();
        uint64_t term = consensus_term(l->consensus);
        consensus_unreachable(l->consensus, LEADER);
        assert_int_equal(sent_within(l, MESSAGE_VOTE, 1), 1);
        receive_pre_vote_request(l, cases[i].candidate, cases[i].last_index);
        receive_pre_vote(l);
        assert_int_equal(consensus_term(l->consensus), term + !cases[i].yields);
        lab_fini(l);
    }
}

static void a_new_connection_does_not_disturb_an_election(void **state)
{
    (void)state;
    struct lab *l = connected_member();
    struct raft_message m = {.type = RAFT_REQUEST_VOTE};
    m.request_vote = (struct raft_request_vote){.version = 2,
                                                .term = consensus_term(l->consensus) + 1,
                                                .candidate_id = LEADER,
                                                .last_log_index = 10,
                                                .last_log_term = wal_term(l->wal, 10)};
    lab_receive(l, 2, &m);
    consensus_accepted(l->consensus, LAB_MEMBER + 1);
    assert_int_equal(sent_within(l, MESSAGE_VOTE, 400), 0);
    lab_fini(l);
}

static void new_connections_prolong_an_early_election_only_up_to_a_limit(void **state)
{
    (void)state;
    struct lab *l = follower();
    unsigned requests[4] = {0}; /* in each election timeout */
    consensus_unreachable(l->consensus, LEADER);
    for (unsigned ms = 0; ms < ARRAY_LEN(requests) * CONSENSUS_ELECTION_MS; ms += 100) {
        consensus_accepted(l->consensus, LAB_MEMBER + 1);
        requests[ms / CONSENSUS_ELECTION_MS] += sent_within(l, MESSAGE_VOTE, 100);
    }
    assert_in_range(requests[0], 45, 55);
    assert_in_range(requests[1] + requests[2], 1, 2); /* libraft's own */
    assert_in_range(requests[3], 45, 55);
    lab_fini(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failed_early_election_does_not_delay_the_usual_one),
        cmocka_unit_test(a_member_without_a_quorum_keeps_its_leader),
        cmocka_unit_test(without_pre_vote_no_election_starts_early),
        cmocka_unit_test(a_patient_member_waits_for_its_first_timeout),
        cmocka_unit_test(a_paused_member_listens_before_it_blames_the_leader),
        cmocka_unit_test(a_candidate_yields_to_a_newer_log_or_a_lower_id),
        cmocka_unit_test(a_new_connection_does_not_disturb_an_election),
        cmocka_unit_test(new_connections_prolong_an_early_election_only_up_to_a_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
