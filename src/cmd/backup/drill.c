#include "cmd/backup/drill.h"

#include "backup/catalog/verify.h"
#include "backup/drill/check.h"
#include "backup/drill/load.h"
#include "backup/restore/image.h"
#include "cmd/backup/bytes.h"
#include "cmd/backup/cluster.h"
#include "cmd/backup/reading.h"
#include "core/text/gotext.h"

#include "core/os/clock.h"
#include <inttypes.h>
#include <stdlib.h>

/* How much is read besides the objects of the restore, unless --verify-all is given. */
#define VERIFY_OBJECTS     20000u
#define VERIFY_BYTES       (2ull << 30)
#define WAIT_EXTRA_MS      2000  /* for the writer's next upload, beyond --every */
#define WAIT_MS_MAX        60000 /* even if --every is longer */
#define DRILL_ATTEMPTS_MAX 3     /* if objects are pruned during the drill */
#define WAIT_STEP_MS       1000u

const char backup_drill_about[] =
    "Restores the newest revision into a scratch directory, loads it as a server would, and\n"
    "compares it with the cluster. Then it verifies the other objects, and stores the result in\n"
    "the backup, where `moat backup status` finds it. The cluster is only read.\n\n"
    "Exit status: 0 passed, 1 failed, 2 bad settings, or the cluster or bucket did not answer.";

const struct flag backup_drill_flags[] = {
    {"no-compare", FLAG_BOOL, NULL, "do not contact the cluster; only restore, load and verify"},
    {"scratch-dir", FLAG_STRING, NULL,
     "directory for decrypted data (default $TMPDIR, or else /var/tmp)"},
    {"verify-all", FLAG_BOOL, NULL, "verify all objects, and not only the newest 20000 or 2 GiB"},
    BACKUP_FLAG_WRITE_OUT,
};

static const char *const method_words[] = {
    [DRILL_NOT_COMPARED] = "none",
    [DRILL_BY_HASH] = "hash",
    [DRILL_BY_KEYS] = "keys",
    [DRILL_BY_UNCHANGED_KEYS] = "unchanged-keys",
};

struct drill {
    struct backup_session session;
    struct backup_reading reading;
    struct connection cluster;
    bool comparing;        /* the cluster is connected, and is compared */
    struct err no_cluster; /* why the cluster cannot be compared, although it should be */
    const char *scratch_dir;
    struct backup_target target;
    struct drill_reference reference;
    struct backup_image *image;
    struct bbolt snapshot;
    struct drill_check check;
    uint64_t unread;             /* objects that were not verified */
    struct backup_header result; /* its message is stored unencrypted, and must not name keys */
    int status;
};

static void drill_fini(struct drill *d)
{
    drill_check_fini(&d->check);
    backup_image_free(d->image);
    connect_close(&d->cluster);
    backup_reading_close(&d->reading);
    backup_close(&d->session);
}

/* Print a line about a step that is done. */
static PRINTF(2, 3) void say(struct drill *d, const char *fmt, ...)
{
    va_list args;
    backup_reading_warn(&d->reading);
    if (d->session.json)
        return;
    va_start(args, fmt);
    vprintf(fmt, args);
    va_end(args);
    putchar('\n');
    fflush(stdout);
}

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
    return conclude(d, away ? BACKUP_EXIT_UNKNOWN : BACKUP_EXIT_FAILED, "%s", err->text);
}

/* ---- Choosing the revision ---- */

static int connect_cluster(struct drill *d)
{
    if (flag_bool(&d->session.cli->flags, "no-compare"))
        return 0;
    int status = backup_cluster_open(&d->cluster, &d->session);
    if (status != 0)
        return status;
    d->comparing = backup_cluster_login(&d->cluster, &d->no_cluster) == RC_OK;
    d->cluster.calls.retry = CALLS_RETRY_RATE_LIMIT;
    /* After a disaster there is only the key and the URL, and no cluster that could be meant. */
    if (connect_is_guess(&d->cluster.choice) && !*d->session.config.path &&
        d->no_cluster.rc == RC_CLOSED)
        d->no_cluster = (struct err){0};
    return 0;
}

static bool find_newest(struct drill *d)
{
    struct err err = {0};
    backup_reading_close(&d->reading);
    d->reading = (struct backup_reading){0};
    if (backup_reading_open(&d->reading, &d->session, d->scratch_dir, &err) != RC_OK ||
        backup_reader_find(&d->reading.reader, (struct backup_request){0}, &d->target, &err) !=
            RC_OK)
        return fail_with(d, &err);
    if (d->comparing && drill_reference_get(&d->cluster.calls, d->target.revision, &d->reference,
                                            &d->no_cluster) != RC_OK)
        d->comparing = false;
    return true;
}

/* A compaction of the latest revision passes the backup until the writer's next upload. */
static bool find_comparable(struct drill *d)
{
    int64_t wait_ms = d->session.config.every_ms + WAIT_EXTRA_MS;
    uint64_t end_ns = blocking_deadline((uint64_t)(wait_ms < WAIT_MS_MAX ? wait_ms : WAIT_MS_MAX));
    for (bool first = true; find_newest(d); first = false) {
        if (!d->comparing || !d->reference.compacted || blocking_now_ns() >= end_ns)
            return true;
        if (first)
            say(d, "The cluster has compacted revision %" PRId64 ". Waiting for the next upload.",
                d->target.revision);
        for (uint64_t step_ns = blocking_deadline(WAIT_STEP_MS); blocking_now_ns() < step_ns;)
            (void)blocking_loop_wait(&d->cluster.loop, step_ns, -1);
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
    struct backup_reader *reader = &d->reading.reader;
    const struct import_options import = {.progress = report_loading, .arg = reader};
    struct import_result loaded;
    AUTO(buf_fini) struct buf size = {0};
    struct err err = {0};
    snprintf(d->result.drill.timeline, BACKUP_TIMELINE_MAX, "%s", d->target.timeline->id);
    d->result.drill.revision = d->target.revision;
    if (backup_image_load(reader, &(struct backup_image_options){.target = d->target}, &d->image,
                          NULL, &err) != RC_OK ||
        backup_image_map(d->image, &d->snapshot, &err) != RC_OK)
        return fail_with(d, &err);
    const struct backup_image_facts *facts = backup_image_facts(d->image);
    go_size(facts->size, &size);
    say(d,
        "Restored revision %" PRId64 " of timeline %s: %.*s, from the base at revision %" PRId64
        " and %" PRIu64 " later change%s.",
        d->target.revision, d->target.timeline->id, (int)size.n, (const char *)size.p,
        facts->base.last, facts->events, facts->events == 1 ? "" : "s");
    if (drill_load(&d->snapshot, d->scratch_dir, &import, &loaded, &err) != RC_OK)
        return fail_with(d, &err);
    if (loaded.revision != d->target.revision)
        return conclude(d, BACKUP_EXIT_FAILED,
                        "the restored snapshot has revision %" PRId64 " instead of %" PRId64,
                        loaded.revision, d->target.revision);
    say(d,
        "Loaded it as a server would (leases: %" PRIu64 ", users: %" PRIu64 ", roles: %" PRIu64
        ").",
        loaded.leases, loaded.users, loaded.roles);
    return true;
}

static bool fail_comparison(struct drill *d, const char *finding, const char *advice)
{
    uint64_t ours = backup_image_facts(d->image)->cluster_id;
    if (ours == d->reference.cluster_id)
        return conclude(d, BACKUP_EXIT_FAILED, "%s; %s", finding, advice);
    return conclude(d, BACKUP_EXIT_FAILED,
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
        say(d, "The first key that differs is %.*s, which %s.", (int)key.n, (const char *)key.p,
            k->first_difference);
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
        say(d, "Comparing key by key: %s.", ref->no_hash.text);
    if (ref->cluster_revision > ref->revision)
        say(d, "The cluster was at revision %" PRId64 " when the drill began.",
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
    d->check = (struct drill_check){.progress = report_comparing, .arg = &d->reading.reader};
    if (d->comparing && !check_revision_exists(d))
        return false;
    if (d->comparing &&
        drill_check_run(&d->check, &d->cluster.calls, &d->snapshot, &d->reference, err) == RC_OK)
        return d->check.differs ? report_difference(d) : report_match(d);
    d->check.method = DRILL_NOT_COMPARED;
    if (err->rc == RC_OK)
        return conclude(d, 0,
                        "revision %" PRId64 " was restored and loaded, but not compared with a "
                        "cluster",
                        d->target.revision);
    return conclude(d, BACKUP_EXIT_UNKNOWN,
                    "revision %" PRId64 " was restored and loaded, but cannot be compared with the "
                    "cluster (use --no-compare to skip that): %s",
                    d->target.revision, err->text);
}

static void report_gaps(struct drill *d, const struct backup_summary *s)
{
    for (size_t i = 0; i < s->gaps_n; i++) {
        AUTO(buf_fini) struct buf text = {0};
        backup_gap_describe(&s->gaps[i], &text);
        if (s->gaps[i].cause == BACKUP_CAUSE_DAMAGED)
            conclude(d, BACKUP_EXIT_FAILED, "the newest revision can be restored, but %.*s",
                     (int)text.n, (const char *)text.p);
        say(d, "Gap: %.*s.", (int)text.n, (const char *)text.p);
    }
}

/* Verify the objects that only older revisions need, which the restore has not read. */
static void verify_objects(struct drill *d)
{
    struct backup_catalog *c = d->reading.reader.catalog;
    struct backup_budget budget = {VERIFY_OBJECTS, VERIFY_BYTES};
    AUTO(backup_summary_fini) struct backup_summary summary = {0};
    struct err err = {0};
    if (flag_bool(&d->session.cli->flags, "verify-all"))
        budget = (struct backup_budget){UINT64_MAX, UINT64_MAX};
    if (backup_verify_newest(c, budget, &d->unread, &err) != RC_OK ||
        backup_summarize(c, &summary, &err) != RC_OK ||
        backup_verify_named_metas(c, &err) != RC_OK) {
        fail_with(d, &err);
        return;
    }
    if (c->problems_n > 0)
        conclude(d, BACKUP_EXIT_FAILED,
                 "the newest revision can be restored, but %" PRIu64 " %s damaged: %s",
                 c->problems_n, c->problems_n == 1 ? "object is" : "objects are", c->problems[0]);
    else if (d->unread > 0)
        say(d,
            "Verified the newest objects. To verify the %" PRIu64 " older ones, add "
            "--verify-all.",
            d->unread);
    else
        say(d, "Verified the signatures and checksums of all objects.");
    report_gaps(d, &summary);
}

/* ---- Pruning during the drill ---- */

static bool has_lost_object(const struct drill *d, const struct backup_entries *all)
{
    AUTO(buf_fini) struct buf start = {0};
    char name[BACKUP_NAME_MAX];
    for (size_t i = 0; i < all->n; i++) {
        if (all->v[i].state != BACKUP_REJECTED)
            continue;
        backup_catalog_name_text(d->reading.reader.catalog, &all->v[i], name);
        if (backup_store_get_start(d->session.store, name, 1, &start, &(struct err){0}) ==
            RC_NOT_FOUND)
            return true;
    }
    return false;
}

/* Return true if the drill has failed on an object that was deleted after the listing. Only a new
 * listing can show whether a restore still needs that object. */
static bool is_listing_outdated(const struct drill *d)
{
    const struct backup_catalog *c = d->reading.reader.catalog;
    for (size_t i = 0; d->status == BACKUP_EXIT_FAILED && c && i < c->timelines_n; i++)
        for (size_t kind = 0; kind < BACKUP_TIMELINE_KINDS; kind++)
            if (has_lost_object(d, &c->timelines[i].objects[kind]))
                return true;
    return false;
}

static void run_attempts(struct drill *d)
{
    for (int attempt = 1;; attempt++) {
        if (find_comparable(d) && restore_and_load(d) && compare(d))
            verify_objects(d);
        if (attempt == DRILL_ATTEMPTS_MAX || !is_listing_outdated(d))
            return;
        d->reading.warned = d->reading.reader.catalog->problems_n;
        say(d, "Objects were deleted during the drill, probably by pruning. Starting again.");
        drill_check_fini(&d->check);
        backup_image_free(d->image);
        d->check = (struct drill_check){0};
        d->image = NULL;
        d->result = (struct backup_header){0};
        d->status = 0;
    }
}

/* ---- The result ---- */

/* Only the drill with the latest time is shown, so this one must not get an earlier time. */
static int64_t result_time_ms(struct drill *d)
{
    struct backup_catalog *c = d->reading.reader.catalog;
    AUTO(backup_summary_fini) struct backup_summary summary = {0};
    char time[BACKUP_TIME_MAX];
    int64_t now_ms = os_clock_wall_ms();
    if (!c || c->drills.n == 0 || c->drills.v[c->drills.n - 1].time_ms < now_ms ||
        backup_summarize(c, &summary, &(struct err){0}) != RC_OK ||
        summary.drill.name.time_ms < now_ms)
        return now_ms;
    fprintf(stderr,
            "warning: the previous drill's time, %s, is in the future, so this result is stored "
            "with that time; check this machine's clock with timedatectl, and then run "
            "`moat backup status`\n",
            backup_time_text(summary.drill.name.time_ms, time));
    return summary.drill.name.time_ms + 1;
}

static enum rc store_result(struct drill *d, struct err *err)
{
    AUTO(buf_fini) struct buf object = {0};
    char name[BACKUP_NAME_MAX];
    d->result.name = (struct backup_name){.kind = BACKUP_DRILL, .time_ms = result_time_ms(d)};
    backup_object_sign(&d->result, (struct slice){0}, &d->session.config.keys, &object);
    return backup_store_put(d->session.store, backup_name_text(&d->result.name, name),
                            buf_slice(&object), err);
}

static void print_json(const struct drill *d, bool stored)
{
    struct buf text = {0};
    struct json_writer w = json_begin(&text, JSON_GO);
    JSON_PUT(&w, "passed", BOOL(d->result.drill.passed), "message", STR(d->result.drill.message),
             "timeline", STR(d->result.drill.timeline), "revision", I64(d->result.drill.revision),
             "compared", STR(method_words[d->check.method]));
    JSON_PUT(&w, "differing_keys", U64(d->check.differing), "unverified_objects", U64(d->unread),
             "duration_ms", I64(d->result.drill.duration_ms), "stored", BOOL(stored));
    if (d->check.differing > 0)
        backup_json_bytes(&w, "first_differing_key", buf_slice(&d->check.first_key));
    json_finish_line(&w);
    cli_print(&text, stdout);
}

static int finish(struct drill *d, uint64_t began_ns)
{
    struct err err = {0};
    d->result.drill.passed = d->status == 0;
    d->result.drill.duration_ms = (int64_t)((blocking_now_ns() - began_ns) / NS_PER_MS);
    backup_reading_warn(&d->reading);
    bool stored = store_result(d, &err) == RC_OK;
    if (d->session.json)
        print_json(d, stored);
    if (d->status == 0)
        say(d, "Drill passed: %s.", d->result.drill.message);
    else
        backup_fail(d->status, "drill failed: %s", d->result.drill.message);
    if (stored)
        return d->status;
    return backup_fail(d->status != 0 ? d->status : BACKUP_EXIT_FAILED,
                       "the result was not stored, so `moat backup status` will not show it: %s",
                       err.text);
}

int moat_backup_drill(struct cli *cli)
{
    AUTO(drill_fini) struct drill d = {.scratch_dir = flag_string(&cli->flags, "scratch-dir")};
    uint64_t began_ns = blocking_now_ns();
    const char *temporary = secure_getenv("TMPDIR");
    if (!*d.scratch_dir)
        d.scratch_dir = temporary && *temporary ? temporary : "/var/tmp";
    int status = backup_open(&d.session, cli, BACKUP_DECRYPTS | BACKUP_SIGNS_DRILLS);
    if (status == 0)
        status = connect_cluster(&d);
    if (status != 0)
        return status;
    run_attempts(&d);
    return finish(&d, began_ns);
}
