/* Until a member has caught up, every call waits. It is served once the member has caught up, and
 * refused if that takes too long. */
#include "server/v3/inner.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define TIMED_OUT "etcdserver: request timed out"

static const struct pb_range_request local = {.key = SLICE_INIT("k"), .serializable = true};

static void open_starting(struct lab *l)
{
    lab_open(l, &(struct lab_options){.members = 3, .starting = true});
}

static void catch_up(struct lab *l)
{
    l->member->serving.all = true;
    lab_run(l);
}

static struct caller_reply *get(struct lab *l, const char *path)
{
    return caller_send(&l->caller,
                       &(struct caller_request){
                           .method = "GET", .path = path, .content_type = "", .no_body = true});
}

/* The frame of an empty message, which is a valid request of every method. */
static struct caller_reply *call_empty(struct lab *l, enum wire_method_id id, const char *hasleader)
{
    static const uint8_t frame[RPC_FRAME_LEN];
    return caller_send(&l->caller,
                       &(struct caller_request){.path = wire_methods[id].path,
                                                .hasleader = hasleader,
                                                .body = slice_of(frame, sizeof(frame))});
}

static bool needs_no_state(enum wire_method_id id)
{
    return id == METHOD_STATUS || id == METHOD_DIAGNOSE || id == METHOD_HEALTH_CHECK ||
           id == METHOD_HEALTH_LIST || id == METHOD_HEALTH_WATCH;
}

static void every_method_waits_and_is_refused_in_time(void **state)
{
    (void)state;
    struct lab l;
    struct caller_reply *replies[METHOD_COUNT];
    open_starting(&l);
    for (enum wire_method_id id = 0; id < METHOD_COUNT; id++)
        replies[id] = call_empty(&l, id, NULL);
    struct caller_reply *range = lab_range(&l, &local);
    lab_pass_ms(&l, MEMBER_WAIT_MS_MAX - 1);
    for (enum wire_method_id id = 0; id < METHOD_COUNT; id++)
        assert_int_equal(replies[id]->ended || replies[id]->body.n > 0, needs_no_state(id));
    lab_pass_ms(&l, READINESS_RETRY_MS);
    for (enum wire_method_id id = 0; id < METHOD_COUNT; id++)
        if (!needs_no_state(id))
            assert_non_null(strstr(replies[id]->explain, "2 of 3 voting members"));
    caller_refused(range, GRPC_UNAVAILABLE, TIMED_OUT);
    caller_refused(replies[METHOD_WATCH], GRPC_UNAVAILABLE, TIMED_OUT);
    caller_refused(replies[METHOD_PUT], GRPC_DEADLINE_EXCEEDED, "context deadline exceeded");
    lab_close(&l);
}

static struct caller_reply *watch_twice(struct lab *l)
{
    AUTO(buf_fini) struct buf frames = {0};
    for (int64_t id = 1; id <= 2; id++) {
        AUTO(buf_fini) struct buf message = {0};
        struct pb_watch_create_request create = {.key = SLICE_LIT("k"), .watch_id = id};
        wire_encode(&wire_watch_request,
                    &(struct pb_watch_request){.request_union_case = PB_WATCH_CREATE,
                                               .create_request = &create},
                    &message);
        caller_frame(&frames, 0, buf_slice(&message));
    }
    return caller_send(&l->caller, &(struct caller_request){.path = wire_methods[METHOD_WATCH].path,
                                                            .body = buf_slice(&frames),
                                                            .open = true});
}

static void waiting_calls_are_served_in_order_once_it_has_caught_up(void **state)
{
    (void)state;
    struct lab l;
    open_starting(&l);
    struct caller_reply *range = lab_range(&l, &local);
    struct caller_reply *watch = watch_twice(&l);
    lab_pass_ms(&l, 1000);
    assert_true(!range->ended && watch->body.n == 0);
    catch_up(&l);
    caller_message(range);
    size_t at = 0;
    for (int64_t id = 1; id <= 2; id++) {
        struct pb_watch_response r;
        assert_int_equal(wire_decode(&wire_watch_response, caller_next(watch, &at), &l.arena, &r),
                         RC_OK);
        assert_true(r.created);
        assert_int_equal(r.watch_id, id);
    }
    lab_close(&l);
}

static void a_client_may_leave_while_it_waits(void **state)
{
    (void)state;
    struct lab l;
    open_starting(&l);
    l.services.v2.listeners = V2_ON_LOCAL | V2_ON_PLAIN;
    caller_cancel(&l.caller, lab_range(&l, &local));
    caller_cancel(&l.caller, watch_twice(&l));
    caller_cancel(&l.caller, get(&l, "/v2/members"));
    assert_int_equal(api_open_calls(l.api), 0);
    catch_up(&l);
    lab_close(&l);
}

static void v2_waits_too(void **state)
{
    (void)state;
    struct lab l;
    open_starting(&l);
    l.services.v2.listeners = V2_ON_LOCAL | V2_ON_PLAIN;
    struct caller_reply *keys = get(&l, "/v2/keys/k");
    struct caller_reply *early = get(&l, "/v2/members");
    lab_pass_ms(&l, MEMBER_WAIT_MS_MAX - 1);
    struct caller_reply *late = get(&l, "/v2/members");
    assert_false(keys->ended || early->ended);
    lab_pass_ms(&l, READINESS_RETRY_MS);
    assert_true(keys->status == 500 && early->status == 500 && !late->ended);
    catch_up(&l);
    assert_int_equal(late->status, 200);
    lab_close(&l);
}

static void a_call_that_requires_a_leader_does_not_wait(void **state)
{
    (void)state;
    struct lab l;
    open_starting(&l);
    caller_refused(call_empty(&l, METHOD_RANGE, "true"), GRPC_UNAVAILABLE, "etcdserver: no leader");
    lab_close(&l);
}

static void a_stop_refuses_what_waits(void **state)
{
    (void)state;
    struct lab l;
    open_starting(&l);
    struct caller_reply *range = lab_range(&l, &local);
    api_end_streams(l.api);
    caller_pump(&l.caller);
    caller_refused(range, GRPC_UNAVAILABLE, "etcdserver: server stopped");
    lab_close(&l);
}

static void it_is_alive_but_not_ready(void **state)
{
    (void)state;
    struct lab l;
    open_starting(&l);
    assert_int_equal(get(&l, "/livez")->status, 200);
    assert_int_equal(get(&l, "/health?serializable=true")->status, 200);
    assert_int_equal(get(&l, "/readyz/serializable_read")->status, 503);
    catch_up(&l);
    assert_int_equal(get(&l, "/readyz/serializable_read")->status, 200);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_method_waits_and_is_refused_in_time),
        cmocka_unit_test(waiting_calls_are_served_in_order_once_it_has_caught_up),
        cmocka_unit_test(a_client_may_leave_while_it_waits),
        cmocka_unit_test(v2_waits_too),
        cmocka_unit_test(a_call_that_requires_a_leader_does_not_wait),
        cmocka_unit_test(a_stop_refuses_what_waits),
        cmocka_unit_test(it_is_alive_but_not_ready),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
