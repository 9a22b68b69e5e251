/* Values of a form are read as Go's url.ParseQuery reads them. */
#include "etcd/rpc/form.h"

#include "core/base/buf.h"
#include "core/base/cc.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void expect(const struct form *f, const char *name, const char *value)
{
    struct slice v = form_value(f, name);
    if (!value)
        assert_null(v.p);
    else if (!v.p || !slice_eq(v, slice_str(value)))
        fail_msg("%s is not %s", name, value);
}

static void values_are_decoded(void **state)
{
    struct form f = {0};
    struct arena arena = {0};
    (void)state;
    form_parse(&f, SLICE_LIT("a=1&b=x+y%2Bz&&c&%64=&a=2&e=%4&g;h=1&=n"), &arena);
    expect(&f, "a", "1");
    expect(&f, "b", "x y+z");
    expect(&f, "c", "");
    expect(&f, "d", "");
    expect(&f, "e", NULL);
    expect(&f, "g;h", NULL);
    expect(&f, "", "n");
    assert_true(form_has(&f, "a", SLICE_LIT("2")));
    assert_false(form_has(&f, "a", SLICE_LIT("3")));
    arena_fini(&arena);
}

static void what_was_there_comes_first(void **state)
{
    struct form f = {0};
    struct arena arena = {0};
    (void)state;
    form_parse(&f, SLICE_LIT("value=body"), &arena);
    form_parse(&f, SLICE_LIT("value=query&ttl=5"), &arena);
    form_parse(&f, (struct slice){0}, &arena);
    expect(&f, "value", "body");
    expect(&f, "ttl", "5");
    assert_int_equal(f.n, 3);
    arena_fini(&arena);
}

static void what_is_left_out_is_noted(void **state)
{
    static const char *const cases[][2] = {
        {"a=%zz&b=%yy", "invalid URL escape \"%zz\""},
        {"a=%\n\xc3\xa9", "invalid URL escape \"%\\n\\xc3\""},
        {"a=%&b;", "invalid semicolon separator in query"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(arena_fini) struct arena arena = {0};
        struct form f = {0};
        form_parse(&f, slice_str(cases[i][0]), &arena);
        assert_string_equal(f.error, cases[i][1]);
        assert_non_null(f.explain);
    }
}

static void pairs_are_limited(void **state)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf text = {0};
    struct form f = {0};
    (void)state;
    for (size_t i = 0; i <= FORM_PAIRS_MAX; i++)
        buf_append_str(&text, i ? "&a" : "a");
    form_parse(&f, slice_of(text.p, text.n - 2), &arena);
    assert_null(f.error);
    form_parse(&f, buf_slice(&text), &arena);
    assert_non_null(f.error);
    assert_int_equal(f.n, FORM_PAIRS_MAX);
}

#define PARTS_TYPE SLICE_LIT("Multipart/Form-Data; charset=x; boundary=\"b;1\"")
#define PARTS                                                                                      \
    SLICE_LIT(                                                                                     \
        "preamble\r\n--b;1\r\nContent-Disposition: form-data; name=ttl\r\n\r\n\r\n--b;1 \r\n"      \
        "content-disposition: form-data; filename=\"a\\\"b\"; name=\"value\"\r\n"                  \
        "Content-Type: text/plain\r\n\r\nx--b;1%\r\n\r\n--b;1--")

static void a_body_may_have_parts(void **state)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct form f = {0};
    (void)state;
    form_parse_body(
        &f, PARTS_TYPE,
        SLICE_LIT("--b;1\r\nContent-Disposition: form-data; name=a\r\n\r\n1\r\n--b;1--"), &arena);
    form_parse_body(&f, PARTS_TYPE, PARTS, &arena);
    assert_null(f.error);
    expect(&f, "a", "1");
    expect(&f, "ttl", "");
    expect(&f, "value", "x--b;1%\r\n");
}

static void parts_that_are_cut_short_are_an_error(void **state)
{
    (void)state;
    for (size_t n = 1; n < PARTS.n; n++) {
        AUTO(arena_fini) struct arena arena = {0};
        struct form f = {0};
        form_parse_body(&f, PARTS_TYPE, slice_of(PARTS.p, n), &arena);
        assert_non_null(f.error);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_are_decoded),
        cmocka_unit_test(what_was_there_comes_first),
        cmocka_unit_test(what_is_left_out_is_noted),
        cmocka_unit_test(pairs_are_limited),
        cmocka_unit_test(a_body_may_have_parts),
        cmocka_unit_test(parts_that_are_cut_short_are_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
