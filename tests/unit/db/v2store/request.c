/* A request comes out of the log as it went in, with a clean path; nothing else is taken. */
#include "db/v2store/request.h"

#include "lab.h"

static void test_paths_are_made_clean(void **state)
{
    (void)state;
    static const char *const pairs[][2] = {{"", ""},
                                           {"/", ""},
                                           {"a", "/a"},
                                           {"/a/b/", "/a/b"},
                                           {"//a//b", "/a/b"},
                                           {"/a/./b/.", "/a/b"},
                                           {"/a/b/../c", "/a/c"},
                                           {"/../../a", "/a"},
                                           {"/a/..", ""},
                                           {"/.../..a", "/.../..a"}};
    for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
        AUTO(buf_fini) struct buf b = {0};
        struct v2_request r = {.path = S(pairs[i][0])};
        assert_int_equal(v2_request_encode(&r, &b), RC_OK);
        assert_int_equal(v2_request_decode(buf_slice(&b), &r), RC_OK);
        assert_true(slice_eq(r.path, S(pairs[i][1])));
    }
}

/* Logs hold these bytes: they must not change. */
#define STORED                                                                                     \
    "\2\1\2\x0f"                                                                                   \
    "\1\0\0\0\0\0\0\0"                                                                             \
    "\xfe\xff\xff\xff\xff\xff\xff\xff"                                                             \
    "\xac\2\7"                                                                                     \
    "\2/a\1p\1v"

static void test_the_bytes_are_those_of_the_format(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf b = {0};
    struct v2_request r;
    assert_int_equal(v2_request_decode(SLICE_LIT(STORED), &r), RC_OK);
    assert_true(r.method == V2_DELETE && r.root == V2_ADMIN && r.prev_exist == V2_EXIST_NO);
    assert_true(r.dir && r.recursive && r.refresh && r.no_value);
    assert_true(r.now_ns == 1 && r.expiration_ns == -2 && r.prev_index == 300 &&
                r.admin_index == 7);
    assert_true(slice_eq(r.prev_value, S("p")) && slice_eq(r.value, S("v")));
    assert_int_equal(v2_request_encode(&r, &b), RC_OK);
    assert_true(slice_eq(buf_slice(&b), SLICE_LIT(STORED)));
}

static void test_the_rights_of_v3_follow_those_of_v2(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf b = {0};
    struct v2_request r = {.admin_index = 7, .v3_rights = 9};
    assert_int_equal(v2_request_encode(&r, &b), RC_OK);
    assert_int_equal(b.p[3], 16);
    assert_true(slice_eq(slice_skip(buf_slice(&b), 20), SLICE_LIT("\0\7\x09\0\0\0")));
    r.v3_rights = 0;
    assert_int_equal(v2_request_decode(buf_slice(&b), &r), RC_OK);
    assert_int_equal(r.v3_rights, 9);
    b.p[22] = 0;
    assert_int_equal(v2_request_decode(buf_slice(&b), &r), RC_MALFORMED);
}

static void test_what_is_cut_or_unknown_is_refused(void **state)
{
    (void)state;
    static const uint8_t changes[][2] = {{0, 4}, {1, 2}, {2, 3}, {3, 32}, {24, 'x'}, {25, '.'}};
    struct v2_request r;
    for (size_t n = 0; n <= sizeof(STORED); n++)
        assert_int_equal(v2_request_decode(slice_of(STORED, n), &r),
                         n == sizeof(STORED) - 1 ? RC_OK : RC_MALFORMED);
    for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
        uint8_t bytes[] = STORED;
        bytes[changes[i][0]] = changes[i][1];
        assert_int_equal(v2_request_decode(slice_of(bytes, sizeof(bytes) - 1), &r), RC_MALFORMED);
    }
}

static void test_a_path_has_a_limit(void **state)
{
    (void)state;
    static uint8_t name[V2_PATH_MAX];
    AUTO(buf_fini) struct buf b = {0};
    memset(name, 'x', sizeof(name));
    struct v2_request r = {.path = {name, sizeof(name)}};
    assert_int_equal(v2_request_encode(&r, &b), RC_LIMIT);
    assert_int_equal(b.n, 0);
    r.path.n--;
    assert_int_equal(v2_request_encode(&r, &b), RC_OK);
}

static void test_only_what_adds_keys_has_a_cost(void **state)
{
    (void)state;
    struct v2_request r = {.path = S("/a/b"), .value = S("12345")};
    assert_int_equal(v2_request_cost(&r), 3 * V2_NODE_BYTES + 9);
    r.refresh = true;
    assert_int_equal(v2_request_cost(&r), 0);
    r.prev_exist = V2_EXIST_NO; /* which creates all the same */
    assert_int_not_equal(v2_request_cost(&r), 0);
    r.method = V2_DELETE;
    assert_int_equal(v2_request_cost(&r), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_paths_are_made_clean),
        cmocka_unit_test(test_the_bytes_are_those_of_the_format),
        cmocka_unit_test(test_the_rights_of_v3_follow_those_of_v2),
        cmocka_unit_test(test_what_is_cut_or_unknown_is_refused),
        cmocka_unit_test(test_a_path_has_a_limit),
        cmocka_unit_test(test_only_what_adds_keys_has_a_cost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
