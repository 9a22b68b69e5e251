/* A members file has one meaning however it was saved, and a mistake names its line. */
#include "server/reconcile/members_file.h"

#include "core/base/buf.h"
#include "core/base/fnv.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define A "a=http://a:2380"
#define B "b=https://[::1]:2380"

static uint64_t digest_of(struct slice text)
{
    AUTO(members_file_fini) struct members_file f;
    struct err err = {0};
    if (members_file_parse("members", text, false, &f, &err) != RC_OK)
        fail_msg("%s", err.text);
    return f.digest;
}

static void refuses(struct slice text, bool tls_only, const char *part)
{
    struct members_file f;
    struct err err = {0};
    if (members_file_parse("members", text, tls_only, &f, &err) != RC_INVALID ||
        !strstr(err.text, part))
        fail_msg("%.*s: expected \"%s\", got \"%s\"", (int)text.n, (const char *)text.p, part,
                 err.text);
    assert_true(f.n == 0 && f.digest == 0);
}

static void a_file_gives_the_members_in_order_and_the_deadline(void **state)
{
    (void)state;
    AUTO(members_file_fini) struct members_file f;
    struct err err = {0};
    const struct slice text = SLICE_LIT(B "\nbootstrap-until=1970-01-01T01:01:00+01:00\n" A);
    assert_false(members_file_has_expired(&(struct members_file){0}, INT64_MAX));
    assert_int_equal(members_file_parse("members", text, false, &f, &err), RC_OK);
    assert_int_equal(f.n, 2);
    assert_string_equal(f.v[0].name, "b");
    assert_string_equal(members_file_url(&f, "a"), "http://a:2380");
    assert_null(members_file_url(&f, "c"));
    assert_false(members_file_has_expired(&f, 59999));
    assert_true(members_file_has_expired(&f, 60000));
}

static void the_digest_is_that_of_the_format(void **state)
{
    (void)state;
    uint64_t digest = fnv_hash(FNV_SEED, SLICE_LIT("\n" A "\n" B));
    assert_int_equal(digest_of(SLICE_LIT(A "\n" B "\n")), digest);
    assert_int_equal(digest_of(SLICE_LIT(A "\n" B "\nbootstrap-until=2030-01-31T12:00:00Z")),
                     digest);
    assert_int_not_equal(digest_of(SLICE_LIT(B "\n" A "\n")), digest);
}

static void editors_do_not_change_the_list(void **state)
{
    (void)state;
    static const char plain[] = A "\n" B "\n";
    static const char *const variants[] = {
        A "\n" B,
        A "\r\n" B "\r\n",
        A "\r" B "\r",
        "\xef\xbb\xbf" A "\n" B,
        "\n\n  " A " \t\n \n\t" B "\n\n",
        "# Z\xfcrich, in Latin-1\n" A " # first\n#c=http://c:2380\n" B,
        "a = \"http://a:2380\"\n" B,
        A "\xc2\xa0\n" B,
    };
    AUTO(buf_fini) struct buf utf16 = {0};
    for (size_t i = 0; i < ARRAY_LEN(variants); i++)
        assert_int_equal(digest_of(slice_str(variants[i])), digest_of(slice_str(plain)));
    buf_printf(&utf16, "\xff\xfe");
    for (const char *c = plain; *c; c++) {
        buf_append_u8(&utf16, (uint8_t)*c);
        buf_append_u8(&utf16, 0);
    }
    assert_int_equal(digest_of(buf_slice(&utf16)), digest_of(slice_str(plain)));
}

static void a_mistake_rejects_the_whole_file(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"", "members lists no members"},
        {"# " A "\nbootstrap-until=2030-01-31T12:00:00Z", "members lists no members"},
        {A "\r\n\r\nb", "members, line 3: expected NAME=PEER_URL"},
        {A "\nb=", "line 2: expected"},
        {"=http://a:2380", "line 1: expected"},
        {"a: http://a:2380", "line 1: expected"},
        {A "," B, "without commas"},
        {A " " B, "line 1"},
        {A ";" B, "line 1"},
        {"a=a:2380", "line 1"},
        {"a=http://a", "line 1"},
        {"a=http://:2380", "needs a host and a port"},
        {"a=http://a:2380/path", "line 1"},
        {A "\na=http://b:2380", "line 2: a is listed twice"},
        {A "\nb=http://a:2380", "line 2: http://a:2380 is listed twice"},
        {"Z\xfcrich=http://a:2380", "not valid UTF-8"},
        {A "\nbootstrap-until=tomorrow", "line 2: bootstrap-until"},
        {"bootstrap-until=2030-01-31T12:00:00Z\nbootstrap-until=2031-01-31T12:00:00Z", "once"},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        refuses(slice_str(cases[i][0]), false, cases[i][1]);
    refuses(SLICE_LIT(A "\nb\0c=http://b:2380"), false, "NUL byte");
    refuses(SLICE_LIT(A "\n\0\0\0\0"), false, "NUL byte");
    refuses(SLICE_LIT(B "\n" A), true, "line 2: http://a:2380 does not use TLS");
}

static void names_and_lists_are_limited(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf text = {0};
    for (unsigned i = 0; i < MEMBERS_MAX; i++)
        buf_printf(&text, "%0255u=http://h%u:2380\n", i, i);
    (void)digest_of(buf_slice(&text));
    buf_printf(&text, A);
    refuses(buf_slice(&text), false, "line 65: a cluster can have at most 64 members");
    buf_clear(&text);
    buf_printf(&text, "%0256u=http://a:2380", 0u);
    refuses(buf_slice(&text), false, "longer than 255 bytes");
}

static void a_truncated_file_never_has_the_digest_of_the_whole(void **state)
{
    (void)state;
    const struct slice text = SLICE_LIT(A "\nbootstrap-until=2030-01-31T12:00:00Z\n" B);
    for (size_t n = 0; n < text.n; n++) {
        AUTO(members_file_fini) struct members_file f;
        struct err err = {0};
        enum rc rc = members_file_parse("members", slice_of(text.p, n), false, &f, &err);
        assert_int_equal(rc == RC_OK, f.n > 0);
        assert_int_not_equal(f.digest, digest_of(text));
    }
}

static void a_missing_file_is_named(void **state)
{
    (void)state;
    struct members_file f;
    struct err err = {0};
    assert_int_not_equal(members_file_read("/nonexistent/members", false, &f, &err), RC_OK);
    assert_non_null(strstr(err.text, "/nonexistent/members"));
    assert_int_equal(f.n, 0);
}

static void only_a_regular_file_is_read(void **state)
{
    (void)state;
    static const char *const paths[] = {"/dev/null", "/", "-"};
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        struct members_file f;
        struct err err = {0};
        assert_int_equal(members_file_read(paths[i], false, &f, &err), RC_INVALID);
        assert_non_null(strstr(err.text, "not a regular file"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_file_gives_the_members_in_order_and_the_deadline),
        cmocka_unit_test(the_digest_is_that_of_the_format),
        cmocka_unit_test(editors_do_not_change_the_list),
        cmocka_unit_test(a_mistake_rejects_the_whole_file),
        cmocka_unit_test(names_and_lists_are_limited),
        cmocka_unit_test(a_truncated_file_never_has_the_digest_of_the_whole),
        cmocka_unit_test(a_missing_file_is_named),
        cmocka_unit_test(only_a_regular_file_is_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
