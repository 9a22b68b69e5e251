/* An outbound member's name is recognized in every spelling that a resolver would accept. */
#include "core/text/outbound.h"

#include "core/base/cc.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_hosts(void **state)
{
    static const char *const outbound[] = {"a.moat.invalid", "a.b.MOAT.Invalid", "a.moat.invalid."};
    static const char *const others[] = {
        "", ".", "moat.invalid", ".moat.invalid", "amoat.invalid", "a.moat.invalid.example.com"};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(outbound); i++)
        assert_true(outbound_is_host(slice_str(outbound[i])));
    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        assert_false(outbound_is_host(slice_str(others[i])));
}

static void test_only_the_host_of_a_url_counts(void **state)
{
    (void)state;
    assert_true(outbound_is_url(SLICE_LIT("https://a.moat.invalid:2380")));
    assert_true(outbound_is_url(SLICE_LIT("a.moat.invalid:2379")));
    assert_false(outbound_is_url(SLICE_LIT("https://a.moat.invalid@10.0.0.1:2380")));
    assert_false(outbound_is_url(SLICE_LIT("https://10.0.0.1:2380/a.moat.invalid")));
    assert_true(outbound_in_list(SLICE_LIT("https://10.0.0.1:1,https://a.moat.invalid:2")));
    assert_false(outbound_in_list(SLICE_LIT("")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_hosts),
        cmocka_unit_test(test_only_the_host_of_a_url_counts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
