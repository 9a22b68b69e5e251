/* What only the leader knows, every member can tell: once, and never from a leader that may have
 * been replaced. */
#include "db/member/inner.h"

#include "group.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define LEASE 77
#define TTL_S 30

static struct group group;
static const struct auth_caller anonymous = {0};

struct question {
    struct leader_rpc ask;
    unsigned told;
    enum rc rc;
    int64_t value;
};

static void done(struct leader_rpc *a, enum rc rc, int64_t value)
{
    struct question *q = CONTAINER_OF(a, struct question, ask);
    q->told++;
    q->rc = rc;
    q->value = value;
}

static void ask(struct group *g, size_t i, enum leader_rpc_kind question, int64_t id,
                struct question *q)
{
    *q = (struct question){.ask.done = done};
    leader_rpc(g->m[i].node.member, question, id, &q->ask);
}

/* Member 0 leads, and there is a lease. */
static struct group *opened(void)
{
    struct group *g = &group;
    struct asker a;
    const struct pb_lease_grant_request r = {.ttl = TTL_S, .id = LEASE};
    group_open(g);
    group_lead(g, 0);
    assert_true(lab_ask(&g->m[0], &a, RAFT_REQUEST_LEASE_GRANT, &wire_lease_grant_request, &r));
    group_run(g);
    assert_int_equal(a.error, ETCD_OK);
    return g;
}

static void every_member_renews_leases(void **state)
{
    (void)state;
    struct group *g = opened();
    struct question q;
    struct question left;
    for (size_t i = 0; i < GROUP_N; i++) {
        group_pass_ms(g, 5000);
        ask(g, i, MEMBER_TIME_LEFT, LEASE, &left);
        ask(g, i, MEMBER_RENEW, LEASE, &q);
        group_run(g);
        assert_int_equal(left.told, 1);
        assert_int_equal(left.rc, RC_OK);
        assert_in_range(left.value, (TTL_S - 6) * (int64_t)NS_PER_S,
                        (TTL_S - 4) * (int64_t)NS_PER_S);
        assert_int_equal(q.told, 1);
        assert_int_equal(q.rc, RC_OK);
        assert_int_equal(q.value, TTL_S);
    }
    group_close(g);
}

static void how_far_each_member_is(void **state)
{
    (void)state;
    struct group *g = opened();
    struct asker a;
    struct question q;
    for (size_t i = 0; i < GROUP_N; i++) {
        ask(g, 1, MEMBER_PROGRESS, GROUP_FIRST + (int64_t)i, &q);
        group_run(g);
        assert_int_equal(q.rc, RC_OK);
        assert_int_equal(q.value, 1000);
    }
    group_connect(g, 2, false);
    for (int i = 0; i < 50; i++) {
        assert_true(lab_put(&g->m[0], &a, "k", 1));
        group_run(g);
    }
    ask(g, 1, MEMBER_PROGRESS, GROUP_FIRST + 2, &q);
    group_run(g);
    assert_int_equal(q.rc, RC_OK);
    assert_in_range(q.value, 1, 500);
    group_connect(g, 2, true);
    group_close(g);
}

/* A client puts its next question as soon as one is answered. */
struct eager {
    struct leader_rpc ask;
    struct question next;
};

static void ask_again(struct leader_rpc *a, enum rc rc, int64_t value)
{
    struct eager *e = CONTAINER_OF(a, struct eager, ask);
    (void)value;
    assert_int_equal(rc, RC_OK);
    e->next = (struct question){.ask.done = done};
    leader_rpc(a->member, MEMBER_TIME_LEFT, LEASE, &e->next.ask);
}

static void who_is_answered_may_ask_again_at_once(void **state)
{
    (void)state;
    struct group *g = opened();
    struct eager first[GROUP_N];
    struct question second[GROUP_N];
    group_connect(g, 0, false);
    for (size_t i = 1; i < GROUP_N; i++) { /* one of them will lead */
        first[i].ask.done = ask_again;
        leader_rpc(g->m[i].node.member, MEMBER_TIME_LEFT, LEASE, &first[i].ask);
        ask(g, i, MEMBER_TIME_LEFT, LEASE, &second[i]);
    }
    (void)group_elect(g, consensus_term(g->m[0].node.consensus), 0);
    group_pass_ms(g, 1000);
    for (size_t i = 1; i < GROUP_N; i++) {
        assert_int_equal(second[i].told, 1);
        assert_int_equal(first[i].next.told, 1);
    }
    group_connect(g, 0, true);
    group_close(g);
}

static void what_is_not_there_is_not_found(void **state)
{
    (void)state;
    struct group *g = opened();
    struct question q[3];
    for (size_t i = 0; i < GROUP_N; i++) {
        ask(g, i, MEMBER_RENEW, 1234, &q[0]);
        ask(g, i, MEMBER_TIME_LEFT, 1234, &q[1]);
        ask(g, i, MEMBER_PROGRESS, 1234, &q[2]);
        group_run(g);
        for (size_t k = 0; k < ARRAY_LEN(q); k++) {
            assert_int_equal(q[k].told, 1);
            assert_int_equal(q[k].rc, RC_NOT_FOUND);
        }
    }
    group_close(g);
}

/* The answer is lost with the leader, or with its connection. */
static void a_question_without_an_answer_is_put_again(void **state)
{
    (void)state;
    struct group *g = opened();
    struct question q;
    g->silent[0][1] = true;
    ask(g, 1, MEMBER_RENEW, LEASE, &q);
    group_run(g);
    assert_int_equal(q.told, 0);
    group_connect(g, 0, false);
    g->silent[0][1] = false;
    group_connect(g, 0, true);
    group_run(g);
    assert_int_equal(q.told, 1);
    assert_int_equal(q.rc, RC_OK);
    g->silent[0][1] = true;
    ask(g, 1, MEMBER_RENEW, LEASE, &q);
    group_run(g);
    group_connect(g, 0, false);
    (void)group_elect(g, consensus_term(g->m[0].node.consensus), 0);
    group_pass_ms(g, 500);
    assert_int_equal(q.told, 1);
    assert_int_equal(q.rc, RC_OK);
    g->silent[0][1] = false;
    group_connect(g, 0, true);
    group_close(g);
}

/* The others may have another leader already, which lets leases end by its own clock. */
static void a_leader_that_hears_nobody_answers_nothing(void **state)
{
    (void)state;
    struct group *g = opened();
    struct question q;
    g->silent[0][1] = g->silent[0][2] = true; /* its questions do not arrive */
    ask(g, 1, MEMBER_RENEW, LEASE, &q);
    group_run(g);
    g->silent[1][0] = g->silent[2][0] = true; /* nor their answers */
    g->silent[0][1] = g->silent[0][2] = false;
    group_run(g);
    assert_true(consensus_is_leader(g->m[0].node.consensus));
    assert_int_equal(q.told, 0);
    g->silent[1][0] = g->silent[2][0] = false;
    group_run(g);
    assert_int_equal(q.told, 1);
    group_close(g);
}

static void speak_protocol_4(struct group *g)
{
    for (size_t i = 0; i < 2; i++)
        member_set_support(g->m[i].node.member, GROUP_FIRST + 1 - i,
                           (struct member_support){MEMBER_PROTOCOL_LEASES, LEVEL_NEWEST});
}

static bool lose_message(void *arg, uint64_t to, struct slice message)
{
    (void)arg;
    (void)to;
    return message.n > 0;
}

static void a_renewal_that_is_stuck_on_one_connection_takes_the_other(void **state)
{
    (void)state;
    struct group *g = opened();
    struct question q = {.ask.done = done};
    speak_protocol_4(g);
    g->m[1].node.member->opt.send_back = lose_message;
    leader_rpc_renew(g->m[1].node.member, LEASE, &anonymous, &q.ask);
    group_run(g);
    assert_int_equal(q.told, 0);
    group_pass_ms(g, 1000);
    assert_true(q.told == 1 && q.rc == RC_OK);
    group_close(g);
}

static void a_member_without_a_leader_sends_renewals_to_the_last_one(void **state)
{
    (void)state;
    struct group *g = opened();
    struct question q = {.ask.done = done};
    const struct lease *l = leases_find(state_leases(g->m[0].node.state), LEASE);
    speak_protocol_4(g);
    g->silent[0][1] = true;
    group_pass_ms(g, 3000);
    assert_int_equal(consensus_leader(g->m[1].node.consensus), 0);
    leader_rpc_renew(g->m[1].node.member, LEASE, &anonymous, &q.ask);
    group_run(g);
    assert_int_equal(lessor_left_ns(state_lessor(g->m[0].node.state), l),
                     TTL_S * (uint64_t)NS_PER_S);
    g->silent[0][1] = false;
    group_close(g);
}

/* A member whose disk stalls ends all of its pending reads at once. */
static void a_renewal_outlasts_the_read_that_confirms_it(void **state)
{
    (void)state;
    struct group *g = opened();
    struct question q = {.ask.done = done};
    speak_protocol_4(g);
    g->silent[0][1] = g->silent[0][2] = true;
    leader_rpc_renew(g->m[1].node.member, LEASE, &anonymous, &q.ask);
    group_run(g);
    read_time_out(g->m[0].node.member, UINT64_MAX);
    g->silent[0][1] = g->silent[0][2] = false;
    group_pass_ms(g, 700);
    assert_true(q.told == 1 && q.rc == RC_OK && q.value == TTL_S);
    group_close(g);
}

static void nobody_waits_for_ever(void **state)
{
    (void)state;
    struct group *g = opened();
    struct question q;
    struct question cancelled;
    group_connect(g, 1, false);
    ask(g, 1, MEMBER_RENEW, LEASE, &q);
    ask(g, 1, MEMBER_RENEW, LEASE, &cancelled);
    leader_rpc_cancel(&cancelled.ask);
    leader_rpc_cancel(&cancelled.ask);
    group_pass_ms(g, MEMBER_WAIT_MS_MAX - 500);
    assert_int_equal(q.told, 0);
    group_pass_ms(g, 1500);
    assert_int_equal(q.told, 1);
    assert_int_equal(q.rc, RC_TIMEOUT);
    ask(g, 1, MEMBER_RENEW, LEASE, &q);
    group_close(g);
    assert_int_equal(q.told, 1);
    assert_int_equal(q.rc, RC_CLOSED);
    assert_int_equal(cancelled.told, 0);
}

static void what_cannot_be_read_is_refused(void **state)
{
    static const uint8_t ask_message[] = {
        MEMBER_MESSAGE_ASK, 0, 1, 0, 0, 0, 0, 0, 0, 0, 77, 0, 0, 0, 0, 0, 0, 0};
    static const uint8_t answer[] = {
        MEMBER_MESSAGE_ANSWER, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0};
    (void)state;
    struct group *g = opened();
    struct member *m = g->m[0].node.member;
    uint8_t changed[sizeof(answer)];
    struct err err = {0};
    for (size_t n = 1; n < sizeof(answer); n++) {
        assert_int_equal(member_receive(m, GROUP_FIRST + 1, slice_of(ask_message, n), &err),
                         RC_MALFORMED);
        assert_int_equal(member_receive(m, GROUP_FIRST + 1, slice_of(answer, n), &err),
                         RC_MALFORMED);
    }
    memcpy(changed, ask_message, sizeof(changed));
    changed[1] = MEMBER_LINKED_LEVEL + 1; /* a question of a later version */
    assert_int_equal(member_receive(m, GROUP_FIRST + 1, slice_of(changed, sizeof(changed)), &err),
                     RC_MALFORMED);
    assert_int_equal(member_receive(m, GROUP_FIRST + 1, slice_of(answer, sizeof(answer)), &err),
                     RC_OK); /* to no question of ours */
    group_close(g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_member_renews_leases),
        cmocka_unit_test(how_far_each_member_is),
        cmocka_unit_test(who_is_answered_may_ask_again_at_once),
        cmocka_unit_test(what_is_not_there_is_not_found),
        cmocka_unit_test(a_question_without_an_answer_is_put_again),
        cmocka_unit_test(a_leader_that_hears_nobody_answers_nothing),
        cmocka_unit_test(a_renewal_outlasts_the_read_that_confirms_it),
        cmocka_unit_test(a_renewal_that_is_stuck_on_one_connection_takes_the_other),
        cmocka_unit_test(a_member_without_a_leader_sends_renewals_to_the_last_one),
        cmocka_unit_test(nobody_waits_for_ever),
        cmocka_unit_test(what_cannot_be_read_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
