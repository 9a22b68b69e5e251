/* summary - combines the timelines' ranges and newest objects into the state of the backup. */
#include "backup/catalog/summary.h"

#include "backup/catalog/cutoff.h"
#include "backup/catalog/inner.h"
#include "core/base/mem.h"

#include <inttypes.h>
#include <stdlib.h>

/* Verify the objects at the end of each range, and take the range's time from them. */
static enum rc verify_range_ends(struct backup_catalog *c, const struct backup_evidence *newest,
                                 struct backup_timeline_summary *s, struct err *err)
{
    for (size_t i = 0; i < s->ranges_n; i++) {
        struct backup_evidence end = *newest;
        struct backup_bound bound = {s->ranges[i].last, INT64_MAX};
        if (bound.revision < newest->newest.name.last) {
            enum rc rc = backup_evidence_find(c, s->timeline, bound, &end, err);
            if (rc != RC_OK)
                return rc;
        }
        s->ranges[i].last_ms = end.active_ms;
        s->complete_ms = end.complete_ms;
    }
    return RC_OK;
}

static enum rc summarize_once(struct backup_catalog *c, struct backup_timeline *t,
                              struct backup_timeline_summary *s, struct err *err)
{
    const struct backup_entries *bases = &t->objects[BACKUP_MANIFEST];
    struct backup_evidence found;
    enum rc rc = backup_evidence_find(c, t, BACKUP_UNBOUNDED, &found, err);
    if (rc != RC_OK)
        return rc;
    free(s->ranges);
    *s = (struct backup_timeline_summary){
        .timeline = t,
        .origin = found.base.base.origin,
        .newest = found.newest,
        .active_ms = found.active_ms,
        .rank_ms = found.rank_ms > found.active_ms ? found.rank_ms : found.active_ms,
        .last_base = found.base,
        .first_base = found.base,
    };
    s->ranges = backup_ranges_compute(t, &s->ranges_n);
    s->newest_restorable = backup_ranges_contain(s->ranges, s->ranges_n, s->newest.name.last);
    struct backup_bound oldest = {0};
    for (size_t i = 0; i < bases->n; i++)
        if (bases->v[i].state != BACKUP_REJECTED && s->bases_n++ == 0)
            oldest = (struct backup_bound){bases->v[i].last, bases->v[i].time_ms};
    if (s->bases_n > 1)
        rc = backup_newest_of(c, bases, oldest, &s->first_base, err);
    return rc == RC_OK ? verify_range_ends(c, &found, s, err) : rc;
}

/* Each object that is rejected on the way can change the ranges. */
static enum rc summarize_timeline(struct backup_catalog *c, struct backup_timeline *t,
                                  struct backup_timeline_summary *s, struct err *err)
{
    for (;;) {
        uint64_t rejected = c->problems_n + c->vanished;
        enum rc rc = summarize_once(c, t, s, err);
        if (rc != RC_OK || c->problems_n + c->vanished == rejected)
            return rc;
    }
}

static int compare_most_active_first(const void *x, const void *y)
{
    const struct backup_timeline_summary *a = x;
    const struct backup_timeline_summary *b = y;
    if (a->rank_ms != b->rank_ms)
        return a->rank_ms < b->rank_ms ? 1 : -1;
    return strcmp(b->timeline->id, a->timeline->id);
}

static void add_gap(struct backup_summary *s, const char timeline[BACKUP_TIMELINE_MAX],
                    struct backup_gap gap)
{
    if (gap.last < gap.first)
        return;
    memcpy(gap.timeline, timeline, sizeof(gap.timeline));
    s->gaps = mem_realloc(s->gaps, (s->gaps_n + 1) * sizeof(*s->gaps));
    s->gaps[s->gaps_n++] = gap;
}

/* The timeline that the origin names may have nothing to restore, because its writer was stopped
 * during the first base. The closest older one takes its place then. */
static const struct backup_timeline_summary *predecessor(const struct backup_summary *s, size_t i)
{
    const struct backup_timeline_summary *closest = NULL;
    for (size_t k = s->timelines_n; k-- > 0;) {
        const struct backup_timeline_summary *t = &s->timelines[k];
        if (k == i || t->ranges_n == 0)
            continue;
        if (strcmp(t->timeline->id, s->timelines[i].origin.timeline) == 0)
            return t;
        if (k > i && strcmp(t->timeline->id, s->timelines[i].timeline->id) < 0)
            closest = t;
    }
    return closest;
}

/* Return the revisions that went with the base before the timeline's oldest one, or an empty gap.
 * A base that is listed but damaged is reported as damaged instead. */
static struct backup_gap gap_before(const struct backup_catalog *c,
                                    const struct backup_timeline_summary *t)
{
    const struct backup_name *oldest = &t->first_base.name;
    const struct backup_name *previous = &t->first_base.base.previous;
    const struct backup_timeline *home = backup_catalog_timeline(c, previous->timeline);
    const struct backup_entries *bases = home ? &home->objects[BACKUP_MANIFEST] : NULL;
    bool own = home == t->timeline;
    bool listed = bases && bases->n > 0 && (!own || bases->v[0].last <= previous->last);
    if (t->ranges_n == 0 || previous->last == 0 || listed)
        return (struct backup_gap){.first = 1};
    return (struct backup_gap){.first = previous->last,
                               .last = own ? t->ranges[0].first - 1 : t->origin.revision,
                               .cause = BACKUP_CAUSE_DAMAGED,
                               .after_ms = previous->time_ms,
                               .before_ms = oldest->time_ms,
                               .ended_ms = oldest->time_ms,
                               .unpruned_ms = own ? oldest->time_ms : previous->time_ms};
}

/* Prune records its cutoff before it deletes, so the cutoff is read after the listing. */
static enum rc find_lost_bases(struct backup_catalog *c, struct backup_summary *s, struct err *err)
{
    int64_t cutoff_ms = 0;
    enum rc rc = RC_OK;
    for (size_t i = s->timelines_n; rc == RC_OK && i-- > 0;) {
        const struct backup_gap gap = gap_before(c, &s->timelines[i]);
        if (gap.first <= gap.last && gap.unpruned_ms > cutoff_ms)
            rc = backup_cutoff_read(c->opt.store, &cutoff_ms, err);
        if (gap.unpruned_ms > cutoff_ms)
            add_gap(s, s->timelines[i].first_base.base.previous.timeline, gap);
    }
    return rc;
}

/* Return the revisions between a timeline and its predecessor, or an empty gap. */
static struct backup_gap gap_between(const struct backup_timeline_summary *before,
                                     const struct backup_timeline_summary *t)
{
    const struct backup_gap none = {.first = 1};
    const struct backup_name *previous = &t->first_base.base.previous;
    enum backup_cause cause = t->origin.cause;
    int64_t begin = t->ranges[0].first;
    /* Revision numbers of different histories cannot be compared. */
    if (!before || cause == BACKUP_CAUSE_DIVERGED || cause == BACKUP_CAUSE_OTHER_CLUSTER)
        return none;
    /* Prune deletes what follows a pinned timeline. */
    if (before->pinned && strcmp(previous->timeline, before->timeline->id) != 0)
        return none;
    if (strcmp(previous->timeline, t->timeline->id) == 0) {
        /* The first base is gone. Prune keeps a predecessor with times in the future for longer. */
        if (cause == BACKUP_CAUSE_CLOCK || before->active_ms >= t->first_base.name.time_ms)
            return none;
        /* The loss of the base's own revisions is reported separately. */
        begin = previous->last < begin ? previous->last : begin;
    }
    return (struct backup_gap){.first = before->newest.name.last + 1,
                               .last = begin - 1,
                               .cause =
                                   cause == BACKUP_CAUSE_FIRST ? BACKUP_CAUSE_COMPACTED : cause,
                               .after_ms = before->complete_ms,
                               .before_ms = t->ranges[0].first_ms,
                               .ended_ms = t->ranges[0].first_ms};
}

static void find_gaps(struct backup_summary *s, size_t i)
{
    const struct backup_timeline_summary *t = &s->timelines[i];
    if (t->ranges_n == 0)
        return;
    int64_t replaced_ms = i > 0 ? t->active_ms : INT64_MAX;
    add_gap(s, t->timeline->id, gap_between(predecessor(s, i), t));
    for (size_t k = 0; k < t->ranges_n; k++)
        add_gap(s, t->timeline->id,
                (struct backup_gap){
                    .first = t->ranges[k].last + 1,
                    .last = k + 1 < t->ranges_n ? t->ranges[k + 1].first - 1 : t->newest.name.last,
                    .cause = BACKUP_CAUSE_DAMAGED,
                    .ended_ms = k + 1 < t->ranges_n ? t->ranges[k + 1].first_ms : replaced_ms});
}

static void move_accepted_first(struct backup_summary *s, const struct backup_catalog_options *opt)
{
    for (size_t i = 0; i < s->gaps_n; i++) {
        const struct backup_gap gap = s->gaps[i];
        if (gap.ended_ms < opt->accept_before_ms ||
            (opt->accept_compacted && gap.cause == BACKUP_CAUSE_COMPACTED)) {
            memmove(&s->gaps[s->accepted_n + 1], &s->gaps[s->accepted_n],
                    (i - s->accepted_n) * sizeof(gap));
            s->gaps[s->accepted_n++] = gap;
        }
    }
}

enum rc backup_summarize(struct backup_catalog *c, struct backup_summary *out, struct err *err)
{
    struct backup_summary s = {.timelines = mem_calloc(c->timelines_n + 1, sizeof(*s.timelines))};
    enum rc rc = backup_verify_manifests(c, err);
    for (size_t i = 0; rc == RC_OK && i < c->timelines_n; i++) {
        struct backup_timeline_summary t = {0};
        rc = summarize_timeline(c, &c->timelines[i], &t, err);
        if (t.newest.name.last > 0)
            s.timelines[s.timelines_n++] = t;
        else
            free(t.ranges);
    }
    if (rc == RC_OK)
        rc = backup_newest_of(c, &c->drills, BACKUP_UNBOUNDED, &s.drill, err);
    qsort(s.timelines, s.timelines_n, sizeof(*s.timelines), compare_most_active_first);
    backup_find_loss(&s, c->opt.accept_before_ms);
    if (rc == RC_OK)
        rc = find_lost_bases(c, &s, err);
    if (rc != RC_OK) {
        backup_summary_fini(&s);
        return rc;
    }
    for (size_t i = s.timelines_n; i-- > 0;) {
        const struct backup_timeline_summary *t = &s.timelines[i];
        find_gaps(&s, i);
        if (t->ranges_n == 0)
            continue;
        if (s.oldest_ms == 0 || t->ranges[0].first_ms < s.oldest_ms)
            s.oldest_ms = t->ranges[0].first_ms;
        s.earlier_timelines += s.revision != 0;
        s.first_revision = t->ranges[0].first;
        s.revision = t->ranges[t->ranges_n - 1].last;
        s.complete_ms = t->complete_ms;
        s.base_ms = t->last_base.name.time_ms;
    }
    move_accepted_first(&s, &c->opt);
    *out = s;
    return RC_OK;
}

void backup_summary_fini(struct backup_summary *s)
{
    for (size_t i = 0; i < s->timelines_n; i++)
        free(s->timelines[i].ranges);
    free(s->timelines);
    free(s->gaps);
    *s = (struct backup_summary){0};
}

const struct backup_timeline_summary *
backup_earlier_cluster(const struct backup_summary *s, const struct backup_timeline_summary *t)
{
    for (const struct backup_timeline_summary *e = t + 1; e < s->timelines + s->timelines_n; e++)
        if (e->ranges_n > 0 && e->newest.cluster_id != t->newest.cluster_id)
            return e;
    return NULL;
}

static bool was_active_after(const struct backup_timeline_summary *t, const struct backup_header *h)
{
    return h->name.last != 0 && t->rank_ms > h->name.time_ms && t->rank_ms > h->rank_ms;
}

const struct backup_timeline_summary *
backup_concurrent_cluster(const struct backup_summary *s, const struct backup_timeline_summary *t)
{
    for (const struct backup_timeline_summary *o = s->timelines; o < s->timelines + s->timelines_n;
         o++)
        if (o->newest.cluster_id != t->newest.cluster_id && was_active_after(o, &t->first_base) &&
            was_active_after(t, &o->first_base))
            return o;
    return NULL;
}

int64_t backup_untested_since_ms(const struct backup_summary *s)
{
    const char *drilled = s->drill.drill.timeline;
    if (!*drilled || s->timelines_n == 0 || strcmp(drilled, s->timelines[0].timeline->id) == 0)
        return 0;
    const int64_t began_ms = backup_timeline_began_ms(s->timelines[0].timeline->id);
    return began_ms > 0 ? began_ms : s->drill.name.time_ms;
}

enum rc backup_revision_by(struct backup_catalog *c, const struct backup_timeline *t,
                           int64_t time_ms, int64_t *revision, struct err *err)
{
    struct backup_evidence found;
    enum rc rc = backup_evidence_find(c, t, (struct backup_bound){INT64_MAX, time_ms}, &found, err);
    if (rc == RC_OK)
        *revision = found.newest.name.last;
    return rc;
}

void backup_revisions_describe(int64_t first, int64_t last, struct buf *out)
{
    if (first == last)
        buf_printf(out, "revision %" PRId64, first);
    else
        buf_printf(out, "revisions %" PRId64 " to %" PRId64, first, last);
}

void backup_gap_describe(const struct backup_gap *gap, struct buf *out)
{
    backup_revisions_describe(gap->first, gap->last, out);
    buf_printf(out, " cannot be restored, because %s (timeline %s)",
               gap->unpruned_ms ? "the oldest objects were deleted, and not by prune"
                                : backup_cause_text(gap->cause),
               gap->timeline);
}
