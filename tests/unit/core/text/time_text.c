/* A time is printed in UTC, or not at all. */
#include "core/text/time_text.h"

#include <stdlib.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void test_the_time_zone_has_no_effect(void **state)
{
    (void)state;
    char text[TIME_TEXT_MAX];
    assert_int_equal(setenv("TZ", "EAST-9", 1), 0);
    assert_string_equal(time_text(0, TIME_TEXT_RFC3339, text, sizeof(text)),
                        "1970-01-01T00:00:00Z");
    assert_string_equal(time_text(1ll << 32, TIME_TEXT_PLAIN, text, sizeof(text)),
                        "2106-02-07 06:28:16 UTC");
}

static void test_a_time_that_does_not_fit_is_empty(void **state)
{
    (void)state;
    char text[TIME_TEXT_MAX];
    assert_string_equal(time_text(0, "%F", text, 11), "1970-01-01");
    assert_string_equal(time_text(INT64_MAX, "%F", text, sizeof(text)), "");
    assert_string_equal(time_text(0, "%F", text, 10), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_time_zone_has_no_effect),
                                       cmocka_unit_test(test_a_time_that_does_not_fit_is_empty)};
    return cmocka_run_group_tests_name("text/time_text", tests, NULL, NULL);
}
