/* The name of a proxy's client comes through whole, or not at all. */
#include "net/http/on_behalf.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void check_named(const char *value, size_t times, const char *wanted)
{
    const struct http_header header = {SLICE_LIT(ON_BEHALF_HEADER), slice_str(value)};
    const struct http_header headers[] = {{SLICE_LIT("accept"), SLICE_LIT("*/*")}, header, header};
    struct http_request request = {.headers = headers, .header_count = 1 + times};
    struct buf user = {0};
    assert_int_equal(on_behalf_decode(&request, &user), times > 0);
    assert_true(slice_eq(buf_slice(&user), slice_str(wanted)));
    buf_fini(&user);
}

static void test_every_byte_comes_through(void **state)
{
    uint8_t all[256];
    struct buf value = {0};
    struct buf user = {0};
    (void)state;
    for (size_t i = 0; i < sizeof(all); i++)
        all[i] = (uint8_t)i;
    on_behalf_encode(slice_of(all, sizeof(all)), &value);
    for (size_t i = 0; i < value.n; i++)
        assert_in_range(value.p[i], '!', '~');
    const struct http_header header = {SLICE_LIT(ON_BEHALF_HEADER), buf_slice(&value)};
    assert_true(
        on_behalf_decode(&(struct http_request){.headers = &header, .header_count = 1}, &user));
    assert_true(slice_eq(buf_slice(&user), slice_of(all, sizeof(all))));
    buf_fini(&value);
    buf_fini(&user);
}

static void test_what_is_unclear_names_nobody(void **state)
{
    (void)state;
    check_named("a%20b", 1, "a b");
    check_named("root", 0, "");
    check_named("", 1, "");
    check_named("root", 2, "");
    check_named("root%", 1, "");
    check_named("root%2", 1, "");
    check_named("root%zz", 1, "");
}

static void test_the_version_says_who_is_believed(void **state)
{
    (void)state;
    assert_true(on_behalf_is_trusted(SLICE_LIT("{\"moat\":\"1\",\"moat_trusts_proxy\":true}")));
    assert_false(on_behalf_is_trusted(SLICE_LIT("{\"moat\":\"1\"}")));
    assert_false(on_behalf_is_trusted((struct slice){0}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_byte_comes_through),
        cmocka_unit_test(test_what_is_unclear_names_nobody),
        cmocka_unit_test(test_the_version_says_who_is_believed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
