/* Pruning: what it deletes, and a seeded test that it never deletes too much. */
#include "backup/prune/prune.h"

#include "../catalog/bucket.h"
#include "backup/catalog/verify.h"
#include "core/base/rng.h"

#include <inttypes.h>
#include <stdlib.h>

#define SEEDS       40 /* MOAT_SIM_SEEDS overrides this */
#define OBJECTS_MAX 512
#define TIMES       8 /* that each seed restores */

static enum rc count_down(void *arg, const char *name, uint64_t size)
{
    uint64_t *left = arg;
    (void)name;
    (void)size;
    return (*left)-- > 0 ? RC_OK : RC_CANCELED;
}

/* Prune with this cutoff, and stop after at most `limit` deletions. */
static uint64_t prune(struct bucket *b, int64_t cutoff_ms, int64_t now_ms, uint64_t limit)
{
    struct backup_prune_options opt = {now_ms, now_ms - cutoff_ms, false, count_down, &limit};
    struct backup_prune_result result;
    enum rc rc = backup_prune(bucket_list(b), &opt, &result, NULL);
    assert_true(rc == RC_OK || rc == RC_CANCELED);
    return result.objects;
}

static uint64_t prune_at(struct bucket *b, int64_t revision)
{
    return prune(b, BUCKET_AT(revision), BUCKET_AT(1000), UINT64_MAX);
}

static void the_newest_base_before_the_cutoff_and_the_last_drill_stay(void **state)
{
    struct bucket *b = *state;
    struct backup_name first = bucket_base(b, 10, 10);
    struct backup_name old_log = bucket_log(b, 11, 15);
    struct backup_name shared_log = bucket_log(b, 16, 25);
    struct backup_name second = bucket_base(b, 20, 20);
    struct backup_name old_drill = bucket_add(b, BACKUP_DRILL, 0, BUCKET_AT(21));
    struct backup_name last_drill = bucket_add(b, BACKUP_DRILL, 0, BUCKET_AT(22));
    struct backup_prune_options dry = {BUCKET_AT(20), 0, true, NULL, NULL};
    struct backup_prune_result result;
    assert_int_equal(prune_at(b, 19), 0);
    assert_int_equal(backup_prune(bucket_list(b), &dry, &result, NULL), RC_OK);
    assert_true(result.objects == 2 + BUCKET_PARTS && result.bases == 1 && bucket_has(b, first));
    assert_int_equal(prune_at(b, 1000), 3 + BUCKET_PARTS);
    assert_true(!bucket_has(b, first) && !bucket_has(b, old_log) && !bucket_has(b, old_drill));
    assert_true(bucket_has(b, second) && bucket_has(b, shared_log) && bucket_has(b, last_drill));
    assert_int_equal(prune_at(b, 1000), 0);
}

static void a_damaged_or_forged_base_replaces_nothing(void **state)
{
    struct bucket *b = *state;
    bucket_base(b, 10, 10);
    bucket_log(b, 11, 15);
    struct backup_name altered = bucket_base(b, 20, 20);
    bucket_damage(b, backup_name_of_part(&altered, 1), BUCKET_ALTER);
    b->signer = &b->forger;
    bucket_base(b, 30, 30);
    bucket_timeline(b, 2, BACKUP_CAUSE_DIVERGED);
    bucket_base(b, 40, 40);
    assert_int_equal(prune_at(b, 100), 0);
    assert_int_equal(b->catalog->problems_n, 3);
}

static void a_base_that_was_compacted_after_the_cutoff_replaces_nothing(void **state)
{
    struct bucket *b = *state;
    bucket_base(b, 10, 10);
    bucket_log(b, 11, 20);
    bucket_base(b, 20, 25); /* only the first base restores revisions 20 to 24 */
    bucket_log(b, 21, 25);
    assert_int_equal(prune_at(b, 24), 0);
    assert_int_equal(prune_at(b, 25), 1 + BUCKET_PARTS);
}

static void a_base_without_the_logs_up_to_its_compaction_replaces_nothing(void **state)
{
    struct bucket *b = *state;
    bucket_base(b, 10, 10);
    bucket_log(b, 11, 20);
    bucket_base(b, 20, 25);
    struct backup_name needed = bucket_log(b, 21, 25);
    bucket_log(b, 26, 30);
    bucket_damage(b, needed, BUCKET_ALTER);
    assert_int_equal(prune_at(b, 100), 0);
    bucket_damage(b, needed, BUCKET_DELETE);
    assert_int_equal(prune_at(b, 100), 0);
}

static void an_ended_timeline_goes_but_that_of_another_key_stays(void **state)
{
    struct bucket *b = *state;
    b->signer = &b->forger;
    struct backup_name foreign = bucket_base(b, 5, 0);
    b->signer = &b->keys;
    bucket_timeline(b, 2, BACKUP_CAUSE_FIRST);
    bucket_base(b, 10, 0);
    bucket_log(b, 11, 20);
    bucket_timeline(b, 3, BACKUP_CAUSE_COMPACTED);
    bucket_base(b, 50, 50);
    assert_int_equal(prune_at(b, 49), 0);
    assert_int_equal(prune_at(b, 50), 2 + BUCKET_PARTS);
    assert_true(bucket_has(b, foreign));
}

static void parts_without_a_manifest_go_when_their_upload_is_over(void **state)
{
    struct bucket *b = *state;
    int64_t tomorrow_ms = BUCKET_AT(100) + BACKUP_PRUNE_UPLOAD_MS;
    bucket_damage(b, bucket_base(b, 10, 0), BUCKET_DELETE);
    assert_int_equal(prune(b, 0, tomorrow_ms, UINT64_MAX), 0); /* they are all that there is */
    b->run = 1;
    bucket_damage(b, bucket_base(b, 20, 0), BUCKET_DELETE);
    bucket_base(b, 30, 0);
    bucket_damage(b, bucket_base(b, 40, 0), BUCKET_DELETE);
    assert_int_equal(prune_at(b, 0), BUCKET_PARTS);                       /* of revision 20 */
    assert_int_equal(prune(b, 0, tomorrow_ms, UINT64_MAX), BUCKET_PARTS); /* of revision 10 */
}

static void a_clock_that_is_far_ahead_shortens_the_period_by_a_day_at_most(void **state)
{
    struct bucket *b = *state;
    int64_t wrong_ms = BUCKET_AT(20) + 400 * BACKUP_PRUNE_IDLE_MS;
    bucket_base(b, 10, 10);
    bucket_base(b, 20, 20);
    assert_int_equal(prune(b, wrong_ms - BACKUP_PRUNE_IDLE_MS - 1, wrong_ms, UINT64_MAX), 0);
    assert_int_equal(prune(b, wrong_ms - BACKUP_PRUNE_IDLE_MS, wrong_ms, UINT64_MAX),
                     1 + BUCKET_PARTS);
}

static uint64_t missing_metas(struct bucket *b)
{
    struct backup_catalog *c = bucket_list(b);
    uint64_t unread = 0;
    assert_int_equal(
        backup_verify_newest(c, (struct backup_budget){UINT64_MAX, UINT64_MAX}, &unread, NULL),
        RC_OK);
    assert_int_equal(backup_verify_named_metas(c, NULL), RC_OK);
    return c->problems_n;
}

static void a_meta_object_is_needed_until_the_bases_before_it_are_pruned(void **state)
{
    struct bucket *b = *state;
    bucket_base(b, 10, 10);
    struct backup_name meta = bucket_add(b, BACKUP_META, 10, BUCKET_AT(10) + 500);
    bucket_log(b, 11, 15);
    bucket_log(b, 16, 25);
    bucket_base(b, 20, 20);
    assert_int_equal(missing_metas(b), 0);
    bucket_damage(b, meta, BUCKET_DELETE);
    assert_int_equal(missing_metas(b), 1);
    assert_int_equal(prune_at(b, 20), 2 + BUCKET_PARTS);
    assert_int_equal(missing_metas(b), 0);
}

/* ---- The property test. Its model of what is restorable does not use the catalog. ---- */

struct world {
    struct bucket *bucket;
    struct rng rng;
    uint64_t seed;
    bool hostile; /* objects get damaged and forged */
    struct object {
        struct backup_name name;
        int64_t compact_revision;
        bool intact;
    } objects[OBJECTS_MAX];
    size_t n;
    int64_t now_ms;
};

static bool one_in(struct world *w, uint64_t n)
{
    return rng_below(&w->rng, n) == 0;
}

static int64_t between(struct world *w, int64_t low, int64_t high)
{
    return (int64_t)rng_between(&w->rng, (uint64_t)low, (uint64_t)high);
}

static void record(struct world *w, struct backup_name name, int64_t compact_revision)
{
    struct bucket *b = w->bucket;
    bool forged = b->signer != &b->keys;
    bool damaged = w->hostile && one_in(w, name.kind == BACKUP_MANIFEST ? 4 : 15);
    bool in_part = name.kind == BACKUP_MANIFEST && !one_in(w, 3);
    if (damaged)
        bucket_damage(b, in_part ? backup_name_of_part(&name, (uint32_t)between(w, 0, 1)) : name,
                      (enum bucket_damage)between(w, BUCKET_DELETE, BUCKET_ALTER));
    assert_true(w->n < OBJECTS_MAX);
    w->objects[w->n++] = (struct object){name, compact_revision, !forged && !damaged};
    w->now_ms = name.time_ms > w->now_ms ? name.time_ms : w->now_ms;
    b->run++; /* no name repeats */
}

static void add_base(struct world *w, int64_t revision)
{
    int64_t compact = one_in(w, 5) ? 0 : between(w, revision > 8 ? revision - 8 : 1, revision + 2);
    record(w, bucket_base(w->bucket, revision, compact), compact);
}

static void add_timeline(struct world *w, int64_t revision)
{
    struct bucket *b = w->bucket;
    add_base(w, revision);
    for (int64_t steps = between(w, 0, 12); steps > 0; steps--) {
        int64_t last = revision + between(w, 1, 4);
        record(w, bucket_log(b, revision + 1, last), 0);
        if (one_in(w, 5)) /* a second writer */
            record(w, bucket_log(b, between(w, revision, last), last + between(w, 0, 2)), 0);
        if (one_in(w, 3))
            add_base(w, between(w, revision + 1, last));
        if (one_in(w, 4))
            record(w,
                   bucket_add(b, one_in(w, 2) ? BACKUP_MARK : BACKUP_META, last,
                              BUCKET_AT(last) + 500),
                   0);
        b->signer = &b->forger;
        if (w->hostile && one_in(w, 6))
            add_base(w, last + between(w, 0, 9));
        if (w->hostile && one_in(w, 6))
            record(w, bucket_log(b, revision + 1, last + between(w, 0, 30)), 0);
        b->signer = &b->keys;
        revision = last;
    }
}

static void populate(struct world *w)
{
    w->hostile = !one_in(w, 3);
    w->now_ms = BUCKET_AT(10);
    for (unsigned i = 1, n = (unsigned)between(w, 1, 3); i <= n; i++) {
        int64_t revision = between(w, 2, 60);
        /* Most timelines begin after the previous one, and some run beside it. */
        w->bucket->delay_ms = w->now_ms - BUCKET_AT(revision) + between(w, 0, 25000) - 9999;
        bucket_timeline(w->bucket, i, BACKUP_CAUSE_DIVERGED);
        add_timeline(w, revision);
    }
}

static bool usable(const struct world *w, const struct object *o, enum backup_kind kind,
                   const char *timeline)
{
    if (!o->intact || o->name.kind != kind || strcmp(o->name.timeline, timeline) != 0)
        return false;
    for (uint32_t i = 0; kind == BACKUP_MANIFEST && i < BUCKET_PARTS; i++)
        if (!bucket_has(w->bucket, backup_name_of_part(&o->name, i)))
            return false;
    return bucket_has(w->bucket, o->name);
}

static bool is_logged(const struct world *w, const char *timeline, int64_t revision)
{
    for (const struct object *o = w->objects; o < w->objects + w->n; o++)
        if (o->name.first <= revision && revision <= o->name.last &&
            usable(w, o, BACKUP_LOG, timeline))
            return true;
    return false;
}

static bool restorable(const struct world *w, const char *timeline, int64_t revision)
{
    int64_t from = revision;
    while (is_logged(w, timeline, from))
        from--;
    for (const struct object *o = w->objects; o < w->objects + w->n; o++)
        if (o->compact_revision <= revision && o->name.last >= from &&
            usable(w, o, BACKUP_MANIFEST, timeline))
            return true;
    return false;
}

/* What prune must preserve: the revisions that arrived after the cutoff, and what --time gives. */
struct promise {
    bool revisions[OBJECTS_MAX][2]; /* the first and the last revision of each object */
    struct outcome {
        char timeline[BACKUP_TIMELINE_MAX];
        int64_t revision; /* 0 if the restore fails */
    } times[TIMES];
};

static struct outcome restore_time(struct world *w, int64_t time_ms)
{
    AUTO(backup_plan_fini) struct backup_plan p = {0};
    struct outcome outcome = {0};
    struct backup_name lost;
    if (bucket_restore(w->bucket, (struct backup_request){.time_ms = time_ms}, &p, NULL) != RC_OK)
        return outcome;
    memcpy(outcome.timeline, p.target.timeline->id, sizeof(outcome.timeline));
    outcome.revision = p.target.revision;
    assert_true(restorable(w, outcome.timeline, outcome.revision));
    assert_int_equal(backup_plan_missing_meta(w->bucket->catalog, &p, &lost, NULL), RC_OK);
    assert_true(w->hostile || lost.last == 0);
    return outcome;
}

static void observe(struct world *w, int64_t cutoff_ms, struct promise *out)
{
    bucket_list(w->bucket);
    for (size_t i = 0; i < w->n; i++) {
        const struct backup_name *name = &w->objects[i].name;
        bool recent = w->objects[i].intact && name->time_ms >= cutoff_ms;
        /* Revisions arrive one second apart. */
        int64_t first = name->last - (name->time_ms - cutoff_ms) / 1000;
        first = first > name->first ? first : name->first;
        out->revisions[i][0] = recent && name->first && restorable(w, name->timeline, first);
        out->revisions[i][1] = recent && restorable(w, name->timeline, name->last);
    }
    for (int64_t i = 0; i < TIMES; i++)
        out->times[i] = restore_time(w, cutoff_ms + (w->now_ms - cutoff_ms) * i * i /
                                                        ((int64_t)(TIMES - 1) * (TIMES - 1)));
}

static void expect_kept(struct world *w, int64_t cutoff_ms, const struct promise *before)
{
    struct promise after = {0};
    observe(w, cutoff_ms, &after);
    if (memcmp(before->revisions, after.revisions, sizeof(after.revisions)) != 0)
        fail_msg("seed %" PRIu64 ": a revision within the period is lost", w->seed);
    for (size_t i = 0; i < TIMES; i++)
        if (before->times[i].revision &&
            (before->times[i].revision != after.times[i].revision ||
             strcmp(before->times[i].timeline, after.times[i].timeline) != 0))
            fail_msg("seed %" PRIu64 ": time %zu gave revision %" PRId64 " and now gives %" PRId64,
                     w->seed, i, before->times[i].revision, after.times[i].revision);
}

/* Returns the number of objects that prune deleted. */
static uint64_t run_seed(struct world *w)
{
    struct promise before = {0};
    rng_seed(&w->rng, w->seed);
    populate(w);
    int64_t cutoff_ms = between(w, BUCKET_AT(5), w->now_ms);
    int64_t now_ms = w->now_ms + (one_in(w, 2) ? BACKUP_PRUNE_UPLOAD_MS : 0);
    observe(w, cutoff_ms, &before);
    uint64_t deleted = prune(w->bucket, cutoff_ms, now_ms, rng_below(&w->rng, 10));
    expect_kept(w, cutoff_ms, &before);
    if (!w->hostile) /* an interrupted prune does not look like damage */
        assert_int_equal(missing_metas(w->bucket), 0);
    deleted += prune(w->bucket, cutoff_ms, now_ms, UINT64_MAX);
    expect_kept(w, cutoff_ms, &before);
    if (!w->hostile && prune(w->bucket, cutoff_ms, now_ms, UINT64_MAX) > 0)
        fail_msg("seed %" PRIu64 ": the finished prune left something to delete", w->seed);
    return deleted;
}

static void whatever_was_restorable_within_the_period_stays_restorable(void **state)
{
    const char *variable = getenv("MOAT_SIM_SEEDS");
    uint64_t seeds = variable ? strtoull(variable, NULL, 10) : SEEDS;
    uint64_t deleted = 0;
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct world w = {.bucket = *state, .seed = seed};
        deleted += run_seed(&w);
        assert_int_equal(bucket_tear_down(state), 0);
        assert_int_equal(bucket_set_up(state), 0);
    }
    assert_true(seeds < SEEDS || deleted > 5 * seeds);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BUCKET_TEST(the_newest_base_before_the_cutoff_and_the_last_drill_stay),
        BUCKET_TEST(a_damaged_or_forged_base_replaces_nothing),
        BUCKET_TEST(a_base_that_was_compacted_after_the_cutoff_replaces_nothing),
        BUCKET_TEST(a_base_without_the_logs_up_to_its_compaction_replaces_nothing),
        BUCKET_TEST(an_ended_timeline_goes_but_that_of_another_key_stays),
        BUCKET_TEST(parts_without_a_manifest_go_when_their_upload_is_over),
        BUCKET_TEST(a_clock_that_is_far_ahead_shortens_the_period_by_a_day_at_most),
        BUCKET_TEST(a_meta_object_is_needed_until_the_bases_before_it_are_pruned),
        BUCKET_TEST(whatever_was_restorable_within_the_period_stays_restorable),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
