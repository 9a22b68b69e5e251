/* Text files from different editors become the same text. */
#include "core/text/encoding.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void check(struct slice saved, struct slice expected)
{
    AUTO(buf_fini) struct buf out = {0};
    encoding_normalize(saved, &out);
    assert_true(slice_eq(buf_slice(&out), expected));
}

static void marks_and_line_endings_are_normalized(void **state)
{
    (void)state;
    check(SLICE_LIT(""), SLICE_LIT(""));
    check(SLICE_LIT("\xef\xbb\xbfx\r\ny\rz\n\r"), SLICE_LIT("x\ny\nz\n\n"));
}

static void utf16_is_converted(void **state)
{
    (void)state;
    check(SLICE_LIT("\xff\xfex\0\xe4\0\r\0\n\0"), SLICE_LIT("x\xc3\xa4\n"));
    check(SLICE_LIT("\0x\xd8\x3d\xde\0"), SLICE_LIT("x\xf0\x9f\x98\x80"));
    check(SLICE_LIT("x\0\x3d\xd8y"), SLICE_LIT("x\xff\xff"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(marks_and_line_endings_are_normalized),
        cmocka_unit_test(utf16_is_converted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
