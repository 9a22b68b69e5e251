/* Members that have applied the same entries and differ all the same are found, and named. */
#include "db/member/corrupt_check.h"

#include "core/base/crc32c.h"
#include "core/base/wr.h"
#include "db/mvcc/hash.h"
#include "db/state/alarm.h"
#include "db/v2store/store.h"

#include "group.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define EVERY_NS (10ull * NS_PER_S)

static struct group group;

static void compare_again(struct group *g, size_t i, void (*on_differs)(void *, const char *))
{
    struct member *m = g->m[i].node.member;
    corrupt_check_free(m->corrupt_check);
    m->corrupt_check = corrupt_check_new(m, on_differs);
}

/* Members with some keys, which compare themselves. */
static struct group *opened(void)
{
    struct group *g = &group;
    struct asker a;
    group_open(g);
    group_lead(g, 0);
    for (int i = 0; i < 10; i++) {
        assert_true(lab_put(&g->m[0], &a, "some key", 100));
        group_run(g);
    }
    for (size_t i = 0; i < GROUP_N; i++) {
        g->m[i].node.member->opt.compare_ns = EVERY_NS;
        compare_again(g, i, NULL);
    }
    group_pass_ms(g, 1000); /* all is stored */
    return g;
}

static bool keep_last(void *arg, struct slice key, struct slice value)
{
    struct buf *kept = arg;
    kept[0].n = kept[1].n = 0;
    buf_append_slice(&kept[0], key);
    buf_append_slice(&kept[1], value);
    return true;
}

/* Another value in the last revision, with a checksum that is right. */
static void falsify(struct lab *l)
{
    struct buf row[2] = {0};
    assert_int_equal(storage_scan(l->storage, TABLE_KEY, (struct slice){0}, keep_last, row), RC_OK);
    struct slice body = {row[1].p, row[1].n - 4};
    assert_true(body.n > 100);
    row[1].p[body.n - 50] ^= 1;
    store_u32(row[1].p + body.n, crc32c(0, body));
    const struct storage_op op = {.table = TABLE_KEY,
                                  .change = STORAGE_PUT,
                                  .key = buf_slice(&row[0]),
                                  .value = buf_slice(&row[1])};
    assert_int_equal(storage_commit(l->storage, &op, 1), RC_OK);
    storage_refresh(l->storage);
    buf_fini(&row[0]);
    buf_fini(&row[1]);
}

/* The alarm is raised for this member, and for no other; GROUP_N: there is none. */
static void expect_accused(struct group *g, size_t i)
{
    for (size_t k = 0; k < GROUP_N; k++) {
        const struct alarms *alarms = state_alarms(g->m[k].node.state);
        assert_int_equal(alarms->n, i < GROUP_N);
        if (i == GROUP_N)
            continue;
        assert_int_equal(alarms->v[0].alarm, PB_ALARM_TYPE_CORRUPT);
        assert_int_equal(alarms->v[0].member_id, GROUP_FIRST + i);
    }
}

static void who_differs_is_named(void **state)
{
    (void)state;
    for (size_t odd = 0; odd < GROUP_N; odd++) { /* 0 leads */
        struct group *g = opened();
        group_pass_ms(g, 20000);
        expect_accused(g, GROUP_N);
        falsify(&g->m[odd]);
        group_pass_ms(g, 20000);
        expect_accused(g, odd);
        group_close(g);
    }
}

static void who_has_other_v2_nodes_is_named(void **state)
{
    (void)state;
    for (size_t odd = 0; odd <= GROUP_N; odd++) {
        struct group *g = opened();
        for (size_t i = 0; i < GROUP_N; i++) {
            const struct v2_request r = {.path = SLICE_LIT("/a"),
                                         .value = slice_str(i == odd ? "1" : "2")};
            v2_apply(state_v2(g->m[i].node.state), &r, &(struct v2_outcome){0}, NULL);
        }
        group_pass_ms(g, 20000);
        expect_accused(g, odd);
        group_close(g);
    }
}

static void without_a_majority_nobody_is_named(void **state)
{
    (void)state;
    struct group *g = opened();
    group_connect(g, 2, false);
    falsify(&g->m[1]);
    group_pass_ms(g, 20000);
    const struct alarms *alarms = state_alarms(g->m[0].node.state);
    assert_int_equal(alarms->n, 1);
    assert_int_equal(alarms->v[0].alarm, PB_ALARM_TYPE_CORRUPT);
    assert_int_equal(alarms->v[0].member_id, 0);
    group_close(g);
}

static void also_by_compactions(void **state)
{
    (void)state;
    struct group *g = opened();
    struct asker a;
    struct member_options *opt = &g->m[0].node.member->opt;
    opt->compare_ns = 0;
    opt->compare_compactions_ns = EVERY_NS;
    compare_again(g, 0, NULL);
    falsify(&g->m[2]);
    group_pass_ms(g, 20000);
    expect_accused(g, GROUP_N); /* nothing was compacted */
    const struct pb_compaction_request r = {.revision = kv_revision(state_kv(g->m[0].node.state))};
    assert_true(lab_ask(&g->m[0], &a, RAFT_REQUEST_COMPACTION, &wire_compaction_request, &r));
    group_pass_ms(g, 20000);
    expect_accused(g, 2);
    group_close(g);
}

/* The slow member is either the corrupt one, or the one that the leader needs for a quorum. */
static void a_member_that_is_still_compacting_is_asked_again(void **state)
{
    (void)state;
    for (size_t slow = 1; slow < GROUP_N; slow++) {
        struct group *g = opened();
        struct asker a;
        struct member_options *opt = &g->m[0].node.member->opt;
        opt->compare_ns = 0;
        opt->compare_compactions_ns = NS_PER_S;
        compare_again(g, 0, NULL);
        falsify(&g->m[2]);
        g->stalled[slow] = true;
        struct kv *kv = state_kv(g->m[slow].node.state);
        const struct pb_compaction_request r = {.revision = kv_revision(kv)};
        assert_true(lab_ask(&g->m[0], &a, RAFT_REQUEST_COMPACTION, &wire_compaction_request, &r));
        group_pass_ms(g, 2500);
        assert_int_equal(kv_hashed_compaction(kv), 0);
        g->stalled[slow] = false;
        group_pass_ms(g, 20000);
        expect_accused(g, 2);
        group_close(g);
    }
}

static char said[ERR_TEXT_MAX];

static void say(void *member, const char *sentence)
{
    (void)member;
    snprintf(said, sizeof(said), "%s", sentence);
}

/* --initial-corrupt-check */
static void a_member_judges_itself_at_its_start(void **state)
{
    (void)state;
    struct group *g = opened();
    g->m[0].node.member->opt.compare_ns = 0;
    compare_again(g, 0, NULL);
    g->m[1].node.member->opt.verify = true;
    compare_again(g, 1, say);
    assert_true(member_is_unproven(g->m[1].node.member));
    group_pass_ms(g, 10000);
    assert_string_equal(said, "");
    assert_false(member_is_unproven(g->m[1].node.member));
    falsify(&g->m[1]);
    compare_again(g, 1, say);
    group_connect(g, 1, false); /* its first question is lost */
    group_pass_ms(g, 2500);
    group_connect(g, 1, true);
    group_pass_ms(g, 10000);
    assert_non_null(strstr(said, "71 found data inconsistency with peers"));
    expect_accused(g, GROUP_N);
    group_close(g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_differs_is_named),
        cmocka_unit_test(who_has_other_v2_nodes_is_named),
        cmocka_unit_test(without_a_majority_nobody_is_named),
        cmocka_unit_test(also_by_compactions),
        cmocka_unit_test(a_member_that_is_still_compacting_is_asked_again),
        cmocka_unit_test(a_member_judges_itself_at_its_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
