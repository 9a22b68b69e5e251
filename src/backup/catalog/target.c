/* target - turns a requested revision or time into a timeline and a revision. */
#include "backup/catalog/plan.h"

#include "backup/catalog/inner.h"
#include "backup/format/log.h"
#include "backup/seal/stream.h"
#include "core/base/secret.h"
#include "core/base/text.h"

#include <inttypes.h>
#include <stdio.h>

#define NAMED_MAX 4 /* timelines or ranges that one message names */

static bool is_selected(const struct backup_request *request,
                        const struct backup_timeline_summary *t)
{
    return !request->timeline || strcmp(request->timeline, t->timeline->id) == 0;
}

static enum rc check_timeline(const struct backup_summary *s, const struct backup_request *request,
                              struct err *err)
{
    AUTO(buf_fini) struct buf ids = {0};
    char quoted[TEXT_QUOTED_MAX];
    for (size_t i = 0; i < s->timelines_n; i++) {
        if (is_selected(request, &s->timelines[i]))
            return RC_OK;
        if (i <= NAMED_MAX)
            buf_printf(&ids, "%s%s", i ? ", " : "",
                       i < NAMED_MAX ? s->timelines[i].timeline->id : "...");
    }
    return err_set(err, RC_NOT_FOUND, "the backup has no timeline %s; it has %.*s",
                   text_quote(slice_str(request->timeline), quoted), (int)ids.n, ids.p);
}

/* ---- By revision ---- */

/* A writer stores marks and meta objects only after a base. */
static bool has_lost_base(const struct backup_summary *s, const struct backup_timeline *t)
{
    for (size_t i = 0; i < s->gaps_n; i++)
        if (s->gaps[i].unpruned_ms != 0 && strcmp(s->gaps[i].timeline, t->id) == 0)
            return true;
    return t->objects[BACKUP_MANIFEST].n == 0 &&
           t->objects[BACKUP_MARK].n + t->objects[BACKUP_META].n > 0;
}

/* A damaged part of a timeline counts, because an older timeline can have different contents under
 * the same revision number, and must not silently take its place. */
static bool spans(const struct backup_summary *s, const struct backup_timeline_summary *t,
                  int64_t revision)
{
    const struct backup_entries *bases = &t->timeline->objects[BACKUP_MANIFEST];
    const struct backup_entries *logs = &t->timeline->objects[BACKUP_LOG];
    bool begun = has_lost_base(s, t->timeline) || (logs->n > 0 && logs->v[0].first <= revision);
    bool reached = revision <= t->newest.name.last;
    for (size_t i = 0; i < bases->n; i++) {
        begun |= bases->v[i].first <= revision || bases->v[i].last <= revision;
        reached |= bases->v[i].last >= revision;
    }
    for (size_t i = 0; !reached && i < logs->n; i++)
        reached = logs->v[i].last >= revision;
    return begun && reached;
}

static void add_other(struct backup_target *target, const char *id)
{
    size_t n = strlen(target->others);
    target->others_n++;
    if (n + strlen(", ") + BACKUP_TIMELINE_MAX <= sizeof(target->others))
        snprintf(target->others + n, sizeof(target->others) - n, "%s%s", n ? ", " : "", id);
}

static enum rc no_such_revision(const struct backup_summary *s,
                                const struct backup_request *request, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    size_t named = 0;
    for (const struct backup_timeline_summary *t = s->timelines; t < s->timelines + s->timelines_n;
         t++) {
        for (size_t k = 0; is_selected(request, t) && k < t->ranges_n && named < NAMED_MAX; k++) {
            buf_append_str(&text, named++ ? ", and " : "");
            backup_revisions_describe(t->ranges[k].first, t->ranges[k].last, &text);
            if (s->timelines_n > 1)
                buf_printf(&text, " of timeline %s", t->timeline->id);
        }
    }
    if (named == 0)
        buf_append_str(&text, "nothing, because it has no usable base");
    for (size_t i = 0; i < s->gaps_n; i++) {
        if (s->gaps[i].first <= request->revision && request->revision <= s->gaps[i].last) {
            buf_append_str(&text, "; ");
            backup_gap_describe(&s->gaps[i], &text);
            break;
        }
    }
    return err_set(err, RC_NOT_FOUND,
                   "the backup does not have revision %" PRId64 "; it can restore %.*s",
                   request->revision, (int)text.n, text.p);
}

static enum rc find_revision(const struct backup_summary *s, const struct backup_request *request,
                             struct backup_target *out, struct err *err)
{
    struct backup_target target = {.revision = request->revision};
    for (const struct backup_timeline_summary *t = s->timelines; t < s->timelines + s->timelines_n;
         t++) {
        if (!is_selected(request, t))
            continue;
        if (request->revision == 0) {
            *out = (struct backup_target){
                .timeline = t->timeline, .revision = t->newest.name.last, .rank_ms = t->rank_ms};
            return RC_OK;
        }
        if (!target.timeline && spans(s, t, request->revision))
            target.timeline = t->timeline;
        else if (backup_ranges_contain(t->ranges, t->ranges_n, request->revision))
            add_other(&target, t->timeline->id);
    }
    if (!target.timeline)
        return no_such_revision(s, request, err);
    *out = target;
    return RC_OK;
}

/* ---- By time ---- */

/* What one timeline says about a time. */
struct moment {
    struct backup_target target;
    bool next_seen; /* a log shows that the next revision arrived later */
    bool following; /* and that its writer was following the cluster at the time */
};

static enum rc read_arrivals(const struct backup_catalog *c, const struct backup_header *h,
                             struct slice body, struct backup_target *target, struct err *why)
{
    AUTO(secret_buf_fini) struct buf records = {0};
    struct backup_log_reader reader;
    struct backup_revision revision;
    struct err reason = {0};
    char name[BACKUP_NAME_MAX];
    enum rc rc = unseal_bytes(c->opt.keys, body, BACKUP_LOG_RECORDS_MAX, &records, &reason);
    if (rc != RC_OK)
        return err_set(why, rc, "cannot decrypt object %s: %s", backup_name_text(&h->name, name),
                       reason.text);
    backup_log_reader_init(&reader, h, buf_slice(&records), NULL);
    while ((rc = backup_log_next(&reader, &revision, why)) == RC_OK &&
           revision.arrival_ms <= target->time_ms) {
        if (revision.at.revision > target->revision) {
            target->revision = revision.at.revision;
            target->arrival_ms = revision.arrival_ms;
        }
    }
    backup_log_reader_fini(&reader);
    return rc == RC_END ? RC_OK : rc;
}

/* Look into the logs that have the next revision, because they end after the time but may begin
 * before it. */
static enum rc read_next_logs(struct backup_catalog *c, struct moment *m, struct err *err)
{
    AUTO(buf_fini) struct buf bytes = {0};
    const struct backup_entries *logs = &m->target.timeline->objects[BACKUP_LOG];
    for (size_t i = 0; i < logs->n && logs->v[i].first <= m->target.revision + 1; i++) {
        struct backup_entry *e = &logs->v[i];
        struct backup_header h = {0};
        struct slice body = {0};
        struct err why = {0};
        if (e->state == BACKUP_REJECTED || e->last <= m->target.revision)
            continue;
        enum rc rc = backup_catalog_read(c, e, &bytes, &h, &body, &why);
        if (rc == RC_OK && h.log.first_ms <= m->target.time_ms)
            rc = read_arrivals(c, &h, body, &m->target, &why);
        if (rc == RC_CORRUPT) {
            backup_catalog_reject(c, e, why.text);
            continue;
        }
        if (rc != RC_OK)
            return err_set(err, rc, "%s", why.text);
        m->next_seen = true;
        m->following |= h.log.following_ms > 0 && h.log.following_ms <= m->target.time_ms;
    }
    return RC_OK;
}

static enum rc find_moment(struct backup_catalog *c, struct backup_timeline *t, int64_t time_ms,
                           struct moment *m, struct err *err)
{
    struct backup_evidence before;
    enum rc rc =
        backup_evidence_find(c, t, (struct backup_bound){INT64_MAX, time_ms}, &before, err);
    if (rc != RC_OK)
        return rc;
    m->target = (struct backup_target){.timeline = t,
                                       .revision = before.newest.name.last,
                                       .time_ms = time_ms,
                                       .arrival_ms = before.active_ms};
    return m->target.revision > 0 ? read_next_logs(c, m, err) : RC_OK;
}

static enum rc too_early(const struct backup_summary *s, const struct backup_request *request,
                         struct err *err)
{
    char asked[BACKUP_TIME_MAX];
    char earliest[BACKUP_TIME_MAX];
    const struct backup_range *oldest = NULL;
    for (const struct backup_timeline_summary *t = s->timelines; t < s->timelines + s->timelines_n;
         t++)
        if (is_selected(request, t) && t->ranges_n > 0 &&
            (!oldest || t->ranges[0].first_ms < oldest->first_ms))
            oldest = &t->ranges[0];
    if (!oldest)
        return err_set(err, RC_NOT_FOUND, "the backup has no usable base");
    return err_set(
        err, RC_NOT_FOUND,
        "the backup does not go back to %s; the earliest time that it can restore is %s, "
        "and the earliest revision is %" PRId64,
        backup_time_text(request->time_ms, asked),
        backup_time_text(oldest->first_ms + 999, earliest), oldest->first);
}

/* The revision that came next is lost, so it may have arrived before the time. */
static enum rc lost_next(struct backup_catalog *c, const struct backup_target *target,
                         struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    char asked[BACKUP_TIME_MAX];
    struct backup_target next = {.timeline = target->timeline, .revision = target->revision + 1};
    backup_describe_missing(c, target->timeline, target->revision, &text);
    enum rc rc = backup_describe_last_good(c, &next, &text, err);
    if (rc != RC_OK)
        return rc;
    return err_set(err, RC_NOT_FOUND, "cannot tell which revision the cluster had at %s: %.*s",
                   backup_time_text(target->time_ms, asked), (int)text.n, text.p);
}

static void add_others_at_time(const struct backup_summary *s, struct backup_target *target)
{
    for (const struct backup_timeline_summary *t = s->timelines; t < s->timelines + s->timelines_n;
         t++)
        if (t->timeline != target->timeline && t->ranges_n > 0 &&
            t->ranges[0].first_ms <= target->time_ms && target->time_ms <= t->active_ms)
            add_other(target, t->timeline->id);
}

static enum rc find_time(struct backup_catalog *c, const struct backup_summary *s,
                         const struct backup_request *request, struct backup_target *out,
                         struct err *err)
{
    struct moment best = {0};
    struct backup_evidence at;
    int64_t newest = 0;
    for (const struct backup_timeline_summary *t = s->timelines; t < s->timelines + s->timelines_n;
         t++) {
        struct moment m = {0};
        enum rc rc = is_selected(request, t)
                         ? find_moment(c, t->timeline, request->time_ms, &m, err)
                         : RC_OK;
        if (rc != RC_OK)
            return rc;
        if (m.target.arrival_ms > best.target.arrival_ms) {
            best = m;
            newest = t->newest.name.last;
        }
    }
    if (best.target.revision == 0)
        return too_early(s, request, err);
    if (!request->timeline)
        add_others_at_time(s, &best.target);
    struct backup_bound bound = {best.target.revision, INT64_MAX};
    enum rc rc = backup_evidence_find(c, best.target.timeline, bound, &at, err);
    if (rc != RC_OK)
        return rc;
    bool complete = at.complete_ms >= request->time_ms;
    best.target.behind = !complete && !best.following;
    *out = best.target;
    if (!complete && !best.next_seen && newest > best.target.revision)
        return lost_next(c, &best.target, err);
    return RC_OK;
}

static void find_earlier_cluster(const struct backup_summary *s, struct backup_target *target)
{
    const struct backup_timeline_summary *t = s->timelines;
    while (t->timeline != target->timeline)
        t++;
    const struct backup_timeline_summary *earlier = backup_concurrent_cluster(s, t);
    target->concurrent = earlier != NULL;
    if (!earlier)
        earlier = backup_earlier_cluster(s, t);
    if (!earlier)
        return;
    target->earlier = earlier->timeline;
    target->earlier_cluster_id = earlier->newest.cluster_id;
    target->cluster_id = t->newest.cluster_id;
}

enum rc backup_target_find(struct backup_catalog *c, const struct backup_request *request,
                           struct backup_target *out, struct err *err)
{
    AUTO(backup_summary_fini) struct backup_summary s = {0};
    enum rc rc = backup_summarize(c, &s, err);
    if (rc != RC_OK)
        return rc;
    if (s.timelines_n == 0 && c->problems_n > 0)
        return err_set(err, RC_NOT_FOUND, "the backup has no usable base: %s", c->problems[0]);
    if (s.timelines_n == 0)
        return err_set(err, RC_NOT_FOUND,
                       "the backup is empty: `moat backup run` has not stored a base yet");
    rc = check_timeline(&s, request, err);
    if (rc != RC_OK)
        return rc;
    rc = request->time_ms ? find_time(c, &s, request, out, err)
                          : find_revision(&s, request, out, err);
    if (rc == RC_OK && !request->timeline) {
        find_earlier_cluster(&s, out);
        out->loss = s.loss;
        out->rolled_back = s.rolled_back != out->timeline ? s.rolled_back : NULL;
    }
    return rc;
}
