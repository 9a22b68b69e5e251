/* Each dialect escapes strings in its own way, and the writer places commas and indentation. */
#include "core/text/json_write.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void expect(struct buf *b, const char *text)
{
    buf_append_u8(b, 0);
    assert_string_equal((const char *)b->p, text);
    buf_fini(b);
}

static void test_each_dialect_has_its_own_escapes(void **state)
{
    (void)state;
    static const char *const wanted[] = {
        [JSON_PROTO] = "\"a\\\"\\\\\\n\\r\\t\\b\\f\\u0000\\u0001<>&\x7f\xef\xbf\xbd"
                       "\xe2\x80\xa8\xe2\x80\xa9\xe2\x80\xaaé\xef\xbf\xbd\xef\xbf\xbd\"",
        [JSON_GO] = "\"a\\\"\\\\\\n\\r\\t\\b\\f\\u0000\\u0001\\u003c\\u003e\\u0026\x7f\\ufffd"
                    "\\u2028\\u2029\xe2\x80\xaaé\\ufffd\\ufffd\"",
        [JSON_V2] = "\"a\\\"\\\\\\n\\r\\t\\u0008\\u000c\\u0000\\u0001\\u003c\\u003e\\u0026\x7f"
                    "\\ufffd\\u2028\\u2029\xe2\x80\xaaé\\ufffd\\ufffd\"",
        [JSON_LOG] = "\"a\\\"\\\\\\n\\u000d\\u0009\\u0008\\u000c\\u0000\\u0001<>&\\u007f\xff"
                     "\xe2\x80\xa8\xe2\x80\xa9\xe2\x80\xaaé\xe2\x80\"",
    };
    for (enum json_dialect d = JSON_PROTO; d <= JSON_LOG; d++) {
        struct buf b = {0};
        json_quote(&b, d,
                   SLICE_LIT("a\"\\\n\r\t\b\f\0\x01<>&\x7f\xff"
                             "\xe2\x80\xa8\xe2\x80\xa9\xe2\x80\xaaé\xe2\x80"));
        expect(&b, wanted[d]);
    }
}

/* Long strings are scanned eight bytes at a time. */
static void test_a_byte_is_escaped_the_same_at_every_position(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 4 * 256 * 21; i++) {
        enum json_dialect d = i / (256 * 21);
        uint8_t c = (uint8_t)(i / 21);
        int at = (int)(i % 21);
        AUTO(buf_fini) struct buf alone = {0};
        AUTO(buf_fini) struct buf wanted = {0};
        struct buf b = {0};
        char text[] = "xxxxxxxxxxxxxxxxxxxxx";
        json_quote(&alone, d, slice_of(&c, 1));
        buf_printf(&wanted, "\"%.*s%.*s%.*s\"%c", at, text, (int)alone.n - 2,
                   (const char *)alone.p + 1, 20 - at, text, 0);
        text[at] = (char)c;
        json_quote(&b, d, slice_of(text, 21));
        expect(&b, (const char *)wanted.p);
    }
}

static void test_only_the_log_dialect_truncates(void **state)
{
    (void)state;
    static char text[2 * JSON_LOG_LINE_MAX];
    AUTO(buf_fini) struct buf b = {0};
    memset(text, 'x', sizeof(text));
    json_quote(&b, JSON_LOG, slice_of(text, sizeof(text)));
    assert_int_equal(b.n, JSON_LOG_LINE_MAX + 1);
    json_quote(&b, JSON_LOG, SLICE_LIT("more"));
    assert_memory_equal(b.p + b.n - 4, "x\"\"\"", 4);
    buf_clear(&b);
    json_quote(&b, JSON_GO, slice_of(text, sizeof(text)));
    assert_int_equal(b.n, sizeof(text) + 2);
}

static void test_values_of_each_kind(void **state)
{
    (void)state;
    struct buf b = {0};
    buf_append_str(&b, "before ");
    JSON_WRITE(&b, JSON_GO, "s", STR("<"), "u", U64(UINT64_MAX), "i", I64(INT64_MIN), "z", I64(0),
               "h", HEX64(255), "t", BOOL(2), "f", BOOL(0));
    expect(&b, "before {\"s\":\"\\u003c\",\"u\":18446744073709551615,\"i\":-9223372036854775808,"
               "\"z\":0,\"h\":\"ff\",\"t\":true,\"f\":false}");
}

static void write_nested(struct json_writer *w)
{
    json_begin_object(w, NULL);
    json_put_strings(w, "empty", NULL, 0);
    json_begin_array(w, "nil");
    json_end_or_null(w);
    json_begin_array(w, "list");
    JSON_PUT_OBJECT(w, NULL, "a", U64(1));
    json_begin_object(w, NULL);
    json_end(w);
    json_base64(json_next(w, NULL), SLICE_LIT("ab"));
    json_end_or_null(w);
    JSON_PUT_RAW(w, "raw", "%.1f", 1.5);
    json_finish_line(w);
}

static void test_commas_separate_members_and_elements(void **state)
{
    (void)state;
    struct buf b = {0};
    write_nested(&(struct json_writer){&b, JSON_GO});
    expect(&b, "{\"empty\":[],\"nil\":null,\"list\":[{\"a\":1},{},\"YWI=\"],\"raw\":1.5}\n");
}

static void test_indentation_is_that_of_go(void **state)
{
    (void)state;
    struct buf b = {0};
    write_nested(&(struct json_writer){&b, JSON_GO, .indent = true});
    expect(&b, "{\n  \"empty\": [],\n  \"nil\": null,\n  \"list\": [\n    {\n      \"a\": 1\n"
               "    },\n    {},\n    \"YWI=\"\n  ],\n  \"raw\": 1.5\n}\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_dialect_has_its_own_escapes),
        cmocka_unit_test(test_a_byte_is_escaped_the_same_at_every_position),
        cmocka_unit_test(test_only_the_log_dialect_truncates),
        cmocka_unit_test(test_values_of_each_kind),
        cmocka_unit_test(test_commas_separate_members_and_elements),
        cmocka_unit_test(test_indentation_is_that_of_go),
    };
    return cmocka_run_group_tests_name("json_write", tests, NULL, NULL);
}
