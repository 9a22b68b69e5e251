/* The URL of a token or of a proxy is taken apart, and what is none is refused without a secret in
 * the message. */
#include "etcd/discovery/service_url.h"

#include "core/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static void test_a_url_is_taken_apart(void **state)
{
    static const char *const all[][2] = {
        {"https://example.org/abc", "https://example.org|||/abc"},
        {"HTTP://10.0.0.1:2379/v2/keys/a%20b//", "http://10.0.0.1:2379|||/v2/keys/a b"},
        {"http://ann:p%40ss:@x@[::1]/t%2", "http://[::1]|ann|p@ss:@x|/t%2"},
        {"proxy:3128", "http://proxy:3128|||"},
        {"ann@[::1]:3128", "http://[::1]:3128|ann||"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        AUTO(arena_fini) struct arena arena = {0};
        struct service_url l;
        assert_int_equal(service_url_parse(slice_str(all[i][0]), true, &arena, &l, NULL), RC_OK);
        AUTO(mem_free_at)
        char *parts = mem_printf("%s|%s|%s|%s", (const char *)l.origin.p, (const char *)l.user.p,
                                 (const char *)l.password.p, (const char *)l.path.p);
        assert_string_equal(parts, all[i][1]);
    }
}

static void test_what_is_no_url_is_refused(void **state)
{
    static const char *const all[] = {"",
                                      "secret",
                                      "ftp://h/secret",
                                      "http:///secret",
                                      "http://h:port/secret",
                                      "http://h:0/secret",
                                      "http://h/secret?size=3",
                                      "http://h/secret\r\nHost: x",
                                      "{\"message\":\"secret\"}"};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        AUTO(arena_fini) struct arena arena = {0};
        struct service_url l;
        struct err err = {0};
        assert_int_equal(service_url_parse(slice_str(all[i]), false, &arena, &l, &err), RC_INVALID);
        assert_null(strstr(err.text, "secret"));
    }
}

static void test_a_url_may_be_cut_anywhere(void **state)
{
    const struct slice whole = SLICE_LIT("https://a:%41@[::1]:1/%2f");
    (void)state;
    for (size_t n = 0; n <= whole.n; n++) {
        AUTO(arena_fini) struct arena arena = {0};
        struct service_url l;
        if (service_url_parse(arena_copy(&arena, slice_of(whole.p, n)), true, &arena, &l, NULL) ==
            RC_OK)
            assert_true(slice_has_prefix(l.origin, SLICE_LIT("http")));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_url_is_taken_apart),
        cmocka_unit_test(test_what_is_no_url_is_refused),
        cmocka_unit_test(test_a_url_may_be_cut_anywhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
