/* A deferred message stays ahead of the later messages of its call, and is offered again with the
 * time that it has waited. */
#include "etcd/rpc/inbox.h"

#include "etcd/rpc/inner.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define WAIT_NS 100u

static uint64_t now_ns = 1000;
static struct buf resumed;

static uint64_t clock_now(struct clock *c)
{
    (void)c;
    return now_ns;
}

static bool defers(void *arg, struct rpc_call *call, struct slice message, uint64_t waited_ns)
{
    (void)arg;
    (void)call;
    (void)message;
    return waited_ns < WAIT_NS;
}

static void resume(struct rpc_call *call)
{
    while (!list_empty(&call->in.inbox)) {
        AUTO(buf_fini) struct buf message = inbox_take(call);
        buf_append_slice(&resumed, buf_slice(&message));
    }
}

static void a_deferred_message_keeps_its_place_and_its_time(void **state)
{
    (void)state;
    struct clock clock = {.mono_ns = clock_now};
    struct env env = {.clock = &clock};
    struct rpc_server server = {.opt = {.env = &env, .defers = defers}};
    struct rpc_call call = {.server = &server};
    struct buf message = {0};
    list_init(&server.deferred);
    list_init(&call.in.inbox);
    buf_append_str(&message, "second");
    inbox_append(&call, &message);
    buf_append_str(&message, "first ");
    assert_true(inbox_defer(&call, &message));
    now_ns += WAIT_NS - 1;
    inbox_retry(&server, resume);
    assert_true(call.in.deferred && resumed.n == 0);
    now_ns++;
    inbox_retry(&server, resume);
    assert_true(slice_eq(buf_slice(&resumed), SLICE_LIT("first second")));
    assert_true(!call.in.deferred && call.in.unread == 0 && list_empty(&server.deferred));
    buf_fini(&resumed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_deferred_message_keeps_its_place_and_its_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
