/* A read is let go only when a quorum has said, after it was asked, that our term is still theirs;
 * answers to older questions, of other terms, or said twice do not count. */
#include "db/raft/read_index.h"

#include "core/base/cc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define SELF 1u

static const uint64_t ids[] = {1, 2, 3, 4, 5};

struct bench {
    struct read_index ri;
    unsigned asked;
    uint64_t number; /* of the last question */
    uint64_t term;
    uint64_t voters;
    uint64_t committed;
    uint64_t applied;
    uint64_t leading; /* the term that we lead in */
};

struct waiter {
    struct read_waiter read;
    unsigned calls;
    enum rc rc;
};

static void ask(void *arg, uint64_t number, uint64_t term)
{
    struct bench *b = arg;
    assert_true(number > b->number); /* never used again */
    b->asked++;
    b->number = number;
    b->term = term;
}

static void ready(struct read_waiter *w, enum rc rc)
{
    struct waiter *me = CONTAINER_OF(w, struct waiter, read);
    me->calls++;
    me->rc = rc;
}

static void begin(struct bench *b, uint64_t voters)
{
    *b = (struct bench){.voters = voters, .committed = 10, .applied = 10, .leading = 5};
    read_index_init(&b->ri, SELF, 100, b, ask);
}

static void step(struct bench *b)
{
    read_index_step(&b->ri, b->leading, b->committed, b->applied,
                    (struct read_voters){ids, b->voters});
}

static void add(struct bench *b, struct waiter *w)
{
    *w = (struct waiter){.read = {.ready = ready}};
    read_index_add(&b->ri, &w->read);
    step(b);
}

static void answer(struct bench *b, uint64_t from, uint64_t number, uint64_t term)
{
    read_index_answer(&b->ri, from, number, term);
    step(b);
}

static void expect_done(const struct waiter *w, enum rc rc)
{
    assert_int_equal(w->calls, 1);
    assert_int_equal(w->rc, rc);
}

static void alone_there_is_nobody_to_wait_for(void **state)
{
    (void)state;
    struct bench b;
    struct waiter w;
    begin(&b, 1);
    add(&b, &w);
    expect_done(&w, RC_OK);
}

static void a_quorum_must_answer(void **state)
{
    (void)state;
    for (uint64_t voters = 2; voters <= 5; voters++) {
        struct bench b;
        struct waiter w;
        begin(&b, voters);
        add(&b, &w);
        assert_int_equal(b.asked, 1);
        assert_int_equal(b.term, 5);
        for (uint64_t yes = 1; yes <= voters / 2; yes++) {
            assert_int_equal(w.calls, 0);
            answer(&b, ids[yes], b.number, 5);
            answer(&b, ids[yes], b.number, 5); /* twice is once */
        }
        expect_done(&w, RC_OK);
        answer(&b, ids[voters - 1], b.number, 5); /* late: nothing more happens */
        expect_done(&w, RC_OK);
    }
}

static void others_do_not_count(void **state)
{
    (void)state;
    struct bench b;
    struct waiter w;
    begin(&b, 3);
    add(&b, &w);
    answer(&b, 9, b.number, 5);     /* no voter */
    answer(&b, SELF, b.number, 5);  /* us again */
    answer(&b, 2, b.number - 1, 5); /* an older question */
    answer(&b, 2, b.number + 1, 5); /* one never asked */
    answer(&b, 2, b.number, 4);     /* another term */
    answer(&b, 2, b.number, 6);
    assert_int_equal(w.calls, 0);
    answer(&b, 2, b.number, 5);
    expect_done(&w, RC_OK);
}

/* Who comes while a question is out was not there when it was put: the next one is theirs. */
static void later_reads_need_a_question_of_their_own(void **state)
{
    (void)state;
    struct bench b;
    struct waiter first;
    struct waiter second;
    struct waiter third;
    begin(&b, 3);
    add(&b, &first);
    uint64_t old = b.number;
    add(&b, &second);
    add(&b, &third);
    assert_int_equal(b.asked, 1);
    answer(&b, 3, old, 5);
    expect_done(&first, RC_OK);
    assert_int_equal(second.calls, 0);
    assert_int_equal(b.asked, 2); /* one question for both */
    answer(&b, 2, old, 5);
    answer(&b, 3, old, 5);
    assert_int_equal(second.calls + third.calls, 0);
    answer(&b, 2, b.number, 5);
    expect_done(&second, RC_OK);
    expect_done(&third, RC_OK);
}

static void waits_until_what_was_committed_is_applied(void **state)
{
    (void)state;
    struct bench b;
    struct waiter w;
    begin(&b, 3);
    b.committed = 12;
    add(&b, &w);
    b.committed = 20; /* only what was committed when the question was put */
    answer(&b, 2, b.number, 5);
    assert_int_equal(w.calls, 0);
    b.applied = 11;
    step(&b);
    assert_int_equal(w.calls, 0);
    b.applied = 12;
    step(&b);
    expect_done(&w, RC_OK);
}

/* Else none would ever be answered while others read and write. */
static void no_read_waits_for_what_a_later_one_needs(void **state)
{
    (void)state;
    struct bench b;
    struct waiter first;
    struct waiter second;
    begin(&b, 3);
    b.committed = 12;
    add(&b, &first);
    answer(&b, 2, b.number, 5);
    b.committed = 20;
    add(&b, &second);
    answer(&b, 2, b.number, 5);
    b.applied = 12;
    step(&b);
    expect_done(&first, RC_OK);
    assert_int_equal(second.calls, 0);
    b.applied = 20;
    step(&b);
    expect_done(&second, RC_OK);
}

/* etcd#20418: we were paused, another led and wrote, we lead again; answers of then are about. */
static void a_number_is_never_used_again(void **state)
{
    (void)state;
    struct bench b;
    struct waiter before;
    struct waiter after;
    begin(&b, 3);
    add(&b, &before);
    uint64_t old = b.number;
    b.leading = 7;
    step(&b);
    assert_true(b.number > old); /* asked anew */
    assert_int_equal(b.term, 7);
    answer(&b, 2, old, 5);
    answer(&b, 3, old, 7);
    assert_int_equal(before.calls, 0);
    answer(&b, 2, b.number, 7);
    expect_done(&before, RC_OK);
    add(&b, &after);
    answer(&b, 2, b.number, 7);
    expect_done(&after, RC_OK);
    read_index_fail(&b.ri);
    old = b.number;
    add(&b, &before);
    assert_true(b.number > old);
    read_index_fail(&b.ri);
}

static void without_the_lead_all_wait(void **state)
{
    (void)state;
    struct bench b;
    struct waiter asking;
    struct waiter applying;
    struct waiter queued;
    begin(&b, 3);
    b.committed = 12;
    add(&b, &applying);
    answer(&b, 2, b.number, 5);
    add(&b, &asking);
    add(&b, &queued);
    read_index_restart(&b.ri);
    uint64_t old = b.number;
    answer(&b, 3, old, 5); /* the lead came back in the same step: still a new question */
    assert_true(b.number > old);
    b.applied = 12;
    step(&b);
    assert_int_equal(applying.calls + asking.calls + queued.calls, 0);
    answer(&b, 3, b.number, 5);
    expect_done(&applying, RC_OK);
    expect_done(&asking, RC_OK);
    expect_done(&queued, RC_OK);
}

static void a_restart_keeps_the_order_of_the_reads(void **state)
{
    (void)state;
    struct bench b;
    struct waiter v[3]; /* applying, asking and queued */
    begin(&b, 3);
    b.committed = 12;
    add(&b, &v[0]);
    answer(&b, 2, b.number, 5);
    add(&b, &v[1]);
    add(&b, &v[2]);
    read_index_restart(&b.ri);
    const struct list *item = b.ri.queued.next;
    for (size_t i = 0; i < ARRAY_LEN(v); i++, item = item->next)
        assert_ptr_equal(item, &v[i].read.link);
}

static void at_the_end_all_fail(void **state)
{
    (void)state;
    struct bench b;
    struct waiter asking;
    struct waiter applying;
    struct waiter queued;
    begin(&b, 3);
    b.committed = 12;
    add(&b, &applying);
    answer(&b, 2, b.number, 5);
    add(&b, &asking);
    add(&b, &queued);
    read_index_fail(&b.ri);
    expect_done(&applying, RC_NOT_LEADER);
    expect_done(&asking, RC_NOT_LEADER);
    expect_done(&queued, RC_NOT_LEADER);
    answer(&b, 3, b.number, 5); /* the round is over */
    assert_int_equal(asking.calls + queued.calls, 2);
}

/* Voters are those of now: one that was removed meanwhile does not count. */
static void voters_may_change_meanwhile(void **state)
{
    (void)state;
    struct bench b;
    struct waiter w;
    begin(&b, 5);
    add(&b, &w);
    answer(&b, 5, b.number, 5);
    assert_int_equal(w.calls, 0);
    b.voters = 3;
    step(&b);
    assert_int_equal(w.calls, 0);
    answer(&b, 2, b.number, 5);
    expect_done(&w, RC_OK);
}

struct again {
    struct read_waiter read;
    struct bench *bench;
    struct waiter next;
    unsigned calls;
};

static void ask_again(struct read_waiter *w, enum rc rc)
{
    struct again *a = CONTAINER_OF(w, struct again, read);
    assert_int_equal(rc, RC_OK);
    a->calls++;
    add(a->bench, &a->next);
}

static void a_reader_may_read_again_at_once(void **state)
{
    (void)state;
    struct bench b;
    begin(&b, 3);
    struct again a = {.read = {.ready = ask_again}, .bench = &b};
    read_index_add(&b.ri, &a.read);
    step(&b);
    answer(&b, 2, b.number, 5);
    assert_int_equal(a.calls, 1);
    assert_int_equal(a.next.calls, 0);
    assert_int_equal(b.asked, 2);
    answer(&b, 3, b.number, 5);
    expect_done(&a.next, RC_OK);
}

/* Meanwhile more was committed. */
static void a_read_from_within_an_answer_waits_for_its_own(void **state)
{
    (void)state;
    struct bench b;
    struct again a = {.read = {.ready = ask_again}, .bench = &b};
    begin(&b, 1);
    b.committed = 12;
    read_index_add(&b.ri, &a.read);
    step(&b);
    b.committed = 13;
    b.applied = 12;
    step(&b);
    assert_int_equal(a.calls, 1);
    assert_int_equal(a.next.calls, 0);
    b.applied = 13;
    step(&b);
    expect_done(&a.next, RC_OK);
}

/* The other voter has just joined: it did not know our term, or had no connection to us. */
static void a_question_is_repeated(void **state)
{
    (void)state;
    struct bench b;
    struct waiter w = {.read.ready = ready};
    begin(&b, 3);
    read_index_repeat(&b.ri); /* nobody reads */
    assert_int_equal(b.asked, 0);
    read_index_add(&b.ri, &w.read);
    step(&b);
    uint64_t number = b.number;
    b.number = 0;
    read_index_repeat(&b.ri);
    assert_int_equal(b.asked, 2);
    assert_int_equal(b.number, number);
    read_index_answer(&b.ri, 2, number, b.leading);
    step(&b);
    assert_int_equal(w.calls, 1);
    read_index_repeat(&b.ri);
    assert_int_equal(b.asked, 2);
}

static void add_overlapping(struct bench *b, struct waiter *w)
{
    unsigned asked = b->asked;
    add(b, w);
    assert_int_equal(b->asked, asked);
    assert_true(read_index_is_delaying(&b->ri));
    read_index_overlap(&b->ri);
    step(b);
    assert_false(read_index_is_delaying(&b->ri));
}

static void overlapping_rounds_keep_their_own_index_and_quorum(void **state)
{
    (void)state;
    struct bench b;
    struct waiter w[3];
    begin(&b, 5);
    add(&b, &w[0]);
    uint64_t first = b.number;
    b.committed = 12;
    add_overlapping(&b, &w[1]);
    add_overlapping(&b, &w[2]);
    assert_int_equal(b.asked, 3);
    answer(&b, 2, first + 2, 5); /* counts for the earlier rounds, too */
    answer(&b, 2, first, 5);     /* does not take back the later response */
    assert_int_equal(w[0].calls, 0);
    answer(&b, 3, first + 1, 5);
    expect_done(&w[0], RC_OK);
    assert_int_equal(w[1].calls, 0);
    b.applied = 12;
    step(&b);
    expect_done(&w[1], RC_OK);
    assert_int_equal(w[2].calls, 0);
    answer(&b, 4, first + 2, 5);
    expect_done(&w[2], RC_OK);
}

static void rounds_in_progress_are_limited(void **state)
{
    (void)state;
    struct bench b;
    struct waiter w[READ_INDEX_ROUNDS_MAX + 1];
    begin(&b, 3);
    add(&b, &w[0]);
    uint64_t first = b.number;
    for (size_t i = 1; i < ARRAY_LEN(w); i++)
        add_overlapping(&b, &w[i]);
    assert_int_equal(b.asked, READ_INDEX_ROUNDS_MAX);
    answer(&b, 2, first, 5);
    assert_int_equal(b.asked, READ_INDEX_ROUNDS_MAX + 1);
    answer(&b, 2, b.number, 5);
    for (size_t i = 0; i < ARRAY_LEN(w); i++)
        expect_done(&w[i], RC_OK);
}

static void ask_leader(void *arg, uint64_t leader, uint64_t number)
{
    assert_int_equal(leader, 2);
    ask(arg, number, 0);
}

static void a_follower_overlaps_its_requests(void **state)
{
    (void)state;
    struct bench b;
    struct waiter w[3];
    begin(&b, 3);
    b.ri.ask_leader = ask_leader;
    for (size_t i = 0; i < ARRAY_LEN(w); i++) {
        w[i] = (struct waiter){.read.ready = ready};
        read_index_add(&b.ri, &w[i].read);
        read_index_overlap(&b.ri);
        read_index_follow(&b.ri, 2, 10);
    }
    assert_int_equal(b.asked, 3);
    read_index_leader_answer(&b.ri, 3, b.number, 10);     /* not from the leader */
    read_index_leader_answer(&b.ri, 2, b.number + 1, 10); /* never requested */
    read_index_leader_answer(&b.ri, 2, b.number - 1, 11);
    read_index_follow(&b.ri, 2, 10);
    assert_int_equal(w[0].calls + w[1].calls + w[2].calls, 0);
    read_index_follow(&b.ri, 2, 11);
    expect_done(&w[0], RC_OK);
    expect_done(&w[1], RC_OK);
    assert_int_equal(w[2].calls, 0);
    read_index_leader_answer(&b.ri, 2, b.number, 11);
    read_index_follow(&b.ri, 2, 11);
    expect_done(&w[2], RC_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(alone_there_is_nobody_to_wait_for),
        cmocka_unit_test(a_quorum_must_answer),
        cmocka_unit_test(others_do_not_count),
        cmocka_unit_test(a_question_is_repeated),
        cmocka_unit_test(overlapping_rounds_keep_their_own_index_and_quorum),
        cmocka_unit_test(rounds_in_progress_are_limited),
        cmocka_unit_test(a_follower_overlaps_its_requests),
        cmocka_unit_test(later_reads_need_a_question_of_their_own),
        cmocka_unit_test(waits_until_what_was_committed_is_applied),
        cmocka_unit_test(no_read_waits_for_what_a_later_one_needs),
        cmocka_unit_test(a_number_is_never_used_again),
        cmocka_unit_test(without_the_lead_all_wait),
        cmocka_unit_test(a_restart_keeps_the_order_of_the_reads),
        cmocka_unit_test(at_the_end_all_fail),
        cmocka_unit_test(voters_may_change_meanwhile),
        cmocka_unit_test(a_reader_may_read_again_at_once),
        cmocka_unit_test(a_read_from_within_an_answer_waits_for_its_own),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
