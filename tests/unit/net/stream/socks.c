/* A SOCKS request names the same place wherever it is cut, and one that we cannot serve is told so.
 */
#include "net/stream/socks.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void check(struct slice said, enum rc outcome, const char *addr, struct slice answer)
{
    for (size_t cut = 0; cut + 1 < said.n; cut++) {
        AUTO(buf_fini) struct buf out = {0};
        char text[ADDRESS_TEXT_MAX];
        struct address target = {0};
        struct socks s = {0};
        struct slice rest = slice_skip(said, cut);
        assert_int_equal(socks_read(&s, &(struct slice){said.p, cut}, &out, &target), RC_AGAIN);
        assert_int_equal(socks_read(&s, &rest, &out, &target), outcome);
        assert_true(slice_eq(rest, SLICE_LIT("x")));
        assert_true(slice_eq(buf_slice(&out), answer));
        assert_string_equal(address_format(&target, text), addr);
    }
}

static void test_each_kind_of_address_is_read(void **state)
{
    (void)state;
    check(SLICE_LIT("\4\1\1\1\177\0\0\2me\0x"), RC_OK, "127.0.0.2:257", SLICE_LIT(""));
    check(SLICE_LIT("\4\1\0P\0\0\0\7\0hub\0x"), RC_OK, "hub:80", SLICE_LIT(""));
    check(SLICE_LIT("\5\2\2\0\5\1\0\1\177\0\0\2\0Px"), RC_OK, "127.0.0.2:80", SLICE_LIT("\5\0"));
    check(SLICE_LIT("\5\1\0\5\1\0\3\2/a\0Px"), RC_OK, "/a:80", SLICE_LIT("\5\0")); /* no path */
    check(SLICE_LIT("\5\1\0\5\1\0\4\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\1\0Px"), RC_OK, "[::1]:80",
          SLICE_LIT("\5\0"));
}

static void test_other_requests_are_refused(void **state)
{
    const struct slice bad_address = SLICE_LIT("\5\0\5\10\0\1\0\0\0\0\0\0");
    (void)state;
    check(SLICE_LIT("\5\0x"), RC_UNSUPPORTED, ":0", SLICE_LIT("\5\377"));
    check(SLICE_LIT("\5\1\0\4x"), RC_MALFORMED, ":0", SLICE_LIT("\5\0"));
    check(SLICE_LIT("\4\2\0P\177\0\0\1\0x"), RC_UNSUPPORTED, ":0", SLICE_LIT("\0[\0\0\0\0\0\0"));
    check(SLICE_LIT("\5\1\0\5\1\0\2x"), RC_UNSUPPORTED, ":0", bad_address);
    check(SLICE_LIT("\5\1\0\5\1\0\3\0\0Px"), RC_UNSUPPORTED, ":0", bad_address);
    check(SLICE_LIT("\5\1\0\5\1\0\3\3a\0b\0Px"), RC_UNSUPPORTED, ":0", bad_address);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_kind_of_address_is_read),
        cmocka_unit_test(test_other_requests_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
