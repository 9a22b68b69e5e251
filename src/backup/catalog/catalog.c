/* catalog - builds the catalog from a listing, and reads single objects. */
#include "backup/catalog/catalog.h"

#include "backup/catalog/inner.h"
#include "core/base/mem.h"
#include "core/base/must.h"

#include <inttypes.h>
#include <stdlib.h>

#define LISTINGS_MAX       3 /* attempts to get a listing that a running writer has not disturbed */
#define UNLISTED_METAS_MAX 100 /* unlisted meta objects that are remembered for each timeline */
#define TAIL_LOGS          4   /* logs that a writer can plausibly add during one listing */

_Static_assert(BACKUP_CATALOG_TIMELINES_MAX <= UINT16_MAX, "an entry's timeline has 16 bits");
_Static_assert(BACKUP_OBJECT_MAX < UINT32_MAX, "an entry's size has 32 bits");

struct listing {
    struct backup_catalog *catalog;
    struct err *err;
};

static void report_progress(const struct backup_catalog *c)
{
    if (c->opt.progress)
        c->opt.progress(c->opt.arg, c->objects, c->read, c->read_bytes);
}

/* The listing is sorted, so the objects of one timeline arrive together. */
static struct backup_timeline *timeline_for(struct backup_catalog *c, const char *id)
{
    for (size_t i = c->timelines_n; i-- > 0;)
        if (strcmp(c->timelines[i].id, id) == 0)
            return &c->timelines[i];
    if (c->timelines_n == BACKUP_CATALOG_TIMELINES_MAX)
        return NULL;
    c->timelines = mem_realloc(c->timelines, (c->timelines_n + 1) * sizeof(*c->timelines));
    struct backup_timeline *t = &c->timelines[c->timelines_n++];
    *t = (struct backup_timeline){0};
    memcpy(t->id, id, sizeof(t->id));
    return t;
}

static void append(struct backup_entries *entries, struct backup_entry e)
{
    if (entries->n == entries->cap) {
        entries->cap += entries->cap / 2 + 8;
        entries->v = mem_realloc(entries->v, entries->cap * sizeof(e));
    }
    entries->v[entries->n++] = e;
}

static enum rc on_listed(void *arg, const struct backup_store_entry *listed)
{
    const struct listing *listing = arg;
    struct backup_catalog *c = listing->catalog;
    struct backup_name name;
    if (++c->objects > BACKUP_CATALOG_OBJECTS_MAX)
        return err_set(listing->err, RC_LIMIT, "%s has more than %u objects",
                       backup_store_url(c->opt.store), BACKUP_CATALOG_OBJECTS_MAX);
    c->bytes += listed->size;
    report_progress(c);
    if (!backup_name_parse(slice_str(listed->name), &name)) {
        c->foreign++;
        return RC_OK;
    }
    struct backup_entry e = {
        .first = name.kind == BACKUP_PART ? name.part : name.first,
        .last = name.last,
        .time_ms = name.time_ms,
        .run = name.run,
        .size = listed->size < UINT32_MAX ? (uint32_t)listed->size : UINT32_MAX,
        .kind = (uint8_t)name.kind,
    };
    if (name.kind == BACKUP_MARKER) {
        c->has_marker = true;
    } else if (name.kind == BACKUP_DRILL) {
        append(&c->drills, e);
    } else {
        struct backup_timeline *t = timeline_for(c, name.timeline);
        if (!t)
            return err_set(listing->err, RC_LIMIT, "%s has more than %u timelines",
                           backup_store_url(c->opt.store), BACKUP_CATALOG_TIMELINES_MAX);
        e.timeline = (uint16_t)(t - c->timelines);
        append(&t->objects[name.kind], e);
    }
    return RC_OK;
}

static int compare_entries(const void *x, const void *y)
{
    const struct backup_entry *a = x;
    const struct backup_entry *b = y;
    bool log = a->kind == BACKUP_LOG;
    const int64_t left[] = {log ? a->first : 0, a->last, a->time_ms, a->run, a->first};
    const int64_t right[] = {log ? b->first : 0, b->last, b->time_ms, b->run, b->first};
    for (size_t i = 0; i < ARRAY_LEN(left); i++)
        if (left[i] != right[i])
            return left[i] < right[i] ? -1 : 1;
    return 0;
}

/* Not every S3 server lists in order. */
static void sort_entries(struct backup_entries *entries)
{
    for (size_t i = 1; i < entries->n; i++) {
        if (compare_entries(&entries->v[i - 1], &entries->v[i]) > 0) {
            qsort(entries->v, entries->n, sizeof(*entries->v), compare_entries);
            return;
        }
    }
}

/* A listing is not atomic: it can show an object and miss one that was written just before. */
static bool tail_has_gap(const struct backup_timeline *t)
{
    const struct backup_entries *logs = &t->objects[BACKUP_LOG];
    const struct backup_entries *bases = &t->objects[BACKUP_MANIFEST];
    int64_t reach = 0;
    for (size_t i = logs->n > TAIL_LOGS ? logs->n - TAIL_LOGS : 0; i < logs->n; i++) {
        if (reach > 0 && logs->v[i].first > reach + 1)
            return true;
        reach = logs->v[i].last > reach ? logs->v[i].last : reach;
    }
    return t->mark.name.last > reach &&
           (bases->n == 0 || t->mark.name.last > bases->v[bases->n - 1].last);
}

static enum rc read_newest_mark(struct backup_catalog *c, struct backup_timeline *t,
                                struct err *err)
{
    AUTO(buf_fini) struct buf bytes = {0};
    const struct backup_entries *marks = &t->objects[BACKUP_MARK];
    struct err why = {0};
    if (marks->n == 0)
        return RC_OK;
    enum rc rc = backup_catalog_read(c, &marks->v[marks->n - 1], &bytes, &t->mark, NULL, &why);
    return rc == RC_OK || rc == RC_CORRUPT ? RC_OK : err_set(err, rc, "%s", why.text);
}

static enum rc list_once(struct backup_catalog *c, bool *gap, struct err *err)
{
    struct listing listing = {c, err};
    enum rc rc = backup_store_list(c->opt.store, NULL, NULL, on_listed, &listing, err);
    sort_entries(&c->drills);
    for (size_t i = 0; rc == RC_OK && i < c->timelines_n; i++) {
        for (size_t kind = 0; kind < BACKUP_TIMELINE_KINDS; kind++)
            sort_entries(&c->timelines[i].objects[kind]);
        rc = read_newest_mark(c, &c->timelines[i], err);
        *gap |= tail_has_gap(&c->timelines[i]);
    }
    return rc;
}

enum rc backup_catalog_load(const struct backup_catalog_options *opt, struct backup_catalog **out,
                            struct err *err)
{
    for (unsigned attempt = 1;; attempt++) {
        struct backup_catalog *c = mem_zalloc(sizeof(*c));
        bool gap = false;
        c->opt = *opt;
        enum rc rc = list_once(c, &gap, err);
        bool again = (gap && attempt == 1) || (c->vanished > 0 && attempt < LISTINGS_MAX);
        if (rc == RC_OK && !again) {
            *out = c;
            return RC_OK;
        }
        backup_catalog_free(c);
        if (rc != RC_OK)
            return rc;
    }
}

void backup_catalog_free(struct backup_catalog *c)
{
    if (!c)
        return;
    for (size_t i = 0; i < c->timelines_n; i++) {
        for (size_t kind = 0; kind < BACKUP_TIMELINE_KINDS; kind++)
            free(c->timelines[i].objects[kind].v);
        free(c->timelines[i].unlisted_metas.v);
    }
    for (size_t i = 0; i < BACKUP_CATALOG_PROBLEMS_MAX; i++)
        free(c->problems[i]);
    free(c->timelines);
    free(c->drills.v);
    free(c);
}

struct backup_timeline *backup_catalog_timeline(const struct backup_catalog *c, const char *id)
{
    for (size_t i = 0; i < c->timelines_n; i++)
        if (strcmp(c->timelines[i].id, id) == 0)
            return &c->timelines[i];
    return NULL;
}

struct backup_name backup_catalog_name(const struct backup_catalog *c, const struct backup_entry *e)
{
    struct backup_name n = {
        .kind = e->kind,
        .first = e->kind == BACKUP_LOG ? e->first : 0,
        .last = e->last,
        .time_ms = e->time_ms,
        .run = e->run,
        .part = e->kind == BACKUP_PART ? (uint32_t)e->first : 0,
    };
    if (e->kind != BACKUP_DRILL)
        memcpy(n.timeline, c->timelines[e->timeline].id, sizeof(n.timeline));
    return n;
}

const char *backup_catalog_name_text(const struct backup_catalog *c, const struct backup_entry *e,
                                     char out[BACKUP_NAME_MAX])
{
    struct backup_name n = backup_catalog_name(c, e);
    return backup_name_text(&n, out);
}

void backup_catalog_count_read(struct backup_catalog *c, size_t bytes)
{
    c->read++;
    c->read_bytes += bytes;
    report_progress(c);
}

static struct backup_entry *find_entry(const struct backup_entries *entries,
                                       const struct backup_entry *key)
{
    return entries->n ? bsearch(key, entries->v, entries->n, sizeof(*key), compare_entries) : NULL;
}

struct backup_entry *backup_catalog_part(const struct backup_catalog *c,
                                         const struct backup_entry *manifest, uint32_t part)
{
    const struct backup_entries *parts = &c->timelines[manifest->timeline].objects[BACKUP_PART];
    struct backup_entry key = *manifest;
    key.kind = BACKUP_PART;
    key.first = part;
    return find_entry(parts, &key);
}

static void note_unlisted_meta(struct backup_catalog *c, uint16_t timeline,
                               const struct backup_name *meta)
{
    struct backup_timeline *t = &c->timelines[timeline];
    const struct backup_entry e = {.last = meta->last,
                                   .time_ms = meta->time_ms,
                                   .run = meta->run,
                                   .timeline = timeline,
                                   .kind = BACKUP_META};
    if (find_entry(&t->objects[BACKUP_META], &e) || find_entry(&t->unlisted_metas, &e) ||
        t->unlisted_metas.n == UNLISTED_METAS_MAX)
        return;
    append(&t->unlisted_metas, e);
    sort_entries(&t->unlisted_metas);
}

static enum rc check_listed_parts(struct backup_catalog *c, const struct backup_entry *e,
                                  const struct backup_manifest *m, struct err *why)
{
    AUTO(buf_fini) struct buf start = {0};
    char name[BACKUP_NAME_MAX];
    for (uint32_t i = 0; i < backup_manifest_parts(m); i++) {
        const struct backup_entry *part = backup_catalog_part(c, e, i);
        size_t size = backup_manifest_part_size(m, i);
        struct err failure = {0};
        backup_manifest_part_name(m, i, name);
        if (part && part->size != size)
            return err_set(why, RC_CORRUPT, "object %s %s: it has %" PRIu32 " bytes instead of %zu",
                           name, part->size < size ? "is truncated" : "was altered", part->size,
                           size);
        /* The listing can miss a part that was uploaded while it ran. */
        enum rc rc = part ? RC_OK : backup_store_get_start(c->opt.store, name, 1, &start, &failure);
        if (rc == RC_NOT_FOUND)
            return err_set(why, RC_CORRUPT, "object %s is missing", name);
        if (rc != RC_OK)
            return err_set(why, rc, "%s", failure.text);
    }
    return RC_OK;
}

static enum rc open_fetched(struct backup_catalog *c, const struct backup_entry *e,
                            struct slice bytes, struct backup_manifest *out, struct err *why)
{
    char name[BACKUP_NAME_MAX];
    struct backup_header h = {0};
    struct slice body = {0};
    backup_catalog_name_text(c, e, name);
    enum rc rc = backup_object_open(name, bytes, c->opt.keys, &h, &body, why);
    if (rc != RC_OK)
        return rc;
    if (e->kind != BACKUP_MANIFEST) {
        *out = (struct backup_manifest){.header = h};
        return RC_OK;
    }
    rc = backup_manifest_parse(&h, body, out, why);
    if (rc == RC_OK && e->state == BACKUP_LISTED)
        rc = check_listed_parts(c, e, out, why);
    return rc;
}

enum rc backup_catalog_accept(struct backup_catalog *c, struct backup_entry *e,
                              const struct backup_fetched *fetched, struct backup_manifest *out,
                              struct err *err)
{
    char name[BACKUP_NAME_MAX];
    struct backup_manifest m = {0};
    struct err why = {0};
    enum rc rc = fetched->rc;
    backup_catalog_count_read(c, fetched->bytes.n);
    backup_catalog_name_text(c, e, name);
    if (rc == RC_NOT_FOUND) {
        c->vanished += e->state != BACKUP_REJECTED;
        e->state = BACKUP_REJECTED;
        return err_set(err, RC_CORRUPT, "object %s is missing", name);
    }
    if (rc == RC_LIMIT)
        rc = err_set(&why, RC_CORRUPT, "object %s was altered or forged: it is larger than %u MiB",
                     name, BACKUP_OBJECT_MAX >> 20);
    else if (rc != RC_OK)
        why = fetched->err;
    else
        rc = open_fetched(c, e, fetched->bytes, &m, &why);
    if (rc == RC_CORRUPT)
        backup_catalog_reject(c, e, why.text);
    if (rc != RC_OK) {
        backup_manifest_fini(&m);
        return err_set(err, rc, "%s", why.text);
    }
    if (e->kind == BACKUP_MANIFEST)
        e->first = m.header.base.compact_revision > 1 ? m.header.base.compact_revision : 1;
    if (m.header.meta.last > 0)
        note_unlisted_meta(c, e->timeline, &m.header.meta);
    if (e->state == BACKUP_LISTED)
        e->state = e->kind == BACKUP_MANIFEST ? BACKUP_SIGNED : BACKUP_VERIFIED;
    *out = m;
    return RC_OK;
}

static enum rc read_entry(struct backup_catalog *c, struct backup_entry *e, struct buf *bytes,
                          struct backup_manifest *out, struct err *err)
{
    char name[BACKUP_NAME_MAX];
    struct backup_fetched fetched = {.rc = RC_LIMIT};
    must(e->kind != BACKUP_PART);
    buf_clear(bytes);
    if (e->size <= BACKUP_OBJECT_MAX)
        fetched.rc = backup_store_get(c->opt.store, backup_catalog_name_text(c, e, name),
                                      BACKUP_OBJECT_MAX, bytes, &fetched.err);
    fetched.bytes = buf_slice(bytes);
    return backup_catalog_accept(c, e, &fetched, out, err);
}

enum rc backup_catalog_read(struct backup_catalog *c, struct backup_entry *e, struct buf *bytes,
                            struct backup_header *header, struct slice *body, struct err *err)
{
    AUTO(backup_manifest_fini) struct backup_manifest m = {0};
    enum rc rc = read_entry(c, e, bytes, &m, err);
    if (rc != RC_OK)
        return rc;
    *header = m.header;
    if (body)
        *body = slice_skip(buf_slice(bytes), bytes->n - (size_t)m.header.body_size);
    return RC_OK;
}

enum rc backup_catalog_read_manifest(struct backup_catalog *c, struct backup_entry *e,
                                     struct backup_manifest *out, struct err *err)
{
    AUTO(buf_fini) struct buf bytes = {0};
    must(e->kind == BACKUP_MANIFEST);
    return read_entry(c, e, &bytes, out, err);
}

void backup_catalog_reject(struct backup_catalog *c, struct backup_entry *e, const char *why)
{
    if (e->state == BACKUP_REJECTED)
        return;
    e->state = BACKUP_REJECTED;
    if (c->problems_n < BACKUP_CATALOG_PROBLEMS_MAX) {
        c->problems[c->problems_n] = mem_strdup(why);
        c->problem_entries[c->problems_n] = e;
    }
    c->problems_n++;
}
