/* The URL of an SSH host or a proxy is parsed into decoded parts, or rejected with a reason. */
#include "core/text/host_url.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_all_parts_are_decoded(void **state)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct host_url url;
    (void)state;
    assert_int_equal(host_url_parse(" SSH://a%40b:c/d@[::1]:22/?k=+%2F ", &arena, &url, NULL),
                     RC_OK);
    assert_string_equal(url.scheme, "ssh");
    assert_string_equal(url.user, "a@b");
    assert_string_equal(url.password, "c/d");
    assert_string_equal(url.addr.name, "::1");
    assert_int_equal(url.addr.port, 22);
    assert_string_equal(url.query, "k=+/");
    assert_int_equal(host_url_parse("::1", &arena, &url, NULL), RC_OK);
    assert_string_equal(url.addr.name, "::1");
    assert_int_equal(url.addr.port, 0);
}

static void test_invalid_urls_are_rejected(void **state)
{
    static const char *const rows[][2] = {{"a/b", "path"},         {"a:0", "port"},
                                          {"a:65536", "port"},     {"u@", "empty"},
                                          {"-oProxy", "hostname"}, {"[a]b:1", "hostname"}};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        AUTO(arena_fini) struct arena arena = {0};
        struct host_url url;
        struct err err = {0};
        assert_int_equal(host_url_parse(rows[i][0], &arena, &url, &err), RC_INVALID);
        assert_non_null(strstr(err.text, rows[i][1]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_parts_are_decoded),
        cmocka_unit_test(test_invalid_urls_are_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
