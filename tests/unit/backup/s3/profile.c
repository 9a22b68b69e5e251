/* AWS's shared files, as people save them. */
#include "backup/s3/profile.h"

#include "home.h"

static void expect(const char *profile, const char *key, const char *value)
{
    AUTO(s3_profile_fini) struct s3_profile p;
    s3_profile_load(profile, &p);
    assert_true(slice_is(s3_profile_get(&p, key), value));
}

static void a_file_from_another_editor_gives_the_same_values(void **state)
{
    (void)state;
    home_write("credentials", "\xef\xbb\xbf[default]\r\n# key = no\r\nKEY = \"a=b#c\"  # note\r\n"
                              "\r\n[ other ] ; note\r\nkey=d");
    expect("default", "key", "a=b#c");
    expect("other", "key", "d");
    expect("othe", "key", "");
    home_write("credentials", "[default]\rkey = e\r");
    expect("default", "key", "e");
}

static void the_credentials_file_precedes_the_config_file(void **state)
{
    (void)state;
    home_write("credentials", "[p]\na = 1\n");
    home_write("other", "[profile p]\na = 2\ns3 =\n  b = 3\ncredential_process = \"x\" ; \"y\"\n"
                        "[sso-session p]\nb = 4\n");
    setenv("AWS_CONFIG_FILE", "~/.aws/other", 1);
    expect("p", "a", "1");
    expect("p", "b", "3");
    expect("p", "credential_process", "\"x\" ; \"y\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HOME_TEST(a_file_from_another_editor_gives_the_same_values),
        HOME_TEST(the_credentials_file_precedes_the_config_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
