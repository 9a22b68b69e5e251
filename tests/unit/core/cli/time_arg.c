/* Durations and dates become the same instants as with date(1), and other texts are rejected. */
#include "core/cli/time_arg.h"

#include "core/base/cc.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define NOW_MS 1767605400000 /* 2026-01-05T09:30:00Z */

static void test_accepted_forms(void **state)
{
    static const struct {
        const char *text;
        int64_t ms;
    } cases[] = {
        {"2026-01-05T09:30:00Z", NOW_MS},
        {"2026-01-05 09:30", NOW_MS},
        {" \"2026-01-05 09:30:00 UTC\"\r", NOW_MS},
        {"2026-01-05T09:30:01.123456789z", NOW_MS + 1123},
        {"2026-01-05T11:00:00+01:30", NOW_MS},
        {"2026-01-05 04:30:00 -0500", NOW_MS},
        {"2026-01-05T10:30+01", NOW_MS},
        {"2026-01-05", NOW_MS - 34200000},
        {"2024-02-29", 1709164800000},
        {"09:30", NOW_MS},
        {"09:29:59.5Z", NOW_MS - 500},
        {"09:31", NOW_MS + 60000 - 86400000},
        {"10:00+01:00", NOW_MS - 1800000},
        {"23:30 -10", NOW_MS},
        {"90m", NOW_MS - 5400000},
        {"-1h", NOW_MS - 3600000},
        {"2d", NOW_MS - 172800000},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int64_t ms = 0;
        assert_int_equal(time_arg_parse(cases[i].text, NOW_MS, &ms, NULL), RC_OK);
        assert_int_equal(ms, cases[i].ms);
    }
}

static void test_rejected_forms(void **state)
{
    static const char *const cases[] = {"",
                                        "15",
                                        "24:00",
                                        "09:30 CET",
                                        "--1h",
                                        "2026-02-29",
                                        "2026-00-10",
                                        "2026-01-00",
                                        "05.01.2026",
                                        "2026-01-05T",
                                        "2026-01-05T24:00",
                                        "2026-01-05T09:30+01:",
                                        "2026-01-05T09:30 CET"};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = {0};
        int64_t ms = 0;
        assert_int_equal(time_arg_parse(cases[i], NOW_MS, &ms, &err), RC_INVALID);
        assert_non_null(strstr(err.text, "such as 90m"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_accepted_forms),
        cmocka_unit_test(test_rejected_forms),
    };
    return cmocka_run_group_tests_name("time_arg", tests, NULL, NULL);
}
