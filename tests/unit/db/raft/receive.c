/* What other members say reaches the core only in the form that it can take: each test of a rule
 * fails without it. Questions of reads are answered, and nonsense is refused with a sentence. */
#include "db/raft/driver.h"
#include "db/raft/progress.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static struct lab lab;

/* A message of member 2's with entries of these kinds behind prev. Those that are committed
 * here have their real term. */
static void append_kinds(struct lab *l, uint64_t term, uint64_t prev, uint64_t prev_term,
                         const enum wal_entry_kind *kinds, unsigned n)
{
    struct buf message = {0};
    struct raft_message m = {.type = RAFT_APPEND_ENTRIES};
    m.append_entries = (struct raft_append_entries){
        .term = term, .prev_log_index = prev, .prev_log_term = prev_term, .n_entries = n};
    message_encode(&m, &message);
    for (unsigned i = 0; i < n; i++) {
        struct slice body = kinds[i] == WAL_CHANGE ? l->snap.conf : SLICE_LIT("x");
        uint64_t index = prev + 1 + i;
        uint64_t own = index <= l->snap.index ? wal_term(l->wal, index) : term;
        message_put_entry(&message, &(struct wal_entry){index, own, kinds[i], body});
    }
    lab_receive_bytes(l, 2, &message);
}

/* The leader begins with entry 1, of which this member's core knows nothing any more. */
static void committed_entries_are_not_appended_again(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    enum wal_entry_kind kinds[12];
    uint64_t next = wal_next_index(l->wal);
    assert_int_equal(next, 11);
    consensus_trim(l->consensus, 10, 0);
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        kinds[i] = WAL_COMMAND;
    append_kinds(l, consensus_term(l->consensus) + 1, 0, 0, kinds, 5); /* R5 */
    append_kinds(l, consensus_term(l->consensus), 0, 0, kinds, ARRAY_LEN(kinds));
    lab_run(l);
    assert_int_equal(wal_next_index(l->wal), 13);
    assert_int_equal(l->fatals, 0);
    lab_fini(l);
}

/* Checks for lost memory see more here. */
static void entries_may_come_again_with_new_ones(void **state)
{
    static const enum wal_entry_kind kinds[] = {WAL_COMMAND, WAL_COMMAND, WAL_COMMAND};
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    uint64_t term = consensus_term(l->consensus) + 1;
    for (unsigned n = 1; n <= ARRAY_LEN(kinds); n++)
        append_kinds(l, term, 10, l->snap.term, kinds, n);
    lab_run(l);
    assert_int_equal(wal_next_index(l->wal), 14);
    lab_fini(l);
}

/* … so that it is given up again with its own entry, and not with one before. */
static void a_change_is_noted_under_its_own_entry(void **state)
{
    static const enum wal_entry_kind kinds[] = {WAL_COMMAND, WAL_COMMAND, WAL_CHANGE, WAL_COMMAND};
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    uint64_t term = consensus_term(l->consensus) + 1;
    uint64_t before = consensus_configuration_index(l->consensus);
    append_kinds(l, term, 10, l->snap.term, kinds, ARRAY_LEN(kinds)); /* R6 */
    lab_run(l);
    assert_int_equal(wal_next_index(l->wal), 15);
    assert_int_equal(consensus_configuration_index(l->consensus), 13);
    lab_append(l, term + 1, 13, term, 0, "instead of the last");
    assert_int_equal(consensus_configuration_index(l->consensus), 13);
    lab_append(l, term + 2, 12, term, 0, "instead of the change");
    assert_int_equal(consensus_configuration_index(l->consensus), before);
    lab_run(l);
    lab_fini(l);
}

/* A leader changes the configuration again only when the last change is committed. So when the
 * second one is given up, the first stays, although it was not applied here yet. */
static void a_change_before_another_is_not_given_up(void **state)
{
    static const enum wal_entry_kind kinds[] = {WAL_CHANGE, WAL_CHANGE};
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    uint64_t term = consensus_term(l->consensus) + 1;
    append_kinds(l, term, 10, l->snap.term, kinds, ARRAY_LEN(kinds));
    assert_int_equal(consensus_configuration_index(l->consensus), 12);
    lab_append(l, term + 1, 11, term, 0, "instead of the second");
    assert_int_equal(consensus_configuration_index(l->consensus), 11);
    lab_run(l);
    lab_fini(l);
}

/* It may lack the entry that has made a voter of it. */
static void whoever_is_asked_votes(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    struct lab_talk t;
    struct raft_message m = {.type = RAFT_REQUEST_VOTE};
    lab_run(l);
    lab_stop(l);
    lab_learns(l);
    lab_started(l);
    uint64_t term = consensus_term(l->consensus) + 1;
    consensus_connected(l->consensus, LAB_MEMBER + 1, true);
    lab_append(l, term, 10, l->snap.term, 10, "of a leader that is lost then");
    lab_run(l);
    m.request_vote = (struct raft_request_vote){.version = 2,
                                                .term = term + 1,
                                                .candidate_id = LAB_MEMBER + 1,
                                                .last_log_index = 12,
                                                .last_log_term = term};
    for (unsigned late = 0; late < 2; late++) { /* R13 */
        lab_receive(l, 1, &m);
        lab_run(l);
        lab_hear(l, 1, 4096, &t);
        assert_int_equal(t.n, 1);
        assert_int_equal(t.v[0].kind, MESSAGE_VOTED);
        assert_int_equal(t.v[0].m.request_vote_result.vote_granted, late);
        lab_forget(&t);
        lab_pass_ms(l, 2 * CONSENSUS_ELECTION_MS);
    }
    assert_int_equal(consensus_quorum(l->consensus).voters, 2);
    lab_fini(l);
}

/* The next change that a leader sends leaves this member as the only voter. */
static void leave_only(struct lab *l, uint64_t id)
{
    struct raft_configuration c;
    raft_configuration_init(&c);
    assert_int_equal(raft_configuration_add(&c, id, "-", RAFT_VOTER), 0);
    buf_clear(&l->conf);
    configuration_encode(&c, &l->conf);
    raft_configuration_close(&c);
    l->snap.conf = buf_slice(&l->conf);
}

/* Nothing is committed without it; and this member, which is removed, cannot lead. */
static void the_only_voter_gets_a_vote_with_a_shorter_log(void **state)
{
    static const enum wal_entry_kind kinds[] = {WAL_CHANGE, WAL_COMMAND};
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    struct lab_talk t;
    struct raft_message m = {.type = RAFT_REQUEST_VOTE};
    uint64_t term = consensus_term(l->consensus) + 1;
    leave_only(l, LAB_MEMBER + 1);
    append_kinds(l, term, 10, l->snap.term, kinds, ARRAY_LEN(kinds));
    lab_run(l);
    lab_pass_ms(l, 2 * CONSENSUS_ELECTION_MS);
    for (unsigned from = 2; from > 0; from--) {
        consensus_connected(l->consensus, LAB_MEMBER + from, true);
        m.request_vote = (struct raft_request_vote){.version = 2,
                                                    .term = term + 3 - from,
                                                    .candidate_id = LAB_MEMBER + from,
                                                    .last_log_index = 10,
                                                    .last_log_term = l->snap.term};
        lab_receive(l, from, &m);
        lab_run(l);
        lab_hear(l, from, 4096, &t);
        assert_int_equal(t.n, 1);
        assert_int_equal(t.v[0].m.request_vote_result.vote_granted, from == 1);
        lab_forget(&t);
    }
    lab_fini(l);
}

static const struct raft_append_entries_result *only_result(const struct lab_talk *t)
{
    assert_int_equal(t->n, 1);
    assert_int_equal(t->v[0].kind, MESSAGE_APPENDED);
    return &t->v[0].m.append_entries_result;
}

/* Whoever has entries that the candidate does not name refuses his vote. */
static void the_lead_is_taken_once_the_log_is_on_disk(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    struct lab_talk t;
    uint64_t term = consensus_term(l->consensus) + 1;
    struct raft_message now = {.type = RAFT_TIMEOUT_NOW};
    now.timeout_now =
        (struct raft_timeout_now){.term = term, .last_log_index = 11, .last_log_term = term};
    consensus_connected(l->consensus, LAB_MEMBER + 1, true);
    lab_append(l, term, 10, l->snap.term, 10, "on its way to the disk");
    lab_receive(l, 2, &now);
    lab_run(l);
    lab_hear(l, 1, 4096, &t);
    assert_int_equal(t.n, 1);
    assert_int_equal(t.v[0].kind, MESSAGE_VOTE);
    assert_int_equal(t.v[0].m.request_vote.last_log_index, 11);
    lab_forget(&t);
    lab_fini(l);
}

/* R15: who asks in an older term, and is refused, hears which it is now. */
static void an_older_term_hears_of_ours(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    struct lab_talk t;
    uint64_t term = consensus_term(l->consensus) + 5;
    struct raft_message m = {.type = RAFT_REQUEST_VOTE};
    m.request_vote = (struct raft_request_vote){.version = 2,
                                                .term = term - 2,
                                                .candidate_id = LAB_MEMBER + 1,
                                                .last_log_index = 99,
                                                .last_log_term = term - 3,
                                                .pre_vote = true};
    consensus_connected(l->consensus, LAB_MEMBER + 1, true);
    lab_append(l, term, 10, l->snap.term, 10, "of a leader");
    lab_run(l);
    lab_hear(l, 1, 4096, &t);
    lab_forget(&t);
    lab_receive(l, 1, &m);
    lab_run(l);
    lab_hear(l, 1, 4096, &t);
    assert_int_equal(t.n, 1);
    assert_int_equal(t.v[0].kind, MESSAGE_VOTED);
    assert_false(t.v[0].m.request_vote_result.vote_granted);
    assert_int_equal(t.v[0].m.request_vote_result.term, term);
    lab_forget(&t);
    lab_fini(l);
}

/* R8: a leader that is being removed hands over to the only voter that is left. It still leads in
 * its term, so this one must lead in another. */
static void who_votes_alone_leads_in_a_new_term(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    uint64_t term = consensus_term(l->consensus) + 1;
    struct raft_message now = {.type = RAFT_TIMEOUT_NOW};
    now.timeout_now =
        (struct raft_timeout_now){.term = term, .last_log_index = 11, .last_log_term = term};
    lab_members(l, 1, 10, l->snap.term); /* for the message */
    append_kinds(l, term, 10, l->snap.term, (enum wal_entry_kind[]){WAL_CHANGE}, 1);
    lab_run(l);
    lab_receive(l, 2, &now);
    lab_pass_ms(l, 2 * CONSENSUS_ELECTION_MS);
    assert_true(consensus_is_leader(l->consensus));
    assert_int_equal(consensus_term(l->consensus), term + 1);
    lab_run(l);
    lab_fini(l);
}

static void a_stale_leader_is_told_no(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    struct lab_talk t;
    uint64_t term = consensus_term(l->consensus);
    consensus_connected(l->consensus, LAB_MEMBER + 2, true);
    lab_append(l, term + 5, 10, l->snap.term, 0, "of the new one");
    lab_run(l);
    lab_hear(l, 2, 4096, &t);
    assert_int_equal(only_result(&t)->rejected, 0);
    assert_int_equal(only_result(&t)->last_log_index, 11);
    lab_forget(&t);
    lab_append(l, term + 4, 0, 0, 0, "of the old one");
    lab_hear(l, 2, 4096, &t);
    assert_int_equal(only_result(&t)->term, term + 5);
    assert_int_equal(only_result(&t)->rejected, UINT64_MAX); /* R7 */
    assert_int_equal(only_result(&t)->last_log_index, 0);
    lab_forget(&t);
    struct raft_message m = {.type = RAFT_INSTALL_SNAPSHOT};
    m.install_snapshot =
        (struct raft_install_snapshot){.term = term + 4, .last_index = 5, .last_term = 1};
    lab_receive(l, 2, &m);
    lab_hear(l, 2, 4096, &t);
    assert_int_equal(t.n, 0); /* it will hear of the new term anyway */
    assert_int_equal(l->lacks, 0);
    lab_forget(&t);
    lab_fini(l);
}

/* The core would take a vote for the next term as a reason to step down. */
static void votes_count_for_candidates_only(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    lab_lead(l);
    uint64_t term = consensus_term(l->consensus);
    struct raft_message m = {.type = RAFT_REQUEST_VOTE_RESULT};
    m.request_vote_result = (struct raft_request_vote_result){
        .version = 2, .term = term + 1, .vote_granted = true, .pre_vote = true};
    lab_receive(l, 2, &m); /* R12 */
    assert_true(consensus_is_leader(l->consensus));
    assert_int_equal(consensus_term(l->consensus), term);
    lab_fini(l);
}

/* Two leaders of one term: one of them has lost a vote that it had given, or is no moat. The core
 * would take its own state for a follower's. */
static void a_second_leader_of_our_term_is_refused(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    lab_lead(l);
    uint64_t term = consensus_term(l->consensus);
    lab_append(l, term, 10, l->snap.term, 0, "of whom?");
    assert_non_null(strstr(l->refused, "also claims to be the leader in term"));
    l->refused[0] = '\0';
    struct raft_message m = {.type = RAFT_INSTALL_SNAPSHOT};
    m.install_snapshot =
        (struct raft_install_snapshot){.term = term, .last_index = 10, .last_term = 1};
    lab_receive(l, 2, &m);
    assert_non_null(strstr(l->refused, "also claims to be the leader in term"));
    assert_true(consensus_is_leader(l->consensus));
    lab_fini(l);
}

/* The core waits for no snapshot; the owner fetches it. */
static void a_snapshot_is_asked_for_when_it_is_lacking(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    struct lab_talk t;
    struct raft_message m = {.type = RAFT_INSTALL_SNAPSHOT};
    m.install_snapshot = (struct raft_install_snapshot){
        .term = consensus_term(l->consensus) + 1, .last_index = 500, .last_term = 1};
    consensus_connected(l->consensus, LAB_MEMBER + 1, true);
    lab_receive(l, 1, &m);
    assert_int_equal(l->lacks, 500);
    lab_hear(l, 1, 4096, &t);
    assert_int_equal(t.n, 0);
    lab_forget(&t);
    l->lacks = 0;
    lab_append(l, consensus_term(l->consensus) + 1, 10, l->snap.term, 11, "committed");
    lab_run(l);
    for (uint64_t index = 9; index <= 11; index++) { /* they are here */
        m.install_snapshot.term = consensus_term(l->consensus);
        m.install_snapshot.last_index = index;
        m.install_snapshot.last_term = wal_term(l->wal, index);
        lab_receive(l, 1, &m);
        assert_int_equal(l->lacks, 0);
        lab_hear(l, 1, 4096, &t);
        assert_int_equal(only_result(&t)->last_log_index, 11);
        lab_forget(&t);
    }
    lab_fini(l);
}

/* R5: some member has lost data, and has helped to elect this leader. */
static void a_leader_that_contradicts_committed_entries_is_ignored(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    uint64_t term = consensus_term(l->consensus);
    struct raft_message m = {.type = RAFT_INSTALL_SNAPSHOT};
    m.install_snapshot =
        (struct raft_install_snapshot){.term = term + 1, .last_index = 9, .last_term = term + 1};
    lab_receive(l, 2, &m);
    lab_append(l, term + 1, 7, l->snap.term, 8, "another entry 8");
    lab_append(l, term + 1, 10, term + 1, 11, "after another entry 10");
    lab_run(l);
    assert_int_equal(l->conflicts[CONSENSUS_LOG_DIFFERS], 3);
    assert_int_equal(consensus_term(l->consensus), term);
    assert_int_equal(wal_next_index(l->wal), 11);
    assert_int_equal(l->fatals, 0);
    lab_fini(l);
}

/* R16 */
static void a_follower_that_lacks_what_it_has_confirmed_is_reported(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    struct raft_message m = {.type = RAFT_APPEND_ENTRIES_RESULT};
    lab_lead(l);
    lab_confirm(l, 1, 11);
    m.append_entries_result = (struct raft_append_entries_result){
        .term = consensus_term(l->consensus), .rejected = 12, .last_log_index = 11};
    lab_receive(l, 1, &m);
    assert_int_equal(l->conflicts[CONSENSUS_LOG_SHRANK], 0);
    m.append_entries_result.rejected = 11;
    m.append_entries_result.last_log_index = 5;
    lab_receive(l, 1, &m);
    assert_int_equal(l->conflicts[CONSENSUS_LOG_SHRANK], 1);
    lab_fini(l);
}

/* It moves the follower on, and needs no answer: every entry would else cost two. */
static void a_commit_is_not_answered(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    struct lab_talk t;
    uint64_t term = consensus_term(l->consensus) + 1;
    consensus_connected(l->consensus, LAB_MEMBER + 2, true);
    lab_append(l, term, 10, l->snap.term, 10, "x");
    lab_run(l);
    lab_hear(l, 2, 4096, &t);
    lab_forget(&t);
    assert_int_equal(consensus_applied(l->consensus), 10);
    struct buf message = {0};
    struct raft_message m = {.type = RAFT_APPEND_ENTRIES};
    m.append_entries = (struct raft_append_entries){
        .term = term, .prev_log_index = 11, .prev_log_term = term, .leader_commit = 11};
    message_encode(&m, &message);
    message.p[0] = MESSAGE_COMMITTED;
    lab_receive_bytes(l, 2, &message);
    assert_int_equal(consensus_applied(l->consensus), 11);
    lab_hear(l, 2, 4096, &t);
    assert_int_equal(t.n, 0);
    lab_forget(&t);
    lab_receive(l, 2, &m); /* the same as a heartbeat */
    lab_hear(l, 2, 4096, &t);
    assert_int_equal(only_result(&t)->last_log_index, 11);
    lab_forget(&t);
    lab_fini(l);
}

static void a_term_is_confirmed_only_while_it_is_ours(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    struct lab_talk t;
    uint64_t term = consensus_term(l->consensus);
    consensus_connected(l->consensus, LAB_MEMBER + 1, true);
    lab_receive_pair(l, 1, MESSAGE_READ_HEARTBEAT, (struct message_pair){77, term - 1});
    lab_receive_pair(l, 1, MESSAGE_READ_HEARTBEAT, (struct message_pair){78, term + 1});
    lab_receive_pair(l, 1, MESSAGE_READ_HEARTBEAT, (struct message_pair){79, term});
    lab_hear(l, 1, 4096, &t);
    assert_int_equal(t.n, 1);
    assert_int_equal(t.v[0].kind, MESSAGE_READ_HEARTBEAT_RESP);
    assert_int_equal(t.v[0].pair.number, 79);
    assert_int_equal(t.v[0].pair.value, term);
    lab_forget(&t);
    lab_fini(l);
}

/* A follower may read from the index on that a majority has confirmed to the leader. */
static void a_follower_is_told_from_where_it_may_read(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    struct lab_talk t;
    consensus_connected(l->consensus, LAB_MEMBER + 1, true);
    consensus_connected(l->consensus, LAB_MEMBER + 2, true);
    lab_lead(l);
    lab_run(l);
    lab_confirm(l, 1, wal_next_index(l->wal) - 1);
    lab_hear(l, 2, 4096, &t);
    lab_forget(&t);
    lab_hear(l, 1, 4096, &t);
    lab_forget(&t);
    lab_receive_pair(l, 2, MESSAGE_READ_INDEX, (struct message_pair){5, 0});
    lab_hear(l, 2, 4096, &t);
    assert_int_equal(t.n, 1); /* a question of its own: there is no answer yet */
    assert_int_equal(t.v[0].kind, MESSAGE_READ_HEARTBEAT);
    lab_receive_pair(l, 1, MESSAGE_READ_HEARTBEAT_RESP, t.v[0].pair);
    lab_forget(&t);
    lab_hear(l, 2, 4096, &t);
    assert_int_equal(t.n, 1);
    assert_int_equal(t.v[0].kind, MESSAGE_READ_INDEX_RESP);
    assert_int_equal(t.v[0].pair.number, 5);
    assert_int_equal(t.v[0].pair.value, consensus_committed(l->consensus));
    lab_forget(&t);
    lab_fini(l);
}

/* Send a follower's read request, and return the kind of the leader's only message in return, or 0
 * if there is none. A response must have the commit index. */
static unsigned request_read(struct lab *l, unsigned from, uint64_t term)
{
    struct lab_talk t;
    lab_hear(l, from, 4096, &t);
    lab_forget(&t);
    lab_receive_pair(l, from, MESSAGE_READ_INDEX, (struct message_pair){5, term});
    lab_hear(l, from, 4096, &t);
    assert_true(t.n <= 1);
    const unsigned kind = t.n > 0 ? t.v[0].kind : 0;
    if (kind == MESSAGE_READ_INDEX_RESP) {
        assert_int_equal(t.v[0].pair.number, 5);
        assert_int_equal(t.v[0].pair.value, consensus_committed(l->consensus));
    }
    lab_forget(&t);
    return kind;
}

static struct lab *new_leader_of_three(void)
{
    struct lab *l = lab_one_of_three(&lab);
    consensus_connected(l->consensus, LAB_MEMBER + 1, true);
    consensus_connected(l->consensus, LAB_MEMBER + 2, true);
    lab_lead(l);
    lab_run(l);
    return l;
}

static void a_read_request_of_the_same_term_confirms_the_leader_of_three(void **state)
{
    (void)state;
    struct lab *l = new_leader_of_three();
    lab_confirm(l, 1, wal_next_index(l->wal) - 1);
    assert_int_equal(request_read(l, 2, consensus_term(l->consensus)), MESSAGE_READ_INDEX_RESP);
    lab_fini(l);
}

static void a_read_request_of_another_term_confirms_nothing(void **state)
{
    (void)state;
    for (int difference = -1; difference <= 1; difference += 2) {
        struct lab *l = new_leader_of_three();
        lab_confirm(l, 1, wal_next_index(l->wal) - 1);
        const uint64_t term = consensus_term(l->consensus) + (uint64_t)difference;
        assert_int_equal(request_read(l, 2, term), MESSAGE_READ_HEARTBEAT);
        lab_fini(l);
    }
}

static void a_read_request_waits_for_the_first_commit_of_the_term(void **state)
{
    (void)state;
    struct lab *l = new_leader_of_three();
    assert_int_equal(request_read(l, 2, consensus_term(l->consensus)), 0);
    lab_fini(l);
}

static void a_read_request_of_a_member_without_a_vote_confirms_nothing(void **state)
{
    (void)state;
    struct lab *l = new_leader_of_three();
    lab_confirm(l, 1, wal_next_index(l->wal) - 1);
    consensus_connected(l->consensus, LAB_MEMBER + 3, true);
    assert_int_equal(request_read(l, 3, consensus_term(l->consensus)), 0);
    lab_fini(l);
}

static void a_read_request_does_not_confirm_the_leader_of_four(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    lab_stop(l);
    lab_members(l, 4, l->snap.index, l->snap.term);
    lab_started(l);
    consensus_connected(l->consensus, LAB_MEMBER + 2, true);
    lab_lead(l);
    lab_run(l);
    lab_confirm(l, 1, wal_next_index(l->wal) - 1);
    lab_confirm(l, 2, wal_next_index(l->wal) - 1);
    assert_int_equal(request_read(l, 2, consensus_term(l->consensus)), MESSAGE_READ_HEARTBEAT);
    lab_fini(l);
}

static void a_follower_puts_its_term_into_a_read_request(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    struct read_waiter read = {0};
    struct lab_talk t;
    const uint64_t term = consensus_term(l->consensus) + 3;
    consensus_connected(l->consensus, LAB_MEMBER + 2, true);
    lab_append(l, term, 10, l->snap.term, 10, "a");
    lab_run(l);
    lab_hear(l, 2, 4096, &t);
    lab_forget(&t);
    consensus_read(l->consensus, &read);
    lab_hear(l, 2, 4096, &t);
    assert_int_equal(t.n, 1);
    assert_int_equal(t.v[0].kind, MESSAGE_READ_INDEX);
    assert_int_equal(t.v[0].pair.value, term);
    consensus_read_cancel(&read);
    lab_forget(&t);
    lab_fini(l);
}

static void what_cannot_be_read_is_refused(void **state)
{
    static const char *const nonsense[] = {"", "\x01 short", "\x07", "\x08 short", "?"};
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    for (size_t i = 0; i < ARRAY_LEN(nonsense); i++) {
        struct buf message = {0};
        l->refused[0] = '\0';
        buf_append_str(&message, nonsense[i]);
        lab_receive_bytes(l, 1, &message);
        assert_non_null(strstr(l->refused, "member 3f sent a message of type"));
    }
    lab_fini(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(committed_entries_are_not_appended_again),
        cmocka_unit_test(entries_may_come_again_with_new_ones),
        cmocka_unit_test(a_change_is_noted_under_its_own_entry),
        cmocka_unit_test(a_change_before_another_is_not_given_up),
        cmocka_unit_test(the_lead_is_taken_once_the_log_is_on_disk),
        cmocka_unit_test(who_votes_alone_leads_in_a_new_term),
        cmocka_unit_test(whoever_is_asked_votes),
        cmocka_unit_test(an_older_term_hears_of_ours),
        cmocka_unit_test(the_only_voter_gets_a_vote_with_a_shorter_log),
        cmocka_unit_test(a_stale_leader_is_told_no),
        cmocka_unit_test(votes_count_for_candidates_only),
        cmocka_unit_test(a_second_leader_of_our_term_is_refused),
        cmocka_unit_test(a_snapshot_is_asked_for_when_it_is_lacking),
        cmocka_unit_test(a_leader_that_contradicts_committed_entries_is_ignored),
        cmocka_unit_test(a_follower_that_lacks_what_it_has_confirmed_is_reported),
        cmocka_unit_test(a_commit_is_not_answered),
        cmocka_unit_test(a_term_is_confirmed_only_while_it_is_ours),
        cmocka_unit_test(a_follower_is_told_from_where_it_may_read),
        cmocka_unit_test(a_read_request_of_the_same_term_confirms_the_leader_of_three),
        cmocka_unit_test(a_read_request_of_another_term_confirms_nothing),
        cmocka_unit_test(a_read_request_waits_for_the_first_commit_of_the_term),
        cmocka_unit_test(a_read_request_of_a_member_without_a_vote_confirms_nothing),
        cmocka_unit_test(a_read_request_does_not_confirm_the_leader_of_four),
        cmocka_unit_test(a_follower_puts_its_term_into_a_read_request),
        cmocka_unit_test(what_cannot_be_read_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
