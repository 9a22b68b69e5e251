/* Percent escapes are decoded once, and invalid escapes are copied and reported. */
#include "core/text/percent.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_escapes_are_decoded_once(void **state)
{
    AUTO(arena_fini) struct arena arena = {0};
    (void)state;
    struct slice got = percent_copy(SLICE_LIT("a%2fb%2F%2541+%00%"), &arena);
    assert_true(slice_eq(got, SLICE_LIT("a/b/%41+\0%")));
    assert_int_equal(got.p[got.n], 0);
}

static void test_a_form_is_decoded_in_place(void **state)
{
    uint8_t text[] = "a+b%2B";
    const uint8_t *invalid = text;
    (void)state;
    assert_true(
        slice_is(percent_decode(slice_of(text, 6), PERCENT_PLUS_IS_SPACE, text, &invalid), "a b+"));
    assert_null(invalid);
}

static void test_the_first_invalid_escape_is_reported(void **state)
{
    const struct slice text = SLICE_LIT("%41%4g%");
    const uint8_t *invalid;
    uint8_t out[8];
    (void)state;
    assert_true(slice_is(percent_decode(text, PERCENT_KEEP_PLUS, out, &invalid), "A%4g%"));
    assert_ptr_equal(invalid, text.p + 3);
}

static void test_a_truncated_escape_is_invalid(void **state)
{
    static const char *const want[] = {"x", "x%", "x%4", "xA"};
    (void)state;
    for (size_t n = 0; n < ARRAY_LEN(want); n++) {
        AUTO(buf_fini) struct buf out = {0};
        buf_append_str(&out, "x");
        assert_int_equal(percent_append(slice_of("%41", n), &out), n == 0 || n == 3);
        assert_true(slice_is(buf_slice(&out), want[n]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_escapes_are_decoded_once),
        cmocka_unit_test(test_a_form_is_decoded_in_place),
        cmocka_unit_test(test_the_first_invalid_escape_is_reported),
        cmocka_unit_test(test_a_truncated_escape_is_invalid),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
