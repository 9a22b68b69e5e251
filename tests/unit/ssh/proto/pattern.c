/* Names of hosts, places and algorithms are matched as OpenSSH's manuals say. */
#include "ssh/proto/pattern.h"

#include "core/base/mem.h"
#include "core/text/address.h"
#include "ssh/proto/algorithms.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct row {
    const char *list, *name;
    enum ssh_match match;
};

static void a_negation_beats_every_match(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {"*.example", "a.b.example", SSH_MATCH_YES},
        {"*.example", "a.example.org", SSH_MATCH_NO},
        {"db?,web*", "db12", SSH_MATCH_NO},
        {"db?,web*", "web", SSH_MATCH_YES},
        {"*,!db1", "db1", SSH_MATCH_EXCLUDED},
        {"!db1,*", "db1", SSH_MATCH_EXCLUDED},
        {"!db1", "db2", SSH_MATCH_NO},
        {"DB", "db", SSH_MATCH_NO},
    };
    for (const struct row *r = rows; r < rows + ARRAY_LEN(rows); r++)
        assert_int_equal(ssh_patterns_match(slice_str(r->list), slice_str(r->name), false),
                         r->match);
    assert_true(ssh_pattern_matches(SLICE_LIT("DB"), SLICE_LIT("db"), true));
}

static void networks_count_to_the_bit_and_a_bad_one_excludes_all(void **state)
{
    (void)state;
    static const struct row rows[] = {
        {"192.0.2.0/25", "192.0.2.127", SSH_MATCH_YES},
        {"192.0.2.0/25", "192.0.2.128", SSH_MATCH_NO},
        {"192.0.2.*", "192.0.2.9", SSH_MATCH_YES},
        {"0.0.0.0/0", "::1", SSH_MATCH_NO},
        {"*,!2001:db8::/32", "2001:db8::1", SSH_MATCH_EXCLUDED},
        {"*,192.0.2.1/24", "::1", SSH_MATCH_EXCLUDED},
        {"*,192.0.2.0/33", "::1", SSH_MATCH_EXCLUDED},
        {"*,", "::1", SSH_MATCH_EXCLUDED},
        {"*,!0x7f000001", "::1", SSH_MATCH_EXCLUDED},
        {"fe80::%eth0/64", "fe80::1%eth0", SSH_MATCH_YES},
        {"fe80::%eth0/64", "fe80::1%eth1", SSH_MATCH_NO},
        {"fe80::/10", "fe80::1%eth0", SSH_MATCH_NO},
        {"FE80::*", "fe80::1%eth0", SSH_MATCH_NO},
    };
    for (const struct row *r = rows; r < rows + ARRAY_LEN(rows); r++)
        assert_int_equal(ssh_patterns_match_address(slice_str(r->list), r->name), r->match);
}

static void a_place_has_one_spelling(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"LOCALHOST.:1", "localhost:1"},
        {"127.0.0.1:1", "localhost:1"},
        {"[0::1]:1", "localhost:1"},
        {"127.0.0.2:1", "127.0.0.2:1"},
        {"[2001:DB8:0::1]:65535", "[2001:db8::1]:65535"},
        {"/run/A.", "unix:/run/A."},
        {"a:65536"},
        {"::1:80"},
        {":80"},
        {"a:"},
        {"unix:"},
        {"a\n:1"},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct address addr = {0};
        char text[ADDRESS_TEXT_MAX];
        assert_int_equal(address_parse(rows[i][0], &addr, NULL), rows[i][1] ? RC_OK : RC_INVALID);
        address_normalize(&addr);
        if (rows[i][1])
            assert_string_equal(address_format(&addr, text), rows[i][1]);
    }
    assert_false(address_set(SLICE_LIT("localhost\0.example"), 1, false, &(struct address){0}));
}

static void a_setting_picks_among_our_algorithms_and_adds_none(void **state)
{
    (void)state;
    static const char *const rows[][2] = {
        {"aes128-ctr,3des-cbc,*-ctr", "aes128-ctr,aes256-ctr"},
        {"-*@*", "aes256-ctr,aes128-ctr"},
        {"none", ""},
        {"^*-ctr", "aes256-ctr,aes128-ctr,aes256-gcm@openssh.com,aes128-gcm@openssh.com,chacha20-"
                   "poly1305@openssh.com"},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        AUTO(mem_free_at) char *left = ssh_algorithms_select(SSH_FOR_CIPHER, rows[i][0]);
        assert_string_equal(left, rows[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_negation_beats_every_match),
        cmocka_unit_test(networks_count_to_the_bit_and_a_bad_one_excludes_all),
        cmocka_unit_test(a_place_has_one_spelling),
        cmocka_unit_test(a_setting_picks_among_our_algorithms_and_adds_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
