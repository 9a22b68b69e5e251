/* A linearizable read waits for a leader, but not for ever; a serializable one is answered at once.
 */
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct pb_range_request linearizable = {.key = SLICE_INIT("k")};

/* One of three, and the others do not answer. */
static void test_without_a_leader_it_is_given_up_in_time(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l, &(struct lab_options){.members = 3});
    struct caller_reply *range = lab_range(&l, &linearizable);
    const struct pb_range_request here = {.key = SLICE_LIT("k"), .serializable = true};
    caller_message(lab_range(&l, &here));
    lab_pass_ms(&l, MEMBER_WAIT_MS_MAX - 1);
    assert_false(range->ended); /* a leader may come */
    lab_pass_ms(&l, 1000);
    caller_refused(range, GRPC_UNAVAILABLE, "etcdserver: request timed out");
    assert_non_null(strstr(range->explain, "2 of 3 voting members"));
    lab_close(&l);
}

static void test_a_stop_refuses_what_waits(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l, &(struct lab_options){.members = 3});
    struct caller_reply *range = lab_range(&l, &linearizable);
    member_stop(l.member);
    caller_pump(&l.caller);
    caller_refused(range, GRPC_UNAVAILABLE, "etcdserver: server stopped");
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_without_a_leader_it_is_given_up_in_time),
        cmocka_unit_test(test_a_stop_refuses_what_waits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
