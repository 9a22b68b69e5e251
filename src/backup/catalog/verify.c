/* verify - reads objects through the prefetcher, and records which are damaged. */
#include "backup/catalog/verify.h"

#include "backup/catalog/inner.h"
#include "backup/store/prefetch.h"
#include "core/base/mem.h"

#include <inttypes.h>
#include <stdlib.h>

#define QUEUED_MAX   1024u /* names that wait in the prefetcher */
#define PARALLEL_MIN 3u    /* fewer objects are not worth starting threads for */

/* Prune deletes a manifest before its parts, so a missing part is damage only if the manifest is
 * still there. */
static void reject_for_missing_part(struct backup_catalog *c, struct backup_entry *e,
                                    const char *part)
{
    AUTO(backup_manifest_fini) struct backup_manifest m = {0};
    struct err why = {0};
    if (backup_catalog_read_manifest(c, e, &m, NULL) == RC_CORRUPT)
        return;
    err_set(&why, RC_CORRUPT, "object %s is missing", part);
    backup_catalog_reject(c, e, why.text);
}

/* The parts are read one at a time, because the writer prunes and must stay small. */
static enum rc verify_parts(struct backup_catalog *c, struct backup_entry *e, struct err *err)
{
    AUTO(backup_manifest_fini) struct backup_manifest m = {0};
    AUTO(buf_fini) struct buf bytes = {0};
    char name[BACKUP_NAME_MAX];
    struct err why = {0};
    enum rc rc = backup_catalog_read_manifest(c, e, &m, &why);
    for (uint32_t i = 0; rc == RC_OK && i < backup_manifest_parts(&m); i++) {
        buf_clear(&bytes);
        rc = backup_store_get(c->opt.store, backup_manifest_part_name(&m, i, name),
                              BACKUP_OBJECT_MAX, &bytes, &why);
        backup_catalog_count_read(c, bytes.n);
        if (rc == RC_OK)
            rc = backup_manifest_check_part(&m, i, buf_slice(&bytes), &why);
    }
    if (rc == RC_OK)
        e->state = BACKUP_VERIFIED;
    else if (rc == RC_NOT_FOUND)
        reject_for_missing_part(c, e, name);
    else if (rc == RC_CORRUPT || rc == RC_LIMIT)
        backup_catalog_reject(c, e, why.text);
    else
        return err_set(err, rc, "%s", why.text);
    return RC_OK;
}

static enum rc read_serially(struct backup_catalog *c, struct backup_entry *const *v, size_t n,
                             struct err *err)
{
    AUTO(buf_fini) struct buf bytes = {0};
    struct backup_header header;
    for (size_t i = 0; i < n; i++) {
        struct err why = {0};
        enum rc rc = backup_catalog_read(c, v[i], &bytes, &header, NULL, &why);
        if (rc != RC_OK && rc != RC_CORRUPT)
            return err_set(err, rc, "%s", why.text);
    }
    return RC_OK;
}

static enum rc read_in_parallel(struct backup_catalog *c, struct backup_entry *const *v, size_t n,
                                struct err *err)
{
    AUTO(buf_fini) struct buf bytes = {0};
    struct backup_prefetch *prefetch = NULL;
    char name[BACKUP_NAME_MAX];
    enum rc rc = backup_prefetch_new(c->opt.store, &prefetch, err);
    for (size_t i = 0, queued = 0; rc == RC_OK && i < n; i++) {
        struct backup_fetched fetched = {0};
        struct backup_manifest m = {0};
        struct err why = {0};
        for (; queued < n && queued < i + QUEUED_MAX; queued++)
            backup_prefetch_add(prefetch, backup_catalog_name_text(c, v[queued], name),
                                v[queued]->size, BACKUP_OBJECT_MAX);
        fetched.rc = backup_prefetch_next(prefetch, &bytes, &fetched.err);
        fetched.bytes = fetched.rc == RC_OK ? buf_slice(&bytes) : (struct slice){0};
        rc = backup_catalog_accept(c, v[i], &fetched, &m, &why);
        rc = rc == RC_OK || rc == RC_CORRUPT ? RC_OK : err_set(err, rc, "%s", why.text);
        backup_manifest_fini(&m);
    }
    backup_prefetch_free(prefetch);
    return rc;
}

/* Read those of the signed objects that have not been read yet. */
static enum rc read_unread(struct backup_catalog *c, struct backup_entry *const *v, size_t n,
                           struct err *err)
{
    AUTO(mem_free_at) struct backup_entry **unread = mem_calloc(n + 1, sizeof(void *));
    size_t unread_n = 0;
    for (size_t i = 0; i < n; i++)
        if (v[i]->state == BACKUP_LISTED)
            unread[unread_n++] = v[i];
    return unread_n < PARALLEL_MIN ? read_serially(c, unread, unread_n, err)
                                   : read_in_parallel(c, unread, unread_n, err);
}

enum rc backup_verify_entries(struct backup_catalog *c, struct backup_entry *const *v, size_t n,
                              struct err *err)
{
    enum rc rc = read_unread(c, v, n, err);
    for (size_t i = 0; rc == RC_OK && i < n; i++)
        if (v[i]->state == BACKUP_SIGNED)
            rc = verify_parts(c, v[i], err);
    return rc;
}

/* Return the entries of these kinds in all timelines, in an array that the caller frees. */
static struct backup_entry **collect(const struct backup_catalog *c, unsigned kinds, size_t *n)
{
    struct buf pointers = {0};
    for (size_t i = 0; i < c->timelines_n; i++) {
        for (unsigned kind = 0; kind < BACKUP_TIMELINE_KINDS; kind++) {
            const struct backup_entries *entries = &c->timelines[i].objects[kind];
            for (size_t k = 0; kinds & TO(kind) && k < entries->n; k++) {
                struct backup_entry *e = &entries->v[k];
                buf_append(&pointers, &e, sizeof(void *));
            }
        }
    }
    *n = pointers.n / sizeof(void *);
    return (struct backup_entry **)(void *)pointers.p;
}

enum rc backup_verify_manifests(struct backup_catalog *c, struct err *err)
{
    size_t n = 0;
    AUTO(mem_free_at) struct backup_entry **v = collect(c, TO(BACKUP_MANIFEST), &n);
    return read_unread(c, v, n, err);
}

static int compare_newest_first(const void *x, const void *y)
{
    const struct backup_entry *a = *(struct backup_entry *const *)x;
    const struct backup_entry *b = *(struct backup_entry *const *)y;
    return (a->time_ms < b->time_ms) - (a->time_ms > b->time_ms);
}

/* What it costs to verify the rest of an entry. */
static struct backup_budget cost_of(const struct backup_catalog *c, const struct backup_entry *e)
{
    struct backup_budget cost = {0};
    if (e->state == BACKUP_LISTED)
        return (struct backup_budget){1, e->size};
    for (uint32_t i = 0; e->state == BACKUP_SIGNED; i++) {
        const struct backup_entry *part = backup_catalog_part(c, e, i);
        if (!part)
            break;
        cost.objects++;
        cost.bytes += part->size;
    }
    return cost;
}

enum rc backup_verify_newest(struct backup_catalog *c, struct backup_budget budget,
                             uint64_t *unread, struct err *err)
{
    size_t n = 0;
    size_t chosen = 0;
    uint64_t left_out = 0;
    AUTO(mem_free_at) struct backup_entry **v = collect(c, ~TO(BACKUP_PART), &n);
    enum rc rc = backup_verify_manifests(c, err);
    if (rc != RC_OK)
        return rc;
    if (n > 0)
        qsort(v, n, sizeof(void *), compare_newest_first);
    for (size_t i = 0; i < n; i++) {
        struct backup_budget cost = cost_of(c, v[i]);
        if (cost.objects > budget.objects || cost.bytes > budget.bytes) {
            left_out += cost.objects;
            continue;
        }
        budget.objects -= cost.objects;
        budget.bytes -= cost.bytes;
        v[chosen++] = v[i];
    }
    rc = backup_verify_entries(c, v, chosen, err);
    if (rc == RC_OK)
        *unread = left_out;
    return rc;
}

/* A restore prefers a base to an older meta object. Prune therefore deletes a meta object together
 * with the bases before it, although later headers may still name it. */
static bool follows_a_base(const struct backup_timeline *t, const struct backup_entry *meta)
{
    const struct backup_entries *bases = &t->objects[BACKUP_MANIFEST];
    for (size_t i = 0; i < bases->n; i++)
        if (bases->v[i].state != BACKUP_REJECTED && bases->v[i].last <= meta->last &&
            bases->v[i].time_ms < meta->time_ms)
            return true;
    return false;
}

/* A listing can miss an object that is written at the same time, so the store is asked again. */
static enum rc reject_if_missing(struct backup_catalog *c, struct backup_entry *meta,
                                 struct err *err)
{
    AUTO(buf_fini) struct buf start = {0};
    char name[BACKUP_NAME_MAX];
    struct err failure = {0};
    struct err why = {0};
    enum rc rc = backup_store_get_start(c->opt.store, backup_catalog_name_text(c, meta, name), 1,
                                        &start, &failure);
    if (rc != RC_NOT_FOUND)
        return rc == RC_OK || rc == RC_CORRUPT ? RC_OK : err_set(err, rc, "%s", failure.text);
    err_set(&why, RC_CORRUPT,
            "object %s is missing; a restore that needs its users, roles and leases (from revision "
            "%" PRId64 ") fails without --older-metadata",
            name, meta->last);
    backup_catalog_reject(c, meta, why.text);
    return RC_OK;
}

enum rc backup_verify_named_metas(struct backup_catalog *c, struct err *err)
{
    enum rc rc = RC_OK;
    for (size_t i = 0; i < c->timelines_n; i++) {
        const struct backup_entries *metas = &c->timelines[i].unlisted_metas;
        for (size_t k = 0; rc == RC_OK && k < metas->n; k++)
            if (follows_a_base(&c->timelines[i], &metas->v[k]))
                rc = reject_if_missing(c, &metas->v[k], err);
    }
    return rc;
}
