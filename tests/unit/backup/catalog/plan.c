/* The choice of a target, and of the objects that restore it. */
#include "bucket.h"

#define PLAN        AUTO(backup_plan_fini) struct backup_plan
#define REVISION(n) ((struct backup_request){.revision = (n)})
#define TIME(time)  ((struct backup_request){.time_ms = (time)})

static struct backup_plan restore(struct bucket *b, struct backup_request request)
{
    struct backup_plan p = {0};
    struct err err = {0};
    if (bucket_restore(b, request, &p, &err) != RC_OK)
        fail_msg("%s", err.text);
    return p;
}

static void expect_plan(struct bucket *b, struct backup_request request, int64_t revision,
                        int64_t base, size_t logs_n)
{
    PLAN p = restore(b, request);
    assert_int_equal(p.target.revision, revision);
    assert_int_equal(p.base->last, base);
    assert_int_equal(p.logs_n, logs_n);
}

static void expect_refusal(struct bucket *b, struct backup_request request, const char *cause,
                           const char *offer)
{
    PLAN p = {0};
    struct err err = {0};
    assert_int_equal(bucket_restore(b, request, &p, &err), RC_NOT_FOUND);
    if (!strstr(err.text, cause) || !strstr(err.text, offer))
        fail_msg("expected \"%s\" and \"%s\" in: %s", cause, offer, err.text);
}

static void the_closest_earlier_base_and_the_fewest_logs_are_used(void **state)
{
    struct bucket *b = *state;
    bucket_list(b);
    expect_refusal(b, REVISION(0), "is empty", "moat backup run");
    bucket_base(b, 10, 3);
    bucket_log(b, 11, 15);
    bucket_log(b, 11, 20);
    bucket_log(b, 16, 30);
    bucket_base(b, 25, 0);
    bucket_list(b);
    expect_plan(b, REVISION(0), 30, 25, 1);
    expect_plan(b, REVISION(20), 20, 10, 1);
    expect_plan(b, REVISION(24), 24, 10, 2);
    expect_plan(b, REVISION(3), 3, 10, 0);
    expect_plan(b, REVISION(2), 2, 25, 0);
    expect_refusal(b, REVISION(31), "does not have revision 31", "revisions 1 to 30");
}

static void damaged_objects_are_bypassed_if_others_cover_them(void **state)
{
    struct bucket *b = *state;
    bucket_base(b, 10, 10);
    bucket_damage(b, bucket_log(b, 11, 30), BUCKET_ALTER);
    bucket_log(b, 11, 20);
    bucket_log(b, 21, 30);
    struct backup_name base = bucket_base(b, 25, 25);
    bucket_damage(b, backup_name_of_part(&base, 0), BUCKET_ALTER);
    bucket_list(b);
    expect_plan(b, REVISION(0), 30, 10, 2);
    assert_int_equal(b->catalog->problems_n, 2);
}

static void the_offered_revision_is_verified(void **state)
{
    struct bucket *b = *state;
    struct backup_name base = bucket_base(b, 10, 10);
    bucket_log(b, 11, 15);
    struct backup_name altered = bucket_log(b, 16, 18);
    bucket_log(b, 19, 20);
    bucket_log(b, 31, 40);
    bucket_list(b);
    expect_refusal(b, REVISION(0), "revisions 21 to 30 is missing", "can be restored is 20");
    bucket_damage(b, altered, BUCKET_ALTER);
    bucket_list(b);
    expect_refusal(b, REVISION(0), "cannot restore revision 40", "can be restored is 15");
    expect_refusal(b, REVISION(17), "was altered", "can be restored is 15");
    bucket_damage(b, backup_name_of_part(&base, 1), BUCKET_ALTER);
    bucket_list(b);
    expect_refusal(b, REVISION(12), ".000001 was altered", "no revision can be restored");
}

static void a_damaged_last_log_is_named_as_the_cause(void **state)
{
    struct bucket *b = *state;
    bucket_base(b, 10, 10);
    bucket_log(b, 11, 20);
    struct backup_name last = bucket_log(b, 21, 30);
    bucket_damage(b, last, BUCKET_ALTER);
    bucket_list(b);
    expect_refusal(b, REVISION(25), "was altered", "can be restored is 20");
    bucket_damage(b, last, BUCKET_TRUNCATE);
    bucket_list(b);
    expect_refusal(b, REVISION(30), "is truncated", "can be restored is 20");
    expect_plan(b, REVISION(20), 20, 10, 1);
}

static void a_time_selects_the_last_revision_that_had_arrived(void **state)
{
    struct bucket *b = *state;
    bucket_base(b, 10, 0);
    bucket_log(b, 11, 20);
    bucket_log(b, 21, 30);
    bucket_list(b);
    for (int64_t revision = 10; revision <= 30; revision++) {
        PLAN exact = restore(b, TIME(BUCKET_AT(revision)));
        PLAN later = restore(b, TIME(BUCKET_AT(revision + 1) - 1));
        assert_true(exact.target.revision == revision && later.target.revision == revision);
        assert_true(!exact.target.behind && later.target.behind == (revision == 30));
    }
    expect_refusal(b, TIME(BUCKET_AT(10) - 1), "does not go back to", "2027-01-15T08:00:10Z");
}

static void a_time_is_uncertain_while_the_writer_was_down_and_unknown_in_a_gap(void **state)
{
    struct bucket *b = *state;
    bucket_base(b, 10, 0);
    b->delay_ms = 60000;
    bucket_log(b, 11, 20);
    bucket_log(b, 31, 40);
    bucket_list(b);
    PLAN p = restore(b, TIME(BUCKET_AT(15)));
    assert_true(p.target.revision == 10 && p.target.behind);
    expect_refusal(b, TIME(BUCKET_AT(85)), "cannot tell", "can be restored is 20");
}

static void another_timeline_never_stands_in_for_a_damaged_one(void **state)
{
    struct bucket *b = *state;
    bucket_base(b, 50, 0);
    bucket_timeline(b, 2, BACKUP_CAUSE_DIVERGED);
    b->delay_ms = 100000;
    bucket_base(b, 20, 15);
    bucket_log(b, 31, 40);
    bucket_list(b);
    PLAN p = restore(b, REVISION(18));
    assert_true(p.base->last == 20 && p.target.others_n == 1);
    assert_string_equal(p.target.others, b->origin.timeline);
    expect_plan(b, REVISION(14), 14, 50, 0);
    expect_plan(b, REVISION(45), 45, 50, 0);
    expect_plan(b, TIME(BUCKET_AT(100)), 50, 50, 0);
    expect_refusal(b, REVISION(25), "is missing", "20 of timeline");
    expect_plan(b, (struct backup_request){b->origin.timeline, 25, 0}, 25, 50, 0);
    expect_refusal(b, (struct backup_request){"x", 0, 0}, "no timeline \"x\"", b->timeline);
}

static void a_meta_object_is_used_if_it_is_closer_than_the_base(void **state)
{
    struct bucket *b = *state;
    bucket_base(b, 10, 10);
    bucket_log(b, 11, 30);
    bucket_add(b, BACKUP_META, 15, BUCKET_AT(15));
    bucket_add(b, BACKUP_META, 15, BUCKET_AT(15) + 500);
    bucket_base(b, 20, 20);
    bucket_list(b);
    PLAN before = restore(b, REVISION(14));
    PLAN after = restore(b, REVISION(15));
    PLAN between = restore(b, TIME(BUCKET_AT(15) + 499));
    PLAN superseded = restore(b, REVISION(25));
    assert_true(!before.meta && !superseded.meta);
    assert_int_equal(after.meta->time_ms, BUCKET_AT(15) + 500);
    assert_int_equal(between.meta->time_ms, BUCKET_AT(15));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BUCKET_TEST(the_closest_earlier_base_and_the_fewest_logs_are_used),
        BUCKET_TEST(damaged_objects_are_bypassed_if_others_cover_them),
        BUCKET_TEST(the_offered_revision_is_verified),
        BUCKET_TEST(a_damaged_last_log_is_named_as_the_cause),
        BUCKET_TEST(a_time_selects_the_last_revision_that_had_arrived),
        BUCKET_TEST(a_time_is_uncertain_while_the_writer_was_down_and_unknown_in_a_gap),
        BUCKET_TEST(another_timeline_never_stands_in_for_a_damaged_one),
        BUCKET_TEST(a_meta_object_is_used_if_it_is_closer_than_the_base),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
