/* One place has several names: RFC 9110 4.2.3. */
#include "net/http/http.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static bool same(const char *a, const char *b, bool https)
{
    bool found = http_same_authority(slice_str(a), slice_str(b), https);
    assert_int_equal(found, http_same_authority(slice_str(b), slice_str(a), https));
    return found;
}

static void test_case_does_not_matter(void **state)
{
    (void)state;
    assert_true(same("db.example:2379", "DB.Example:2379", false));
    assert_false(same("db.example:2379", "db.example:2380", false));
    assert_false(same("db.example", "db.example.evil", false));
    assert_false(same("db.example", "", false));
}

static void test_the_schemes_own_port_may_be_left_out(void **state)
{
    (void)state;
    assert_true(same("db.example:80", "db.example", false));
    assert_true(same("[::1]:443", "[::1]", true));
    assert_false(same("db.example:443", "db.example", false));
    assert_false(same("db.example:80", "db.example", true));
    assert_false(same("db.example:8080", "db.example:80", false));
    assert_false(same(":80", "", false));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_case_does_not_matter),
        cmocka_unit_test(test_the_schemes_own_port_may_be_left_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
