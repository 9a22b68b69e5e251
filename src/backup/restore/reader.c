#include "backup/restore/reader.h"

#include <inttypes.h>

static void on_catalog(void *arg, uint64_t listed, uint64_t read, uint64_t read_bytes)
{
    if (read == 0)
        backup_reader_report(arg, "Listing the backup", "objects", listed, 0);
    else
        backup_reader_report(arg, "Verifying objects", NULL, read_bytes, 0);
}

enum rc backup_reader_open(struct backup_reader *r, struct err *err)
{
    const struct backup_catalog_options opt = {.store = r->store,
                                               .keys = r->keys,
                                               .progress = on_catalog,
                                               .arg = r,
                                               .accept_before_ms = r->accept_before_ms,
                                               .accept_compacted = r->accept_compacted};
    return backup_catalog_load(&opt, &r->catalog, err);
}

void backup_reader_close(struct backup_reader *r)
{
    backup_catalog_free(r->catalog);
    r->catalog = NULL;
}

static const enum backup_kind history_kinds[] = {BACKUP_MANIFEST, BACKUP_LOG, BACKUP_MARK};

/* Return the time of the timeline's last object that has not been rejected, up to until_ms. */
static int64_t active_ms(const struct backup_timeline *t, int64_t until_ms)
{
    int64_t found = 0;
    for (size_t k = 0; k < ARRAY_LEN(history_kinds); k++) {
        const struct backup_entries *all = &t->objects[history_kinds[k]];
        for (const struct backup_entry *e = all->v; e && e < all->v + all->n; e++)
            if (e->state != BACKUP_REJECTED && e->time_ms <= until_ms && e->time_ms > found)
                found = e->time_ms;
    }
    return found;
}

/* Return a rejected base or log of t whose name promises something newer than the target. */
static const struct backup_entry *lost_newer(const struct backup_timeline *t,
                                             const struct backup_target *target, int64_t after_ms)
{
    int64_t until_ms = target->time_ms ? target->time_ms : INT64_MAX;
    for (size_t k = 0; history_kinds[k] != BACKUP_MARK; k++) {
        const struct backup_entries *all = &t->objects[history_kinds[k]];
        for (const struct backup_entry *e = all->v; e && e < all->v + all->n; e++) {
            bool own = t == target->timeline;
            bool newer = own ? e->last > target->revision : e->time_ms > after_ms;
            /* A log that ends after the time may begin before it. */
            bool next =
                own && target->behind && e->kind == BACKUP_LOG && e->first <= target->revision + 1;
            if (e->state == BACKUP_REJECTED && newer && (e->time_ms <= until_ms || next))
                return e;
        }
    }
    return NULL;
}

/* An object whose signature fails may be forged, but it may also be the damaged end of the history.
 * Only the operator can decide to do without it. */
static enum rc refuse(struct backup_reader *r, const struct backup_target *target,
                      const struct backup_entry *lost, struct err *err)
{
    const struct backup_target next = {target->timeline, target->revision + 1};
    char name[BACKUP_NAME_MAX];
    AUTO(buf_fini) struct buf rest = {0};
    enum rc rc = backup_plan_last_good(r->catalog, &next, &r->offer, err);
    if (rc == RC_OK)
        buf_printf(&rest, "the last revision that can be restored is %" PRId64 " of timeline %s",
                   r->offer.revision, r->offer.timeline->id);
    else if (rc == RC_NOT_FOUND)
        buf_append_str(&rest, "no revision can be restored");
    else
        return rc;
    return err_set(err, RC_NOT_FOUND,
                   "cannot restore the %s: it may be in %s, which is damaged or forged; %.*s",
                   target->time_ms ? "revision of that time" : "newest revision",
                   backup_catalog_name_text(r->catalog, lost, name), (int)rest.n, rest.p);
}

enum rc backup_reader_find(struct backup_reader *r, struct backup_request request,
                           struct backup_target *out, struct err *err)
{
    const struct backup_catalog *c = r->catalog;
    struct backup_target target = {0};
    r->offer = (struct backup_target){0};
    enum rc rc = backup_target_find(r->catalog, &request, &target, err);
    if (rc == RC_NOT_FOUND && target.timeline) { /* the time is in a gap */
        const struct backup_target next = {target.timeline, target.revision + 1};
        if (backup_plan_last_good(r->catalog, &next, &r->offer, err) != RC_OK)
            r->offer = (struct backup_target){0};
    }
    if (rc != RC_OK)
        return rc;
    int64_t after_ms = active_ms(target.timeline, request.time_ms ? request.time_ms : INT64_MAX);
    for (size_t i = 0; i < c->timelines_n && request.revision == 0; i++) {
        const struct backup_timeline *t = &c->timelines[i];
        /* A timeline with an intact object is known to rank lower, even if its times are later. */
        bool outranked = target.rank_ms > after_ms && active_ms(t, INT64_MAX) != 0;
        int64_t since_ms = outranked ? target.rank_ms : after_ms;
        const struct backup_entry *lost =
            request.timeline && t != target.timeline ? NULL : lost_newer(t, &target, since_ms);
        if (lost)
            return refuse(r, &target, lost, err);
    }
    *out = target;
    return RC_OK;
}

void backup_reader_report(const struct backup_reader *r, const char *what, const char *unit,
                          uint64_t done, uint64_t total)
{
    if (r->progress)
        r->progress(r->arg, what, unit, done, total);
}

enum rc backup_reader_explain(const char *name, enum rc rc, const struct err *why, struct err *err)
{
    if (rc == RC_FOREIGN)
        return err_set(err, rc, "cannot decrypt %s: %s; give the backup's restore.key with --key",
                       name, why->text);
    return err_set(err, RC_CORRUPT, "%s is damaged: %s", name, why->text);
}
