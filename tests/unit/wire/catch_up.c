/* A joining member's progress survives the way through a metrics page. */
#include "wire/catch_up.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct {
    struct catch_up c;
    const char *text;
} samples[] = {
    {{0x1, SLICE_INIT("a b} 7"), false, 38000000, 150000000, 23, 0},
     "receiving the snapshot: 38 MB of 150 MB (25%, about 23 s left)"},
    {{0x12, SLICE_INIT(""), false, 0, 0, 0, 0}, "waiting for the snapshot"},
    {{0x123, SLICE_INIT("c"), false, 2000, 2000, 1, 0},
     "installing the snapshot: 2.0 kB of 2.0 kB"},
    {{0xa, SLICE_INIT("d"), true, 10, 40, 600, 0, 3000},
     "receiving the log: 3.0 kB, 10 of 40 entries (25%, about 10 min left)"},
    {{0xb, SLICE_INIT("e"), true, 10, 40, 0, 0}, "receiving the log: 0 B, 10 of 40 entries"},
    {{UINT64_MAX, SLICE_INIT("f"), true, 10, 40, 5, 17, 3000},
     "stalled for 17 s after receiving 3.0 kB, 10 of 40 entries"},
};

static void write_page(struct buf *page)
{
    struct catch_up v[ARRAY_LEN(samples)];
    for (size_t i = 0; i < ARRAY_LEN(v); i++)
        v[i] = samples[i].c;
    catch_up_write_metrics(v, ARRAY_LEN(v), page);
}

static void test_each_member_is_found_and_described(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf page = {0};
    struct catch_up c;
    write_page(&page);
    for (size_t i = 0; i < ARRAY_LEN(samples); i++) {
        AUTO(buf_fini) struct buf text = {0};
        assert_true(catch_up_find(buf_slice(&page), samples[i].c.id, &c));
        assert_true(slice_eq(c.name, samples[i].c.name));
        catch_up_describe(&c, &text);
        buf_append_u8(&text, 0);
        assert_string_equal((const char *)text.p, samples[i].text);
    }
    assert_false(catch_up_find(buf_slice(&page), 0x2, &c));
}

static void test_a_truncated_page_is_safe(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf page = {0};
    write_page(&page);
    for (size_t n = 0; n < page.n; n++) {
        struct catch_up c;
        if (catch_up_find(slice_of(page.p, n), 0x1, &c))
            assert_int_equal(c.received, samples[0].c.received);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_member_is_found_and_described),
        cmocka_unit_test(test_a_truncated_page_is_safe),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
