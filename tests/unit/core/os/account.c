/* Lookups agree with the C library, and a failed lookup differs from a missing entry. */
#include "core/os/account.h"

#include "core/base/mem.h"

#include <nss.h>
#include <pwd.h>
#include <sys/resource.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define UNUSED_ID 3999999999u

static void test_an_account_is_found_by_name_and_by_number(void **state)
{
    (void)state;
    AUTO(os_account_fini) struct os_account named = {0};
    AUTO(os_account_fini) struct os_account numbered = {0};
    AUTO(buf_fini) struct buf names = {0};
    gid_t groups[64];
    assert_int_equal(os_account_find("root", &named, NULL), RC_OK);
    assert_int_equal(os_account_find_uid(0, &numbered, NULL), RC_OK);
    assert_int_equal(named.uid, 0);
    assert_string_equal(numbered.name, "root");
    assert_string_equal(named.home, getpwuid(0)->pw_dir);
    assert_string_equal(named.shell, getpwuid(0)->pw_shell);
    assert_true(os_account_groups(&named, groups, ARRAY_LEN(groups)) >= 1);
    assert_int_equal(groups[0], named.gid);
    assert_int_equal(os_account_groups(&named, groups, 0), 0);
    os_account_names(&names);
    assert_non_null(memmem(names.p, names.n, "root", sizeof("root")));
}

static void test_a_group_is_found_by_name_and_by_number(void **state)
{
    (void)state;
    AUTO(mem_free_at) char *name = NULL;
    assert_int_equal(os_group_name(UNUSED_ID, &name), RC_NOT_FOUND);
    assert_int_equal(os_group_name(0, &name), RC_OK);
    assert_false(os_group_is_absent(name));
    assert_true(os_group_is_absent("no such group"));
    assert_false(os_group_is_private(0, 0, UNUSED_ID)); /* it is root's primary group */
    assert_false(os_group_is_private(UNUSED_ID, 0, 0));
}

static void test_a_missing_account_is_named(void **state)
{
    (void)state;
    struct os_account a = {0};
    struct err named = {0};
    struct err numbered = {0};
    assert_int_equal(os_account_find("no such account", &a, &named), RC_NOT_FOUND);
    assert_string_equal(named.text, "there is no account no such account");
    assert_int_equal(os_account_find_uid(UNUSED_ID, &a, &numbered), RC_NOT_FOUND);
    assert_string_equal(numbered.text, "no account has the uid 3999999999");
    assert_null(a.name);
}

static void test_a_failed_lookup_is_not_a_missing_entry(void **state)
{
    (void)state;
    struct os_account a = {0};
    struct err err = {0};
    struct rlimit before;
    char *name = NULL;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, before.rlim_max}), 0);
    enum rc account = os_account_find("no such account", &a, &err);
    enum rc group = os_group_name(UNUSED_ID, &name);
    bool absent = os_group_is_absent("no such group");
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    assert_int_equal(account, RC_NO_FDS);
    assert_non_null(strstr(err.text, "cannot look up accounts"));
    assert_int_equal(group, RC_NO_FDS);
    assert_false(absent);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_account_is_found_by_name_and_by_number),
        cmocka_unit_test(test_a_group_is_found_by_name_and_by_number),
        cmocka_unit_test(test_a_missing_account_is_named),
        cmocka_unit_test(test_a_failed_lookup_is_not_a_missing_entry)};
    /* The results must not depend on this machine's other sources. */
    if (__nss_configure_lookup("passwd", "files") != 0 ||
        __nss_configure_lookup("group", "files") != 0)
        return 1;
    return cmocka_run_group_tests_name("os/account", tests, NULL, NULL);
}
