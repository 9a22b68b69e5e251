/* When a server on this machine may supply the endpoints, and what resolving leaves unchanged. */
#include "setup/connect/resolve.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static bool uses_server(const struct flag_values *flags, bool stranger, bool preferred)
{
    const struct connect_sources sources = {
        .flags = flags,
        .directory = "/nonexistent",
        .fallback = {"https://127.0.0.1:7", "ca.pem", "cert.pem", "key.pem", preferred, stranger}};
    AUTO(connect_choice_fini) struct connect_choice c = {0};
    assert_int_equal(connect_resolve(&sources, &connect_policy_ctl, &c, NULL), RC_OK);
    return connect_uses(&c, CONNECT_FALLBACK);
}

static void test_a_local_server_is_used_only_where_that_is_safe(void **state)
{
    static const struct {
        const char *flag;
        const char *variable;
        bool uses_own;
        bool uses_strangers;
    } rows[] = {
        {"cacert", "ETCDCTL_CACERT", true, true},
        {"user", "ETCDCTL_USER", true, false},
        {"auth-jwt-token", "ETCDCTL_AUTH_JWT_TOKEN", true, false},
        {"ssh-url", "ETCDCTL_SSH_URL", false, false},
        {"endpoints", "ETCDCTL_ENDPOINTS", false, false},
        {"seeds", "ETCDCTL_SEEDS", false, false},
        {"discovery-srv", "ETCDCTL_DISCOVERY_SRV", false, false},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        for (int by_variable = 0; by_variable < 2; by_variable++) {
            AUTO(flag_values_fini) struct flag_values flags = {0};
            flag_values_add(&flags, connect_program.flags, connect_program.flags_n);
            struct flag_value *v = flag_find(&flags, slice_str(rows[i].flag));
            if (by_variable)
                setenv(rows[i].variable, "a", 1);
            else
                assert_int_equal(flag_value_set(v, "a", NULL), RC_OK);
            for (int preferred = 0; preferred < 2; preferred++) {
                assert_int_equal(uses_server(&flags, false, preferred), rows[i].uses_own);
                assert_int_equal(uses_server(&flags, true, preferred), rows[i].uses_strangers);
            }
            unsetenv(rows[i].variable);
        }
    }
}

static void test_an_overridden_variable_stays_in_the_environment(void **state)
{
    AUTO(flag_values_fini) struct flag_values flags = {0};
    AUTO(connect_choice_fini) struct connect_choice c = {0};
    const struct connect_sources sources = {.flags = &flags, .directory = "/nonexistent"};
    (void)state;
    flag_values_add(&flags, connect_program.flags, connect_program.flags_n);
    assert_int_equal(flag_value_set(flag_find(&flags, SLICE_LIT("user")), "ann", NULL), RC_OK);
    setenv("ETCDCTL_USER", "bob", 1);
    assert_int_equal(connect_resolve(&sources, &connect_policy_backup, &c, NULL), RC_OK);
    assert_string_equal(connect_given(&c, "user"), "ann");
    assert_int_equal(connect_origin(&c, "user"), CONNECT_FLAG);
    assert_string_equal(getenv("ETCDCTL_USER"), "bob");
    unsetenv("ETCDCTL_USER");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_local_server_is_used_only_where_that_is_safe),
        cmocka_unit_test(test_an_overridden_variable_stays_in_the_environment),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
