/* Times are printed as Go prints them. */
#include "db/v2store/text.h"

#include "lab.h"

#include <stdio.h>
#include <time.h>

static void expect(struct buf *b, const char *text)
{
    buf_append_u8(b, 0);
    assert_string_equal((char *)b->p, text);
    buf_fini(b);
}

static void test_a_fraction_has_no_zeros_at_its_end(void **state)
{
    (void)state;
    struct buf b = {0};
    v2_text_time(&b, NOON);
    v2_text_time(&b, NOON + 120000000);
    v2_text_time(&b, -1);
    v2_text_time(&b, INT64_MIN);
    v2_text_time(&b, INT64_MAX);
    expect(&b, "\"2025-01-01T12:00:00Z\"\"2025-01-01T12:00:00.12Z\""
               "\"1969-12-31T23:59:59.999999999Z\"\"1677-09-21T00:12:43.145224192Z\""
               "\"2262-04-11T23:47:16.854775807Z\"");
}

static void test_the_calendar_is_that_of_the_c_library(void **state)
{
    (void)state;
    for (time_t t = -9000000000; t < 9000000000; t += 1000003) {
        struct buf b = {0};
        struct tm tm;
        char text[40];
        strftime(text, sizeof(text), "\"%Y-%m-%dT%H:%M:%SZ\"", gmtime_r(&t, &tm));
        v2_text_time(&b, t * SECOND);
        expect(&b, text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_fraction_has_no_zeros_at_its_end),
        cmocka_unit_test(test_the_calendar_is_that_of_the_c_library),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
