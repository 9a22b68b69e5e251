/* What is proposed is applied once, in order, also by the next life. */
#include "db/raft/consensus.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct lab lab;

static struct lab *opened(void)
{
    lab_init(&lab);
    lab_started(&lab);
    lab_run(&lab);
    return &lab;
}

static const struct lab_entry *last(const struct lab *l)
{
    assert_true(l->seen_n > 0);
    return &l->seen[l->seen_n - 1];
}

static void a_new_log_is_a_cluster_of_one(void **state)
{
    (void)state;
    struct lab *l = opened();
    assert_true(l->found.created);
    assert_true(consensus_is_leader(l->consensus));
    assert_int_equal(consensus_leader(l->consensus), LAB_MEMBER);
    assert_int_equal(l->seen[0].index, 1);
    assert_int_equal(l->seen[0].term, 1);
    assert_int_equal(l->seen[0].kind, WAL_CHANGE);
    uint64_t index = 0;
    AUTO(buf_fini) struct buf conf = {0};
    consensus_configuration(l->consensus, &index, &conf);
    assert_int_equal(index, 1);
    assert_true(conf.n > 0);
    lab_fini(l);
}

static void proposals_are_applied_in_order(void **state)
{
    (void)state;
    struct lab *l = opened();
    size_t before = l->seen_n;
    uint64_t first = consensus_applied(l->consensus) + 1;
    char text[24];
    int ctx[5000];
    for (int i = 0; i < 5000; i++) { /* more than the core is handed at once */
        snprintf(text, sizeof(text), "command %d", i);
        lab_propose(l, text, &ctx[i]);
    }
    assert_int_equal(l->seen_n, before); /* never from within the call */
    assert_true(consensus_pending_bytes(l->consensus) > 5000 * 9);
    lab_run(l);
    assert_int_equal(l->seen_n, before + 5000);
    for (int i = 0; i < 5000; i++) {
        const struct lab_entry *e = &l->seen[before + (size_t)i];
        snprintf(text, sizeof(text), "command %d", i);
        assert_string_equal(e->text, text);
        assert_ptr_equal(e->ctx, &ctx[i]);
        assert_int_equal(e->index, first + (uint64_t)i);
        assert_int_equal(e->term, consensus_term(l->consensus));
        assert_int_equal(e->kind, WAL_COMMAND);
    }
    assert_int_equal(consensus_pending_bytes(l->consensus), 0);
    assert_int_equal(consensus_applied(l->consensus), consensus_committed(l->consensus));
    assert_int_equal(l->dropped_n, 0);
    lab_fini(l);
}

static void nothing_is_applied_before_it_is_durable(void **state)
{
    (void)state;
    struct lab *l = opened();
    size_t before = l->seen_n;
    lab_propose(l, "x", l);
    consensus_flush(l->consensus);
    assert_int_equal(l->seen_n, before);
    assert_true(sim_workers_begin(&l->workers, QUEUE_WAL)); /* written and synced, not yet told */
    assert_int_equal(l->seen_n, before);
    assert_true(sim_workers_finish(&l->workers, QUEUE_WAL));
    assert_int_equal(l->seen_n, before + 1);
    lab_fini(l);
}

static void the_next_life_applies_what_storage_lacks(void **state)
{
    (void)state;
    struct lab *l = opened();
    lab_propose(l, "a", l);
    lab_propose(l, "b", l);
    lab_run(l);
    lab_snapshot(l);
    uint64_t kept = l->snap.index;
    lab_propose(l, "c", l);
    lab_propose(l, "d", l);
    lab_run(l);
    for (int life = 0; life < 3; life++) {
        lab_power_loss(l);
        lab_started(l);
        assert_int_equal(l->seen[0].index, kept + 1);
        assert_string_equal(l->seen[0].text, "c");
        assert_string_equal(l->seen[1].text, "d");
        assert_null(l->seen[0].ctx); /* whoever proposed it is gone */
        lab_run(l);
        for (size_t i = 0; i < l->seen_n; i++)
            assert_int_equal(l->seen[i].index, kept + 1 + i);
        lab_propose(l, "more", l);
        lab_run(l);
        assert_ptr_equal(last(l)->ctx, l);
    }
    lab_fini(l);
}

/* R8: a sole voter leads without asking, so each life must have a term of its own, durably. */
static void each_life_has_a_term_of_its_own(void **state)
{
    (void)state;
    struct lab *l = opened();
    uint64_t term = consensus_term(l->consensus);
    assert_true(term > 1);
    for (int life = 0; life < 5; life++) {
        if (life % 2)
            lab_stop(l);
        else
            lab_power_loss(l);
        lab_started(l);
        assert_true(consensus_term(l->consensus) > term);
        term = consensus_term(l->consensus);
        lab_stop(l); /* at once: it must be durable already */
        lab_started(l);
        assert_int_equal(l->found.hard.term, term);
        term = consensus_term(l->consensus);
        lab_propose(l, "x", l);
        lab_run(l);
        assert_int_equal(last(l)->term, term);
    }
    lab_fini(l);
}

static void what_storage_holds_is_trimmed(void **state)
{
    (void)state;
    struct lab *l = opened();
    char text[600];
    memset(text, 'x', sizeof(text) - 1);
    text[sizeof(text) - 1] = '\0';
    consensus_trim(l->consensus, 1000, 10); /* beyond what is applied: not yet */
    for (int i = 0; i < 200; i++) {
        lab_propose(l, text, l);
        lab_run(l);
    }
    assert_int_equal(wal_first_index(l->wal), 1);
    lab_snapshot(l);
    consensus_trim(l->consensus, l->snap.index, 10);
    lab_run(l);
    uint64_t first = wal_first_index(l->wal);
    assert_true(first > 100 && first <= l->snap.index - 9);
    consensus_trim(l->consensus, l->snap.index - 5, 0); /* older than the last: nothing */
    lab_propose(l, "after", l);
    lab_run(l);
    lab_power_loss(l);
    lab_started(l);
    assert_string_equal(l->seen[0].text, "after");
    for (int life = 0; life < 2; life++) { /* all of it, and once more when nothing is left */
        lab_snapshot(l);
        consensus_trim(l->consensus, l->snap.index, 0);
        consensus_trim(l->consensus, l->snap.index, 0);
        lab_run(l);
        lab_stop(l);
        lab_started(l);
        consensus_trim(l->consensus, l->snap.index, 0);
    }
    lab_fini(l);
}

struct waiter {
    struct read_waiter read;
    unsigned calls;
    enum rc rc;
    size_t applied;
};

static void ready(struct read_waiter *w, enum rc rc)
{
    struct waiter *me = CONTAINER_OF(w, struct waiter, read);
    me->calls++;
    me->rc = rc;
    me->applied = lab.seen_n;
}

static void reads_see_what_was_acknowledged_before(void **state)
{
    (void)state;
    lab_init(&lab);
    struct lab *l = &lab;
    lab_started(l);
    struct waiter early = {.read = {.ready = ready}};
    struct waiter late = {.read = {.ready = ready}};
    consensus_read(l->consensus,
                   &early.read); /* all that the log had is applied when a start returns */
    assert_int_equal(early.calls, 1);
    assert_int_equal(early.rc, RC_OK);
    lab_run(l);
    lab_propose(l, "x", l);
    lab_run(l);
    consensus_read(l->consensus, &late.read);
    assert_int_equal(late.calls, 1);
    assert_int_equal(late.applied, l->seen_n);
    lab_fini(l);
}

/* What comes behind it waits; who reads does not, as nobody was told of it yet. */
static void an_entry_may_take_several_turns(void **state)
{
    (void)state;
    struct lab *l = opened();
    struct waiter meanwhile = {.read = {.ready = ready}};
    l->slow = 3;
    lab_propose(l, "a", l);
    lab_propose(l, "slow", l);
    lab_propose(l, "b", l);
    consensus_flush(l->consensus);
    worker_drain(&l->workers.workers, QUEUE_WAL);
    for (unsigned turn = 1; turn <= 3; turn++) {
        assert_int_equal(l->went_on, turn);
        assert_string_equal(last(l)->text, "a");
        assert_true(consensus_is_applying(l->consensus));
        assert_int_equal(consensus_applied(l->consensus), last(l)->index);
        consensus_read(l->consensus, &meanwhile.read);
        assert_int_equal(meanwhile.calls, turn);
        lab_propose(l, "c", l);
        consensus_flush(l->consensus);
        worker_drain(&l->workers.workers, QUEUE_WAL); /* what becomes durable moves nothing on */
    }
    assert_false(consensus_is_applying(l->consensus));
    assert_string_equal(l->seen[l->seen_n - 5].text, "slow");
    assert_string_equal(l->seen[l->seen_n - 4].text, "b");
    assert_string_equal(last(l)->text, "c");
    lab_propose(l, "slow", l);
    lab_propose(l, "d", l);
    consensus_flush(l->consensus);
    worker_drain(&l->workers.workers, QUEUE_WAL);
    consensus_finish(l->consensus);
    assert_string_equal(last(l)->text, "d");
    lab_fini(l);
}

/* It may have applied what the only voter has not, and told its clients. */
static void who_has_a_learner_reads_what_is_committed(void **state)
{
    static const struct consensus_member both[] = {{LAB_MEMBER, false}, {LAB_MEMBER + 1, true}};
    (void)state;
    struct lab *l = opened();
    struct waiter w = {.read = {.ready = ready}};
    consensus_set_members(l->consensus, both, 2);
    lab_run(l);
    l->slow = 2;
    lab_propose(l, "slow", l);
    consensus_flush(l->consensus);
    worker_drain(&l->workers.workers, QUEUE_WAL);
    assert_true(consensus_is_applying(l->consensus));
    consensus_read(l->consensus, &w.read);
    assert_int_equal(w.calls, 0);
    consensus_finish(l->consensus);
    assert_int_equal(w.calls, 1);
    lab_fini(l);
}

static void a_start_finishes_what_takes_long(void **state)
{
    (void)state;
    struct lab *l = opened();
    l->slow = 2;
    lab_propose(l, "slow", l);
    lab_propose(l, "b", l);
    consensus_flush(l->consensus);
    worker_drain(&l->workers.workers, QUEUE_WAL);
    assert_true(consensus_is_applying(l->consensus));
    lab_power_loss(l);
    l->went_on = 0;
    lab_started(l);
    assert_false(consensus_is_applying(l->consensus));
    assert_string_equal(l->seen[l->seen_n - 2].text, "slow");
    assert_string_equal(last(l)->text, "b");
    lab_fini(l);
}

static void propose_again(struct lab *l, void *ctx)
{
    if (l->dropped_n < 3)
        lab_propose(l, "again", ctx);
}

static void who_does_not_lead_drops(void **state)
{
    (void)state;
    struct lab *l = opened();
    lab_snapshot(l);
    lab_stop(l);
    lab_members(l, 3, l->snap.index, l->snap.term); /* the others do not answer */
    lab_started(l);
    assert_false(consensus_is_leader(l->consensus));
    assert_int_equal(consensus_leader(l->consensus), 0);
    struct waiter w = {.read = {.ready = ready}};
    consensus_read(l->consensus, &w.read);
    assert_int_equal(w.calls, 0); /* it waits for a leader … */
    uint64_t term = consensus_term(l->consensus);
    lab_pass_ms(l, 10 * CONSENSUS_ELECTION_MS);
    lab_pass_ms(l, 10 * CONSENSUS_ELECTION_MS);
    assert_false(consensus_is_leader(l->consensus));
    assert_int_equal(consensus_term(l->consensus), term); /* pre-vote: nothing is disturbed */
    lab_propose(l, "x", l);
    lab_propose(l, "nobody waits", NULL);
    assert_int_equal(l->dropped_n, 0);
    l->on_drop = propose_again;
    consensus_flush(l->consensus);
    assert_int_equal(l->dropped_n, 1);
    assert_ptr_equal(l->dropped[0], l);
    consensus_flush(l->consensus); /* what was proposed meanwhile has its own turn */
    assert_int_equal(l->dropped_n, 2);
    consensus_flush(l->consensus);
    consensus_flush(l->consensus);
    assert_int_equal(l->dropped_n, 3);
    assert_int_equal(consensus_pending_bytes(l->consensus), 0);
    assert_int_equal(w.calls, 0);
    lab_fini(l);
    assert_int_equal(w.rc, RC_NOT_LEADER); /* … or the end */
}

static void a_log_that_fails_applies_nothing_more(void **state)
{
    (void)state;
    struct lab *l = opened();
    lab_propose(l, "a", l);
    lab_run(l);
    size_t before = l->seen_n;
    sim_disk_fail_at(l->disk, sim_disk_effects(l->disk) + 1, RC_IO);
    lab_propose(l, "b", l);
    lab_run(l);
    assert_int_equal(l->wal_errors, 1);
    assert_int_equal(l->seen_n, before);
    lab_propose(l, "c", l);
    lab_run(l);
    assert_int_equal(l->seen_n, before);
    lab_fini(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_log_is_a_cluster_of_one),
        cmocka_unit_test(proposals_are_applied_in_order),
        cmocka_unit_test(nothing_is_applied_before_it_is_durable),
        cmocka_unit_test(the_next_life_applies_what_storage_lacks),
        cmocka_unit_test(each_life_has_a_term_of_its_own),
        cmocka_unit_test(what_storage_holds_is_trimmed),
        cmocka_unit_test(reads_see_what_was_acknowledged_before),
        cmocka_unit_test(an_entry_may_take_several_turns),
        cmocka_unit_test(who_has_a_learner_reads_what_is_committed),
        cmocka_unit_test(a_start_finishes_what_takes_long),
        cmocka_unit_test(who_does_not_lead_drops),
        cmocka_unit_test(a_log_that_fails_applies_nothing_more),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
