/* A chart shows the newest value, a round scale and the gaps of its series. */
#include "doctor/status/chart.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define T 1800000000

static void assert_drawn(const struct series *h, enum chart_unit unit, const char *wanted)
{
    AUTO(buf_fini) struct buf out = {0};
    chart_draw(&(struct chart){"Title", unit, h, T + 30}, &out);
    buf_append_u8(&out, 0);
    if (!strstr((const char *)out.p, wanted))
        fail_msg("%s is not in %s", wanted, (const char *)out.p);
}

static void the_scale_is_round_and_the_line_has_gaps(void **state)
{
    struct series h = {0};
    (void)state;
    series_add(&h, T, 100);
    series_add(&h, T + 5, 420);
    series_add(&h, T + 30, 250);
    assert_drawn(&h, CHART_PER_SECOND, "<b>250/s</b>");
    assert_drawn(&h, CHART_PER_SECOND, ">500/s</div>");
    assert_drawn(&h, CHART_PER_SECOND, "class=line d=\"M113 80L113 80L114 16M119 50L119 50\"");
}

static void an_empty_chart_has_a_scale_and_no_value(void **state)
{
    const struct series h = {0};
    (void)state;
    assert_drawn(&h, CHART_SECONDS, "<b>\xe2\x80\x93</b>");
    assert_drawn(&h, CHART_SECONDS, ">10 ms</div>");
    assert_drawn(&h, CHART_BYTES, "class=line d=\"\"/></svg>");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_scale_is_round_and_the_line_has_gaps),
        cmocka_unit_test(an_empty_chart_has_a_scale_and_no_value),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
