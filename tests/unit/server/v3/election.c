/* The Election service: one leads until it resigns or its session ends, and observers see the
 * values of whoever leads. */
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct caller_reply *campaign(struct lab *l, int64_t lease, const char *value)
{
    const struct pb_campaign_request r = {
        .name = SLICE_LIT("e"), .lease = lease, .value = slice_str(value)};
    return lab_call(l, "/v3electionpb.Election/Campaign", &wire_campaign_request, &r);
}

static struct caller_reply *of_leader(struct lab *l, const char *method)
{
    const struct pb_leader_request r = {.name = SLICE_LIT("e")};
    char path[64];
    struct buf text = {0};
    buf_printf(&text, "/v3electionpb.Election/%s", method);
    buf_append_u8(&text, 0);
    memcpy(path, text.p, text.n);
    buf_fini(&text);
    return lab_call(l, path, &wire_leader_request, &r);
}

static struct pb_leader_key won(struct lab *l, const struct caller_reply *r)
{
    struct pb_campaign_response out;
    lab_response(l, r, &wire_campaign_response, &out);
    return *out.leader;
}

static void sees(struct lab *l, const struct caller_reply *s, size_t *at, const char *value)
{
    struct pb_leader_response out;
    struct slice message = caller_next(s, at);
    assert_int_equal(message.p != NULL, value != NULL);
    if (!value)
        return;
    arena_fini(&l->arena);
    assert_int_equal(wire_decode(&wire_leader_response, message, &l->arena, &out), RC_OK);
    assert_true(slice_eq(out.kv->value, slice_str(value)));
}

static void test_one_leads_until_it_resigns(void **state)
{
    (void)state;
    struct lab l;
    struct pb_leader_response leader;
    lab_open(&l, NULL);
    lab_grant(&l, 0xa);
    lab_grant(&l, 0xb);
    caller_refused(of_leader(&l, "Leader"), GRPC_UNKNOWN, "election: no leader");
    struct pb_leader_key first = won(&l, campaign(&l, 0xa, "one"));
    struct buf key = {0};
    buf_append_slice(&key, first.key);
    assert_true(slice_eq(first.key, SLICE_LIT("e/a")));
    assert_int_equal(first.lease, 0xa);
    assert_int_equal(first.rev, 2);
    struct caller_reply *second = campaign(&l, 0xb, "two");
    lab_response(&l, of_leader(&l, "Leader"), &wire_leader_response, &leader);
    assert_true(slice_eq(leader.kv->value, SLICE_LIT("one")));
    first.name = SLICE_LIT("e");
    first.key = buf_slice(&key);
    struct pb_resign_request resign = {.leader = &first};
    caller_message(lab_call(&l, "/v3electionpb.Election/Resign", &wire_resign_request, &resign));
    assert_int_equal(won(&l, second).lease, 0xb);
    /* What it says now is no leader's word. */
    const struct pb_proclaim_request late = {.leader = &first, .value = SLICE_LIT("still me")};
    caller_refused(lab_call(&l, "/v3electionpb.Election/Proclaim", &wire_proclaim_request, &late),
                   GRPC_UNKNOWN, "election: not leader");
    buf_fini(&key);
    lab_close(&l);
}

static void test_what_lacks_a_leader_key_is_refused(void **state)
{
    (void)state;
    struct lab l;
    const struct pb_proclaim_request proclaim = {.value = SLICE_LIT("v")};
    const struct pb_resign_request resign = {0};
    lab_open(&l, NULL);
    caller_refused(
        lab_call(&l, "/v3electionpb.Election/Proclaim", &wire_proclaim_request, &proclaim),
        GRPC_UNKNOWN, "\"leader\" field must be provided");
    caller_refused(lab_call(&l, "/v3electionpb.Election/Resign", &wire_resign_request, &resign),
                   GRPC_UNKNOWN, "\"leader\" field must be provided");
    lab_close(&l);
}

static void test_campaigning_again_proclaims(void **state)
{
    (void)state;
    struct lab l;
    struct pb_leader_response leader;
    lab_open(&l, NULL);
    lab_grant(&l, 0xa);
    won(&l, campaign(&l, 0xa, "one"));
    assert_int_equal(won(&l, campaign(&l, 0xa, "two")).rev, 2);
    lab_response(&l, of_leader(&l, "Leader"), &wire_leader_response, &leader);
    assert_true(slice_eq(leader.kv->value, SLICE_LIT("two")));
    assert_int_equal(leader.kv->version, 2);
    lab_close(&l);
}

static void test_observers_see_the_leaders_values_and_no_others(void **state)
{
    (void)state;
    struct lab l;
    const struct pb_delete_range_request other = {.key = SLICE_LIT("e/b")};
    size_t at = 0;
    lab_open(&l, NULL);
    for (int64_t id = 0xa; id <= 0xc; id++)
        lab_grant(&l, id);
    struct caller_reply *s = of_leader(&l, "Observe");
    sees(&l, s, &at, NULL);
    campaign(&l, 0xa, "one");
    sees(&l, s, &at, "one");
    campaign(&l, 0xb, "other");
    sees(&l, s, &at, NULL);
    campaign(&l, 0xa, "two");
    sees(&l, s, &at, "two");
    lab_put(&l, "e/b", "other, changed");
    sees(&l, s, &at, NULL);
    lab_revoke(&l, 0xa);
    sees(&l, s, &at, "other, changed");
    caller_message(
        lab_call(&l, "/etcdserverpb.KV/DeleteRange", &wire_delete_range_request, &other));
    sees(&l, s, &at, NULL);
    campaign(&l, 0xc, "three");
    sees(&l, s, &at, "three");
    assert_false(s->ended);
    caller_cancel(&l.caller, s);
    lab_run(&l);
    assert_int_equal(api_open_calls(l.api), 0);
    lab_close(&l);
}

/* All of it is there when the first change is heard of. */
static void test_a_leader_that_changes_at_once_is_seen_once(void **state)
{
    (void)state;
    struct lab l;
    size_t at = 0;
    struct pb_delete_range_request remove = {.key = SLICE_LIT("e/a")};
    struct pb_put_request put = {.key = SLICE_LIT("e/b"), .value = SLICE_LIT("two")};
    struct pb_request_op ops[2] = {
        {.request_case = PB_OP_DELETE_RANGE, .request_delete_range = &remove},
        {.request_case = PB_OP_PUT, .request_put = &put}};
    const struct pb_txn_request both = {.success = ops, .success_n = 2};
    lab_open(&l, NULL);
    lab_grant(&l, 0xa);
    campaign(&l, 0xa, "one");
    struct caller_reply *s = of_leader(&l, "Observe");
    sees(&l, s, &at, "one");
    caller_message(lab_call(&l, "/etcdserverpb.KV/Txn", &wire_txn_request, &both));
    sees(&l, s, &at, "two");
    sees(&l, s, &at, NULL);
    lab_put(&l, "e/b", "three");
    sees(&l, s, &at, "three");
    caller_cancel(&l.caller, s);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_leads_until_it_resigns),
        cmocka_unit_test(test_what_lacks_a_leader_key_is_refused),
        cmocka_unit_test(test_campaigning_again_proclaims),
        cmocka_unit_test(test_observers_see_the_leaders_values_and_no_others),
        cmocka_unit_test(test_a_leader_that_changes_at_once_is_seen_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
