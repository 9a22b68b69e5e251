/* A stop leaves nothing waiting, and what takes long is logged. */
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Also those that were told already, and those whose client is gone. */
static void a_stop_refuses_what_waits(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l, NULL);
    l.halted = true;
    struct caller_reply *late = lab_put(&l, "a", "v");
    lab_pass_ms(&l, MEMBER_WAIT_MS_MAX / 2);
    struct caller_reply *gone = lab_put(&l, "b", "v");
    caller_cancel(&l.caller, gone);
    const struct caller_reply *waiting = lab_put(&l, "c", "v");
    lab_pass_ms(&l, MEMBER_WAIT_MS_MAX / 2 + 500);
    assert_true(late->ended);
    caller_refused(lab_put(&l, "d", "v"), GRPC_RESOURCE_EXHAUSTED,
                   "etcdserver: too many requests"); /* the log does not move */
    assert_int_equal(api_open_calls(l.api), 3);
    assert_false(waiting->ended);
    lab_close(&l); /* checks that no call is left */
}

static void what_takes_long_is_logged(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l, NULL);
    lab_put(&l, "a", "v");
    assert_int_equal(l.slow_requests, 0);
    l.halted = true;
    const struct caller_reply *r = lab_put(&l, "b", "v");
    lab_pass_ms(&l, 301);
    l.halted = false;
    lab_run(&l);
    assert_int_equal(r->grpc_status, 0);
    assert_int_equal(l.slow_requests, 1);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stop_refuses_what_waits),
        cmocka_unit_test(what_takes_long_is_logged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
