/* A span is written in its largest unit that gives at least 2. */
#include "core/text/time_span.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void the_unit_changes_at_twice_its_length(void **state)
{
    static const int64_t spans[] = {0, 119999, 120000, 7200000, 172799999, 172800000};
    struct buf out = {0};
    (void)state;
    for (size_t i = 0; i < sizeof(spans) / sizeof(*spans); i++) {
        time_span_append(spans[i], &out);
        buf_append_u8(&out, ' ');
    }
    buf_append_u8(&out, 0);
    assert_string_equal((const char *)out.p, "0 s 119 s 2 min 2 h 47 h 2 days ");
    buf_fini(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_unit_changes_at_twice_its_length)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
