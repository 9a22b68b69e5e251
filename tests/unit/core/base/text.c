/* What nobody sees around a value is taken off, or named: it never becomes part of a path. */
#include "core/base/text.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void blanks_and_one_pair_of_quotes_are_trimmed(void **state)
{
    static const char *const cases[][2] = {
        {"", ""},
        {" \t\r\n", ""},
        {"a b", "a b"},
        {"\xef\xbb\xbf"
         "a\xc2\xa0\r\n",
         "a"},
        {"\"a\"", "a"},
        {" ' a ' ", "a"},
        {"\xe2\x80\x9c"
         "a\xe2\x80\x9d",
         "a"},
        {"\"\"a\"\"", "\"a\""},
        {"\"a", "\"a"},
        {"\"", "\""},
        {"\"\"", ""},
        {"\xc3\xa4", "\xc3\xa4"},
        {"\x80\x80\x80\x80\x80", "\x80\x80\x80\x80\x80"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (!slice_eq(text_trim(slice_str(cases[i][0])), slice_str(cases[i][1])))
            fail_msg("%s", cases[i][0]);
}

/* Two characters and an invisible one that joins them. */
#define PERSON_AT_COMPUTER "\xf0\x9f\x91\xa9\xe2\x80\x8d\xf0\x9f\x92\xbb"

static void a_path_is_what_its_writer_sees(void **state)
{
    static const char *const good[] = {"",       "/var/lib/x", "a b",
                                       "o'neil", "\xc3\xa4",   PERSON_AT_COMPUTER};
    static const char *const bad[][2] = {
        {"\"/x\"", "the value begins with a literal quotation mark: remove that character"},
        {"/x'", "the value ends with a literal quotation mark: remove that character"},
        {"/x\r",
         "the value ends with a carriage return (Windows line ending): remove that character"},
        {"/x ", "the value ends with a space: remove that character"},
        {"\t/x", "the value begins with a tab: remove that character"},
        {"\xef\xbb\xbf/x", "the value begins with a byte-order mark: remove that character"},
        {"/a\xc2\xa0"
         "b",
         "the value contains a no-break space: remove that character"},
        {"/a\x1b[1mb", "the value contains a control character: remove that character"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(good); i++) {
        struct err err = {0};
        if (text_check(slice_str(good[i]), &err) != RC_OK)
            fail_msg("%s: %s", good[i], err.text);
    }
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct err err = {0};
        assert_int_equal(text_check(slice_str(bad[i][0]), &err), RC_INVALID);
        assert_string_equal(err.text, bad[i][1]);
    }
}

static void quotes_show_what_is_hidden(void **state)
{
    char out[TEXT_QUOTED_MAX];
    char longest[1000];
    (void)state;
    assert_string_equal(text_quote(SLICE_LIT(""), out), "\"\"");
    assert_string_equal(text_quote(SLICE_LIT("a\"b\\c\n\t\r\x01\x7f nrt"), out),
                        "\"a\\\"b\\\\c\\n\\t\\r\\x01\\x7f nrt\"");
    assert_string_equal(text_quote(SLICE_LIT("\xc2\xa0\xc3\xa4\xef\xbb\xbf"), out),
                        "\"\\u00a0\xc3\xa4\\ufeff\"");
    for (int c = 0; c < 256; c++) {
        memset(longest, c, sizeof(longest));
        text_quote(slice_of(longest, sizeof(longest)), out);
        assert_true(strlen(out) < TEXT_QUOTED_MAX);
        assert_string_equal(out + strlen(out) - 4, "...\"");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(blanks_and_one_pair_of_quotes_are_trimmed),
        cmocka_unit_test(a_path_is_what_its_writer_sees),
        cmocka_unit_test(quotes_show_what_is_hidden),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
