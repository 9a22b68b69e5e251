/* What goes to a follower is ordered, whole and bounded, however slow it is; and entries that are
 * no longer in memory come from the log. */
#include "db/raft/progress.h"

#include "db/raft/driver.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define LARGE (1u << 20)
#define ALL   (64u << 20) /* more than there is to say */

static struct lab lab;

/* A leader whose followers have everything: 1 votes, and 2 is the one that the tests look at. */
static struct lab *leader(void)
{
    struct lab *l = lab_one_of_three(&lab);
    struct lab_talk t;
    consensus_connected(l->consensus, LAB_MEMBER + 1, true);
    consensus_connected(l->consensus, LAB_MEMBER + 2, true);
    lab_lead(l);
    lab_run(l);
    for (unsigned i = 1; i <= 2; i++) {
        lab_hear(l, i, ALL, &t);
        lab_forget(&t);
        lab_confirm(l, i, wal_next_index(l->wal) - 1);
    }
    for (unsigned i = 1; i <= 2; i++) { /* they hear of the commit */
        lab_hear(l, i, ALL, &t);
        lab_forget(&t);
    }
    assert_int_equal(consensus_applied(l->consensus), 11);
    return l;
}

static void propose_large(struct lab *l, size_t n, size_t bytes)
{
    for (size_t i = 0; i < n; i++) {
        struct buf body = {0};
        memset(buf_extend(&body, bytes), 'a' + (int)(i % 26), bytes);
        consensus_propose(l->consensus, &body, NULL);
    }
    lab_run(l);
}

static struct slice body_of(const struct raft_entry *e)
{
    return slice_of(e->buf.base, e->buf.len);
}

static uint64_t entries_heard_after_ms(struct lab *l, uint64_t ms)
{
    struct lab_talk t;
    lab_pass_ms(l, ms);
    lab_confirm(l, 1, wal_next_index(l->wal) - 1); /* keeps the quorum */
    lab_hear(l, 2, ALL, &t);
    uint64_t entries = t.entries;
    lab_forget(&t);
    return entries;
}

static void a_follower_that_needs_a_snapshot_gets_no_entries(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    consensus_connected(l->consensus, LAB_MEMBER + 1, true);
    consensus_connected(l->consensus, LAB_MEMBER + 2, true);
    lab_lead(l);
    consensus_trim(l->consensus, 10, 1);
    propose_large(l, 3, 1000);
    lab_pass_ms(l, 200); /* the leader queues a probe with all entries */
    struct raft_message rejection = {.type = RAFT_APPEND_ENTRIES_RESULT};
    rejection.append_entries_result = (struct raft_append_entries_result){
        .term = consensus_term(l->consensus), .rejected = 10, .last_log_index = 3};
    for (unsigned i = 0; i < 30; i++) {
        lab_receive(l, 2, &rejection);
        assert_int_equal(entries_heard_after_ms(l, 100), 0);
    }
    lab_confirm(l, 2, 10); /* it has installed the snapshot */
    assert_int_equal(entries_heard_after_ms(l, 100), 4);
    lab_fini(l);
}

static void entries_go_out_once(void **state)
{
    (void)state;
    struct lab *l = leader();
    struct lab_talk t;
    unsigned wakes = l->wakes;
    assert_false(consensus_has_output(l->consensus, LAB_MEMBER + 2));
    lab_propose(l, "first", l);
    lab_propose(l, "second", l);
    consensus_flush(l->consensus);
    assert_true(l->wakes > wakes);
    assert_true(
        consensus_has_output(l->consensus, LAB_MEMBER + 2)); /* before our own disk has them */
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.n, 1);
    const struct raft_append_entries *a = &t.v[0].m.append_entries;
    assert_int_equal(a->prev_log_index, 11);
    assert_int_equal(a->n_entries, 2);
    assert_true(slice_eq(body_of(&a->entries[0]), SLICE_LIT("first")));
    assert_true(slice_eq(body_of(&a->entries[1]), SLICE_LIT("second")));
    lab_forget(&t);
    assert_false(consensus_has_output(l->consensus, LAB_MEMBER + 2));
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.n, 0);
    lab_forget(&t);
    lab_fini(l);
}

static void the_order_is_that_of_speaking(void **state)
{
    (void)state;
    struct lab *l = leader();
    struct lab_talk t;
    consensus_send(l->consensus, LAB_MEMBER + 2, SLICE_LIT("\x40 before"));
    lab_propose(l, "entry", l);
    consensus_flush(l->consensus);
    consensus_send(l->consensus, LAB_MEMBER + 2, SLICE_LIT("\x41 after"));
    lab_hear(l, 2, 5, &t); /* also when it is taken in small pieces */
    assert_int_equal(t.n, 3);
    assert_int_equal(t.v[0].kind, 0x40);
    assert_int_equal(t.v[1].kind, MESSAGE_APPEND);
    assert_int_equal(t.v[2].kind, 0x41);
    lab_forget(&t);
    lab_fini(l);
}

/* Else a follower would hear of the last commit only with the next heartbeat. */
static void a_commit_is_told_at_once(void **state)
{
    (void)state;
    struct lab *l = leader();
    struct lab_talk t;
    lab_propose(l, "x", l);
    lab_run(l);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.v[0].m.append_entries.leader_commit, 11);
    lab_forget(&t);
    lab_confirm(l, 1, 12);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.n, 1);
    assert_int_equal(t.v[0].kind, MESSAGE_COMMITTED);
    assert_int_equal(t.v[0].m.append_entries.leader_commit, 12);
    assert_int_equal(t.v[0].m.append_entries.prev_log_index, 12);
    lab_forget(&t);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.n, 0); /* once */
    lab_forget(&t);
    lab_fini(l);
}

/* R10 */
static void large_messages_are_split(void **state)
{
    (void)state;
    struct lab *l = leader();
    struct lab_talk t;
    propose_large(l, 300, 10000);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.entries, 300);
    uint64_t next = 11;
    for (size_t i = 0; i < t.n; i++) {
        assert_true(t.v[i].bytes < PROGRESS_APPEND_BYTES + 2 * 10000);
        assert_int_equal(t.v[i].m.append_entries.prev_log_index, next);
        next += t.v[i].m.append_entries.n_entries;
    }
    assert_true(t.n >= 3);
    lab_forget(&t);
    lab_fini(l);
}

static void a_slow_follower_is_sent_a_window(void **state)
{
    (void)state;
    struct lab *l = leader();
    struct lab_talk t;
    size_t window = PROGRESS_WINDOW_BYTES / LARGE;
    propose_large(l, window + 10, LARGE);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.entries, window);
    lab_forget(&t);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.n, 0);
    lab_forget(&t);
    lab_confirm(l, 2, 11 + window / 2); /* some is not all of what was counted together */
    lab_hear(l, 2, ALL, &t);
    uint64_t more = t.entries;
    lab_forget(&t);
    lab_confirm(l, 2, 11 + window + more);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(more + t.entries, 10);
    lab_forget(&t);
    lab_fini(l);
}

/* … and knows meanwhile that we are there: else it would want to lead itself. */
static void a_heartbeat_passes_what_must_wait(void **state)
{
    (void)state;
    struct lab *l = leader();
    struct lab_talk t;
    propose_large(l, PROGRESS_WINDOW_BYTES / LARGE + 10, LARGE);
    lab_hear(l, 2, ALL, &t);
    lab_forget(&t);
    lab_pass_ms(l, CONSENSUS_HEARTBEAT_MS + 1);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.n, 1);
    assert_int_equal(t.entries, 0);
    assert_int_equal(t.v[0].kind, MESSAGE_APPEND);
    assert_int_equal(t.v[0].m.append_entries.prev_log_index, 11 + PROGRESS_WINDOW_BYTES / LARGE);
    lab_forget(&t);
    lab_fini(l);
}

/* For a silent follower whose entries were trimmed, libraft repeats those after its snapshot. */
static void repeated_later_entries_count_as_a_heartbeat(void **state)
{
    (void)state;
    struct lab *l = leader();
    struct lab_talk t;
    size_t window = PROGRESS_WINDOW_BYTES / LARGE;
    uint64_t term = consensus_term(l->consensus);
    propose_large(l, window + 10, LARGE);
    struct raft_message m = {.type = RAFT_APPEND_ENTRIES, .server_id = LAB_MEMBER + 2};
    m.append_entries = (struct raft_append_entries){
        .term = term, .prev_log_index = 11 + window + 5, .prev_log_term = term, .n_entries = 5};
    progress_queue(l->consensus, &m);
    lab_hear(l, 2, ALL, &t);
    lab_forget(&t);
    progress_queue(l->consensus, &m);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.n, 1);
    assert_int_equal(t.v[0].m.append_entries.prev_log_index, 11 + window);
    lab_forget(&t);
    lab_fini(l);
}

/* The core sends all again that is not confirmed by the next heartbeat, also when nothing is wrong
 * but a slow disk. */
static void what_is_on_its_way_is_not_sent_again(void **state)
{
    (void)state;
    struct lab *l = leader();
    struct lab_talk t;
    propose_large(l, 3, 1000);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.entries, 3);
    lab_forget(&t);
    for (int beat = 0; beat < 5; beat++) {
        lab_confirm(l, 1, 14);
        lab_pass_ms(l, CONSENSUS_HEARTBEAT_MS + 1);
        lab_hear(l, 2, ALL, &t);
        assert_true(t.n > 0);
        assert_int_equal(t.entries, 0);
        lab_forget(&t);
    }
    propose_large(l, 1, 1000);
    lab_pass_ms(l, CONSENSUS_HEARTBEAT_MS + 1);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.entries, 1);
    lab_forget(&t);
    lab_fini(l);
}

static void repeated_entries_are_sent_once_even_if_they_were_trimmed(void **state)
{
    (void)state;
    struct lab *l = leader();
    struct lab_talk t;
    propose_large(l, 6, LARGE);
    for (int beat = 0; beat < 15; beat++) {
        lab_confirm(l, 1, 17);
        lab_pass_ms(l, CONSENSUS_HEARTBEAT_MS + 1);
    }
    propose_large(l, 1, LARGE);
    lab_confirm(l, 1, 18);
    consensus_trim(l->consensus, 18, 0);
    assert_true(wal_first_index(l->wal) > 17);
    lab_hear(l, 2, ALL, &t);
    assert_in_range(t.entries, 6, 7);
    lab_forget(&t);
    lab_fini(l);
}

/* While the core offers a snapshot, its heartbeats name the snapshot's last entry. Afterwards it
 * repeats the `sent` entries, followed by `waiting` new ones. */
static void lose_confirmation(unsigned sent, unsigned waiting)
{
    struct lab *l = leader();
    struct lab_talk t;
    propose_large(l, sent, LARGE);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.entries, sent);
    lab_forget(&t);
    struct raft_message heartbeat = {.type = RAFT_APPEND_ENTRIES, .server_id = LAB_MEMBER + 2};
    heartbeat.append_entries = (struct raft_append_entries){.term = consensus_term(l->consensus),
                                                            .prev_log_index = 11,
                                                            .prev_log_term = wal_term(l->wal, 11)};
    progress_queue(l->consensus, &heartbeat);
    propose_large(l, waiting, LARGE);
    heartbeat.append_entries.n_entries = sent + waiting;
    progress_queue(l->consensus, &heartbeat);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.n, 2);
    assert_int_equal(t.entries, 0);
    const struct raft_append_entries *asked = &t.v[1].m.append_entries;
    assert_int_equal(asked->prev_log_term, consensus_term(l->consensus));
    lab_confirm(l, 2, asked->prev_log_index);
    lab_forget(&t);
    assert_int_equal(consensus_applied(l->consensus), 11 + sent);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.entries, waiting);
    lab_forget(&t);
    lab_fini(l);
}

static void a_lost_confirmation_is_requested_again(void **state)
{
    (void)state;
    lose_confirmation(3, 0);
}

static void a_lost_confirmation_does_not_keep_the_window_full(void **state)
{
    (void)state;
    lose_confirmation(PROGRESS_WINDOW_BYTES / LARGE, 1);
}

/* Questions of readers, and whether the connection is alive, concern others than the follower. */
static void small_messages_pass_entries_that_must_wait(void **state)
{
    (void)state;
    struct lab *l = leader();
    struct lab_talk t;
    size_t window = PROGRESS_WINDOW_BYTES / LARGE;
    propose_large(l, window + 5, LARGE);
    consensus_send(l->consensus, LAB_MEMBER + 2, SLICE_LIT("\x40 first"));
    propose_large(l, 5, LARGE);
    consensus_send(l->consensus, LAB_MEMBER + 2, SLICE_LIT("\x41 second"));
    lab_hear(l, 2, 100000, &t);
    assert_int_equal(t.entries, window);
    assert_int_equal(t.v[1].kind, 0x40); /* after the first batch */
    assert_int_equal(t.v[2].kind, 0x41);
    lab_forget(&t);
    consensus_send(l->consensus, LAB_MEMBER + 2, SLICE_LIT("\x42 while the window is full"));
    lab_hear(l, 2, 100000, &t);
    assert_int_equal(t.n, 1);
    assert_int_equal(t.v[0].kind, 0x42);
    lab_forget(&t);
    lab_confirm(l, 2, 11 + window);
    lab_hear(l, 2, 100000, &t);
    assert_int_equal(t.entries, 10);
    lab_forget(&t);
    lab_fini(l);
}

static void reject(struct lab *l, unsigned from, uint64_t rejected, uint64_t last)
{
    struct raft_message m = {.type = RAFT_APPEND_ENTRIES_RESULT};
    m.append_entries_result =
        (struct raft_append_entries_result){.term = consensus_term(l->consensus),
                                            .rejected = rejected,
                                            .last_log_index = last,
                                            .capacity = UINT16_MAX};
    lab_receive(l, from, &m);
}

/* Member 2 was away while more was written than stays in memory. */
static struct lab *leader_of_one_behind(void)
{
    struct lab *l = leader();
    struct lab_talk t;
    consensus_connected(l->consensus, LAB_MEMBER + 2, false);
    for (int i = 0; i < 12; i++) {
        propose_large(l, 1, LARGE);
        lab_hear(l, 1, ALL, &t);
        lab_forget(&t);
        lab_confirm(l, 1, wal_next_index(l->wal) - 1);
    }
    assert_int_equal(consensus_applied(l->consensus), 23);
    assert_null(entry_cache_at(&l->consensus->entry_cache, 12));
    consensus_connected(l->consensus, LAB_MEMBER + 2, true);
    lab_pass_ms(l, CONSENSUS_HEARTBEAT_MS + 1);
    lab_hear(l, 2, ALL, &t);
    assert_true(t.n > 0 && t.entries == 0);
    uint64_t prev = t.v[t.n - 1].m.append_entries.prev_log_index;
    lab_forget(&t);
    if (prev > 11)
        reject(l, 2, prev, 11);
    return l;
}

static void old_entries_are_read_from_the_log(void **state)
{
    (void)state;
    struct lab *l = leader_of_one_behind();
    struct lab_talk t;
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.entries, 0); /* a worker is to read them: the loop does not wait */
    lab_forget(&t);
    uint64_t has = 11;
    for (int i = 0; i < 40 && has < 23; i++) {
        unsigned wakes = l->wakes;
        worker_drain(&l->workers.workers, QUEUE_POOL);
        assert_true(has > 18 || l->wakes > wakes);
        lab_hear(l, 2, ALL, &t);
        for (size_t k = 0; k < t.n; k++) {
            const struct raft_append_entries *a = &t.v[k].m.append_entries;
            for (unsigned e = 0; e < a->n_entries; e++) {
                assert_int_equal(a->prev_log_index + 1 + e, ++has);
                assert_int_equal(a->entries[e].buf.len, LARGE);
            }
        }
        lab_forget(&t);
        lab_confirm(l, 2, has);
    }
    assert_int_equal(has, 23);
    lab_fini(l);
}

/* The follower takes its time, and the log is trimmed beyond what it still lacks. */
static void what_was_read_may_be_trimmed_before_it_is_sent(void **state)
{
    (void)state;
    struct lab *l = leader_of_one_behind();
    struct lab_talk t;
    lab_hear(l, 2, ALL, &t);
    lab_forget(&t);
    worker_drain(&l->workers.workers, QUEUE_POOL);
    consensus_trim(l->consensus, 23, 0);
    assert_true(wal_first_index(l->wal) > 13);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.entries, 0);
    lab_forget(&t);
    lab_fini(l);
}

static void a_connection_may_end_while_a_worker_reads(void **state)
{
    (void)state;
    for (int again = 0; again < 3; again++) {
        struct lab *l = leader_of_one_behind();
        struct lab_talk t;
        lab_hear(l, 2, ALL, &t);
        lab_forget(&t);
        assert_false(sim_workers_idle(&l->workers, QUEUE_POOL));
        if (again < 2)
            consensus_connected(l->consensus, LAB_MEMBER + 2, false);
        if (again == 1)
            consensus_connected(l->consensus, LAB_MEMBER + 2, true);
        if (again < 2)
            worker_drain(&l->workers.workers, QUEUE_POOL);
        assert_int_equal(consensus_is_connected(l->consensus, LAB_MEMBER + 2), again > 0);
        lab_hear(l, 2, ALL, &t);
        assert_int_equal(t.entries, 0); /* what was wanted is not any more */
        lab_forget(&t);
        lab_fini(l); /* also with the job still to run */
    }
}

/* What it has not confirmed to the leader of an earlier term it never will. */
static void each_term_has_its_own_window(void **state)
{
    (void)state;
    struct lab *l = leader();
    struct lab_talk t;
    propose_large(l, PROGRESS_WINDOW_BYTES / LARGE + 10, LARGE);
    lab_hear(l, 2, ALL, &t);
    lab_forget(&t);
    lab_append(l, consensus_term(l->consensus) + 1, 11, consensus_term(l->consensus), 0,
               "of another leader");
    lab_run(l);
    lab_lead(l);
    lab_run(l);
    lab_hear(l, 2, ALL, &t);
    assert_true(t.entries > 0);
    lab_forget(&t);
    lab_fini(l);
}

static void commit_small(struct lab *l, size_t n)
{
    struct lab_talk t;
    propose_large(l, n, 10);
    lab_hear(l, 1, ALL, &t);
    lab_forget(&t);
    lab_confirm(l, 1, wal_next_index(l->wal) - 1);
}

/* The next heartbeat says behind which entry it is; that one is lacking here. */
static void reject_heartbeat(struct lab *l, unsigned from, uint64_t last)
{
    struct lab_talk t;
    lab_pass_ms(l, CONSENSUS_HEARTBEAT_MS + 1);
    lab_hear(l, from, ALL, &t);
    assert_true(t.n > 0 && t.entries == 0);
    uint64_t prev = t.v[t.n - 1].m.append_entries.prev_log_index;
    lab_forget(&t);
    reject(l, from, prev, last);
}

/* After a takeover from etcd, every log begins after the same entry, here entry 10. */
static void a_follower_with_an_empty_log_gets_entries_until_one_is_trimmed(void **state)
{
    (void)state;
    struct lab *l = lab_one_of_three(&lab);
    struct lab_talk t;
    consensus_trim(l->consensus, 10, 0);
    consensus_connected(l->consensus, LAB_MEMBER + 1, true);
    lab_lead(l);
    lab_run(l);
    lab_confirm(l, 1, 11);
    commit_small(l, 12);
    consensus_trim(l->consensus, 23, 13);
    consensus_connected(l->consensus, LAB_MEMBER + 2, true);
    lab_pass_ms(l, CONSENSUS_HEARTBEAT_MS + 1);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.v[0].kind, MESSAGE_APPEND);
    assert_int_equal(t.v[0].m.append_entries.prev_log_index, 10);
    assert_int_equal(t.entries, 0); /* until the follower has said where its log ends */
    lab_forget(&t);
    lab_confirm(l, 2, 10);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.entries, 13);
    lab_forget(&t);

    consensus_connected(l->consensus, LAB_MEMBER + 2, false);
    consensus_trim(l->consensus, 23, 12);
    consensus_connected(l->consensus, LAB_MEMBER + 2, true);
    reject_heartbeat(l, 2, 10);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.v[0].kind, MESSAGE_SNAPSHOT);
    lab_forget(&t);
    lab_fini(l);
}

/* Meanwhile the leader has made a newer snapshot, and still has what comes after that state. */
static void who_has_got_the_state_goes_on_from_there(void **state)
{
    (void)state;
    struct lab *l = leader();
    struct lab_talk t;
    uint64_t has = 26;
    consensus_connected(l->consensus, LAB_MEMBER + 2, false);
    commit_small(l, 12);
    consensus_trim(l->consensus, 23, 0);
    consensus_connected(l->consensus, LAB_MEMBER + 2, true);
    reject_heartbeat(l, 2, 11);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.v[0].kind, MESSAGE_SNAPSHOT);
    lab_forget(&t);
    commit_small(l, 5);
    consensus_trim(l->consensus, 28, 3);
    consensus_connected(l->consensus, LAB_MEMBER + 2, false);
    consensus_connected(l->consensus, LAB_MEMBER + 2, true);
    reject_heartbeat(l, 2, has);
    for (int i = 0; i < 9 && has < 28; i++) {
        lab_pass_ms(l, CONSENSUS_HEARTBEAT_MS + 1);
        lab_hear(l, 2, ALL, &t);
        for (size_t k = 0; k < t.n; k++) {
            const struct raft_append_entries *a = &t.v[k].m.append_entries;
            assert_int_equal(t.v[k].kind, MESSAGE_APPEND);
            if (a->prev_log_index > has)
                reject(l, 2, a->prev_log_index, has);
            else
                lab_confirm(l, 2, has = a->prev_log_index + a->n_entries);
        }
        lab_forget(&t);
    }
    assert_int_equal(has, 28);
    lab_fini(l);
}

/* R4 */
static void nothing_of_a_lost_connection_is_left(void **state)
{
    (void)state;
    struct lab *l = leader();
    struct lab_talk t;
    struct buf half = {0};
    consensus_send(l->consensus, LAB_MEMBER + 2, SLICE_LIT("\x40 never whole"));
    lab_propose(l, "entry", l);
    consensus_flush(l->consensus);
    consensus_emit(l->consensus, LAB_MEMBER + 2, &half, 3);
    assert_int_equal(half.n, 3);
    buf_fini(&half);
    consensus_connected(l->consensus, LAB_MEMBER + 2, false);
    assert_false(consensus_has_output(l->consensus, LAB_MEMBER + 2));
    consensus_send(l->consensus, LAB_MEMBER + 2, SLICE_LIT("\x40 to nobody"));
    consensus_connected(l->consensus, LAB_MEMBER + 2, true);
    lab_hear(l, 2, ALL, &t);
    assert_int_equal(t.n, 0);
    lab_forget(&t);
    lab_fini(l);
}

/* The next leader has other entries in their place. */
static void who_leads_no_more_sends_no_entries(void **state)
{
    (void)state;
    struct lab *l = leader();
    struct lab_talk t;
    lab_propose(l, "of the old term", l);
    lab_run(l);
    lab_append(l, consensus_term(l->consensus) + 1, 11, consensus_term(l->consensus), 0,
               "of the new one");
    lab_run(l);
    lab_hear(l, 1, ALL, &t);
    assert_int_equal(t.entries, 0);
    lab_forget(&t);
    lab_fini(l);
}

static void what_was_queued_in_one_term_is_not_sent_in_another(void **state)
{
    (void)state;
    struct lab *l = leader();
    struct lab_talk t;
    lab_propose(l, "of the old term", l);
    lab_run(l);
    lab_append(l, consensus_term(l->consensus) + 1, 11, consensus_term(l->consensus), 0,
               "of another leader");
    lab_run(l);
    lab_lead(l);
    lab_run(l);
    lab_hear(l, 1, ALL, &t);
    for (size_t i = 0; i < t.n; i++)
        if (t.v[i].kind == MESSAGE_APPEND)
            assert_int_equal(t.v[i].m.append_entries.term, consensus_term(l->consensus));
    lab_forget(&t);
    lab_fini(l);
}

/* Who was replaced may take long to close its connection. */
static void there_may_be_more_links_than_members(void **state)
{
    (void)state;
    struct lab *l = leader();
    for (uint64_t i = 0; i < 2 * CONFIGURATION_SERVERS_MAX; i++)
        consensus_connected(l->consensus, 1000 + i, true);
    for (uint64_t i = 0; i < 2 * CONFIGURATION_SERVERS_MAX; i++) {
        assert_true(consensus_is_connected(l->consensus, 1000 + i));
        consensus_connected(l->consensus, 1000 + i, false);
    }
    assert_true(consensus_is_connected(l->consensus, LAB_MEMBER + 1));
    lab_fini(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(entries_go_out_once),
        cmocka_unit_test(a_follower_that_needs_a_snapshot_gets_no_entries),
        cmocka_unit_test(the_order_is_that_of_speaking),
        cmocka_unit_test(a_commit_is_told_at_once),
        cmocka_unit_test(large_messages_are_split),
        cmocka_unit_test(a_slow_follower_is_sent_a_window),
        cmocka_unit_test(a_heartbeat_passes_what_must_wait),
        cmocka_unit_test(repeated_later_entries_count_as_a_heartbeat),
        cmocka_unit_test(what_is_on_its_way_is_not_sent_again),
        cmocka_unit_test(repeated_entries_are_sent_once_even_if_they_were_trimmed),
        cmocka_unit_test(a_lost_confirmation_is_requested_again),
        cmocka_unit_test(a_lost_confirmation_does_not_keep_the_window_full),
        cmocka_unit_test(small_messages_pass_entries_that_must_wait),
        cmocka_unit_test(old_entries_are_read_from_the_log),
        cmocka_unit_test(what_was_read_may_be_trimmed_before_it_is_sent),
        cmocka_unit_test(a_connection_may_end_while_a_worker_reads),
        cmocka_unit_test(each_term_has_its_own_window),
        cmocka_unit_test(a_follower_with_an_empty_log_gets_entries_until_one_is_trimmed),
        cmocka_unit_test(who_has_got_the_state_goes_on_from_there),
        cmocka_unit_test(nothing_of_a_lost_connection_is_left),
        cmocka_unit_test(who_leads_no_more_sends_no_entries),
        cmocka_unit_test(what_was_queued_in_one_term_is_not_sent_in_another),
        cmocka_unit_test(there_may_be_more_links_than_members),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
