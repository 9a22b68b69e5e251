/* prune - decides what is obsolete, and deletes it in an order that is safe to interrupt.
 *
 * The cutoff is the start of the retention period. A timeline's anchor is its newest intact base
 * that can restore the revision at the cutoff. Whatever an older base restores from that revision
 * on, the anchor restores too, with a subset of the same logs. So only the anchor has to be
 * verified, and no forged or damaged object can cause a deletion. */
#include "backup/prune/prune.h"

#include "backup/catalog/cutoff.h"
#include "backup/catalog/plan.h"
#include "backup/catalog/summary.h"
#include "backup/catalog/verify.h"
#include "core/base/mem.h"

/* Manifests go first, so that an interrupted prune leaves no base that lacks parts or logs. Logs go
 * last, so that the next prune still recognizes the rest of a timeline as part of this backup. */
static const enum backup_kind deletion_order[BACKUP_TIMELINE_KINDS] = {
    BACKUP_MANIFEST, BACKUP_PART, BACKUP_META, BACKUP_MARK, BACKUP_LOG,
};

struct prune {
    struct backup_catalog *catalog;
    const struct backup_prune_options *opt;
    struct backup_prune_result *result;
    struct backup_summary summary;
    int64_t cutoff_ms;
    int64_t horizon_ms; /* the time of the latest verified anchor; older timelines are obsolete */
    bool recorded;      /* the cutoff has been stored */
};

static enum rc record_cutoff(struct prune *p, struct err *err)
{
    if (p->recorded || p->opt->dry_run)
        return RC_OK;
    enum rc rc = backup_cutoff_advance(p->catalog->opt.store, p->cutoff_ms, err);
    p->recorded = rc == RC_OK;
    return rc;
}

/* A base that was lost stops being a gap when this prune would have deleted it. */
static bool needs_record(const struct prune *p)
{
    for (size_t i = 0; i < p->summary.gaps_n; i++)
        if (p->summary.gaps[i].unpruned_ms != 0 && p->summary.gaps[i].unpruned_ms <= p->cutoff_ms)
            return true;
    return p->result->bases > 0;
}

static enum rc delete_entry(struct prune *p, struct backup_entry *e, struct err *err)
{
    char name[BACKUP_NAME_MAX];
    backup_catalog_name_text(p->catalog, e, name);
    enum rc rc = p->opt->deleting ? p->opt->deleting(p->opt->arg, name, e->size) : RC_OK;
    struct err why = {0};
    /* A full bucket must still be pruned, so the record is retried at the end if that can help. */
    if (rc == RC_OK && e->kind == BACKUP_MANIFEST && p->result->bases == 0 &&
        record_cutoff(p, &why) == RC_PERMISSION)
        return err_set(err, RC_PERMISSION, "%s", why.text);
    if (rc == RC_OK && !p->opt->dry_run)
        rc = backup_store_delete(p->catalog->opt.store, name, err);
    if (rc != RC_OK)
        return rc;
    e->state = BACKUP_REJECTED;
    p->result->objects++;
    p->result->bytes += e->size;
    p->result->bases += e->kind == BACKUP_MANIFEST;
    return RC_OK;
}

/* The log that ends at the anchor's revision stays, because a writer may continue from it. */
static bool superseded(const struct prune *p, const struct backup_entry *e,
                       const struct backup_entry *anchor)
{
    if (e->kind == BACKUP_LOG)
        return e->last < anchor->last && e->time_ms <= p->cutoff_ms;
    return e->last <= anchor->last && e->time_ms < anchor->time_ms;
}

/* Delete what the anchor supersedes, or without an anchor, everything before the horizon. */
static enum rc delete_obsolete(struct prune *p, struct backup_timeline *t,
                               const struct backup_entry *anchor, struct err *err)
{
    enum rc rc = RC_OK;
    for (size_t k = 0; k < ARRAY_LEN(deletion_order); k++) {
        const struct backup_entries *entries = &t->objects[deletion_order[k]];
        for (size_t i = 0; rc == RC_OK && i < entries->n; i++) {
            struct backup_entry *e = &entries->v[i];
            if (anchor ? superseded(p, e, anchor) : e->time_ms < p->horizon_ms)
                rc = delete_entry(p, e, err);
        }
    }
    return rc;
}

/* Verifying a base reads all of it, which is worthwhile only if something can then be deleted. */
static bool frees_something(const struct prune *p, const struct backup_timeline *t,
                            const struct backup_entry *anchor)
{
    for (size_t kind = 0; kind < BACKUP_TIMELINE_KINDS; kind++)
        for (size_t i = 0; i < t->objects[kind].n; i++)
            if (superseded(p, &t->objects[kind].v[i], anchor))
                return true;
    for (size_t i = 0; i < p->summary.timelines_n; i++) {
        int64_t active_ms = p->summary.timelines[i].active_ms;
        if (!p->summary.timelines[i].pinned && active_ms >= p->horizon_ms &&
            active_ms < anchor->time_ms)
            return true;
    }
    return false;
}

/* A base that was compacted while it was taken restores nothing without the logs up to that
 * compaction. */
static enum rc verify_anchor(struct prune *p, const struct backup_timeline *t,
                             struct backup_entry *anchor, bool *intact, struct err *err)
{
    AUTO(mem_free_at) struct backup_entry **logs = NULL;
    size_t n = 0;
    *intact = backup_plan_logs(t, anchor->last + 1, anchor->first, &logs, &n) >= anchor->first;
    enum rc rc = backup_verify_entries(p->catalog, logs, n, err);
    for (size_t i = 0; i < n; i++)
        *intact &= logs[i]->state == BACKUP_VERIFIED;
    if (rc == RC_OK && *intact)
        rc = backup_verify_entries(p->catalog, &anchor, 1, err);
    *intact &= anchor->state == BACKUP_VERIFIED;
    return rc;
}

static enum rc prune_to_anchor(struct prune *p, struct backup_timeline *t, struct err *err)
{
    const struct backup_entries *bases = &t->objects[BACKUP_MANIFEST];
    int64_t at_cutoff = 0;
    enum rc rc = backup_revision_by(p->catalog, t, p->cutoff_ms, &at_cutoff, err);
    for (size_t i = bases->n; rc == RC_OK && i-- > 0;) {
        struct backup_entry *anchor = &bases->v[i];
        if (anchor->state == BACKUP_REJECTED || anchor->time_ms > p->cutoff_ms ||
            anchor->first > at_cutoff)
            continue;
        if (!frees_something(p, t, anchor))
            break;
        bool intact = false;
        rc = verify_anchor(p, t, anchor, &intact, err);
        if (rc == RC_OK && intact) {
            p->horizon_ms = anchor->time_ms > p->horizon_ms ? anchor->time_ms : p->horizon_ms;
            return delete_obsolete(p, t, anchor, err);
        }
    }
    return rc;
}

/* The summary's active_ms comes from the objects with the highest revisions. A second writer that
 * lagged may have stored older revisions at a later time. */
static enum rc ended_before_horizon(struct prune *p, const struct backup_timeline_summary *t,
                                    bool *ended, struct err *err)
{
    static const enum backup_kind kinds[] = {BACKUP_MANIFEST, BACKUP_LOG, BACKUP_MARK};
    enum rc rc = RC_OK;
    *ended = !t->pinned && t->active_ms < p->horizon_ms;
    for (size_t k = 0; k < ARRAY_LEN(kinds); k++) {
        const struct backup_entries *entries = &t->timeline->objects[kinds[k]];
        for (size_t i = 0; rc == RC_OK && *ended && i < entries->n; i++) {
            struct backup_entry *e = &entries->v[i];
            if (e->time_ms < p->horizon_ms)
                continue;
            rc = backup_verify_entries(p->catalog, &e, 1, err);
            *ended = e->state == BACKUP_REJECTED;
        }
    }
    return rc;
}

/* A part is abandoned if it has no manifest, and its upload cannot still be in progress: it is old,
 * or the same run of the writer has since completed another base. */
static bool abandoned(const struct prune *p, const struct backup_timeline *t,
                      const struct backup_entry *part)
{
    const struct backup_entries *bases = &t->objects[BACKUP_MANIFEST];
    bool over = part->time_ms < p->opt->now_ms - BACKUP_PRUNE_UPLOAD_MS;
    for (size_t i = 0; i < bases->n; i++) {
        const struct backup_entry *base = &bases->v[i];
        if (base->run != part->run)
            continue;
        if (base->last == part->last && base->time_ms == part->time_ms)
            return false;
        over |= base->state != BACKUP_REJECTED && base->time_ms > part->time_ms;
    }
    return over;
}

static bool is_authentic(const struct prune *p, const struct backup_timeline *t)
{
    for (size_t i = 0; i < p->summary.timelines_n; i++)
        if (p->summary.timelines[i].timeline == t)
            return true;
    return false;
}

/* A base whose manifest was lost can still be recovered with age and zstd. So parts without a
 * manifest stay until a usable base is newer than they are. */
static enum rc delete_abandoned(struct prune *p, struct backup_timeline *t, struct err *err)
{
    const struct backup_entries *parts = &t->objects[BACKUP_PART];
    bool only_parts = t->objects[BACKUP_MANIFEST].n == 0 && t->objects[BACKUP_LOG].n == 0;
    enum rc rc = RC_OK;
    if (!only_parts && !is_authentic(p, t))
        return RC_OK;
    for (size_t i = 0; rc == RC_OK && i < parts->n; i++) {
        struct backup_entry *e = &parts->v[i];
        if (e->state != BACKUP_REJECTED && e->time_ms < p->summary.base_ms && abandoned(p, t, e))
            rc = delete_entry(p, e, err);
    }
    return rc;
}

static enum rc delete_drills(struct prune *p, struct err *err)
{
    const struct backup_entries *drills = &p->catalog->drills;
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i < drills->n; i++)
        if (drills->v[i].time_ms < p->cutoff_ms &&
            drills->v[i].time_ms < p->summary.drill.name.time_ms)
            rc = delete_entry(p, &drills->v[i], err);
    return rc;
}

static int64_t period_end_ms(const struct prune *p)
{
    if (p->summary.timelines_n == 0)
        return p->opt->now_ms;
    int64_t limit_ms = p->summary.timelines[0].active_ms + BACKUP_PRUNE_IDLE_MS;
    return limit_ms < p->opt->now_ms ? limit_ms : p->opt->now_ms;
}

enum rc backup_prune(struct backup_catalog *c, const struct backup_prune_options *opt,
                     struct backup_prune_result *out, struct err *err)
{
    struct prune p = {.catalog = c, .opt = opt, .result = out};
    enum rc rc = backup_summarize(c, &p.summary, err);
    *out = (struct backup_prune_result){.period_end_ms = period_end_ms(&p)};
    p.cutoff_ms = out->period_end_ms - opt->keep_ms;
    /* The summary has only timelines that this backup's key has signed, the most recently active
     * first. Each anchor can therefore make only the timelines after it obsolete. */
    for (size_t i = 0; rc == RC_OK && i < p.summary.timelines_n; i++) {
        const struct backup_timeline_summary *t = &p.summary.timelines[i];
        bool ended = false;
        rc = ended_before_horizon(&p, t, &ended, err);
        if (rc == RC_OK)
            rc = ended ? delete_obsolete(&p, t->timeline, NULL, err)
                       : prune_to_anchor(&p, t->timeline, err);
    }
    for (size_t i = 0; rc == RC_OK && i < c->timelines_n; i++)
        rc = delete_abandoned(&p, &c->timelines[i], err);
    if (rc == RC_OK)
        rc = delete_drills(&p, err);
    if (rc == RC_OK && needs_record(&p))
        rc = record_cutoff(&p, err);
    backup_summary_fini(&p.summary);
    return rc;
}
