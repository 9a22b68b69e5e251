/* The driver carries out what the core decides, in the one order that is safe: a new term or vote
 * first, entries replaced by a new leader dropped and told of, and the end when the log fails. */
#include "db/raft/driver.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static struct lab lab;

static size_t said(struct lab *l, unsigned to)
{
    struct buf out = {0};
    consensus_emit(l->consensus, LAB_MEMBER + to, &out, 1000);
    size_t n = out.n;
    buf_fini(&out);
    return n;
}

/* R1 */
static void a_vote_is_durable_before_it_is_given(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    uint64_t term = consensus_term(l->consensus) + 4;
    struct raft_message m = {.type = RAFT_REQUEST_VOTE};
    m.request_vote = (struct raft_request_vote){.version = 2,
                                                .term = term,
                                                .candidate_id = LAB_MEMBER + 1,
                                                .last_log_index = 1000,
                                                .last_log_term = term - 1,
                                                .disrupt_leader = true};
    consensus_connected(l->consensus, LAB_MEMBER + 1, true);
    lab_receive(l, 1, &m);
    assert_int_equal(consensus_term(l->consensus), term);
    assert_false(consensus_has_output(l->consensus, LAB_MEMBER + 1));
    assert_int_equal(said(l, 1), 0);
    lab_run(l);
    assert_true(consensus_has_output(l->consensus, LAB_MEMBER + 1));
    assert_true(said(l, 1) > 0);
    assert_int_equal(said(l, 1), 0); /* once */
    lab_power_loss(l);
    lab_started(l);
    assert_int_equal(l->found.hard.term, term);
    assert_int_equal(l->found.hard.vote, LAB_MEMBER + 1);
    lab_fini(l);
}

/* R2: entries are on their way to the disk when a new leader replaces them, and commits what is in
 * their place. Their completion must not count for it. */
static void a_late_completion_counts_for_nothing(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    uint64_t at = l->snap.index;
    int ctx[3];
    lab_lead(l);
    lab_run(l);
    for (int i = 0; i < 3; i++)
        lab_propose(l, "never committed", &ctx[i]);
    consensus_flush(l->consensus);
    lab_append(l, consensus_term(l->consensus) + 1, at, l->snap.term, at + 1, "theirs");
    assert_int_equal(l->seen_n, 0);
    lab_run(l);
    assert_int_equal(l->seen_n, 1);
    assert_string_equal(l->seen[0].text, "theirs");
    assert_int_equal(l->dropped_n, 3);
    lab_fini(l);
}

static void followers_apply_what_is_committed_and_on_their_disk(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    uint64_t at = l->snap.index;
    uint64_t term = consensus_term(l->consensus) + 1;
    lab_append(l, term, at, l->snap.term, at + 1, "from the leader");
    assert_int_equal(consensus_leader(l->consensus), LAB_MEMBER + 2);
    assert_int_equal(l->seen_n, 0); /* R3: committed there, not yet on our disk */
    lab_run(l);
    assert_int_equal(l->seen_n, 1);
    assert_int_equal(l->seen[0].index, at + 1);
    assert_string_equal(l->seen[0].text, "from the leader");
    assert_null(l->seen[0].ctx);
    lab_fini(l);
}

static void what_a_new_leader_replaces_is_dropped(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    uint64_t at = l->snap.index;
    int ctx[3];
    lab_lead(l);
    for (int i = 0; i < 3; i++)
        lab_propose(l, "never committed", &ctx[i]);
    lab_run(l); /* on our disk, but on no other */
    assert_int_equal(l->seen_n, 0);
    assert_true(consensus_pending_bytes(l->consensus) > 0);
    lab_append(l, consensus_term(l->consensus) + 1, at, l->snap.term, at, "theirs");
    assert_false(consensus_is_leader(l->consensus));
    assert_int_equal(l->dropped_n, 3);
    for (int i = 0; i < 3; i++) /* each once */
        for (int j = 0; j < i; j++)
            assert_ptr_not_equal(l->dropped[i], l->dropped[j]);
    lab_run(l);
    lab_append(l, consensus_term(l->consensus), at + 1, consensus_term(l->consensus), at + 2,
               "more");
    lab_run(l);
    assert_int_equal(l->seen_n, 2);
    assert_string_equal(l->seen[0].text, "theirs");
    lab_snapshot(l);
    lab_power_loss(l);
    lab_started(l); /* and the log says the same */
    assert_int_equal(l->found.next_index, at + 3);
    lab_fini(l);
}

struct waiter {
    struct read_waiter read;
    unsigned calls;
    enum rc rc;
};

static void ready(struct read_waiter *w, enum rc rc)
{
    struct waiter *me = CONTAINER_OF(w, struct waiter, read);
    me->calls++;
    me->rc = rc;
}

static void reads_outlive_the_lead(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    lab_lead(l);
    struct waiter w = {.read = {.ready = ready}};
    consensus_read(l->consensus, &w.read);
    uint64_t asked = l->consensus->reads.number;
    uint64_t term = consensus_term(l->consensus);
    lab_append(l, term + 1, l->snap.index, l->snap.term, 0, "theirs");
    assert_false(consensus_is_leader(l->consensus));
    read_index_answer(&l->consensus->reads, LAB_MEMBER + 1, asked, term);
    driver_apply(l->consensus);
    assert_int_equal(w.calls, 0); /* an answer to the old question is none any more */
    consensus_read_cancel(&w.read);
    lab_fini(l);
    assert_int_equal(w.calls, 0);
}

static void reads_that_wait_are_told_of_the_end(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    lab_lead(l);
    struct waiter w = {.read = {.ready = ready}};
    consensus_read(l->consensus, &w.read);
    lab_fini(l);
    assert_int_equal(w.calls, 1);
    assert_int_equal(w.rc, RC_NOT_LEADER);
}

/* R1: what could not be written is not acted on. */
static void a_term_that_cannot_be_written_is_never_told(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    consensus_connected(l->consensus, LAB_MEMBER + 2, true);
    sim_disk_die_at(l->disk, sim_disk_effects(l->disk));
    lab_append(l, consensus_term(l->consensus) + 1, l->snap.index, l->snap.term, l->snap.index + 1,
               "lost");
    lab_run(l);
    assert_int_equal(l->wal_errors, 1);
    assert_int_equal(said(l, 2), 0);
    assert_int_equal(l->seen_n, 0);
    lab_fini(l);
}

static void voters_are_those_of_the_configuration(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    uint64_t ids[READ_INDEX_VOTERS_MAX];
    assert_int_equal(driver_voters(l->consensus, ids), 3);
    for (uint64_t i = 0; i < 3; i++)
        assert_int_equal(ids[i], LAB_MEMBER + i);
    assert_false(driver_sole_voter(l->consensus));
    lab_fini(l);
    lab_init(l);
    lab_started(l);
    assert_true(driver_sole_voter(l->consensus));
    lab_fini(l);
}

static void what_cannot_be_carried_out_is_not_appended(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    uint64_t next = wal_next_index(l->wal);
    lab_append(l, consensus_term(l->consensus) + 1, l->snap.index, l->snap.term, 0, "unknown");
    assert_non_null(strstr(l->refused, "sent entry 11, which is of a later version"));
    lab_run(l);
    assert_int_equal(wal_next_index(l->wal), next);
    lab_append(l, consensus_term(l->consensus) + 1, l->snap.index, l->snap.term, 0, "known");
    lab_run(l);
    assert_int_equal(wal_next_index(l->wal), next + 1);
    assert_int_equal(l->fatals, 0);
    lab_fini(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_vote_is_durable_before_it_is_given),
        cmocka_unit_test(a_late_completion_counts_for_nothing),
        cmocka_unit_test(followers_apply_what_is_committed_and_on_their_disk),
        cmocka_unit_test(what_a_new_leader_replaces_is_dropped),
        cmocka_unit_test(reads_outlive_the_lead),
        cmocka_unit_test(reads_that_wait_are_told_of_the_end),
        cmocka_unit_test(a_term_that_cannot_be_written_is_never_told),
        cmocka_unit_test(voters_are_those_of_the_configuration),
        cmocka_unit_test(what_cannot_be_carried_out_is_not_appended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
