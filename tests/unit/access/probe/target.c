/* `moat probe` accepts the address of one server, and nothing that could name several. */
#include "access/probe/target.h"

#include <string.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_one_server_is_accepted(void **state)
{
    (void)state;
    static const char *const urls[] = {
        "https://10.0.0.1:2379", "http://etcd-1.example:2379/", "localhost:2379",
        "https://[::1]:2379",    "https://[fe80::1%25eth0]:1",  "unix:///run/moat.sock",
        "unixs://moat.sock",     "ssh://etcd@10.0.0.1",         "ssh://a@b.example@hub:65535",
    };
    for (size_t i = 0; i < ARRAY_LEN(urls); i++) {
        struct err err = {0};
        if (probe_target_check(urls[i], &err) != RC_OK)
            fail_msg("%s: %s", urls[i], err.text);
    }
}

static void test_lists_ranges_and_wildcards_are_refused(void **state)
{
    (void)state;
    static const char *const urls[] = {
        "https://a:1,https://b:1",
        "a:1,b:1",
        "https://a,b:1",
        "https://a b:1",
        "https://10.0.0.0/24",
        "10.0.0.0/24:1",
        "10.0.0.1-20:1",
        "https://10.0.0.*:1",
        "https://*.example:1",
        "http://{a,b}:1",
        "http://a:1-9",
        "http://a:1,2",
        "http://a:*",
        "http://a:0",
        "http://a:65536",
        "http://0.0.0.0:1",
        "http://[::]:1",
        "http://[a-c]:1",
        "http://:1",
        "unix:///run/*.sock",
        "unix://a,unix://b",
        "ssh://a@h,b@i",
        "ssh://a@h:1-9",
        "ssh://a@10.0.0.0/8",
        "ssh://a@h,ssh://b@i",
        "http://a:",
        "",
    };
    for (size_t i = 0; i < ARRAY_LEN(urls); i++) {
        struct err err = {0};
        if (probe_target_check(urls[i], &err) != RC_INVALID || !strstr(err.text, "one server"))
            fail_msg("%s: %s", urls[i], err.text);
    }
}

static void test_other_mistakes_are_named_without_the_password(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"https://a", "has no port"},         {"ftp://a:1", "unknown scheme"},
        {"http://ann:secret@a:1", "--user"},  {"http://ann:/secret@a:1", "--user"},
        {"ssh://ann:secret@a", "use -i KEY"}, {"unix://", "no socket path"},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = {0};
        assert_int_equal(probe_target_check(cases[i][0], &err), RC_INVALID);
        assert_non_null(strstr(err.text, cases[i][1]));
        assert_null(strstr(err.text, "secret"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_server_is_accepted),
        cmocka_unit_test(test_lists_ranges_and_wildcards_are_refused),
        cmocka_unit_test(test_other_mistakes_are_named_without_the_password),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
