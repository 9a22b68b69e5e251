/* Order is bytewise, a prefix before what it begins. */
#include "core/base/slice.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void order_is_bytewise(void **state)
{
    (void)state;
    static const struct slice sorted[] = {
        SLICE_INIT(""),  SLICE_INIT("\0"),   SLICE_INIT("\0\0"),
        SLICE_INIT("a"), SLICE_INIT("a\0"),  SLICE_INIT("ab"),
        SLICE_INIT("b"), SLICE_INIT("\x80"), SLICE_INIT("\xff"),
    };
    size_t n = sizeof(sorted) / sizeof(sorted[0]);
    for (size_t a = 0; a < n; a++)
        for (size_t b = 0; b < n; b++) {
            int c = slice_cmp(sorted[a], sorted[b]);
            assert_int_equal((c > 0) - (c < 0), (a > b) - (a < b));
            assert_int_equal(slice_eq(sorted[a], sorted[b]), a == b);
        }
}

static void an_empty_slice_needs_no_bytes(void **state)
{
    (void)state;
    struct slice none = {0};
    assert_true(slice_eq(none, SLICE_LIT("")));
    assert_int_equal(slice_cmp(none, SLICE_LIT("")), 0);
    assert_true(slice_has_prefix(none, none));
    assert_true(slice_has_prefix(SLICE_LIT("a"), none));
    assert_int_equal(slice_skip(none, 0).n, 0);
}

static void case_is_asciis(void **state)
{
    (void)state;
    assert_true(slice_eq_fold(SLICE_LIT("Ab\0[z"), SLICE_LIT("aB\0[Z")));
    assert_false(slice_eq_fold(SLICE_LIT("a\0b"), SLICE_LIT("a\0c")));
    assert_false(slice_eq_fold(SLICE_LIT("a"), SLICE_LIT("ab")));
    assert_false(slice_eq_fold(SLICE_LIT("@["), SLICE_LIT("`{")));
    assert_true(slice_eq_fold((struct slice){0}, SLICE_LIT("")));
    assert_true(slice_has_prefix_fold(SLICE_LIT("Bearer x"), SLICE_LIT("bearer ")));
    assert_false(slice_has_prefix_fold(SLICE_LIT("Bear"), SLICE_LIT("bearer ")));
}

static void words_are_compared_to_their_end(void **state)
{
    (void)state;
    assert_true(slice_is(SLICE_LIT("ab"), "ab"));
    assert_true(slice_is((struct slice){0}, ""));
    assert_false(slice_is(SLICE_LIT("a"), "ab"));
    assert_false(slice_is(SLICE_LIT("abc"), "ab"));
    assert_false(slice_is(SLICE_LIT("ab\0"), "ab"));
    assert_false(slice_is(SLICE_LIT("aB"), "ab"));
}

static void prefixes(void **state)
{
    (void)state;
    assert_true(slice_has_prefix(SLICE_LIT("abc"), SLICE_LIT("ab")));
    assert_true(slice_has_prefix(SLICE_LIT("ab"), SLICE_LIT("ab")));
    assert_false(slice_has_prefix(SLICE_LIT("a"), SLICE_LIT("ab")));
    assert_false(slice_has_prefix(SLICE_LIT("xb"), SLICE_LIT("ab")));
    assert_true(slice_eq(slice_skip(slice_str("abc"), 2), SLICE_LIT("c")));
}

static void hexadecimal_digits(void **state)
{
    (void)state;
    static const char digits[] = "0123456789abcdefABCDEF";
    unsigned n = 0;
    for (unsigned c = 0; c < 256; c++)
        n += hex_digit((uint8_t)c) >= 0;
    assert_int_equal(n, sizeof(digits) - 1);
    for (int i = 0; digits[i]; i++)
        assert_int_equal(hex_digit((uint8_t)digits[i]), i < 16 ? i : i - 6);
}

static void suffixes_and_bytes(void **state)
{
    (void)state;
    assert_true(slice_has_suffix(SLICE_LIT("abc"), SLICE_LIT("bc")));
    assert_true(slice_has_suffix((struct slice){0}, SLICE_LIT("")));
    assert_false(slice_has_suffix(SLICE_LIT("c"), SLICE_LIT("bc")));
    assert_false(slice_has_suffix(SLICE_LIT("abc"), SLICE_LIT("ab")));
    assert_true(slice_has_byte(SLICE_LIT("a\0"), 0));
    assert_false(slice_has_byte(SLICE_LIT("a"), 0));
    assert_false(slice_has_byte((struct slice){0}, 0));
}

static void splits_at_a_separator(void **state)
{
    (void)state;
    struct slice rest = SLICE_LIT("a,,bc");
    assert_true(slice_is(slice_before(rest, ','), "a"));
    assert_true(slice_eq(slice_before(rest, ';'), rest));
    assert_true(slice_is(slice_take_until(&rest, ','), "a"));
    assert_true(slice_is(slice_take_until(&rest, ','), ""));
    assert_true(slice_is(rest, "bc"));
    assert_true(slice_is(slice_take_until(&rest, ','), "bc"));
    assert_int_equal(rest.n, 0);
    assert_int_equal(slice_before((struct slice){0}, ',').n, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(order_is_bytewise),  cmocka_unit_test(an_empty_slice_needs_no_bytes),
        cmocka_unit_test(case_is_asciis),     cmocka_unit_test(prefixes),
        cmocka_unit_test(hexadecimal_digits), cmocka_unit_test(words_are_compared_to_their_end),
        cmocka_unit_test(suffixes_and_bytes), cmocka_unit_test(splits_at_a_separator),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
