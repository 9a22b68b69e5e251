/* Reports come back from JSON as they were, and of several it is said which member is the newest,
 * and whether those that have reported are a majority. */
#include "server/datadir/recover_reports.h"

#include "db/member/lineage.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static uint64_t five[] = {1, 2, 3, 4, 5};

static struct pb_recover_report report(uint64_t id, uint64_t term, uint64_t index, int64_t revision)
{
    return (struct pb_recover_report){.cluster_id = 0xc1,
                                      .member_id = id,
                                      .voters = five,
                                      .voters_n = 5,
                                      .last_term = term,
                                      .last_index = index,
                                      .revision = revision};
}

static void a_report_comes_back_as_it_was(void **state)
{
    (void)state;
    struct arena arena = {0};
    struct buf json = {0};
    struct err err = {0};
    struct pb_recover_report read;
    struct slice url = SLICE_LIT("http://10.0.0.1:2380");
    struct pb_member self = {.id = UINT64_MAX, .peer_urls = &url, .peer_urls_n = 1};
    struct pb_recover_report r = report(UINT64_MAX, 7, 1000, 900);
    r.members = &self;
    r.members_n = 1;
    r.name = SLICE_LIT("a \"name\"");
    recover_reports_write(&r, &json);
    assert_int_equal(recover_reports_read(buf_slice(&json), &arena, &read, &err), RC_OK);
    assert_true(read.member_id == UINT64_MAX && read.last_index == 1000 && read.revision == 900);
    assert_int_equal(read.voters_n, 5);
    assert_true(slice_eq(read.name, r.name));
    assert_true(slice_eq(read.members[0].peer_urls[0], url));
    buf_fini(&json);
    arena_fini(&arena);
}

static void what_is_no_report_is_refused(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "", "{}", "[]", "nothing", "{\"member_id\":\"x\"}", "{\"member_id\":\"1\""};
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        struct arena arena = {0};
        struct err err = {0};
        struct pb_recover_report r;
        assert_int_equal(recover_reports_read(slice_str(texts[i]), &arena, &r, &err), RC_INVALID);
        assert_non_null(strstr(err.text, "is not a report from `moat recover report -w json`"));
        arena_fini(&arena);
    }
}

/* A later term counts for more than more entries, as in an election. */
static void the_newest_would_win_an_election(void **state)
{
    (void)state;
    struct arena arena = {0};
    struct pb_recover_comparison c;
    const struct pb_recover_report v[] = {report(4, 6, 2000, 1900), report(2, 7, 900, 800),
                                          report(1, 7, 890, 795)};
    assert_int_equal(recover_reports_compare(v + 1, 2, &arena, &c, NULL), RC_OK);
    assert_int_equal(c.newest, 2);
    assert_true(c.voters == 5 && c.needed == 3 && c.reported == 2 && !c.majority);
    assert_int_equal(c.missing_n, 3);
    assert_true(c.missing[0] == 3 && c.missing[1] == 4 && c.missing[2] == 5);
    assert_int_equal(c.lacks_n, 1);
    assert_true(c.lacks[0].member_id == 1 && c.lacks[0].entries == 10 && c.lacks[0].revisions == 5);
    assert_int_equal(recover_reports_compare(v, 3, &arena, &c, NULL), RC_OK);
    assert_int_equal(c.newest, 2);
    assert_true(c.majority);
    arena_fini(&arena);
}

static void a_member_that_lost_data_is_no_voter_but_may_be_the_newest(void **state)
{
    (void)state;
    struct arena arena = {0};
    struct buf lost = {0};
    struct pb_recover_comparison c;
    struct pb_recover_report v[] = {report(1, 7, 190, 180), report(2, 7, 50, 40),
                                    report(3, 7, 190, 180)};
    lineage_encode(&(struct lineage){.lost = true, .runs.first = 1}, &lost);
    v[0].lineage = buf_slice(&lost);
    assert_int_equal(recover_reports_compare(v, 2, &arena, &c, NULL), RC_OK);
    assert_true(c.newest == 1 && c.reported == 1);
    assert_int_equal(recover_reports_compare(v, 3, &arena, &c, NULL), RC_OK);
    assert_true(c.newest == 3 && c.reported == 2 && !c.majority);
    buf_fini(&lost);
    arena_fini(&arena);
}

/* Who was cut off first knows the least of it; who has applied nothing, nothing at all. */
static void the_last_to_hear_of_a_majority_tells_since_when_it_is_missing(void **state)
{
    (void)state;
    struct arena arena = {0};
    struct pb_recover_comparison c;
    struct pb_recover_report v[] = {report(1, 7, 9, 8), report(2, 8, 10, 9), report(3, 8, 1, 1)};
    assert_int_equal(recover_reports_compare(v, 3, &arena, &c, NULL), RC_OK);
    assert_int_equal(c.agreed_at.n, 0);
    v[0].applied_at = SLICE_LIT("2026-10-09T08:07:06Z");
    v[1].applied_at = SLICE_LIT("2026-09-30T23:59:59Z");
    assert_int_equal(recover_reports_compare(v, 3, &arena, &c, NULL), RC_OK);
    assert_true(slice_eq(c.agreed_at, v[0].applied_at));
    arena_fini(&arena);
}

/* One that does not vote may be the newest, and is not counted. */
static void only_voters_make_a_majority(void **state)
{
    (void)state;
    struct arena arena = {0};
    struct pb_recover_comparison c;
    const struct pb_recover_report v[] = {report(1, 7, 10, 9), report(2, 7, 10, 9),
                                          report(77, 7, 11, 9)};
    assert_int_equal(recover_reports_compare(v, 3, &arena, &c, NULL), RC_OK);
    assert_int_equal(c.newest, 77);
    assert_true(c.reported == 2 && !c.majority);
    arena_fini(&arena);
}

static void a_quorum_that_would_discard_writes_is_no_majority(void **state)
{
    (void)state;
    struct arena arena = {0};
    struct buf lost = {0};
    struct pb_recover_comparison c;
    struct pb_recover_report v[] = {report(1, 7, 10, 9), report(2, 7, 10, 9), report(3, 7, 10, 9),
                                    report(77, 7, 11, 9)};
    v[3].applied_index = 10; /* a standby, with an entry that may never have been committed */
    assert_int_equal(recover_reports_compare(v, 4, &arena, &c, NULL), RC_OK);
    assert_true(c.newest == 77 && c.majority);
    v[3].applied_index = 11;
    assert_int_equal(recover_reports_compare(v, 4, &arena, &c, NULL), RC_OK);
    assert_true(c.newest == 77 && c.reported == 3 && !c.majority);
    v[3] = report(4, 7, 11, 9);
    lineage_encode(&(struct lineage){.lost = true, .runs.first = 1}, &lost);
    v[3].lineage = buf_slice(&lost);
    assert_int_equal(recover_reports_compare(v, 4, &arena, &c, NULL), RC_OK);
    assert_true(c.newest == 4 && c.reported == 3 && !c.majority);
    buf_fini(&lost);
    arena_fini(&arena);
}

static void what_cannot_be_compared_is_refused(void **state)
{
    (void)state;
    struct arena arena = {0};
    struct pb_recover_comparison c;
    struct err err = {0};
    struct pb_recover_report v[] = {report(1, 7, 10, 9), report(1, 7, 11, 9)};
    assert_int_equal(recover_reports_compare(v, 2, &arena, &c, &err), RC_EXISTS);
    assert_non_null(strstr(err.text, "two reports from member 1"));
    err = (struct err){0};
    v[1].member_id = 2;
    v[1].cluster_id = 0xdd;
    assert_int_equal(recover_reports_compare(v, 2, &arena, &c, &err), RC_FOREIGN);
    assert_non_null(strstr(err.text, "belongs to cluster c1, but member 2 belongs to cluster dd"));
    arena_fini(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_report_comes_back_as_it_was),
        cmocka_unit_test(what_is_no_report_is_refused),
        cmocka_unit_test(the_newest_would_win_an_election),
        cmocka_unit_test(a_member_that_lost_data_is_no_voter_but_may_be_the_newest),
        cmocka_unit_test(the_last_to_hear_of_a_majority_tells_since_when_it_is_missing),
        cmocka_unit_test(only_voters_make_a_majority),
        cmocka_unit_test(a_quorum_that_would_discard_writes_is_no_majority),
        cmocka_unit_test(what_cannot_be_compared_is_refused),
    };
    return cmocka_run_group_tests_name("app/reports", tests, NULL, NULL);
}
