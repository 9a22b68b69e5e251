/* Addresses are normalized, and none can end a quoted string or a list item. */
#include "access/ssh/address.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char *normal(struct arena *a, const char *text, enum access_forward forward)
{
    struct access_address p;
    return access_address_parse(a, slice_str(text), forward, &p, NULL) == RC_OK ? p.text
                                                                                : "invalid";
}

static void addresses_are_normalized(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        /* as written, for reach, for listen */
        {"8001", "localhost:8001", "localhost:8001"},
        {" 127.0.0.1:80 ", "localhost:80", "localhost:80"},
        {"[::1]:*", "localhost:*", "localhost:*"},
        {"*", "*:*", "localhost:*"},
        {"DB.example.com.:5432", "db.example.com:5432", "invalid"},
        {"0.0.0.0:80", "0.0.0.0:80", "invalid"},
        {"/run//a/./b.sock", "unix:/run/a/b.sock", "unix:/run/a/b.sock"},
        {"tun/8001", "tun/localhost:8001", "invalid"},
    };
    AUTO(arena_fini) struct arena a = {0};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_string_equal(normal(&a, cases[i][0], ACCESS_REACH), cases[i][1]);
        assert_string_equal(normal(&a, cases[i][0], ACCESS_LISTEN), cases[i][2]);
    }
}

static void malformed_addresses_are_refused(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "",
        "any",
        "none",
        "db",
        "db:0",
        "db:65536",
        "db:1-9",
        "db:1,db:2",
        "a b:1",
        "a\nb:1",
        "a\",pty,x=\"b:1",
        "a'b:1",
        "[a:b]:1",
        "::1:80",
        "10.0.0.0/8:22",
        "tun/db:1",
        "unix:any",
        "unix:/a/../b",
        "unix:/a\"b",
        "unix:/a\\",
        "255.255.255.255:9",
        "../x/localhost:1",
        "%h:1",
    };
    AUTO(arena_fini) struct arena a = {0};
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        assert_string_equal(normal(&a, texts[i], ACCESS_REACH), "invalid");
}

static void an_account_is_neither_a_path_nor_a_pattern(void **state)
{
    (void)state;
    static const char *const names[] = {"",     "..", "../a", "a/b", "a,b", "a b",
                                        "a\nb", "*",  "!a",   "-a",  "%u"};
    char longest[ACCESS_ACCOUNT_MAX + 1];
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        assert_int_equal(access_account_check(slice_str(names[i]), NULL), RC_INVALID);
    assert_int_equal(access_account_check(SLICE_LIT("_a.b-1@example"), NULL), RC_OK);
    memset(longest, 'a', sizeof(longest));
    assert_int_equal(access_account_check(slice_of(longest, ACCESS_ACCOUNT_MAX), NULL), RC_OK);
    assert_int_equal(access_account_check(slice_of(longest, sizeof(longest)), NULL), RC_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(addresses_are_normalized),
        cmocka_unit_test(malformed_addresses_are_refused),
        cmocka_unit_test(an_account_is_neither_a_path_nor_a_pattern),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
