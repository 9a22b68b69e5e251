/* Members of different releases exchange reports, so the layout is fixed. */
#include "switch/engine/report.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define U64_OF(byte) byte "\0\0\0\0\0\0\0"
#define SAMPLE                                                                                     \
    "\1\5\5\0\0\0" U64_OF("\11") U64_OF("\10") U64_OF("\7") U64_OF("\6") U64_OF("\5") U64_OF("\4") \
        U64_OF("\3") U64_OF("\2")

static const struct takeover_report sample = {.holds = true,
                                              .locked = true,
                                              .level = 5,
                                              .applied = 9,
                                              .marker = 8,
                                              .digest = 7,
                                              .agreed = 6,
                                              .differing = 5,
                                              .end = 4,
                                              .end_term = 3,
                                              .wanted = 2};

static void assert_is_sample(const struct takeover_report *r)
{
    AUTO(buf_fini) struct buf out = {0};
    takeover_report_encode(r, &out);
    assert_true(slice_eq(buf_slice(&out), SLICE_LIT(SAMPLE)));
}

static void test_a_report_has_a_fixed_layout_and_may_grow(void **state)
{
    struct takeover_report r;
    (void)state;
    assert_is_sample(&sample);
    assert_int_equal(takeover_report_decode(slice_skip(SLICE_LIT(SAMPLE "more"), 1), &r), RC_OK);
    assert_is_sample(&r);
}

static void test_the_link_follows_the_fields_of_0_4_and_is_announced_by_a_flag(void **state)
{
    AUTO(buf_fini) struct buf out = {0};
    struct takeover_report r = sample;
    (void)state;
    r.probes = true;
    r.link = LINK_PROXIED;
    r.link_to = 1;
    takeover_report_encode(&r, &out);
    assert_int_equal(out.p[1], 13);
    assert_true(slice_eq(slice_skip(buf_slice(&out), 2),
                         slice_skip(SLICE_LIT(SAMPLE "\5" U64_OF("\1")), 2)));
    assert_int_equal(takeover_report_decode(slice_of(out.p + 1, out.n - 2), &r), RC_MALFORMED);
    r = (struct takeover_report){0};
    assert_int_equal(takeover_report_decode(slice_skip(buf_slice(&out), 1), &r), RC_OK);
    assert_true(r.probes && r.link == LINK_PROXIED && r.link_to == 1);
}

static void test_the_unordered_digest_is_announced_by_a_flag(void **state)
{
    AUTO(buf_fini) struct buf out = {0};
    struct takeover_report r = sample;
    (void)state;
    r.sorts_roles = true;
    r.unordered_digest = 1;
    r.logins = 2;
    takeover_report_encode(&r, &out);
    assert_int_equal(out.p[1], 21);
    assert_true(slice_eq(slice_skip(buf_slice(&out), 2),
                         slice_skip(SLICE_LIT(SAMPLE U64_OF("\1") "\2"), 2)));
    r = (struct takeover_report){0};
    assert_int_equal(takeover_report_decode(slice_skip(buf_slice(&out), 1), &r), RC_OK);
    assert_true(r.sorts_roles && r.unordered_digest == 1 && r.logins == 2);
}

static void test_a_truncated_report_is_rejected(void **state)
{
    struct slice body = slice_skip(SLICE_LIT(SAMPLE), 1);
    struct takeover_report r;
    (void)state;
    for (size_t n = 0; n < body.n; n++)
        assert_int_equal(takeover_report_decode(slice_of(body.p, n), &r), RC_MALFORMED);
}

static void test_a_low_level_and_an_end_without_a_term_are_rejected(void **state)
{
    static const struct takeover_report wrong[] = {{.level = 3}, {.level = 5, .end = 4}};
    struct takeover_report r;
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        AUTO(buf_fini) struct buf out = {0};
        takeover_report_encode(&wrong[i], &out);
        assert_int_equal(takeover_report_decode(slice_skip(buf_slice(&out), 1), &r), RC_MALFORMED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_report_has_a_fixed_layout_and_may_grow),
        cmocka_unit_test(test_the_link_follows_the_fields_of_0_4_and_is_announced_by_a_flag),
        cmocka_unit_test(test_the_unordered_digest_is_announced_by_a_flag),
        cmocka_unit_test(test_a_truncated_report_is_rejected),
        cmocka_unit_test(test_a_low_level_and_an_end_without_a_term_are_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
