/* What looks like an address, and is none, is a name. */
#include "core/base/ip.h"

#include "core/base/cc.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void an_address_comes_back_as_its_shortest_text(void **state)
{
    static const char *const cases[][2] = {
        {"10.0.0.1", "10.0.0.1"},
        {"0:0::1", "::1"},
        {"fd00::A", "fd00::a"},
        {"ffff:ffff:ffff:ffff:ffff:ffff:255.255.255.255",
         "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        uint8_t bytes[16];
        char text[IP_TEXT_MAX];
        size_t n = ip_parse(cases[i][0], bytes);
        assert_int_equal(n, i == 0 ? 4 : 16);
        assert_true(ip_is_address(cases[i][0]));
        assert_true(ip_write(slice_of(bytes, n), text));
        assert_string_equal(text, cases[i][1]);
    }
}

static void everything_else_is_none(void **state)
{
    static const char *const cases[] = {"",      "10.0.0", "10.0.0.256", "010.0.0.1", "10.0.0.1 ",
                                        "[::1]", "::1%lo", "localhost",  "10.0.0.1/8"};
    char text[IP_TEXT_MAX] = "before";
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_false(ip_is_address(cases[i]));
    assert_false(ip_write(SLICE_LIT("12345"), text));
    assert_string_equal(text, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_address_comes_back_as_its_shortest_text),
        cmocka_unit_test(everything_else_is_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
