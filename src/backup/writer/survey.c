/* Lists the bucket at the start, and then periodically.
 *
 * The first survey finds the position from which the writer continues. Later ones check that the
 * bucket can still restore what the writer has uploaded, look for other writers, and prune. */
#include "backup/config/target.h"
#include "backup/format/marker.h"
#include "backup/prune/prune.h"
#include "backup/writer/inner.h"
#include "core/base/mem.h"

#include <stdlib.h>

/* Surveys are this many times --every apart. A listing costs a request per 1,000 objects, so a
 * large backup is listed less often. */
#define SURVEY_EVERY         3
#define SURVEY_MS_PER_OBJECT 5
#define SURVEY_MS_MIN        1000
#define SURVEY_MS_MAX        600000
#define PRUNE_MS_MAX         3600000
#define REPAIR_MS_MAX        3600000
#define OTHER_WRITER_MS      180000 /* another writer counts for at least this long */
#define OTHER_WRITER_TRIES   8u     /* objects of other runs that one survey verifies */
/* How much of the newest logs is compared with the cluster at the start. */
#define COMPARE_REVISIONS 10000
#define COMPARE_BYTES     (4u << 20)

#define LOSS_ADVICE "check the bucket's lifecycle rules, and which accounts may delete objects"

/* Belongs to the lane while it is busy. */
struct bucket_survey {
    /* The writer's state when the survey began. */
    struct backup_config config; /* a shallow copy, because backup_target_check changes the keys */
    bool first;
    bool prunes;
    bool usable;
    unsigned timeline;
    char id[BACKUP_TIMELINE_MAX];
    int64_t stored;
    uint64_t bases;
    struct backup_name meta; /* the last meta object that this run has stored */
    uint32_t run;
    int64_t others_since_ms;
    int64_t earlier_ms;
    uint64_t begun_ns;
    int64_t begun_ms;
    int64_t system_ms;
    /* The results. */
    bool marker_rewritten;
    bool meta_lost;
    bool meta_overridden; /* another writer has stored a newer base or meta object */
    struct backup_catalog *catalog;
    struct backup_summary summary;
    const struct backup_timeline_summary *own; /* the writer's timeline, if it restores anything */
    int64_t latest_ms;                         /* the latest time of an object in that timeline */
    struct writer_anchors anchors;
    char other_writer[BACKUP_NAME_MAX];
    struct backup_prune_result pruned;
    struct err prune_err;
};

/* ---- On the lane ---- */

/* At the start, a missing marker means a wrong target. Later it means that somebody has emptied the
 * bucket, and without a marker no command could read the new objects. */
static enum rc check_marker(struct bucket_survey *s, struct backup_store *store, struct err *err)
{
    struct err why = {0};
    enum rc rc = backup_target_check(&s->config, store, &why);
    if (rc == RC_OK)
        return rc;
    if (rc != RC_NOT_FOUND || s->first)
        return err_set(err, rc, "%s", why.text);
    AUTO(buf_fini) struct buf marker = {0};
    backup_marker_sign(&s->config.keys, s->begun_ms, &marker);
    rc = backup_store_put(store, BACKUP_MARKER_NAME, buf_slice(&marker), err);
    s->marker_rewritten = rc == RC_OK;
    return rc;
}

static enum rc read_header(struct bucket_survey *s, struct backup_entry *e,
                           struct backup_header *out, struct err *err)
{
    AUTO(buf_fini) struct buf bytes = {0};
    struct err why = {0};
    enum rc rc = backup_catalog_read(s->catalog, e, &bytes, out, NULL, &why);
    return rc == RC_OK || rc == RC_CORRUPT ? rc : err_set(err, rc, "%s", why.text);
}

/* Walk back through the logs whose digests lead to the timeline's newest position. */
static enum rc find_anchors(struct bucket_survey *s, struct err *err)
{
    const struct backup_entries *logs = &s->own->timeline->objects[BACKUP_LOG];
    struct writer_anchors *a = &s->anchors;
    struct backup_position at = s->own->newest.at;
    uint64_t bytes = 0;
    for (size_t i = logs->n; i-- > 0 && a->n < WRITER_ANCHORS_MAX;) {
        struct backup_entry *e = &logs->v[i];
        struct backup_header h;
        if (e->last != at.revision || e->state == BACKUP_REJECTED)
            continue;
        bytes += e->size;
        if (bytes > COMPARE_BYTES || s->own->newest.at.revision - e->first >= COMPARE_REVISIONS)
            break;
        enum rc rc = read_header(s, e, &h, err);
        if (rc != RC_OK && rc != RC_CORRUPT)
            return rc;
        if (rc != RC_OK || memcmp(h.at.digest, at.digest, BACKUP_DIGEST_LEN) != 0)
            continue;
        at = (struct backup_position){.revision = e->first - 1};
        memcpy(at.digest, h.log.before, BACKUP_DIGEST_LEN);
        memmove(a->v + 1, a->v, a->n++ * sizeof(*a->v));
        a->v[0] = at;
    }
    return RC_OK;
}

static void find_other_writer(struct bucket_survey *s, const struct backup_entries *objects,
                              int64_t since_ms, unsigned *tries)
{
    for (size_t i = objects->n; i-- > 0 && !s->other_writer[0] && *tries < OTHER_WRITER_TRIES;) {
        struct backup_entry *e = &objects->v[i];
        struct backup_header h;
        if (e->run == s->run || e->time_ms <= since_ms || e->state == BACKUP_REJECTED)
            continue;
        ++*tries;
        if (e->state != BACKUP_LISTED || read_header(s, e, &h, NULL) == RC_OK)
            backup_catalog_name_text(s->catalog, e, s->other_writer);
    }
}

static void find_other_writers(struct bucket_survey *s)
{
    unsigned tries = 0;
    for (size_t i = s->catalog->timelines_n; i-- > 0;) {
        const struct backup_timeline *t = &s->catalog->timelines[i];
        /* An earlier timeline has times in the future if the clock was set back. */
        bool ahead = strcmp(t->id, s->id) != 0 && s->earlier_ms > s->others_since_ms;
        int64_t since_ms = ahead ? s->earlier_ms : s->others_since_ms;
        find_other_writer(s, &t->objects[BACKUP_MARK], since_ms, &tries);
        find_other_writer(s, &t->objects[BACKUP_LOG], since_ms, &tries);
    }
}

/* The summary does not cover meta objects. They matter only if the clock is behind them. */
static void find_latest_time(struct bucket_survey *s)
{
    const struct backup_entries *metas = &s->own->timeline->objects[BACKUP_META];
    unsigned tries = 0;
    s->latest_ms = s->own->active_ms;
    for (size_t i = metas->n; i-- > 0 && tries < OTHER_WRITER_TRIES;) {
        struct backup_entry *e = &metas->v[i];
        struct backup_header h;
        if (e->run == s->run || e->time_ms < s->begun_ms || e->time_ms <= s->latest_ms)
            continue;
        tries++;
        if (read_header(s, e, &h, NULL) == RC_OK)
            s->latest_ms = e->time_ms;
    }
}

static enum rc summarize(struct bucket_survey *s, struct err *err)
{
    backup_summary_fini(&s->summary);
    s->summary = (struct backup_summary){0};
    s->own = NULL;
    enum rc rc = backup_summarize(s->catalog, &s->summary, err);
    for (size_t i = 0; rc == RC_OK && !s->own && i < s->summary.timelines_n; i++) {
        const struct backup_timeline_summary *t = &s->summary.timelines[i];
        if (t->ranges_n > 0 && (s->first || strcmp(t->timeline->id, s->id) == 0))
            s->own = t;
    }
    return rc;
}

static int64_t newest_restorable(const struct bucket_survey *s)
{
    return s->own ? s->own->ranges[s->own->ranges_n - 1].last : 0;
}

/* A restore of the newest revision needs the last meta object, unless a base is newer. */
static enum rc verify_meta(struct bucket_survey *s, struct err *err)
{
    if (!s->own || strcmp(s->meta.timeline, s->id) != 0 ||
        s->meta.time_ms <= s->own->last_base.name.time_ms)
        return RC_OK;
    const struct backup_entries *metas = &s->own->timeline->objects[BACKUP_META];
    enum rc rc = RC_CORRUPT;
    for (size_t i = 0; i < metas->n; i++) {
        struct backup_entry *e = &metas->v[i];
        struct backup_header h;
        if (e->last == s->meta.last && e->time_ms == s->meta.time_ms && e->run == s->run)
            rc = read_header(s, e, &h, err);
    }
    s->meta_lost = rc == RC_CORRUPT;
    return s->meta_lost ? RC_OK : rc;
}

static bool has_newer_of_other_writer(struct bucket_survey *s, enum backup_kind kind)
{
    const struct backup_entries *objects = &s->own->timeline->objects[kind];
    unsigned tries = 0;
    for (size_t i = objects->n; i-- > 0 && tries < OTHER_WRITER_TRIES;) {
        struct backup_entry *e = &objects->v[i];
        struct backup_header h;
        bool newer = e->time_ms >= s->meta.time_ms && e->time_ms <= s->begun_ms;
        if (e->run == s->run || !newer || e->state == BACKUP_REJECTED)
            continue;
        tries++;
        if (e->state != BACKUP_LISTED || read_header(s, e, &h, NULL) == RC_OK)
            return true;
    }
    return false;
}

static enum rc survey(void *arg, struct backup_store *store, struct err *err)
{
    struct bucket_survey *s = arg;
    const struct backup_catalog_options opt = {.store = store,
                                               .keys = &s->config.keys,
                                               .accept_before_ms = s->config.accept_gaps_before_ms,
                                               .accept_compacted =
                                                   s->config.accept_compaction_gaps};
    enum rc rc = check_marker(s, store, err);
    if (rc == RC_OK)
        rc = backup_catalog_load(&opt, &s->catalog, err);
    if (rc == RC_OK)
        rc = summarize(s, err);
    if (rc == RC_OK && s->own)
        find_latest_time(s);
    if (rc == RC_OK && !s->first)
        rc = verify_meta(s, err);
    if (rc != RC_OK || s->first)
        return rc == RC_OK && s->own ? find_anchors(s, err) : rc;
    s->meta_overridden = s->own && strcmp(s->meta.timeline, s->id) == 0 &&
                         (has_newer_of_other_writer(s, BACKUP_MANIFEST) ||
                          has_newer_of_other_writer(s, BACKUP_META));
    find_other_writers(s);
    s->prunes = s->prunes && newest_restorable(s) >= s->stored;
    if (!s->prunes)
        return RC_OK;
    const struct backup_prune_options prune = {.now_ms = s->system_ms,
                                               .keep_ms = s->config.keep_ms};
    rc = backup_prune(s->catalog, &prune, &s->pruned, &s->prune_err);
    if (rc != RC_OK)
        err_set(&s->prune_err, rc, "%s", rc_text(rc));
    return summarize(s, err);
}

/* ---- On the loop ---- */

static int64_t interval_ms(const struct writer *w)
{
    int64_t by_size = (int64_t)w->surveys.found.objects * SURVEY_MS_PER_OBJECT;
    int64_t by_every = SURVEY_EVERY * w->config->every_ms;
    return writer_clamp(by_size > by_every ? by_size : by_every, SURVEY_MS_MIN, SURVEY_MS_MAX);
}

static void begin(struct writer *w)
{
    struct bucket_survey *s = w->surveys.job = mem_alloc(sizeof(*s));
    int64_t since_ms = w->now_ms - OTHER_WRITER_MS - interval_ms(w);
    *s = (struct bucket_survey){
        .config = *w->config,
        .first = !w->surveys.loaded,
        .prunes = !w->config->no_prune && w->bases.usable && w->now_ns >= w->surveys.prune_ns,
        .usable = w->bases.usable,
        .timeline = w->timeline.number,
        .stored = w->logs.stored,
        .bases = w->bases.stored,
        .meta = w->meta.stored,
        .run = w->run,
        .others_since_ms = since_ms > w->started_ms ? since_ms : w->started_ms,
        .earlier_ms = w->clock.earlier_ms,
        .begun_ns = w->now_ns,
        .begun_ms = w->now_ms,
        .system_ms = w->clock.system_ms};
    memcpy(s->id, w->timeline.id, sizeof(s->id));
    w->surveys.bases_seen = w->bases.stored;
    lane_start(&w->surveys.lane, survey, s);
}

static void free_job(struct writer *w)
{
    struct bucket_survey *s = w->surveys.job;
    backup_summary_fini(&s->summary);
    backup_catalog_free(s->catalog);
    backup_keys_fini(&s->config.keys);
    free(s);
    w->surveys.job = NULL;
}

static void take_times(struct writer *w, const struct bucket_survey *s)
{
    if (s->timeline == w->timeline.number && (s->first || strcmp(s->id, w->timeline.id) == 0))
        writer_clock_pass(w, s->latest_ms);
    for (size_t i = 0; i < s->summary.timelines_n; i++)
        if (strcmp(s->summary.timelines[i].timeline->id, w->timeline.id) != 0)
            writer_clock_outrank(w, s->summary.timelines[i].rank_ms);
}

static void resume(struct writer *w, const struct bucket_survey *s)
{
    w->clock.earlier_ms = w->clock.rank_ms;
    if (s->latest_ms > w->started_ms)
        w->started_ms = s->latest_ms;
    w->surveys.loaded = true;
    writer_timeline_resume(w, s->own, &s->anchors);
    if (!s->own)
        return;
    w->bases.usable = s->own->newest_restorable;
    w->bases.last = s->own->last_base.name;
    w->confirmed = newest_restorable(s);
    w->confirmed_ms = s->own->complete_ms;
}

/* A new base makes the revisions after a missing object restorable again. */
static void check_chain(struct writer *w, const struct bucket_survey *s)
{
    if (!s->usable || s->timeline != w->timeline.number || s->bases != w->bases.stored)
        return;
    if (newest_restorable(s) >= s->stored) {
        backoff_reset(&w->surveys.repairs);
        return;
    }
    /* If the writer may not read what it uploads, each new base is lost too. */
    if (w->opt->once)
        err_set(&w->fatal, RC_CORRUPT, "the uploaded revisions cannot be restored: %s",
                s->catalog->problems_n > 0 ? s->catalog->problems[0] : LOSS_ADVICE);
    w->bases.retry_ns = writer_after(w, (int64_t)w->surveys.repairs.last_ms);
    backoff_next(&w->surveys.repairs, SURVEY_MS_MIN, REPAIR_MS_MAX);
    w->errors++;
    w->bases.usable = false;
    w->meta.known = false;
    w->confirmed = newest_restorable(s);
    w->confirmed_ms = s->own ? s->own->complete_ms : 0;
    log_error(w->log, "backup.objects_lost", "uploaded_revision", I64(s->stored),
              "restorable_revision", I64(w->confirmed), "why",
              STR("objects that the writer uploaded are missing or damaged; " LOSS_ADVICE), "next",
              STR("the writer takes a new base"));
}

static void check_meta(struct writer *w, const struct bucket_survey *s)
{
    char name[BACKUP_NAME_MAX];
    if (!s->meta_lost || s->meta.time_ms == w->surveys.lost_meta_ms)
        return;
    w->errors++;
    w->surveys.lost_meta_ms = s->meta.time_ms;
    w->meta.known = false;
    w->meta.due_ns = 0;
    log_error(w->log, "backup.objects_lost", "object", STR(backup_name_text(&s->meta, name)), "why",
              STR("the last copy of users, roles and leases is missing or damaged; " LOSS_ADVICE),
              "next",
              STR("the writer uploads a new copy; to restore a revision between the two copies, "
                  "add --older-metadata"));
}

/* Restores use the other writer's copy, which may hold a state that this writer has never seen.
 * That copy is replaced only when the other writer has gone quiet, or the two would never stop
 * uploading. */
static void check_other_meta(struct writer *w, const struct bucket_survey *s)
{
    bool quiet = !s->other_writer[0] || strcmp(s->other_writer, w->surveys.found.other_writer) == 0;
    if (s->meta_overridden && quiet && s->meta.time_ms == w->meta.header.name.time_ms)
        w->meta.known = false;
}

static bool is_known(const struct writer_findings *f, const struct backup_gap *gap)
{
    for (size_t i = 0; i < f->gaps_n; i++)
        if (f->gaps[i].first == gap->first && strcmp(f->gaps[i].timeline, gap->timeline) == 0)
            return true;
    return false;
}

static void take_findings(struct writer *w, const struct bucket_survey *s)
{
    const struct backup_summary *sum = &s->summary;
    struct writer_findings f = {.oldest_revision =
                                    s->own ? s->own->ranges[0].first : sum->first_revision,
                                .earlier_timelines = sum->earlier_timelines,
                                .oldest_ms = sum->oldest_ms,
                                .gaps_total = sum->gaps_n - sum->accepted_n,
                                .lost_revision = sum->lost ? sum->lost->newest.name.last : 0,
                                .marker_id = s->config.marker_id,
                                .drill = sum->drill,
                                .untested_ms = backup_untested_since_ms(sum),
                                .objects = s->catalog->objects - s->pruned.objects,
                                .bytes = s->catalog->bytes - s->pruned.bytes,
                                .problems = s->catalog->problems_n};
    if (s->own)
        memcpy(f.timeline, s->own->timeline->id, sizeof(f.timeline));
    f.gaps_n = f.gaps_total < ARRAY_LEN(f.gaps) ? f.gaps_total : ARRAY_LEN(f.gaps);
    for (size_t i = 0; i < f.gaps_n; i++) {
        AUTO(buf_fini) struct buf text = {0};
        f.gaps[i] = sum->gaps[sum->gaps_n - f.gaps_n + i];
        backup_gap_describe(&f.gaps[i], &text);
        if (!is_known(&w->surveys.found, &f.gaps[i]))
            log_warn(w->log, "backup.gap", "first", I64(f.gaps[i].first), "last",
                     I64(f.gaps[i].last), "what", BYTES(buf_slice(&text)));
    }
    for (size_t i = 0; f.problems > w->surveys.found.problems && i < BACKUP_CATALOG_PROBLEMS_MAX;
         i++)
        if (s->catalog->problems[i])
            log_warn(w->log, "backup.damaged_object", "why", STR(s->catalog->problems[i]));
    if (sum->lost && f.lost_revision != w->surveys.found.lost_revision)
        log_error(w->log, "backup.data_lost", "what", STR(sum->loss.text), "next",
                  STR("run `moat backup status`"));
    memcpy(f.other_writer, s->other_writer, sizeof(f.other_writer));
    if (f.other_writer[0] && !w->surveys.found.other_writer[0])
        log_warn(w->log, "backup.other_writer", "object", STR(f.other_writer), "what",
                 STR("another writer is uploading to the same target, so stop one of them; two "
                     "writers for one cluster double the load and the storage, and each cluster "
                     "needs its own URL"));
    w->surveys.found = f;
}

static void take_prune(struct writer *w, const struct bucket_survey *s)
{
    if (s->pruned.objects > 0)
        log_info(w->log, "backup.pruned", "objects", U64(s->pruned.objects), "bases",
                 U64(s->pruned.bases), "bytes", U64(s->pruned.bytes));
    struct err err = {0};
    if (s->prune_err.rc == RC_OK) {
        writer_succeed(w, WRITER_PRUNE);
        w->surveys.prune_ns =
            writer_after(w, writer_clamp(w->config->keep_ms / 4, 0, PRUNE_MS_MAX));
        return;
    }
    err_set(&err, s->prune_err.rc, "%s%s", s->prune_err.text,
            s->prune_err.rc == RC_PERMISSION ? "; if this writer must not delete, add --no-prune"
                                             : "");
    w->surveys.prune_ns = writer_fail(w, WRITER_PRUNE, &err);
}

static void take_result(struct writer *w, const struct bucket_survey *s, const struct err *err)
{
    enum rc rc = err->rc;
    if (s->marker_rewritten)
        log_error(w->log, "backup.marker_lost", "what",
                  STR("the object " BACKUP_MARKER_NAME
                      " was deleted, and the writer has stored it again"));
    bool unusable = rc == RC_NOT_FOUND || rc == RC_CORRUPT || rc == RC_VERSION;
    if (rc == RC_FOREIGN || (s->first && unusable)) {
        err_set(&w->fatal, RC_INVALID, "%s%s", err->text,
                rc == RC_NOT_FOUND ? "; `moat backup status` shows how to write it again" : "");
        return;
    }
    if (rc != RC_OK) {
        w->surveys.due_ns = writer_fail(w, WRITER_BUCKET, err);
        return;
    }
    writer_succeed(w, WRITER_BUCKET);
    take_times(w, s);
    if (s->first)
        resume(w, s);
    check_chain(w, s);
    check_meta(w, s);
    check_other_meta(w, s);
    take_findings(w, s);
    if (s->prunes)
        take_prune(w, s);
    w->surveys.surveyed_ns = s->begun_ns;
    w->surveys.due_ns = writer_after(w, interval_ms(w));
    w->again = true;
}

void writer_survey_step(struct writer *w)
{
    struct writer_surveys *v = &w->surveys;
    struct err err = {0};
    if (lane_poll(&v->lane, &err) != RC_AGAIN) {
        const char *warning = backup_store_warning(v->lane.store);
        if (warning && !v->store_warned)
            log_warn(w->log, "backup.storage_warning", "what", STR(warning));
        v->store_warned = warning != NULL;
        take_result(w, v->job, &err);
        free_job(w);
    }
    /* A new base can reveal a gap, and can make older objects unnecessary. */
    bool has_news = v->bases_seen != w->bases.stored;
    bool wanted = w->phase == WRITER_RUNNING || (w->opt->once && !v->loaded) ||
                  (w->phase == WRITER_PRUNING && v->surveyed_ns < w->finish_ns);
    if (!v->job && wanted && w->fatal.rc == RC_OK && (w->now_ns >= v->due_ns || has_news))
        begin(w);
}

void writer_survey_fini(struct writer *w)
{
    lane_close(&w->surveys.lane);
    if (w->surveys.job)
        free_job(w);
}
