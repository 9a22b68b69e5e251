/* Ages are right although the writer's clock differs from the member's, and no report that passes
 * the check makes them overflow. */
#include "wire/backup_report.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define WRITER_MS 5000000
#define MEMBER_MS 900000000

static struct pb_backup_report fresh(void)
{
    return (struct pb_backup_report){.target = SLICE_LIT("s3://b"),
                                     .sent_ms = WRITER_MS,
                                     .started_ms = 1000,
                                     .every_ms = 10000,
                                     .base_every_ms = 86400000,
                                     .confirmed_ms = WRITER_MS - 4000,
                                     .received_ms = MEMBER_MS};
}

static void test_an_age_adds_both_clocks_spans(void **state)
{
    (void)state;
    const struct pb_backup_report r = fresh();
    assert_int_equal(backup_report_since_ms(&r, r.confirmed_ms, MEMBER_MS + 3000), 7000);
    assert_int_equal(backup_report_since_ms(&r, r.confirmed_ms, MEMBER_MS - 3000), 4000);
    assert_int_equal(backup_report_since_ms(&r, WRITER_MS + 1, MEMBER_MS), 0);
    assert_true(backup_report_since_ms(&r, 0, MEMBER_MS) == -1);
    assert_true(backup_report_since_ms(&r, 1, INT64_MAX) > 0);
    assert_int_equal(backup_report_silence_ms(&r, INT64_MIN), 0);
}

static void test_a_silent_or_stopped_writer_is_down(void **state)
{
    (void)state;
    struct pb_backup_report r = fresh();
    assert_false(backup_report_writer_is_down(&r, MEMBER_MS + 60000));
    assert_true(backup_report_writer_is_down(&r, MEMBER_MS + 60001));
    r.stopped = true;
    assert_true(backup_report_writer_is_down(&r, MEMBER_MS));
    r.every_ms = 0;
    assert_false(backup_report_writer_is_down(&r, MEMBER_MS + 60001));
}

static void test_staleness_follows_the_schedule(void **state)
{
    (void)state;
    struct pb_backup_report r = fresh();
    assert_false(backup_report_is_stale(&r, MEMBER_MS + 306000));
    assert_true(backup_report_is_stale(&r, MEMBER_MS + 306001));
    r.every_ms = 0;
    assert_false(backup_report_is_stale(&r, MEMBER_MS + 24 * 3600000));
    assert_true(backup_report_is_stale(&r, MEMBER_MS + 25 * 3600000));
    r = fresh();
    r.confirmed_ms = 0;
    assert_true(backup_report_is_stale(&r, MEMBER_MS));
    r.started_ms = WRITER_MS;
    assert_false(backup_report_is_stale(&r, MEMBER_MS));
}

static void test_each_limit_is_checked(void **state)
{
    static const uint8_t text[BACKUP_REPORT_TEXT_MAX + 1];
    (void)state;
    struct pb_backup_report r = fresh();
    assert_non_null(backup_report_check(NULL));
    r.error = slice_of(text, BACKUP_REPORT_TEXT_MAX);
    r.gaps_n = BACKUP_REPORT_GAPS_MAX;
    r.drill_ms = BACKUP_REPORT_NUMBER_MAX;
    assert_null(backup_report_check(&r));
    struct pb_backup_report bad[] = {r, r, r, r, r, r};
    bad[0].error.n++;
    bad[1].gaps_n++;
    bad[2].drill_ms++;
    bad[3].sent_ms = -1;
    bad[4].newest_revision = -1;
    bad[5].target.n = 0;
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_non_null(backup_report_check(&bad[i]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_age_adds_both_clocks_spans),
        cmocka_unit_test(test_a_silent_or_stopped_writer_is_down),
        cmocka_unit_test(test_staleness_follows_the_schedule),
        cmocka_unit_test(test_each_limit_is_checked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
