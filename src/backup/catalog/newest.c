/* newest - finds the newest authentic objects, however many forged names claim to be newer. */
#include "backup/catalog/inner.h"

#include "backup/catalog/verify.h"
#include "core/base/mem.h"

#include <stdlib.h>

static bool is_candidate(const struct backup_entry *e, struct backup_bound bound)
{
    return e->state != BACKUP_REJECTED && e->last <= bound.revision && e->time_ms <= bound.time_ms;
}

static int compare_newest_first(const void *x, const void *y)
{
    const struct backup_entry *a = *(struct backup_entry *const *)x;
    const struct backup_entry *b = *(struct backup_entry *const *)y;
    if (a->last != b->last)
        return a->last < b->last ? 1 : -1;
    return (a->time_ms < b->time_ms) - (a->time_ms > b->time_ms);
}

static struct backup_entry *newest_by_name(const struct backup_entries *entries,
                                           struct backup_bound bound)
{
    struct backup_entry *best = NULL;
    for (size_t i = 0; i < entries->n; i++) {
        struct backup_entry *e = &entries->v[i];
        if (is_candidate(e, bound) && (!best || compare_newest_first(&e, &best) < 0))
            best = e;
    }
    return best;
}

/* Verify the `count` newest candidates in parallel. */
static enum rc verify_newest(struct backup_catalog *c, const struct backup_entries *entries,
                             struct backup_bound bound, size_t count, struct err *err)
{
    AUTO(mem_free_at) struct backup_entry **v = mem_calloc(entries->n, sizeof(void *));
    size_t n = 0;
    for (size_t i = 0; i < entries->n; i++)
        if (is_candidate(&entries->v[i], bound) && entries->v[i].kind != BACKUP_MANIFEST)
            v[n++] = &entries->v[i];
    qsort(v, n, sizeof(void *), compare_newest_first);
    return backup_verify_entries(c, v, n < count ? n : count, err);
}

static const struct backup_header *cached_mark(const struct backup_catalog *c,
                                               const struct backup_entry *e)
{
    if (e->kind != BACKUP_MARK)
        return NULL;
    const struct backup_header *h = &c->timelines[e->timeline].mark;
    return h->name.last == e->last && h->name.time_ms == e->time_ms && h->name.run == e->run ? h
                                                                                             : NULL;
}

enum rc backup_newest_of(struct backup_catalog *c, const struct backup_entries *entries,
                         struct backup_bound bound, struct backup_header *out, struct err *err)
{
    AUTO(buf_fini) struct buf bytes = {0};
    /* After each failure, twice as many are checked at once. */
    for (size_t count = 1;; count += count < entries->n ? count : 0) {
        struct backup_entry *e = newest_by_name(entries, bound);
        struct err why = {0};
        const struct backup_header *cached = e ? cached_mark(c, e) : NULL;
        if (!e || cached) {
            *out = cached ? *cached : (struct backup_header){0};
            return RC_OK;
        }
        enum rc rc = backup_catalog_read(c, e, &bytes, out, NULL, &why);
        if (rc != RC_CORRUPT)
            return rc == RC_OK ? RC_OK : err_set(err, rc, "%s", why.text);
        rc = verify_newest(c, entries, bound, count, err);
        if (rc != RC_OK)
            return rc;
    }
}

static bool has_digest(const struct backup_header *h)
{
    static const uint8_t zero[BACKUP_DIGEST_LEN];
    return memcmp(h->at.digest, zero, sizeof(zero)) != 0;
}

static bool is_newer(const struct backup_header *a, const struct backup_header *b)
{
    if (a->name.last != b->name.last)
        return a->name.last > b->name.last;
    if (has_digest(a) != has_digest(b))
        return has_digest(a);
    return a->name.time_ms > b->name.time_ms;
}

enum rc backup_evidence_find(struct backup_catalog *c, const struct backup_timeline *t,
                             struct backup_bound bound, struct backup_evidence *out,
                             struct err *err)
{
    static const enum backup_kind kinds[] = {BACKUP_MANIFEST, BACKUP_LOG, BACKUP_MARK};
    struct backup_evidence found = {0};
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct backup_header h = {0};
        enum rc rc = backup_newest_of(c, &t->objects[kinds[i]], bound, &h, err);
        if (rc != RC_OK)
            return rc;
        if (kinds[i] == BACKUP_MANIFEST)
            found.base = h;
        if (is_newer(&h, &found.newest))
            found.newest = h;
        if (h.name.time_ms > found.active_ms)
            found.active_ms = h.name.time_ms;
        if (h.complete_ms > found.complete_ms)
            found.complete_ms = h.complete_ms;
        if (h.rank_ms > found.rank_ms)
            found.rank_ms = h.rank_ms;
    }
    *out = found;
    return RC_OK;
}
