/* A write may be given to any member. It is carried out once, whoever leads meanwhile, and its
 * client hears once what became of it. */
#include "core/base/wr.h"
#include "db/member/inner.h"
#include "db/mvcc/map_storage.h"
#include "db/raft/driver.h"

#include "group.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct group group;

/* Member 0 leads. */
static struct group *opened(void)
{
    group_open(&group);
    group_lead(&group, 0);
    return &group;
}

static void expect_done(const struct asker *a)
{
    assert_int_equal(a->told, 1);
    assert_int_equal(a->error, ETCD_OK);
}

static uint64_t term_of(const struct group *g, size_t i)
{
    return consensus_term(g->m[i].node.consensus);
}

static void every_member_takes_writes(void **state)
{
    (void)state;
    struct group *g = opened();
    struct asker a[GROUP_N];
    int64_t before = group_revision(g);
    for (size_t i = 0; i < GROUP_N; i++)
        assert_true(lab_put(&g->m[i], &a[i], "k", 1));
    for (size_t i = 0; i < GROUP_N; i++)
        assert_int_equal(a[i].told, 0);
    group_run(g);
    for (size_t i = 0; i < GROUP_N; i++)
        expect_done(&a[i]);
    assert_int_equal(group_revision(g), before + GROUP_N);
    group_close(g);
}

/* The leader has spread it, and is gone before the member that asked hears of it. */
static void what_the_next_leader_has_is_not_sent_again(void **state)
{
    (void)state;
    struct group *g = opened();
    struct asker a;
    int64_t before = group_revision(g);
    g->silent[0][1] = true;
    assert_true(lab_put(&g->m[1], &a, "k", 1));
    group_run(g);
    assert_int_equal(a.told, 0);
    assert_int_equal(kv_revision(state_kv(g->m[2].node.state)), before + 1);
    group_connect(g, 0, false);
    assert_int_equal(group_elect(g, term_of(g, 0), 0), 2);
    group_pass_ms(g, 500);
    expect_done(&a);
    g->silent[0][1] = false;
    group_connect(g, 0, true);
    group_pass_ms(g, 500);
    assert_int_equal(group_revision(g), before + 1);
    group_close(g);
}

/* The leader has it alone, and is gone: later its entry gives way to the other one. */
static void what_is_lost_with_a_leader_is_sent_again(void **state)
{
    (void)state;
    struct group *g = opened();
    struct asker a;
    int64_t before = group_revision(g);
    uint64_t next = consensus_applied(g->m[0].node.consensus) + 1;
    g->silent[0][1] = g->silent[0][2] = true;
    assert_true(lab_put(&g->m[1], &a, "k", 1));
    group_run(g);
    assert_non_null(entry_cache_at(&g->m[0].node.member->consensus->entry_cache, next));
    group_connect(g, 0, false);
    (void)group_elect(g, term_of(g, 0), 0);
    group_pass_ms(g, 500);
    expect_done(&a);
    assert_int_equal(kv_revision(state_kv(g->m[1].node.state)), before + 1);
    g->silent[0][1] = g->silent[0][2] = false;
    group_connect(g, 0, true);
    group_pass_ms(g, 1000);
    assert_int_equal(group_revision(g), before + 1);
    assert_int_equal(a.told, 1);
    group_close(g);
}

/* It is on its way to a leader that falls, and leads again when it arrives. Meanwhile another one
 * has got it. */
static void what_arrives_in_a_later_term_is_left(void **state)
{
    (void)state;
    struct group *g = opened();
    struct asker a;
    int64_t before = group_revision(g);
    g->silent[1][0] = true;
    assert_true(lab_put(&g->m[1], &a, "k", 1));
    group_run(g);
    assert_int_equal(a.told, 0);
    group_lead(g, 2);
    expect_done(&a);
    group_lead(g, 0);
    g->silent[1][0] = false;
    group_pass_ms(g, 500);
    assert_int_equal(group_revision(g), before + 1);
    group_close(g);
}

/* A leader does as much for its own clients. */
static void a_leader_that_was_replaced_sends_its_own_writes(void **state)
{
    (void)state;
    struct group *g = opened();
    struct asker logged;
    struct asker late;
    int64_t before = group_revision(g);
    group_connect(g, 0, false);
    assert_true(lab_put(&g->m[0], &logged, "logged", 1));
    group_run(g);
    (void)group_elect(g, term_of(g, 0), 0);
    assert_true(lab_put(&g->m[0], &late, "late", 1));
    group_run(g);
    assert_int_equal(logged.told + late.told, 0);
    group_connect(g, 0, true);
    group_pass_ms(g, 1000);
    expect_done(&logged);
    expect_done(&late);
    assert_int_equal(group_revision(g), before + 2);
    group_close(g);
}

static void the_leaders_refusal_reaches_the_client(void **state)
{
    (void)state;
    struct group *g = opened();
    struct storage_stats stats;
    struct asker a;
    struct asker b;
    storage_stats(g->m[0].storage, &stats);
    map_storage_set_capacity(g->m[0].storage, stats.used_bytes + STATE_COMPACTION_BYTES);
    assert_true(lab_put(&g->m[0], &b, "k", 1)); /* it sees how much room it has */
    group_pass_ms(g, 1000);
    assert_true(lab_delete(&g->m[1], &a, 2 * STATE_DELETES_FREE)); /* there is room here */
    group_run(g);
    assert_int_equal(a.told, 1);
    assert_int_equal(a.error, ETCD_NO_SPACE);
    assert_int_equal(a.why, MEMBER_WHY_DELETES);
    assert_int_equal(g->m[1].node.member->deletes, 0); /* they count no more */
    map_storage_set_capacity(g->m[0].storage, UINT64_MAX);
    group_close(g);
}

/* A leader refuses a write, and falls before it can say so. By the time that it can, the next
 * leader has the write. */
static void a_refusal_counts_in_its_own_term_only(void **state)
{
    (void)state;
    struct group *g = opened();
    struct asker a;
    struct asker b;
    struct storage_stats stats;
    storage_stats(g->m[0].storage, &stats);
    map_storage_set_capacity(g->m[0].storage, stats.used_bytes + STATE_COMPACTION_BYTES);
    assert_true(lab_put(&g->m[0], &b, "k", 1)); /* it sees how much room it has */
    group_pass_ms(g, 1000);
    g->silent[0][1] = true;
    assert_true(lab_delete(&g->m[1], &a, 2 * STATE_DELETES_FREE));
    group_run(g);
    g->silent[1][2] = true;
    group_lead(g, 2);
    g->silent[0][1] = false;
    group_pass_ms(g, 100);
    assert_int_equal(a.told, 0);
    g->silent[1][2] = false;
    group_pass_ms(g, 500);
    expect_done(&a);
    map_storage_set_capacity(g->m[0].storage, UINT64_MAX);
    group_close(g);
}

/* Nobody can tell what became of it, and so it is never sent again. */
static void without_an_answer_the_client_is_told_in_time(void **state)
{
    (void)state;
    struct group *g = opened();
    struct asker sent;
    struct asker waits;
    int64_t before = group_revision(g);
    g->silent[0][1] = g->silent[2][1] = true;
    assert_true(lab_put(&g->m[1], &sent, "k", 1));
    group_run(g);
    group_pass_ms(g, 3000);
    assert_int_equal(consensus_leader(g->m[1].node.consensus), 0);
    assert_true(lab_put(&g->m[1], &waits, "k", 1)); /* for a leader */
    group_pass_ms(g, MEMBER_WAIT_MS_MAX - 3000 + 1000);
    assert_int_equal(sent.told, 1);
    assert_int_equal(sent.error, ETCD_TIMEOUT);
    assert_int_equal(waits.told, 0);
    group_pass_ms(g, 3000);
    assert_int_equal(waits.told, 1);
    assert_int_equal(waits.error, ETCD_NOT_PROPOSED);
    g->silent[0][1] = g->silent[2][1] = false;
    group_pass_ms(g, 3000);
    assert_int_equal(group_revision(g), before + 1); /* it had been carried out */
    assert_int_equal(sent.told, 1);
    group_close(g);
}

/* The connection breaks, with all that is in it, and is made again. */
static void reconnect(struct group *g, size_t from, size_t to)
{
    member_connected(g->m[from].node.member, GROUP_FIRST + to, false);
    member_connected(g->m[from].node.member, GROUP_FIRST + to, true);
    member_accepted(g->m[to].node.member, GROUP_FIRST + from);
    g->silent[from][to] = false;
}

static void a_write_lost_with_its_connection_is_sent_again(void **state)
{
    (void)state;
    struct group *g = opened();
    struct asker lost;
    struct asker later;
    int64_t before = group_revision(g);
    uint64_t term = term_of(g, 0);
    g->silent[1][0] = true;
    assert_true(lab_put(&g->m[1], &lost, "lost", 1));
    group_run(g);
    reconnect(g, 1, 0);
    assert_true(lab_put(&g->m[1], &later, "later", 1));
    group_run(g);
    expect_done(&lost);
    expect_done(&later);
    group_pass_ms(g, 500);
    assert_int_equal(group_revision(g), before + 2);
    assert_int_equal(term_of(g, 0), term);
    group_close(g);
}

/* The question overtakes a write that waits at the leader for room. */
static void a_write_that_arrived_is_not_sent_again(void **state)
{
    (void)state;
    struct group *g = opened();
    struct waiting *queue = &g->m[0].node.member->waiting;
    const struct waiting_limits *usual = queue->limits;
    struct waiting_limits no_room = *usual;
    struct asker a;
    int64_t before = group_revision(g);
    no_room.log_small = 0;
    queue->limits = &no_room;
    assert_true(lab_put(&g->m[1], &a, "k", 1));
    group_run(g);
    assert_false(waiting_empty(queue));
    reconnect(g, 1, 0);
    group_pass_ms(g, 500);
    queue->limits = usual;
    group_pass_ms(g, 500);
    expect_done(&a);
    assert_int_equal(group_revision(g), before + 1);
    group_close(g);
}

/* Deliver the leader's answer to the pending question; code as in docs/internals/formats/peer.md.
 */
static void answer_question(struct group *g, uint8_t code, uint64_t value)
{
    struct member *m = g->m[1].node.member;
    struct buf message = {0};
    struct err err = {0};
    buf_append_u8(&message, MEMBER_MESSAGE_ANSWER);
    buf_append_u64(&message, m->lost_check.ask.number);
    buf_append_u8(&message, code);
    buf_append_u64(&message, value);
    assert_int_equal(member_receive(m, GROUP_FIRST, buf_slice(&message), &err), RC_OK);
    assert_true(list_empty(&m->leader_rpcs));
    buf_fini(&message);
}

/* The answer overtakes the entries; or it is that of moat 0.2, which does not know the question. */
static void an_answer_alone_does_not_repeat_a_write(void **state)
{
    (void)state;
    for (uint8_t is_old = 0; is_old < 2; is_old++) {
        struct group *g = opened();
        struct asker a;
        int64_t before = group_revision(g);
        g->silent[0][1] = true;
        assert_true(lab_put(&g->m[1], &a, "k", 1));
        group_run(g);
        reconnect(g, 1, 0);
        answer_question(g, is_old, is_old ? 0 : state_applied(g->m[0].node.state));
        group_run(g);
        g->silent[0][1] = false;
        group_pass_ms(g, 500);
        expect_done(&a);
        assert_int_equal(group_revision(g), before + 1);
        group_close(g);
    }
}

static void who_stops_answers_everybody(void **state)
{
    (void)state;
    struct group *g = opened();
    struct asker a;
    g->silent[0][1] = true;
    assert_true(lab_put(&g->m[1], &a, "k", 1));
    group_run(g);
    assert_int_equal(a.told, 0);
    group_close(g);
    assert_int_equal(a.told, 1);
    assert_int_equal(a.error, ETCD_STOPPED);
}

static enum rc say(struct group *g, const struct buf *message, struct err *err)
{
    *err = (struct err){0};
    return member_receive(g->m[0].node.member, GROUP_FIRST + 1, buf_slice(message), err);
}

/* An entry that cannot be applied would stop every member that has it. */
static void what_cannot_be_read_never_gets_into_the_log(void **state)
{
    (void)state;
    struct group *g = opened();
    struct buf message = {0};
    struct err err;
    int64_t before = group_revision(g);
    uint64_t applied = consensus_applied(g->m[0].node.consensus);
    buf_append_u8(&message, MEMBER_MESSAGE_FORWARD);
    buf_append_u64(&message, term_of(g, 0));
    for (int i = 0; i < 3; i++)
        buf_append_u64(&message, 0);
    for (size_t n = message.n; message.n > 1; message.n--) {
        assert_int_equal(say(g, &message, &err), RC_MALFORMED);
        assert_non_null(strstr(err.text, "member 71 sent a message of type 64 that cannot be"));
        assert_true(message.n <= n);
    }
    message.n = 33;
    raft_request_begin(&message, 7);
    raft_request_embed(&message, 9999, SLICE_LIT("of a later version"));
    assert_int_equal(say(g, &message, &err), RC_VERSION);
    message.p[0] = 77;
    assert_int_equal(say(g, &message, &err), RC_MALFORMED);
    buf_clear(&message); /* a refusal that nobody waits for */
    buf_append_u8(&message, MEMBER_MESSAGE_REFUSED);
    buf_append_u64(&message, 1234);
    buf_append_u64(&message, term_of(g, 0));
    buf_append_u8(&message, 200);
    buf_append_str(&message, "of a later version");
    assert_int_equal(say(g, &message, &err), RC_OK);
    buf_fini(&message);
    group_run(g);
    assert_int_equal(group_revision(g), before);
    assert_int_equal(consensus_applied(g->m[0].node.consensus), applied);
    group_close(g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_member_takes_writes),
        cmocka_unit_test(what_the_next_leader_has_is_not_sent_again),
        cmocka_unit_test(what_is_lost_with_a_leader_is_sent_again),
        cmocka_unit_test(what_arrives_in_a_later_term_is_left),
        cmocka_unit_test(a_leader_that_was_replaced_sends_its_own_writes),
        cmocka_unit_test(the_leaders_refusal_reaches_the_client),
        cmocka_unit_test(a_refusal_counts_in_its_own_term_only),
        cmocka_unit_test(without_an_answer_the_client_is_told_in_time),
        cmocka_unit_test(a_write_lost_with_its_connection_is_sent_again),
        cmocka_unit_test(a_write_that_arrived_is_not_sent_again),
        cmocka_unit_test(an_answer_alone_does_not_repeat_a_write),
        cmocka_unit_test(who_stops_answers_everybody),
        cmocka_unit_test(what_cannot_be_read_never_gets_into_the_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
