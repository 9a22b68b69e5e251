/* The variants of an sshd_config: the settings that each Match block could lead to. */
#include "ssh/config/server.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void describe(void *arg, const struct sshconf_rules *r)
{
    buf_printf(arg, "%u %u", r->max_sessions.value, r->max_auth_tries.value);
    for (size_t i = 0; i < r->deny_users.n; i++)
        buf_printf(arg, " %s", r->deny_users.values[i]);
    buf_append_u8(arg, ';');
}

/* `expected` has MaxSessions, MaxAuthTries and DenyUsers of each variant for the user ann. */
static void check_variants(const char *text, const char *expected)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    AUTO(buf_fini) struct buf found = {0};
    struct sshconf_server *s = NULL;
    struct err err = {0};
    sshconf_files_put(&files, "config", slice_str(text));
    if (sshconf_server_read(&(struct sshconf_server_args){"config"}, &files, &s, &err) != RC_OK)
        fail_msg("%s", err.text);
    sshconf_server_variants(s, &(struct sshconf_connection){"ann"}, describe, &found);
    sshconf_server_free(s);
    buf_append_u8(&found, 0);
    assert_string_equal((const char *)found.p, expected);
}

static void test_the_first_block_that_sets_a_keyword_wins(void **state)
{
    (void)state;
    check_variants("MaxSessions 1\nMaxAuthTries 1\n"
                   "Match Address ::1\nMaxSessions 2\n"
                   "Match User ann\nMaxSessions 3\n"
                   "Match User bob\nMaxAuthTries 4\n"
                   "Match Address ::2\nMaxSessions 5\nMaxAuthTries 5\n",
                   "3 1;2 1;3 5;");
}

static void test_lists_of_match_blocks_add_up_and_replace_the_global_list(void **state)
{
    (void)state;
    check_variants("MaxSessions 1\nDenyUsers g\nMatch Address ::1\nDenyUsers a\n", "1 6 g;1 6 a;");
    check_variants("MaxSessions 1\nDenyUsers g\n"
                   "Match Address ::1\nDenyUsers a\n"
                   "Match User ann\nDenyUsers x y z\n"
                   "Match Address ::2\nDenyUsers b\n"
                   "Match Address ::3\nMaxSessions 2\n",
                   "1 6 x y z;1 6 x y z a;1 6 x y z b;2 6 x y z;");
}

static void test_a_block_continues_after_an_include(void **state)
{
    (void)state;
    check_variants("MaxSessions 1\n"
                   "Match Address ::1\nMaxSessions 2\n"
                   "Include /dev/null /dev/null\nMaxAuthTries 3\n"
                   "Include /dev/null\nDenyUsers a\n",
                   "1 6;2 3 a;");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_first_block_that_sets_a_keyword_wins),
        cmocka_unit_test(test_lists_of_match_blocks_add_up_and_replace_the_global_list),
        cmocka_unit_test(test_a_block_continues_after_an_include),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
