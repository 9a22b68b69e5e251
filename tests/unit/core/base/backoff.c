/* Retry delays double from the minimum to the maximum, and start again after a reset. */
#include "core/base/backoff.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void delays_double_up_to_the_maximum(void **state)
{
    (void)state;
    static const uint64_t want[] = {50, 100, 200, 400, 800, 1000, 1000};
    struct backoff b = {0};
    for (size_t i = 0; i < sizeof(want) / sizeof(want[0]); i++) {
        assert_int_equal(backoff_peek(&b, 50, 1000), want[i]);
        assert_int_equal(backoff_next(&b, 50, 1000), want[i]);
    }
    backoff_reset(&b);
    assert_int_equal(backoff_next(&b, 50, 1000), 50);
}

static void the_maximum_may_change_between_attempts(void **state)
{
    (void)state;
    struct backoff b = {.last_ms = 30000};
    assert_int_equal(backoff_next(&b, 50, 800), 800);
    assert_int_equal(backoff_next(&b, 50, 30000), 1600);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(delays_double_up_to_the_maximum),
        cmocka_unit_test(the_maximum_may_change_between_attempts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
