/* Texts become what their flags take: choices, lists, numbers in the flag's unit; names and paths
 * stay what their writer sees, or are refused. */
#include "etcd/conf/value.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static void test_choices(void **state)
{
    unsigned v = 9;
    (void)state;
    assert_int_equal(conf_parse_choice("new|existing", "existing", &v), RC_OK);
    assert_int_equal(v, 1);
    assert_int_equal(conf_parse_choice("new|existing", "new", &v), RC_OK);
    assert_int_equal(v, 0);
    assert_int_equal(conf_parse_choice("new|existing", "exist", &v), RC_NOT_FOUND);
    assert_int_equal(conf_parse_choice("new|existing", "", &v), RC_NOT_FOUND);
    assert_int_equal(conf_parse_choice("new|existing", "new|existing", &v), RC_NOT_FOUND);
}

static void test_lists_keep_order_and_drop_repeats(void **state)
{
    struct conf_strings list;
    (void)state;
    conf_parse_strings("b, a,\"b\",,c\r", &list);
    assert_int_equal(list.n, 4);
    assert_string_equal(list.v[0], "b");
    assert_string_equal(list.v[1], "a");
    assert_string_equal(list.v[2], "");
    assert_string_equal(list.v[3], "c");
    conf_strings_fini(&list);
    conf_parse_strings("", &list);
    assert_int_equal(list.n, 0);
    conf_strings_fini(&list);
}

static bool same(const char *name, const char *a, const char *b)
{
    return conf_value_same(conf_flag_find(slice_str(name)), a, b);
}

static void test_equal_values_in_other_words(void **state)
{
    (void)state;
    assert_true(same("grpc-keepalive-interval", "2h0m0s", "7200s"));
    assert_false(same("grpc-keepalive-interval", "2h0m0s", "1h"));
    assert_true(same("auto-tls", "false", "0"));
    assert_false(same("auto-tls", "false", "T"));
    assert_true(same("bcrypt-cost", "10", "0xa"));
    assert_true(same("max-learners", "1", "+1"));
    assert_false(same("max-learners", "1", "-1"));
    assert_false(same("cors", "*", "http://a"));
    assert_true(same("log-level", "warn", "WARN"));
    assert_true(same("election-timeout", "1000", "1s"));
}

static void test_reasons_say_what_to_write(void **state)
{
    static const struct {
        const char *flag, *text, *why;
    } cases[] = {
        {"snapshot-count", "x", "expected an integer, such as 1000"},
        {"snapshot-count", "8G", "expected an integer, such as 1000"},
        {"snapshot-count", "18446744073709551616",
         "the value must be at most 18446744073709551615"},
        {"quota-backend-bytes", "8X",
         "expected a size: a number of bytes, or a number with a unit, such as 512M or 8G"},
        {"pre-vote", "maybe", "expected true or false"},
        {"grpc-keepalive-timeout", "5",
         "the duration has no unit: write 5s for seconds, or use ms, m, h or d (days)"},
        {"initial-cluster-state", "foo", "expected one of new|existing"},
        {"max-concurrent-streams", "5000000000", "the value must be at most 4294967295"},
        {"listen-client-urls", "foo", "URL scheme must be http, https, unix, or unixs: foo"},
        {"data-dir", "~/x", "moat does not expand ~: write the full path"},
        {"data-dir", "/home/$USER/x", "moat does not expand $USER/x: write the full path"},
        {"data-dir", "${DATA}", "moat does not expand ${DATA}: write the full path"},
        {"data-dir", "\"/x\"",
         "the value begins with a literal quotation mark: remove that character"},
        {"name", "a\r",
         "the value ends with a carriage return (Windows line ending): remove that character"},
        {"wal-dir", ".\t", "the value ends with a tab: remove that character"},
        {"data-dir", "=/x", "the value begins with an equals sign: remove that character"},
        {"data-dir", "/x # the disk",
         "the value includes a trailing comment: move the comment to its own line"},
        {"name", "a # me",
         "the value includes a trailing comment: move the comment to its own line"},
        {"wal-dir", "/x;", "the value ends with ;: remove that character"},
        {"data-dir", "null", "null is a placeholder for a missing value: write the full path"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = {0};
        assert_int_not_equal(
            conf_value_check(conf_flag_find(slice_str(cases[i].flag)), cases[i].text, &err), RC_OK);
        assert_string_equal(err.text, cases[i].why);
    }
}

/* An older version took the quotation marks for a part of the name. */
static void test_a_directory_of_a_refused_name_is_pointed_out(void **state)
{
    struct err err = {0};
    (void)state;
    assert_int_equal(mkdir("'conf-test.etcd'", 0700), 0);
    enum rc rc = conf_value_check(conf_flag_find(SLICE_LIT("data-dir")), "'conf-test.etcd'", &err);
    assert_int_equal(rmdir("'conf-test.etcd'"), 0);
    assert_int_equal(rc, RC_INVALID);
    assert_string_equal(
        err.text, "the value begins with a literal quotation mark: remove that character (a "
                  "directory with exactly this name exists: if it holds the data, rename it too)");
}

static void test_a_directory_may_have_a_dollar_in_its_name(void **state)
{
    const struct conf_flag *flag = conf_flag_find(SLICE_LIT("data-dir"));
    (void)state;
    assert_int_equal(conf_value_check(flag, "a$conf-test", NULL), RC_INVALID);
    assert_int_equal(mkdir("a$conf-test", 0700), 0);
    enum rc rc = conf_value_check(flag, "a$conf-test", NULL);
    assert_int_equal(rmdir("a$conf-test"), 0);
    assert_int_equal(rc, RC_OK);
}

static void test_names_and_paths_are_not_trimmed(void **state)
{
    static const char *const cases[][3] = {{"name", " a ", " a "},
                                           {"data-dir", "'/x'", "'/x'"},
                                           {"discovery-password", " p ", " p "},
                                           {"cors", " 'a' ", "a"},
                                           {"snapshot-count", "\"5\"\r", "5"}};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char *text = conf_value_trim(conf_flag_find(slice_str(cases[i][0])), cases[i][1]);
        assert_string_equal(text, cases[i][2]);
        free(text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_choices),
        cmocka_unit_test(test_lists_keep_order_and_drop_repeats),
        cmocka_unit_test(test_equal_values_in_other_words),
        cmocka_unit_test(test_reasons_say_what_to_write),
        cmocka_unit_test(test_a_directory_of_a_refused_name_is_pointed_out),
        cmocka_unit_test(test_a_directory_may_have_a_dollar_in_its_name),
        cmocka_unit_test(test_names_and_paths_are_not_trimmed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
