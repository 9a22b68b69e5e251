/* Standard input is read as the lines that its writer sees, whatever program wrote it. */
#include "core/cli/input.h"

#include <setjmp.h>
#include <stdarg.h>
#include <unistd.h>

#include <cmocka.h>

static void feed(struct slice bytes)
{
    int ends[2];
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], bytes.p, bytes.n), (ssize_t)bytes.n);
    assert_int_equal(dup2(ends[0], STDIN_FILENO), STDIN_FILENO);
    close(ends[0]);
    close(ends[1]);
}

/* All lines, each in brackets. */
static void reads(struct slice bytes, bool shared, const char *wanted)
{
    AUTO(buf_fini) struct buf all = {0};
    struct input in = {0};
    enum rc rc;
    feed(bytes);
    do {
        AUTO(buf_fini) struct buf line = {0};
        rc = input_line(&in, shared, SIZE_MAX, &line, NULL);
        if (rc == RC_OK)
            buf_printf(&all, "[%.*s]", (int)line.n, line.n ? (const char *)line.p : "");
    } while (rc == RC_OK);
    assert_int_equal(rc, RC_END);
    buf_append_u8(&all, 0);
    assert_string_equal((const char *)all.p, wanted);
}

#define READS(text, wanted)                                                                        \
    do {                                                                                           \
        reads(SLICE_LIT(text), false, wanted);                                                     \
        reads(SLICE_LIT(text), true, wanted);                                                      \
    } while (0)

static void lines_end_with_the_input_too(void **state)
{
    (void)state;
    READS("", "");
    READS("\n", "[]");
    READS("a\n\nb", "[a][][b]");
    READS("a\nb\n", "[a][b]");
}

static void a_byte_order_mark_is_no_text(void **state)
{
    (void)state;
    READS("\xef\xbb\xbf"
          "a\nb",
          "[a][b]");
    READS("\xef\xbb\xbf", "");
    READS("\xef\xbb", "[\xef\xbb]");
    READS("\xef\nb", "[\xef][b]");
    READS("\xff\nb", "[\xff][b]");
    READS("\xffz", "[\xffz]");
}

static void utf16_is_read(void **state)
{
    (void)state;
    READS("\xff\xfe"
          "a\0\xe4\0\n\0b\0",
          "[a\xc3\xa4][b]");
    READS("\xfe\xff\0a\0\n\x20\xac", "[a][\xe2\x82\xac]");
    READS("\xff\xfe\x3d\xd8\x00\xde", "[\xf0\x9f\x98\x80]");
    READS("\xff\xfe\x3d\xd8z\0", "[\xef\xbf\xbd]");
    READS("\xff\xfe\x00\xde", "[\xef\xbf\xbd]");
}

static void what_is_no_text_is_refused(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf line = {0};
    struct input in = {0};
    struct err err = {0};
    feed(SLICE_LIT("a\0b\0"));
    assert_int_equal(input_line(&in, false, SIZE_MAX, &line, &err), RC_INVALID);
    assert_non_null(strstr(err.text, "UTF-16"));
}

static void a_line_has_its_limit(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf line = {0};
    struct input in = {0};
    feed(SLICE_LIT("abc\nabcd"));
    assert_int_equal(input_line(&in, false, 3, &line, NULL), RC_OK);
    buf_clear(&line);
    assert_int_equal(input_line(&in, false, 3, &line, NULL), RC_LIMIT);
}

static void what_is_shared_is_left_to_others(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf line = {0};
    struct input in = {0};
    char rest[8];
    feed(SLICE_LIT("mine\nother"));
    assert_int_equal(input_line(&in, true, SIZE_MAX, &line, NULL), RC_OK);
    assert_int_equal(read(STDIN_FILENO, rest, sizeof(rest)), 5);
    assert_memory_equal(rest, "other", 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_end_with_the_input_too),
        cmocka_unit_test(a_byte_order_mark_is_no_text),
        cmocka_unit_test(utf16_is_read),
        cmocka_unit_test(what_is_no_text_is_refused),
        cmocka_unit_test(a_line_has_its_limit),
        cmocka_unit_test(what_is_shared_is_left_to_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
