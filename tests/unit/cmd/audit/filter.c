/* Which changes --key selects, and that every key can be given as `show` prints it. */
#include "cmd/audit/filter.h"

#include "core/text/gotext.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static bool selects(const char *pattern, struct state_change change)
{
    AUTO(audit_filter_fini) struct audit_filter f = {0};
    assert_int_equal(audit_filter_key(&f, pattern, NULL), RC_OK);
    return audit_filter_selects_change(&f, &(struct audit_record){.change = change});
}

static void test_a_range_delete_is_selected_if_it_overlaps(void **state)
{
    (void)state;
    struct state_change c = {SLICE_LIT("delete"), SLICE_LIT("bb"), SLICE_LIT("d")};
    static const char *const inside[] = {"bb", "c", "czz", "*", "b*", "bb*", "c*"};
    static const char *const outside[] = {"b", "ba", "d", "ba*", "a*", "d*", "\"b*\""};
    for (size_t i = 0; i < ARRAY_LEN(inside); i++) {
        assert_true(selects(inside[i], c));
        assert_false(selects(outside[i], c));
    }
    c.range_end = SLICE_LIT("\0");
    assert_true(selects("z", c));
    assert_false(selects("a", c));
    c.role = SLICE_LIT("reader");
    assert_false(selects("bb", c));
}

static void test_a_removed_directory_covers_its_keys(void **state)
{
    (void)state;
    struct state_change c = {SLICE_LIT("v2-delete"), SLICE_LIT("/a"), .dir = true};
    assert_true(selects("/a/b/c", c));
    assert_true(selects("/a/b*", c));
    assert_false(selects("/ab", c));
    c.op = SLICE_LIT("v2-put");
    assert_false(selects("/a/b", c));
}

static void test_a_quoted_key_selects_its_bytes(void **state)
{
    (void)state;
    AUTO(audit_filter_fini) struct audit_filter f = {0};
    for (unsigned i = 0; i <= UINT16_MAX; i++) {
        AUTO(buf_fini) struct buf shown = {0};
        const uint8_t bytes[] = {(uint8_t)(i >> 8), (uint8_t)i};
        const struct state_change c = {SLICE_LIT("put"), {bytes, sizeof(bytes)}};
        go_quote(c.key, &shown);
        buf_append_u8(&shown, 0);
        assert_true(selects((const char *)shown.p, c));
    }
    assert_int_equal(audit_filter_key(&f, "\"\\q\"", NULL), RC_MALFORMED);
    assert_int_equal(audit_filter_key(&f, "\"\\x4\"", NULL), RC_MALFORMED);
    assert_int_equal(audit_filter_key(&f, "\"\\ud800\"", NULL), RC_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_range_delete_is_selected_if_it_overlaps),
        cmocka_unit_test(test_a_removed_directory_covers_its_keys),
        cmocka_unit_test(test_a_quoted_key_selects_its_bytes),
    };
    return cmocka_run_group_tests_name("filter", tests, NULL, NULL);
}
