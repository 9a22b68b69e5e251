/* Two reports prove different histories exactly when no single log could have produced both. */
#include "db/member/lineage.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Founded in term 2, with another leader from entry 50 on. */
static const struct lineage base = {
    .applied = 60,
    .applied_term = 3,
    .raise = 0xd,
    .history = {HISTORY_FOUNDED, 2, {{3, 2, 0xa, 1}, {50, 3, 0xb, 2}}},
    .runs = {1, 1, {{9, RUN_IS_CURRENT}}},
    .seen = {0, 4, 5, 6},
};

static void expect(const struct lineage *other, enum divergence wanted)
{
    assert_int_equal(lineage_compare(&base, other), wanted);
    assert_int_equal(lineage_compare(other, &base), wanted);
}

static void a_member_that_lags_or_has_a_stale_mark_fits(void **state)
{
    (void)state;
    struct lineage other = base;
    other.applied = 20;
    other.applied_term = 2;
    expect(&other, DIVERGENCE_NONE);
    other.history.marks[1] = (struct history_mark){50, 4, 0xc, 0};
    expect(&other, DIVERGENCE_NONE);
    other.history = (struct history){HISTORY_UNKNOWN};
    expect(&other, DIVERGENCE_NONE);
}

static void another_origin_or_first_mark_is_another_history(void **state)
{
    (void)state;
    struct lineage other = base;
    other.history.marks[0].nonce++;
    expect(&other, DIVERGENCE_FOUNDING);
    other.history.origin = 0x1236;
    expect(&other, DIVERGENCE_ORIGIN);
    other.unused = true;
    expect(&other, DIVERGENCE_NONE);
}

static void a_term_with_two_leaders_is_found_before_it_is_applied(void **state)
{
    (void)state;
    struct lineage other = base;
    other.applied = 20;
    other.applied_term = 2;
    other.history.marks[1] = (struct history_mark){40, 3, 0xc, 0};
    expect(&other, DIVERGENCE_LOG);
}

static void a_skipped_term_is_found_without_the_log(void **state)
{
    (void)state;
    struct lineage other = base;
    other.applied = 900;
    other.applied_term = 4;
    other.history.marks[1] = (struct history_mark){70, 4, 0xc, 2};
    expect(&other, DIVERGENCE_LOG);
    other.history.marks[1].previous_term = 3; /* only the mark of term 3 is missing */
    expect(&other, DIVERGENCE_NONE);
}

static void an_upgraded_cluster_is_known_by_its_raise(void **state)
{
    (void)state;
    struct lineage other = {.applied = 900, .applied_term = 7};
    expect(&other, DIVERGENCE_NONE);
    other.raise = 0xe;
    expect(&other, DIVERGENCE_FOUNDING);
}

static void the_first_mark_outlasts_all_later_ones(void **state)
{
    (void)state;
    struct history h = base.history;
    for (uint64_t i = 0; i < 2 * (uint64_t)HISTORY_MARKS_MAX; i++)
        history_add(&h, (struct history_mark){100 + i, 4 + i, 1, 3 + i});
    assert_int_equal(h.n, HISTORY_MARKS_MAX);
    assert_int_equal(h.marks[0].nonce, 0xa);
    assert_int_equal(h.marks[h.n - 1].index, 99 + 2 * HISTORY_MARKS_MAX);
}

static void a_report_is_read_whole_or_not_at_all(void **state)
{
    (void)state;
    struct buf bytes = {0};
    struct buf again = {0};
    struct lineage read = {0};
    lineage_encode(&base, &bytes);
    for (size_t n = 0; n < bytes.n; n++)
        assert_int_not_equal(lineage_decode(slice_of(bytes.p, n), &read), RC_OK);
    assert_int_equal(lineage_decode(buf_slice(&bytes), &read), RC_OK);
    lineage_encode(&read, &again);
    assert_true(slice_eq(buf_slice(&again), buf_slice(&bytes)));
    assert_int_equal(read.seen.index, 6);
    buf_fini(&bytes);
    buf_fini(&again);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_that_lags_or_has_a_stale_mark_fits),
        cmocka_unit_test(another_origin_or_first_mark_is_another_history),
        cmocka_unit_test(a_term_with_two_leaders_is_found_before_it_is_applied),
        cmocka_unit_test(a_skipped_term_is_found_without_the_log),
        cmocka_unit_test(an_upgraded_cluster_is_known_by_its_raise),
        cmocka_unit_test(the_first_mark_outlasts_all_later_ones),
        cmocka_unit_test(a_report_is_read_whole_or_not_at_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
