#include "backup/drill/drill.h"

#include "backup/catalog/verify.h"
#include "backup/drill/load.h"
#include "core/text/gotext.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

/* How much is read besides the objects of the restore, unless --verify-all is given. */
#define VERIFY_OBJECTS     20000u
#define VERIFY_BYTES       (2ull << 30)
#define WAIT_EXTRA_MS      2000  /* for the writer's next upload, beyond --every */
#define WAIT_MS_MAX        60000 /* even if --every is longer */
#define DRILL_ATTEMPTS_MAX 3     /* if objects are pruned during the drill */
#define WAIT_STEP_MS       1000u

/* Set the result, unless an earlier step has failed. Returns true if the drill can still pass. */
static PRINTF(3, 4) bool conclude(struct drill *d, int status, const char *fmt, ...)
{
    va_list args;
    if (d->status != 0)
        return false;
    va_start(args, fmt);
    vsnprintf(d->result.drill.message, sizeof(d->result.drill.message), fmt, args);
    va_end(args);
    d->status = status;
    return status == 0;
}

static bool fail_with(struct drill *d, const struct err *err)
{
    bool away = err->rc == RC_CLOSED || err->rc == RC_TIMEOUT;
    return conclude(d, away ? DRILL_UNKNOWN : DRILL_FAILED, "%s", err->text);
}

/* ---- Choosing the revision ---- */

static bool find_newest(struct drill *d)
{
    struct err err = {0};
    if (d->list(d->arg, &err) != RC_OK ||
        backup_reader_find(d->reader, (struct backup_request){0}, &d->target, &err) != RC_OK)
        return fail_with(d, &err);
    if (d->cluster &&
        drill_reference_get(d->cluster, d->target.revision, &d->reference, &d->no_cluster) != RC_OK)
        d->cluster = NULL;
    return true;
}

/* A compaction of the latest revision passes the backup until the writer's next upload. */
static bool find_comparable(struct drill *d)
{
    int64_t wait_ms = d->every_ms + WAIT_EXTRA_MS;
    uint64_t end_ns = blocking_deadline((uint64_t)(wait_ms < WAIT_MS_MAX ? wait_ms : WAIT_MS_MAX));
    for (bool first = true; find_newest(d); first = false) {
        if (!d->cluster || !d->reference.compacted || blocking_now_ns() >= end_ns)
            return true;
        if (first)
            d->say(d->arg,
                   "The cluster has compacted revision %" PRId64 ". Waiting for the next upload.",
                   d->target.revision);
        for (uint64_t step_ns = blocking_deadline(WAIT_STEP_MS); blocking_now_ns() < step_ns;)
            (void)blocking_loop_wait(client_loop_of(d->cluster->client), step_ns, -1);
    }
    return false;
}

/* ---- The steps ---- */

static void report_loading(void *arg, uint64_t done, uint64_t total)
{
    backup_reader_report(arg, "Loading the snapshot", NULL, done, total);
}

static void report_comparing(void *arg, uint64_t done, uint64_t total)
{
    backup_reader_report(arg, "Comparing with the cluster", "keys", done, total);
}

static bool restore_and_load(struct drill *d)
{
    struct backup_reader *reader = d->reader;
    const struct import_options import = {.progress = report_loading, .arg = reader};
    /* The logs do not record compactions. Only the cluster's hash needs any history. */
    const struct backup_image_options options = {.target = d->target,
                                                 .compact = d->cluster && d->reference.has_hash
                                                                ? d->reference.hash_compacted
                                                                : d->target.revision};
    struct import_result loaded;
    AUTO(buf_fini) struct buf size = {0};
    struct err err = {0};
    snprintf(d->result.drill.timeline, BACKUP_TIMELINE_MAX, "%s", d->target.timeline->id);
    d->result.drill.revision = d->target.revision;
    if (backup_image_load(reader, &options, &d->image, NULL, &err) != RC_OK ||
        backup_image_map(d->image, &d->snapshot, &err) != RC_OK)
        return fail_with(d, &err);
    const struct backup_image_facts *facts = backup_image_facts(d->image);
    go_size(facts->size, &size);
    d->say(d->arg,
           "Restored revision %" PRId64 " of timeline %s: %.*s, from the base at revision %" PRId64
           " and %" PRIu64 " later change%s.",
           d->target.revision, d->target.timeline->id, (int)size.n, (const char *)size.p,
           facts->base.last, facts->events, facts->events == 1 ? "" : "s");
    if (drill_load(&d->snapshot, d->scratch_dir, &import, &loaded, &err) != RC_OK)
        return fail_with(d, &err);
    if (loaded.revision != d->target.revision)
        return conclude(d, DRILL_FAILED,
                        "the restored snapshot has revision %" PRId64 " instead of %" PRId64,
                        loaded.revision, d->target.revision);
    d->say(d->arg,
           "Loaded it as a server would (leases: %" PRIu64 ", users: %" PRIu64 ", roles: %" PRIu64
           ").",
           loaded.leases, loaded.users, loaded.roles);
    return true;
}

static bool fail_comparison(struct drill *d, const char *finding, const char *advice)
{
    uint64_t ours = backup_image_facts(d->image)->cluster_id;
    if (ours == d->reference.cluster_id)
        return conclude(d, DRILL_FAILED, "%s; %s", finding, advice);
    return conclude(d, DRILL_FAILED,
                    "%s; the backup is from cluster %" PRIx64
                    ", but the endpoints belong to cluster %" PRIx64
                    "; check --endpoints, or start `moat backup run` for this cluster",
                    finding, ours, d->reference.cluster_id);
}

static bool check_revision_exists(struct drill *d)
{
    const struct drill_reference *ref = &d->reference;
    char finding[ERR_TEXT_MAX];
    if (ref->cluster_revision >= ref->revision && !ref->compacted)
        return true;
    snprintf(finding, sizeof(finding),
             "the backup ends at revision %" PRId64 ", but the cluster is at revision %" PRId64
             "%s",
             ref->revision, ref->cluster_revision,
             ref->compacted ? " and has compacted the backup's revision" : "");
    return fail_comparison(d, finding,
                           ref->compacted
                               ? "check that `moat backup run` is running"
                               : "if the cluster was restored, start `moat backup run` for it");
}

static bool report_difference(struct drill *d)
{
    const struct drill_check *k = &d->check;
    AUTO(buf_fini) struct buf key = {0};
    char finding[ERR_TEXT_MAX];
    if (k->differing == 0) {
        snprintf(finding, sizeof(finding),
                 "the backup and the cluster have different hashes at revision %" PRId64
                 ", because earlier revisions differ",
                 d->target.revision);
    } else {
        go_quote(buf_slice(&k->first_key), &key);
        d->say(d->arg, "The first key that differs is %.*s, which %s.", (int)key.n,
               (const char *)key.p, k->first_difference);
        snprintf(finding, sizeof(finding),
                 "the backup differs from the cluster at revision %" PRId64 " in %" PRIu64
                 " of %" PRIu64 " keys",
                 d->target.revision, k->differing, k->compared);
    }
    return fail_comparison(d, finding,
                           "if the cluster was restored, start `moat backup run` for it; otherwise "
                           "compare the members with `moat ctl endpoint hashkv --cluster`");
}

static bool report_match(struct drill *d)
{
    const struct drill_check *k = &d->check;
    const struct drill_reference *ref = &d->reference;
    if (ref->no_hash.rc != RC_OK)
        d->say(d->arg, "Comparing key by key: %s.", ref->no_hash.text);
    if (ref->cluster_revision > ref->revision)
        d->say(d->arg, "The cluster was at revision %" PRId64 " when the drill began.",
               ref->cluster_revision);
    if (k->method == DRILL_BY_HASH)
        return conclude(d, 0, "revision %" PRId64 " matches the cluster's hash (%" PRIu32 ")",
                        ref->revision, ref->hash);
    if (k->method == DRILL_BY_KEYS)
        return conclude(d, 0,
                        "revision %" PRId64 " matches the cluster key by key (keys: %" PRIu64 ")",
                        ref->revision, k->compared);
    return conclude(d, 0,
                    "the cluster compacted revision %" PRId64 " during the drill; the keys that "
                    "have not changed since then match (keys: %" PRIu64 ")",
                    ref->revision, k->compared);
}

static bool compare(struct drill *d)
{
    struct err *err = &d->no_cluster;
    d->check = (struct drill_check){.progress = report_comparing, .arg = d->reader};
    if (d->cluster && !check_revision_exists(d))
        return false;
    if (d->cluster &&
        drill_check_run(&d->check, d->cluster, &d->snapshot, &d->reference, err) == RC_OK)
        return d->check.differs ? report_difference(d) : report_match(d);
    d->check.method = DRILL_NOT_COMPARED;
    if (err->rc == RC_OK)
        return conclude(d, 0,
                        "revision %" PRId64 " was restored and loaded, but not compared with a "
                        "cluster",
                        d->target.revision);
    return conclude(d, DRILL_UNKNOWN,
                    "revision %" PRId64 " was restored and loaded, but cannot be compared with the "
                    "cluster (use --no-compare to skip that): %s",
                    d->target.revision, err->text);
}

static void report_gaps(struct drill *d, const struct backup_summary *s)
{
    for (size_t i = 0; i < s->gaps_n; i++) {
        AUTO(buf_fini) struct buf text = {0};
        backup_gap_describe(&s->gaps[i], &text);
        if (i >= s->accepted_n && s->gaps[i].cause == BACKUP_CAUSE_DAMAGED)
            conclude(d, DRILL_FAILED, "the newest revision can be restored, but %.*s", (int)text.n,
                     (const char *)text.p);
        d->say(d->arg, "Gap: %.*s.", (int)text.n, (const char *)text.p);
    }
}

/* Verify the objects that only older revisions need, which the restore has not read. */
static void verify_objects(struct drill *d)
{
    struct backup_catalog *c = d->reader->catalog;
    struct backup_budget budget = {VERIFY_OBJECTS, VERIFY_BYTES};
    AUTO(backup_summary_fini) struct backup_summary summary = {0};
    struct err err = {0};
    if (d->verify_all)
        budget = (struct backup_budget){UINT64_MAX, UINT64_MAX};
    if (backup_verify_newest(c, budget, &d->unread, &err) != RC_OK ||
        backup_summarize(c, &summary, &err) != RC_OK ||
        backup_verify_named_metas(c, &err) != RC_OK) {
        fail_with(d, &err);
        return;
    }
    if (c->problems_n > 0)
        conclude(d, DRILL_FAILED,
                 "the newest revision can be restored, but %" PRIu64 " %s damaged: %s",
                 c->problems_n, c->problems_n == 1 ? "object is" : "objects are", c->problems[0]);
    else if (d->unread > 0)
        d->say(d->arg,
               "Verified the newest objects. To verify the %" PRIu64 " older ones, add "
               "--verify-all.",
               d->unread);
    else
        d->say(d->arg, "Verified the signatures and checksums of all objects.");
    report_gaps(d, &summary);
    if (summary.lost)
        conclude(d, DRILL_FAILED, "%s; run `moat backup status`", summary.loss.text);
}

/* ---- Pruning during the drill ---- */

static bool has_lost_object(const struct drill *d, const struct backup_entries *all)
{
    AUTO(buf_fini) struct buf start = {0};
    char name[BACKUP_NAME_MAX];
    for (size_t i = 0; i < all->n; i++) {
        if (all->v[i].state != BACKUP_REJECTED)
            continue;
        backup_catalog_name_text(d->reader->catalog, &all->v[i], name);
        if (backup_store_get_start(d->reader->store, name, 1, &start, &(struct err){0}) ==
            RC_NOT_FOUND)
            return true;
    }
    return false;
}

/* Return true if the drill has failed on an object that was deleted after the listing. Only a new
 * listing can show whether a restore still needs that object. */
static bool is_listing_outdated(const struct drill *d)
{
    const struct backup_catalog *c = d->reader->catalog;
    for (size_t i = 0; d->status == DRILL_FAILED && c && i < c->timelines_n; i++)
        for (size_t kind = 0; kind < BACKUP_TIMELINE_KINDS; kind++)
            if (has_lost_object(d, &c->timelines[i].objects[kind]))
                return true;
    return false;
}

void drill_run(struct drill *d)
{
    for (int attempt = 1;; attempt++) {
        if (find_comparable(d) && restore_and_load(d) && compare(d))
            verify_objects(d);
        if (attempt == DRILL_ATTEMPTS_MAX || !is_listing_outdated(d))
            return;
        d->reader->warned = d->reader->catalog->problems_n;
        d->say(d->arg,
               "Objects were deleted during the drill, probably by pruning. Starting again.");
        drill_fini(d);
        d->check = (struct drill_check){0};
        d->image = NULL;
        d->result = (struct backup_header){0};
        d->status = 0;
    }
}

void drill_fini(struct drill *d)
{
    drill_check_fini(&d->check);
    backup_image_free(d->image);
}
