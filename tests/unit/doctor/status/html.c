/* Any bytes become inert, visible text, and numbers are short. */
#include "doctor/status/html.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct buf out;

static void assert_written(const char *wanted)
{
    buf_append_u8(&out, 0);
    assert_string_equal((const char *)out.p, wanted);
    buf_fini(&out);
}

static void markup_and_invisible_characters_are_escaped(void **state)
{
    static const struct {
        struct slice text;
        const char *shown;
    } cases[] = {
        {SLICE_INIT("<script>a&\"'"), "&lt;script&gt;a&amp;&quot;&#39;"},
        {SLICE_INIT("a\0\n\x1b\x7f"), "a\\x00\\x0a\\x1b\\x7f"},
        {SLICE_INIT("\xc3\xa4\xe6\x97\xa5\xf0\x9f\x94\x91"),
         "\xc3\xa4\xe6\x97\xa5\xf0\x9f\x94\x91"},
        {SLICE_INIT("\xc0\xbc\xed\xa0\x80"), "\\xc0\\xbc\\xed\\xa0\\x80"},
        {SLICE_INIT("\xe2<"), "\\xe2&lt;"},
        {SLICE_INIT("\xe2\x80\xae\xe2\x80\xac\xe2\x81\xa6\xe2\x81\xa9"),
         "\\u202e\\u202c\\u2066\\u2069"},
        {SLICE_INIT("\xc2\x85\xf3\xa0\x80\x81"), "\\u0085\\U000e0001"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_true(html_text(cases[i].text, 100, &out));
        assert_written(cases[i].shown);
    }
}

static void a_long_text_is_cut_between_characters(void **state)
{
    (void)state;
    assert_false(html_text(SLICE_LIT("a<"), 4, &out));
    assert_written("a" HTML_ELLIPSIS);
    assert_false(html_text(SLICE_LIT("a\xc3\xa4"), 2, &out));
    assert_written("a" HTML_ELLIPSIS);
    assert_true(html_text(SLICE_LIT("a<"), 5, &out));
    assert_written("a&lt;");
}

static void measured_values_have_few_digits(void **state)
{
    static const struct {
        double value;
        const char *shown;
    } cases[] = {{0, "0"},        {0.01, "&lt;0.1"}, {0.44, "0.4"},    {9.96, "10"},
                 {999.4, "999"},  {999.6, "1k"},     {1240, "1.2k"},   {3.4e6, "3.4M"},
                 {-1, HTML_DASH}, {NAN, HTML_DASH},  {1e99, HTML_DASH}};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        html_measure(cases[i].value, &out);
        assert_written(cases[i].shown);
    }
}

static void counts_and_durations_have_separators_and_units(void **state)
{
    (void)state;
    html_count(1204311, &out);
    assert_written("1,204,311");
    html_latency(0.0019, &out);
    assert_written("1.9 ms");
    html_latency(1.5, &out);
    assert_written("1.5 s");
    html_latency(-1, &out);
    assert_written(HTML_DASH);
    html_span(119, &out);
    assert_written("119 s");
    html_span(172800, &out);
    assert_written("2 days");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(markup_and_invisible_characters_are_escaped),
        cmocka_unit_test(a_long_text_is_cut_between_characters),
        cmocka_unit_test(measured_values_have_few_digits),
        cmocka_unit_test(counts_and_durations_have_separators_and_units),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
