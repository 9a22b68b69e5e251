/* The timing, the memory and the life cycle of requests that wait for a limit. */
#include "server/v3/throttle.h"

#include "server/v3/inner.h"
#include "users.h"

#define PUT   "/etcdserverpb.KV/Put"
#define LARGE 700000u

static const char too_many[] = "etcdserver: too many requests";

/* Limit root, who may write all keys. A value of 0 removes the limits. */
static void set_limit(struct lab *l, enum pb_limit_kind kind, uint64_t value)
{
    struct pb_limit limit = {.kind = (int32_t)kind, .value = value};
    struct pb_user_limits user = {.name = SLICE_LIT("root"), .limits = &limit, .limits_n = 1};
    struct pb_limits_document document = {.users = &user, .users_n = value > 0};
    const struct pb_limits_set_request r = {&document, limits_version(l->state)};
    caller_message(lab_call(l, "/moatpb.Limits/Set", &wire_limits_set_request, &r));
}

static struct user_load *open_limited(struct lab *l, enum pb_limit_kind kind, uint64_t value)
{
    lab_open(l, &(struct lab_options){.request_bytes = 1u << 20});
    caller_message(lab_call(l, "/moatpb.Level/Raise", &wire_level_raise_request,
                            &(struct pb_level_raise_request){4}));
    users_enable_auth(l);
    users_log_in(l, "root", "root-pw");
    set_limit(l, kind, value);
    return user_load_find(&l->api->throttle.users, SLICE_LIT("root"));
}

static void pass_ms(struct lab *l, unsigned ms)
{
    while (ms-- > 0)
        lab_pass_ms(l, 1);
}

static struct caller_reply *put_large(struct lab *l, struct caller *c)
{
    static uint8_t value[LARGE];
    const struct pb_put_request put = {.key = SLICE_LIT("k"), .value = {value, sizeof(value)}};
    AUTO(buf_fini) struct buf message = {0};
    AUTO(buf_fini) struct buf body = {0};
    wire_encode(&wire_put_request, &put, &message);
    caller_frame(&body, 0, buf_slice(&message));
    struct caller_reply *r = caller_send(
        c, &(struct caller_request){.path = PUT, .token = l->token, .body = buf_slice(&body)});
    lab_run(l);
    return r;
}

static void requests_pass_in_order_and_the_rest_expires_gradually(void **state)
{
    struct caller_reply *r[100];
    struct lab l;
    (void)state;
    const struct user_load *u = open_limited(&l, PB_LIMIT_KIND_WRITES, 10);
    for (size_t i = 0; i < ARRAY_LEN(r); i++)
        r[i] = lab_put(&l, "k", "v");
    assert_true(r[9]->ended && !r[10]->ended);
    assert_int_equal(lab_count(&l), 1); /* reads do not wait behind writes */
    caller_cancel(&l.caller, r[10]);
    pass_ms(&l, 150);
    assert_true(r[11]->ended && !r[12]->ended);
    pass_ms(&l, 849);
    assert_int_equal(u->outcomes[OUTCOME_REFUSED], 0);
    pass_ms(&l, 5);
    assert_in_range(u->outcomes[OUTCOME_REFUSED], 1, 30);
    pass_ms(&l, 50);
    caller_message(r[19]);
    caller_refused(r[99], GRPC_RESOURCE_EXHAUSTED, too_many);
    assert_int_equal(u->queues.waiting, 0);
    assert_int_equal(u->total[RATE_WRITES], 20);
    users_close(&l);
}

static void lifting_a_limit_releases_the_waiting_requests(void **state)
{
    struct lab l;
    (void)state;
    open_limited(&l, PB_LIMIT_KIND_WRITE_BYTES, 1000);
    caller_message(put_large(&l, &l.caller));
    struct caller_reply *large = put_large(&l, &l.caller);
    struct caller_reply *small = lab_put(&l, "k", "v");
    assert_false(large->ended || small->ended);
    assert_in_range(large->sent, 1, HTTP_WINDOW_FIRST);
    set_limit(&l, PB_LIMIT_KIND_WRITE_BYTES, 0);
    pass_ms(&l, 2);
    caller_message(large);
    caller_message(small);
    users_close(&l);
}

static bool paused;

static void note_pause(struct layer_below *b, bool now_paused)
{
    (void)b;
    paused = now_paused;
}

static void a_full_queue_refuses_at_once_and_pauses_the_connection(void **state)
{
    struct lab l;
    (void)state;
    const struct user_load *u = open_limited(&l, PB_LIMIT_KIND_WRITE_BYTES, 1000);
    l.caller.below.pause = note_pause;
    caller_message(put_large(&l, &l.caller));
    while (u->queues.bytes < THROTTLE_WAITING_BYTES_MAX)
        assert_false(put_large(&l, &l.caller)->ended);
    assert_false(paused);
    caller_refused(put_large(&l, &l.caller), GRPC_RESOURCE_EXHAUSTED, too_many);
    assert_true(paused);
    pass_ms(&l, 2);
    assert_false(paused);
    users_close(&l); /* with requests still waiting */
}

static void fill_the_queue_without_a_pause(struct lab *l, const struct user_load *u)
{
    l->caller.below.pause = note_pause;
    caller_message(put_large(l, &l->caller));
    while (u->queues.bytes <= THROTTLE_WAITING_BYTES_MAX)
        assert_false(put_large(l, &l->caller)->ended);
    l->budget.max = l->budget.used / 2 * 3; /* memory is short */
    caller_refused(put_large(l, &l->caller), GRPC_RESOURCE_EXHAUSTED, too_many);
    assert_false(paused);
}

static void a_connection_with_leases_is_slowed_by_waiting_instead_of_pauses(void **state)
{
    struct lab l;
    (void)state;
    const struct user_load *u = open_limited(&l, PB_LIMIT_KIND_WRITE_BYTES, 1000);
    caller_cancel(&l.caller,
                  lab_call(&l, "/etcdserverpb.Lease/LeaseKeepAlive", &wire_lease_keep_alive_request,
                           &(struct pb_lease_keep_alive_request){1}));
    fill_the_queue_without_a_pause(&l, u);
    users_close(&l);

    u = open_limited(&l, PB_LIMIT_KIND_WRITE_BYTES, 1000);
    caller_message(lab_call(&l, "/etcdserverpb.Lease/LeaseGrant", &wire_lease_grant_request,
                            &(struct pb_lease_grant_request){.ttl = 60}));
    pass_ms(&l, 10); /* the bucket is full again */
    fill_the_queue_without_a_pause(&l, u);
    users_close(&l);
}

static void a_large_response_delays_the_next_read_without_refusing_it(void **state)
{
    const struct pb_range_request range = {.key = SLICE_LIT("k")};
    struct lab l;
    (void)state;
    open_limited(&l, PB_LIMIT_KIND_READS, 2);
    caller_message(put_large(&l, &l.caller));
    struct caller_reply *first = lab_range(&l, &range);
    pass_ms(&l, 50);
    caller_message(first);
    struct caller_reply *second = lab_range(&l, &range);
    pass_ms(&l, 700);
    assert_int_equal(second->body.n, 0);
    pass_ms(&l, 300);
    caller_message(second);
    users_close(&l);
}

static void a_connection_waits_for_another_to_close(void **state)
{
    struct caller second;
    struct caller third;
    struct lab l;
    (void)state;
    const struct user_load *u = open_limited(&l, PB_LIMIT_KIND_CONNECTIONS, 2);
    caller_open(&second, &l.env, api_handler(l.api, RPC_PROTOCOLS_ALL), &l.budget, 0);
    caller_open(&third, &l.env, api_handler(l.api, RPC_PROTOCOLS_ALL), &l.budget, 0);
    put_large(&l, &second);
    put_large(&l, &third);
    assert_int_equal(u->queues.waiting, 1);
    caller_close(&second);
    pass_ms(&l, 1);
    caller_pump(&third);
    lab_run(&l);
    caller_pump(&third);
    caller_message(third.replies[0]);
    assert_int_equal(u->connections, 2);
    caller_close(&third);
    assert_int_equal(u->connections, 1);
    users_close(&l);
}

/* Put on two connections, and return whether the two proposals have the same origin. */
static bool share_origin(struct lab *l, struct caller *second)
{
    const struct list *proposed = &l->member->proposed;
    l->halted = true; /* the proposals stay in the member's list */
    lab_put(l, "k", "v");
    put_large(l, second);
    assert_ptr_not_equal(proposed->next, proposed->prev);
    bool same = CONTAINER_OF(proposed->next, struct member_proposal, link)->origin ==
                CONTAINER_OF(proposed->prev, struct member_proposal, link)->origin;
    l->halted = false;
    lab_run(l);
    return same;
}

static void the_connections_of_a_user_share_one_origin_once_limits_are_set(void **state)
{
    struct caller second;
    struct lab l;
    (void)state;
    open_limited(&l, PB_LIMIT_KIND_WRITES, 0);
    caller_open(&second, &l.env, api_handler(l.api, RPC_PROTOCOLS_ALL), &l.budget, 0);
    assert_false(share_origin(&l, &second));
    set_limit(&l, PB_LIMIT_KIND_WRITES, 1000);
    assert_true(share_origin(&l, &second));
    caller_close(&second);
    users_close(&l);
}

static void names_without_a_user_are_forgotten(void **state)
{
    struct lab l;
    (void)state;
    const struct user_load *root = open_limited(&l, PB_LIMIT_KIND_WRITES, 1);
    struct user_loads *all = &l.api->throttle.users;
    const struct user_load *alice = user_load_of(all, SLICE_LIT("alice"));
    for (uint32_t name = 0; name < 10000; name++)
        user_load_of(all, slice_of((const uint8_t *)&name, sizeof(name)));
    assert_in_range(all->by_name.n, 2, 100);
    assert_ptr_equal(user_load_find(all, SLICE_LIT("root")), root);
    assert_ptr_equal(user_load_find(all, SLICE_LIT("alice")), alice);
    users_close(&l);
}

static void recent_rates_follow_the_load(void **state)
{
    uint64_t recent[RATE_COUNT];
    struct lab l;
    (void)state;
    struct user_load *u = open_limited(&l, PB_LIMIT_KIND_WRITES, 0);
    for (unsigned i = 0; i < 48; i++) {
        lab_put_ok(&l, "k");
        lab_pass_ms(&l, 250);
    }
    uint64_t window_ms = user_load_recent(u, l.now_ns, recent);
    assert_in_range(recent[RATE_WRITES] * 10000 / window_ms, 38, 42);
    lab_pass_ms(&l, (uint64_t)2 * USER_LOAD_PERIOD_MS);
    user_load_recent(u, l.now_ns, recent);
    assert_int_equal(recent[RATE_WRITES], 0);
    users_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_pass_in_order_and_the_rest_expires_gradually),
        cmocka_unit_test(lifting_a_limit_releases_the_waiting_requests),
        cmocka_unit_test(a_full_queue_refuses_at_once_and_pauses_the_connection),
        cmocka_unit_test(a_connection_with_leases_is_slowed_by_waiting_instead_of_pauses),
        cmocka_unit_test(a_large_response_delays_the_next_read_without_refusing_it),
        cmocka_unit_test(a_connection_waits_for_another_to_close),
        cmocka_unit_test(the_connections_of_a_user_share_one_origin_once_limits_are_set),
        cmocka_unit_test(names_without_a_user_are_forgotten),
        cmocka_unit_test(recent_rates_follow_the_load),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
