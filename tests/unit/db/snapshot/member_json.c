/* Members are written as etcd writes them: others parse it, and it is a part of hashes. */
#include "db/snapshot/member_json.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void expect(const struct pb_member *m, const char *json)
{
    struct buf out = {0};
    member_json(&out, m);
    buf_append_u8(&out, 0);
    assert_string_equal((const char *)out.p, json);
    buf_fini(&out);
}

static void test_what_is_empty_is_left_out_but_for_peer_urls(void **state)
{
    (void)state;
    struct slice peers[] = {SLICE_INIT("http://a:1"), SLICE_INIT("http://b:2")};
    struct slice client = SLICE_LIT("http://c:3");
    expect(&(struct pb_member){.id = UINT64_MAX}, "{\"id\":18446744073709551615,\"peerURLs\":[]}");
    expect(&(struct pb_member){.id = 1,
                               .name = SLICE_LIT("a \"b\""),
                               .peer_urls = peers,
                               .peer_urls_n = 2,
                               .client_urls = &client,
                               .client_urls_n = 1,
                               .is_learner = true},
           "{\"id\":1,\"peerURLs\":[\"http://a:1\",\"http://b:2\"],\"isLearner\":true,"
           "\"name\":\"a \\\"b\\\"\",\"clientURLs\":[\"http://c:3\"]}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_empty_is_left_out_but_for_peer_urls),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
