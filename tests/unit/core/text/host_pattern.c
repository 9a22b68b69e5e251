/* %h is replaced only with a host that is harmless in a shell command and in known_hosts. */
#include "core/text/host_pattern.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_tokens_are_replaced(void **state)
{
    static const char *const rows[][3] = {
        {"%h", "etcd-2", "etcd-2"},
        {"ssh-%h.example.com", "a_1", "ssh-a_1.example.com"},
        {"%h", "fd00::2", "fd00::2"},
        {"%h", "fe80::2%host0", "fe80::2%host0"},
        {"%h%%eth0", "fe80::2", "fe80::2%eth0"},
        {"fe80::1%host0", "a", "fe80::1%host0"},
        {"fe80::1%%eth0", "a", "fe80::1%eth0"},
    };
    char name[ADDRESS_NAME_MAX];
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(host_pattern_expand(rows[i][0], rows[i][1], name, NULL), RC_OK);
        assert_string_equal(name, rows[i][2]);
    }
}

static void test_other_hosts_are_rejected(void **state)
{
    static const char *const hosts[] = {"",     "-oProxyCommand=x", "a b",  "a;b", "$(a)", "`a`",
                                        "a\nb", "root@a",           "a,b",  "*",   "a/b",  "%h",
                                        "a:22", "fe80::1%$(a)",     "::1%", "~a"};
    char name[ADDRESS_NAME_MAX];
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(hosts); i++)
        assert_int_equal(host_pattern_expand("%h", hosts[i], name, NULL), RC_INVALID);
}

static void test_bad_patterns_are_rejected(void **state)
{
    char name[ADDRESS_NAME_MAX];
    char host[ADDRESS_NAME_MAX] = "";
    struct err err = {0};
    (void)state;
    assert_int_equal(host_pattern_expand("%h-%p", "a", name, &err), RC_INVALID);
    assert_non_null(strstr(err.text, "unknown token %p"));
    assert_int_equal(host_pattern_expand("%h%", "a", name, NULL), RC_INVALID);
    memset(host, 'a', sizeof(host) - 1);
    assert_int_equal(host_pattern_expand("%h", host, name, NULL), RC_OK);
    assert_int_equal(host_pattern_expand("%ha", host, name, NULL), RC_INVALID);
}

static void test_only_the_host_of_a_url_counts(void **state)
{
    (void)state;
    assert_true(host_pattern_in_url("%h"));
    assert_true(host_pattern_in_url("ssh://u@[%h]:2222?hostkey=a"));
    assert_false(host_pattern_in_url(""));
    assert_false(host_pattern_in_url("u@%%h"));
    assert_false(host_pattern_in_url("u@[fe80::1%host0]"));
    assert_false(host_pattern_in_url("u@a?hostkey=%h"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_tokens_are_replaced),
        cmocka_unit_test(test_other_hosts_are_rejected),
        cmocka_unit_test(test_bad_patterns_are_rejected),
        cmocka_unit_test(test_only_the_host_of_a_url_counts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
