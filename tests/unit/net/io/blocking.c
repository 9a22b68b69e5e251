/* A client's wait is the event loop's, with deadlines by the clock (net/io/wait.c has its own
 * test). */
#include "net/io/blocking.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void a_deadline_ends_it(void **state)
{
    (void)state;
    struct blocking_loop loop;
    assert_int_equal(blocking_loop_init(&loop, NULL), RC_OK);
    uint64_t until = blocking_deadline(1);
    while (blocking_now_ns() < until)
        assert_false(blocking_loop_wait(&loop, until, loop.stop_fd));
    blocking_loop_fini(&loop);
}

static void a_deadline_far_away_is_for_ever(void **state)
{
    (void)state;
    assert_true(blocking_deadline(UINT64_MAX) == BLOCKING_FOREVER);
    uint64_t now = blocking_now_ns();
    assert_true(blocking_deadline(1000) >= now + 1000000000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_deadline_ends_it),
        cmocka_unit_test(a_deadline_far_away_is_for_ever),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
