/* pruned - distinguishes objects that were pruned after the listing from objects that were lost.
 *
 * Prune deletes manifests first. So a timeline's oldest manifest in a new listing shows what a
 * prune has deleted or is about to delete. */
#include "backup/catalog/inner.h"

#include <stdlib.h>

/* What a new listing shows about one timeline. */
struct remains {
    uint16_t timeline;
    const struct backup_entry *oldest_base; /* NULL if the timeline has no manifest left */
    int64_t horizon_ms;                     /* the time of the newest base of any timeline */
};

static struct remains remains_of(const struct backup_catalog *c, uint16_t timeline,
                                 const struct backup_catalog *now)
{
    const struct backup_timeline *t = backup_catalog_timeline(now, c->timelines[timeline].id);
    struct remains r = {.timeline = timeline};
    if (t && t->objects[BACKUP_MANIFEST].n > 0)
        r.oldest_base = t->objects[BACKUP_MANIFEST].v;
    for (size_t i = 0; i < now->timelines_n; i++) {
        const struct backup_entries *bases = &now->timelines[i].objects[BACKUP_MANIFEST];
        for (size_t k = 0; k < bases->n; k++)
            if (bases->v[k].time_ms > r.horizon_ms)
                r.horizon_ms = bases->v[k].time_ms;
    }
    return r;
}

static bool is_obsolete(const struct remains *r, const struct backup_entry *e)
{
    const struct backup_entry *base = r->oldest_base;
    if (e->kind == BACKUP_DRILL || e->timeline != r->timeline)
        return false;
    if (!base)
        return e->time_ms < r->horizon_ms;
    if (e->kind == BACKUP_LOG)
        return e->last < base->last;
    return e->last <= base->last && e->time_ms < base->time_ms;
}

static void drop_obsolete(struct backup_catalog *c, const struct remains *r)
{
    struct backup_timeline *t = &c->timelines[r->timeline];
    t->kept_from = r->oldest_base ? r->oldest_base->last : INT64_MAX;
    for (size_t kind = 0; kind < BACKUP_TIMELINE_KINDS; kind++) {
        for (size_t i = 0; i < t->objects[kind].n; i++) {
            struct backup_entry *e = &t->objects[kind].v[i];
            if (e->state != BACKUP_REJECTED && is_obsolete(r, e)) {
                e->state = BACKUP_REJECTED;
                c->vanished++;
            }
        }
    }
}

static void withdraw_problems(struct backup_catalog *c, const struct remains *r, uint64_t reported)
{
    uint64_t kept = reported;
    if (c->problems_n > BACKUP_CATALOG_PROBLEMS_MAX) /* no messages are kept to fill the list */
        return;
    for (uint64_t i = reported; i < c->problems_n; i++) {
        const struct backup_entry *e = c->problem_entries[i];
        char *text = c->problems[i];
        c->problems[i] = NULL;
        if (is_obsolete(r, e)) {
            free(text);
            c->vanished++;
        } else {
            c->problems[kept] = text;
            c->problem_entries[kept++] = e;
        }
    }
    c->problems_n = kept;
}

enum rc backup_catalog_drop_pruned(struct backup_catalog *c, const struct backup_entry *e,
                                   uint64_t reported, bool *pruned, struct err *err)
{
    AUTO(buf_fini) struct buf start = {0};
    char name[BACKUP_NAME_MAX];
    struct backup_catalog *now = NULL;
    struct err why = {0};
    *pruned = false;
    enum rc rc =
        backup_store_get_start(c->opt.store, backup_catalog_name_text(c, e, name), 1, &start, &why);
    if (rc != RC_NOT_FOUND)
        return rc == RC_OK || rc == RC_CORRUPT ? RC_OK : err_set(err, rc, "%s", why.text);
    rc = backup_catalog_load(&c->opt, &now, err);
    if (rc != RC_OK)
        return rc;
    const struct remains r = remains_of(c, e->timeline, now);
    *pruned = is_obsolete(&r, e);
    if (*pruned) {
        drop_obsolete(c, &r);
        withdraw_problems(c, &r, reported);
    }
    backup_catalog_free(now);
    return RC_OK;
}
