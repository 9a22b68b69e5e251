/* A URL is split at the right delimiters, and no byte of it is lost or read twice. */
#include "core/text/url_split.h"

#include "core/base/cc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static void test_a_full_url_is_split(void **state)
{
    struct slice text = SLICE_LIT("HTTPS://me@home:a:b@[::1]:80/x@y?z");
    (void)state;
    assert_true(slice_is(url_take_scheme(&text), "HTTPS"));
    assert_null(url_take_scheme(&text).p);
    struct url_parts parts = url_split(text, "/?");
    assert_true(parts.has_userinfo);
    assert_true(slice_is(parts.user, "me@home"));
    assert_true(slice_is(parts.password, "a:b"));
    assert_true(slice_is(parts.host_port, "[::1]:80"));
    assert_true(slice_is(parts.rest, "/x@y?z"));
    assert_true(slice_is(url_split(text, "").host_port, "y?z"));
}

static void test_a_host_ends_at_a_colon_or_a_bracket(void **state)
{
    static const char *const rows[][3] = {{"a:1", "a", ":1"},       {"a", "a", ""},
                                          {"[::1]:1", "::1", ":1"}, {"[::1]x", "::1", "x"},
                                          {"[a:1", "[a", ":1"},     {"", "", ""}};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct url_host host = url_split_host(slice_str(rows[i][0]));
        assert_true(slice_is(host.name, rows[i][1]));
        assert_true(slice_is(host.tail, rows[i][2]));
    }
}

static void test_the_parts_of_a_truncated_url_add_up(void **state)
{
    const struct slice whole = SLICE_LIT("http://u:p@[::1]:80/x");
    (void)state;
    for (size_t n = 0; n <= whole.n; n++) {
        struct slice text = slice_of(whole.p, n);
        struct slice scheme = url_take_scheme(&text);
        struct url_parts parts = url_split(text, "/");
        struct url_host host = url_split_host(parts.host_port);
        assert_int_equal((scheme.p ? scheme.n + 3 : 0) + parts.authority.n + parts.rest.n, n);
        assert_int_equal(host.name.n + (host.bracketed ? 2 : 0) + host.tail.n, parts.host_port.n);
    }
}

static void test_socket_paths(void **state)
{
    bool tls;
    (void)state;
    assert_true(slice_is(url_socket_path(SLICE_LIT("unixs:///run/a"), &tls), "/run/a"));
    assert_true(tls);
    assert_true(slice_is(url_socket_path(SLICE_LIT("unix:a"), &tls), "a"));
    assert_false(tls);
    assert_null(url_socket_path(SLICE_LIT("http://unix:1"), &tls).p);
}

static void test_only_an_escaped_zone_is_decoded(void **state)
{
    static const char *const rows[][2] = {{"fe80::1%25eth%30", "fe80::1%eth0"},
                                          {"fe80::1%41", "fe80::1%41"},
                                          {"fe80::1%25", "fe80::1%25"},
                                          {"fe80::1%25a%00", "fe80::1%a%00"}};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        char *host = url_copy_host(slice_str(rows[i][0]));
        assert_string_equal(host, rows[i][1]);
        free(host);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_full_url_is_split),
        cmocka_unit_test(test_a_host_ends_at_a_colon_or_a_bracket),
        cmocka_unit_test(test_the_parts_of_a_truncated_url_add_up),
        cmocka_unit_test(test_socket_paths),
        cmocka_unit_test(test_only_an_escaped_zone_is_decoded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
