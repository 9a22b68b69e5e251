/* The default locations follow HOME, the XDG variables and --dir. */
#include "setup/profile/places.h"

#include "core/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>
#include <pwd.h>
#include <string.h>
#include <unistd.h>

/* NOLINTBEGIN(concurrency-mt-unsafe): this program has one thread */

static int set_up(void **state)
{
    (void)state;
    return unsetenv("XDG_CONFIG_HOME") != 0 || unsetenv("XDG_STATE_HOME") != 0 ||
           unsetenv("MOAT_CLIENT_DIR") != 0 || setenv("HOME", "/home/ann/", 1) != 0 ||
           chdir("/usr") != 0;
}

static void expect(char *got, const char *wanted)
{
    assert_string_equal(got, wanted);
    free(got);
}

static void test_variables_override_the_home_directory(void **state)
{
    (void)state;
    expect(places_client_dir(), "/home/ann/.config/moat");
    expect(places_state_dir(), "/home/ann/.local/state/moat");
    setenv("XDG_CONFIG_HOME", "relative", 1);
    setenv("MOAT_CLIENT_DIR", "", 1);
    expect(places_client_dir(), "/home/ann/.config/moat");
    setenv("XDG_CONFIG_HOME", "/config/", 1);
    setenv("XDG_STATE_HOME", "/state", 1);
    expect(places_client_dir(), "/config/moat");
    expect(places_state_dir(), "/state/moat");
    setenv("MOAT_CLIENT_DIR", "./mine/", 1);
    expect(places_client_dir(), "/usr/mine");
}

static void test_without_home_the_accounts_directory_is_used(void **state)
{
    (void)state;
    unsetenv("HOME");
    const struct passwd *account = getpwuid(geteuid());
    AUTO(mem_free_at) char *got = places_client_dir();
    if (!account) {
        assert_null(got);
        return;
    }
    AUTO(mem_free_at) char *home = places_absolute(account->pw_dir);
    expect(mem_printf("%s/.config/moat", strcmp(home, "/") == 0 ? "" : home), got);
}

static void test_a_given_directory_holds_everything(void **state)
{
    (void)state;
    AUTO(places_fini) struct places p = {0};
    assert_int_equal(places_init(&p, "one", "a", NULL), RC_OK);
    assert_false(p.system);
    assert_string_equal(p.config, "/usr/one/moat.yaml");
    assert_string_equal(p.pki, "/usr/one/pki");
    assert_string_equal(p.data, "/usr/one/data");
    assert_string_equal(p.ca, "/usr/one/ca");
}

static void test_only_root_gets_the_system_locations(void **state)
{
    (void)state;
    AUTO(places_fini) struct places p = {0};
    bool root = geteuid() == 0;
    assert_int_equal(places_init(&p, NULL, "a", NULL), RC_OK);
    assert_int_equal(p.system, root);
    assert_string_equal(p.data, root ? "/var/lib/moat" : "/home/ann/.local/state/moat/a/data");
    assert_string_equal(p.ca, root ? "/var/lib/moat-ca" : "/home/ann/.local/state/moat/ca");
    expect(places_default_ca(), p.ca);
}

/* NOLINTEND(concurrency-mt-unsafe) */

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_variables_override_the_home_directory, set_up),
        cmocka_unit_test_setup(test_without_home_the_accounts_directory_is_used, set_up),
        cmocka_unit_test_setup(test_a_given_directory_holds_everything, set_up),
        cmocka_unit_test_setup(test_only_root_gets_the_system_locations, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
