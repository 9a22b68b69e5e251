/* What a catalog says about a backup: its ranges, gaps, age and drill. */
#include "bucket.h"

#include "backup/catalog/verify.h"

#include <inttypes.h>

#define NO_LIMIT ((struct backup_budget){UINT64_MAX, UINT64_MAX})

/* `expected` has each timeline's ranges, the current one first, and then the gaps. */
static void expect(struct backup_catalog *c, const char *expected, int64_t complete_ms)
{
    AUTO(backup_summary_fini) struct backup_summary s = {0};
    AUTO(buf_fini) struct buf got = {0};
    assert_int_equal(backup_summarize(c, &s, NULL), RC_OK);
    for (const struct backup_timeline_summary *t = s.timelines; t < s.timelines + s.timelines_n;
         t++) {
        for (size_t k = 0; k < t->ranges_n; k++)
            buf_printf(&got, "%" PRId64 "-%" PRId64 " ", t->ranges[k].first, t->ranges[k].last);
        buf_append_str(&got, "|");
    }
    for (size_t i = 0; i < s.gaps_n; i++)
        buf_printf(&got, " %s %" PRId64 "-%" PRId64, backup_cause_word(s.gaps[i].cause),
                   s.gaps[i].first, s.gaps[i].last);
    buf_append_u8(&got, 0);
    assert_string_equal((char *)got.p, expected);
    assert_int_equal(s.complete_ms, complete_ms);
}

static void a_base_and_overlapping_logs_make_one_range(void **state)
{
    struct bucket *b = *state;
    bucket_write(b, "README", SLICE_LIT("not ours"));
    expect(bucket_list(b), "", 0);
    bucket_base(b, 10, 0);
    expect(bucket_list(b), "1-10 |", BUCKET_AT(10));
    bucket_log(b, 11, 20);
    bucket_log(b, 15, 18);
    bucket_log(b, 19, 30);
    bucket_add(b, BACKUP_MARK, 30, BUCKET_AT(99));
    bucket_add(b, BACKUP_META, 35, BUCKET_AT(100));
    expect(bucket_list(b), "1-30 |", BUCKET_AT(99));
    assert_true(b->catalog->foreign == 1 && b->catalog->problems_n == 0);
}

static void a_base_is_useless_until_the_logs_reach_its_compaction(void **state)
{
    struct bucket *b = *state;
    bucket_base(b, 10, 15);
    bucket_log(b, 11, 12);
    expect(bucket_list(b), "|", 0);
    bucket_log(b, 13, 20);
    expect(bucket_list(b), "15-20 |", BUCKET_AT(20));
}

static void a_missing_log_is_a_gap_and_stops_the_age(void **state)
{
    struct bucket *b = *state;
    bucket_base(b, 10, 5);
    bucket_log(b, 11, 20);
    bucket_add(b, BACKUP_MARK, 30, BUCKET_AT(31));
    expect(bucket_list(b), "5-20 | damaged 21-30", BUCKET_AT(20));
    bucket_log(b, 31, 40);
    bucket_base(b, 40, 35);
    expect(bucket_list(b), "5-20 35-40 | damaged 21-34", BUCKET_AT(40));
    bucket_base(b, 41, 21);
    expect(bucket_list(b), "5-41 |", BUCKET_AT(41));
}

static void compaction_leaves_a_gap_between_timelines_but_a_restore_does_not(void **state)
{
    struct bucket *b = *state;
    bucket_base(b, 10, 0);
    bucket_timeline(b, 2, BACKUP_CAUSE_COMPACTED);
    bucket_log(b, 21, 22); /* this writer was killed during its first base */
    expect(bucket_list(b), "|1-10 |", BUCKET_AT(10));
    bucket_timeline(b, 3, BACKUP_CAUSE_COMPACTED);
    bucket_base(b, 30, 25);
    bucket_timeline(b, 4, BACKUP_CAUSE_DIVERGED);
    bucket_base(b, 1000, 1000);
    expect(bucket_list(b), "1000-1000 |25-30 ||1-10 | compacted 11-24", BUCKET_AT(1000));
}

static void the_most_recently_active_timeline_is_current(void **state)
{
    struct bucket *b = *state;
    bucket_base(b, 10, 0);
    bucket_log(b, 11, 50);
    bucket_timeline(b, 2, BACKUP_CAUSE_FIRST);
    bucket_base(b, 12, 0);
    expect(bucket_list(b), "1-50 |1-12 |", BUCKET_AT(50));
}

static void forged_objects_make_nothing_look_better(void **state)
{
    AUTO(backup_summary_fini) struct backup_summary s = {0};
    struct bucket *b = *state;
    bucket_base(b, 10, 0);
    bucket_log(b, 11, 20);
    bucket_add(b, BACKUP_DRILL, 0, BUCKET_AT(20));
    b->signer = &b->forger;
    for (int64_t revision = 21; revision <= 60; revision++)
        bucket_log(b, revision, revision);
    bucket_add(b, BACKUP_MARK, 20, BUCKET_AT(70));
    bucket_add(b, BACKUP_DRILL, 0, BUCKET_AT(70));
    bucket_base(b, 80, 0);
    bucket_timeline(b, 2, BACKUP_CAUSE_DIVERGED);
    bucket_base(b, 90, 0);
    expect(bucket_list(b), "1-20 |", BUCKET_AT(20));
    assert_int_equal(b->catalog->problems_n, 44);
    assert_int_equal(backup_summarize(b->catalog, &s, NULL), RC_OK);
    assert_int_equal(s.drill.name.time_ms, BUCKET_AT(20));
}

static void a_missing_or_truncated_part_is_noticed_without_reading_it(void **state)
{
    struct bucket *b = *state;
    struct backup_name first = bucket_base(b, 10, 10);
    struct backup_name second = bucket_base(b, 20, 20);
    bucket_base(b, 30, 30);
    bucket_damage(b, backup_name_of_part(&first, 1), BUCKET_DELETE);
    bucket_damage(b, backup_name_of_part(&second, 0), BUCKET_TRUNCATE);
    expect(bucket_list(b), "30-30 |", BUCKET_AT(30));
    assert_non_null(strstr(b->catalog->problems[0], ".000001 is missing"));
    assert_non_null(strstr(b->catalog->problems[1], ".000000 is truncated"));
}

static void verification_spends_its_budget_on_the_newest_objects(void **state)
{
    struct bucket *b = *state;
    struct backup_name base = bucket_base(b, 10, 0);
    uint64_t unread = 0;
    bucket_damage(b, bucket_log(b, 11, 20), BUCKET_ALTER);
    bucket_log(b, 21, 30);
    bucket_log(b, 31, 40);
    struct backup_catalog *c = bucket_list(b);
    assert_int_equal(backup_verify_newest(c, (struct backup_budget){2, 9999}, &unread, NULL),
                     RC_OK);
    assert_true(unread == 1 + BUCKET_PARTS && c->problems_n == 0);
    assert_int_equal(backup_verify_newest(c, NO_LIMIT, &unread, NULL), RC_OK);
    assert_true(unread == 0 && c->problems_n == 1);
    expect(c, "1-10 | damaged 11-40", BUCKET_AT(10));

    bucket_damage(b, backup_name_of_part(&base, 1), BUCKET_ALTER);
    assert_int_equal(backup_verify_newest(bucket_list(b), NO_LIMIT, &unread, NULL), RC_OK);
    expect(b->catalog, "|", 0);
}

static void objects_that_are_deleted_after_the_listing_are_not_damage(void **state)
{
    struct bucket *b = *state;
    struct backup_name old = bucket_base(b, 10, 0);
    bucket_base(b, 20, 20);
    struct backup_name mark = bucket_add(b, BACKUP_MARK, 20, BUCKET_AT(80));
    struct backup_catalog *c = bucket_list(b);
    bucket_damage(b, old, BUCKET_DELETE);
    bucket_damage(b, mark, BUCKET_DELETE);
    expect(c, "20-20 |", BUCKET_AT(80));
    assert_true(c->problems_n == 0 && c->vanished == 1);
}

static void a_failure_of_the_store_is_not_damage(void **state)
{
    struct bucket *b = *state;
    struct backup_summary s;
    bucket_base(b, 10, 0);
    struct backup_catalog *c = bucket_list(b);
    backup_store_cancel(b->store);
    assert_int_equal(backup_summarize(c, &s, NULL), RC_CANCELED);
    assert_true(c->problems_n == 0 && c->vanished == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BUCKET_TEST(a_base_and_overlapping_logs_make_one_range),
        BUCKET_TEST(a_base_is_useless_until_the_logs_reach_its_compaction),
        BUCKET_TEST(a_missing_log_is_a_gap_and_stops_the_age),
        BUCKET_TEST(compaction_leaves_a_gap_between_timelines_but_a_restore_does_not),
        BUCKET_TEST(the_most_recently_active_timeline_is_current),
        BUCKET_TEST(forged_objects_make_nothing_look_better),
        BUCKET_TEST(a_missing_or_truncated_part_is_noticed_without_reading_it),
        BUCKET_TEST(verification_spends_its_budget_on_the_newest_objects),
        BUCKET_TEST(objects_that_are_deleted_after_the_listing_are_not_damage),
        BUCKET_TEST(a_failure_of_the_store_is_not_damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
