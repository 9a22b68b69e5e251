/* v2's users and roles as JSON, and what their patterns match. */
#include "server/v2/record.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char user[] = "{\"user\":\"\\u003ca\",\"password\":\"p\\n\",\"roles\":[\"b\",\"a\"]}";
static const char role[] =
    "{\"role\":\"r\",\"permissions\":{\"kv\":{\"read\":[\"/a*\",\"/b\",\"\"],"
    "\"write\":null}},\"grant\":{\"kv\":{\"read\":[],\"write\":null}}}";

static void a_record_is_written_as_it_was_read(void **state)
{
    struct arena arena = {0};
    struct buf out = {0};
    struct v2_user u;
    struct v2_role r;
    (void)state;
    assert_int_equal(v2_user_parse(slice_str(user), &arena, &u), RC_OK);
    assert_true(slice_eq(u.name, SLICE_LIT("<a")) && slice_eq(u.password, SLICE_LIT("p\n")));
    v2_user_json(&out, &u);
    assert_true(slice_eq(buf_slice(&out), slice_str(user)));
    buf_clear(&out);
    assert_int_equal(v2_role_parse(slice_str(role), &arena, &r), RC_OK);
    v2_role_json(&out, &r);
    assert_true(slice_eq(buf_slice(&out), slice_str(role)));
    assert_int_equal(v2_user_parse(SLICE_LIT(JSON_MARK "{\"user\":\"b\"}\r\n"), &arena, &u), RC_OK);
    assert_true(slice_eq(u.name, SLICE_LIT("b")));
    buf_fini(&out);
    arena_fini(&arena);
}

static void a_record_that_is_cut_anywhere_is_refused(void **state)
{
    struct arena arena = {0};
    struct v2_user u;
    struct v2_role r;
    (void)state;
    for (size_t n = 0; n < strlen(user); n++)
        assert_int_equal(v2_user_parse(slice_of(user, n), &arena, &u), RC_MALFORMED);
    for (size_t n = 0; n < strlen(role); n++)
        assert_int_equal(v2_role_parse(slice_of(role, n), &arena, &r), RC_MALFORMED);
    arena_fini(&arena);
}

static void only_a_star_covers_what_is_below(void **state)
{
    struct arena arena = {0};
    struct v2_role r;
    const struct v2_names *read = &r.permissions.read;
    (void)state;
    assert_int_equal(v2_role_parse(slice_str(role), &arena, &r), RC_OK);
    assert_true(v2_patterns_match(read, SLICE_LIT("/a"), true));
    assert_true(v2_patterns_match(read, SLICE_LIT("/ab/c"), false));
    assert_true(v2_patterns_match(read, SLICE_LIT("/b"), false));
    assert_false(v2_patterns_match(read, SLICE_LIT("/b"), true));
    assert_false(v2_patterns_match(read, SLICE_LIT("/b/c"), false));
    assert_false(v2_patterns_match(read, SLICE_LIT("/"), true));
    assert_false(v2_patterns_match(&r.permissions.write, SLICE_LIT("/a"), false));
    arena_fini(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_record_is_written_as_it_was_read),
        cmocka_unit_test(a_record_that_is_cut_anywhere_is_refused),
        cmocka_unit_test(only_a_star_covers_what_is_below),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
