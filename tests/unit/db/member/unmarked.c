/* Another member's applied mark contradicts this log only where the log is known to have none. */
#include "db/member/unmarked.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Entries 5 to `last` in term 2, of which the state has applied all up to 20. */
static struct unmarked load(uint64_t last, uint64_t marked, uint64_t applied_term)
{
    struct unmarked u = {.applied = 20, .applied_term = applied_term};
    for (uint64_t i = 5; i <= last; i++) {
        struct slice body = i == marked ? SLICE_LIT("12345678") : SLICE_LIT("");
        unmarked_load(&u, &(struct wal_entry){i, 2, WAL_BARRIER, body});
    }
    return u;
}

static bool contradicts(struct unmarked u, uint64_t mark_index, uint64_t applied)
{
    const struct lineage other = {.applied = applied,
                                  .history = {HISTORY_FOUNDED, 1, {{mark_index, 2, 0xa, 1}}}};
    return unmarked_contradicts(&u, &other);
}

static void only_applied_entries_that_the_log_has_count(void **state)
{
    (void)state;
    for (uint64_t i = 1; i < 25; i++)
        assert_int_equal(contradicts(load(20, 0, 2), i, 30), i >= 5 && i <= 20);
    assert_false(contradicts(load(20, 0, 2), 10, 9));
}

/* A member of moat 0.2 stores the marks of newer leaders in its log. */
static void a_mark_in_the_log_is_no_contradiction(void **state)
{
    (void)state;
    for (uint64_t i = 1; i < 25; i++) {
        assert_int_equal(contradicts(load(20, 10, 2), i, 30), i > 10 && i <= 20);
        assert_false(contradicts(load(20, 20, 2), i, 30));
    }
}

/* After a state was installed, the log may still have entries that were never committed. */
static void a_log_without_the_last_applied_entry_proves_nothing(void **state)
{
    (void)state;
    assert_false(contradicts(load(19, 0, 2), 10, 30));
    assert_false(contradicts(load(20, 0, 3), 10, 30));
    assert_false(contradicts((struct unmarked){0}, 10, 30));
}

static void the_log_is_read_only_if_the_last_term_has_no_recorded_mark(void **state)
{
    (void)state;
    const struct history h = {HISTORY_FOUNDED, 1, {{3, 2, 0xa, 1}}};
    assert_false(unmarked_is_possible(&h, 2));
    assert_true(unmarked_is_possible(&h, 3));
    assert_true(unmarked_is_possible(&(struct history){0}, 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_applied_entries_that_the_log_has_count),
        cmocka_unit_test(a_mark_in_the_log_is_no_contradiction),
        cmocka_unit_test(a_log_without_the_last_applied_entry_proves_nothing),
        cmocka_unit_test(the_log_is_read_only_if_the_last_term_has_no_recorded_mark),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
