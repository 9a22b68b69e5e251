/* A client directory's endpoints follow the voting members, but stay usable. */
#include "setup/profile/inner.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct slice of_a[] = {SLICE_INIT("https://127.0.0.1:1"), SLICE_INIT("https://a:1")};
static struct slice of_b[] = {SLICE_INIT("http://b:2"), SLICE_INIT("https://localhost:2"),
                              SLICE_INIT("https://b:1"), SLICE_INIT("https://b2:1")};
static struct slice of_learner[] = {SLICE_INIT("https://c:1")};
static struct pb_member members[] = {
    {.client_urls = of_b, .client_urls_n = ARRAY_LEN(of_b)},
    {.client_urls = of_a, .client_urls_n = ARRAY_LEN(of_a)},
    {.client_urls = of_learner, .client_urls_n = 1, .is_learner = true},
    {.client_urls_n = 0},
};

/* The lists are separated by spaces. The last known endpoint has answered. */
static void expect(const char *known, const char *wanted)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf got = {0};
    const struct pb_member_list_response r = {.members = members, .members_n = ARRAY_LEN(members)};
    struct slice v[4];
    struct profile_settings s = {.endpoints = v};
    for (struct slice rest = slice_str(known); rest.n > 0;)
        v[s.endpoints_n++] = slice_take_until(&rest, ' ');
    struct url_list list = endpoints_update(&s, v[s.endpoints_n - 1], &r, &arena);
    for (size_t i = 0; i < list.n; i++)
        buf_printf(&got, "%s%.*s", i ? " " : "", (int)list.v[i].n, (const char *)list.v[i].p);
    buf_append_u8(&got, '\0');
    assert_string_equal((const char *)got.p, wanted);
}

static void test_voters_are_added_and_former_members_removed(void **state)
{
    (void)state;
    expect("https://gone:1 https://a:1", "https://a:1 https://b:1");
    expect("https://b2:1 https://a:1", "https://b2:1 https://a:1");
}

static void test_only_a_local_client_gets_loopback_urls(void **state)
{
    (void)state;
    expect("https://b:1", "https://b:1 https://a:1");
    expect("https://127.0.0.1:1", "https://127.0.0.1:1 https://localhost:2");
}

static void test_a_proxy_is_kept(void **state)
{
    (void)state;
    expect("https://other:1 https://proxy:1", "https://other:1 https://proxy:1");
    expect("https://a:1 https://proxy:1", "https://a:1 https://proxy:1 https://b:1");
}

static void test_only_learners_and_the_standby_are_known_as_learners(void **state)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct pb_member_list_response r = {.members = members, .members_n = ARRAY_LEN(members)};
    const struct url_list list = endpoints_of_learners(of_a[1], &r, &arena);
    const struct profile_settings s = {
        .learners = list.v, .learners_n = list.n, .standby_url = "https://own:1"};
    (void)state;
    assert_true(profile_knows_learner(&s, SLICE_LIT("https://c:1")));
    assert_true(profile_knows_learner(&s, SLICE_LIT("https://own:1")));
    assert_false(profile_knows_learner(&s, SLICE_LIT("https://a:1")));
    assert_false(profile_knows_learner(&s, SLICE_LIT("https://own:2")));
    assert_false(profile_knows_learner(&s, SLICE_LIT("http://own:1")));
}

static void test_endpoints_are_compared_by_host_and_port(void **state)
{
    static const struct slice v[] = {SLICE_INIT("https://a:1"), SLICE_INIT("https://[::1]:2")};
    static const char *const same[] = {"A:1", "https://a:1/", "[0:0::1]:2"};
    static const char *const other[] = {"http://a:1", "a:2", "a", "ab:1", "unix://a:1", ""};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(same); i++)
        assert_true(endpoints_contain(v, ARRAY_LEN(v), slice_str(same[i])));
    for (size_t i = 0; i < ARRAY_LEN(other); i++)
        assert_false(endpoints_contain(v, ARRAY_LEN(v), slice_str(other[i])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_voters_are_added_and_former_members_removed),
        cmocka_unit_test(test_only_a_local_client_gets_loopback_urls),
        cmocka_unit_test(test_a_proxy_is_kept),
        cmocka_unit_test(test_only_learners_and_the_standby_are_known_as_learners),
        cmocka_unit_test(test_endpoints_are_compared_by_host_and_port),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
