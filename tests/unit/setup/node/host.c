/* Every host name gives a valid member name. */
#include "setup/node/host.h"

#include "setup/authority/authority.h"
#include "setup/command/setup.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void host_names_become_valid_member_names(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"etcd-1", "etcd-1"},
        {"DB1.example.com", "db1"},
        {"Ann's MacBook Pro", "ann-s-macbook-pro"},
        {"(none)", "none"},
        {"10.0.0.1", "10-0-0-1"},
        {"", "member"},
        {"\xd0\xb4\xd0\xb1", "member"},
        {"root", "m-root"},
        {"invite-host", "m-invite-host"},
        {"ca.example.com", "m-ca"},
        {"a23456789b23456789c23456789d23456789e23456789f23456789",
         "a23456789b23456789c23456789d23456789e23456789f23"}};
    struct setup s = {0};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const char *name = host_member_name(&s, cases[i][0]);
        assert_string_equal(name, cases[i][1]);
        assert_int_equal(authority_check_name(TOKEN_MEMBER, name, NULL), RC_OK);
    }
    (void)setup_end(&s, RC_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(host_names_become_valid_member_names)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
