#include "db/mvcc/map_storage.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/rng.h"
#include "db/mvcc/stored_row.h"

#include <stdlib.h>

#define PAGE_BYTES   4096
#define PAGES_FIXED  2  /* LMDB's header pages */
#define PAIR_BYTES   10 /* per-row overhead in a page */
#define ROWS_CAP_MIN 8

/* A reference-counted row, shared by all images (snapshots of the tables) that contain it. */
struct row {
    unsigned refs;
    uint32_t key_n;
    uint32_t value_n;
    bool evicted;
    uint8_t bytes[];
};

/* A reference-counted table, sorted by key. It is copied before a change if several images share
 * it. */
struct rows {
    unsigned refs;
    size_t n;
    size_t cap;
    uint64_t bytes;
    struct row **row;
};

struct image {
    unsigned refs;
    struct rows *table[TABLE_COUNT];
};

struct map_storage {
    struct storage storage;
    struct image *seen; /* the snapshot that the event loop reads */
    struct image *last;
    struct image *safe; /* the snapshot that survives a power loss */
    uint64_t capacity;
    uint64_t file_bytes; /* the peak size since the last shrink */
    unsigned holders;
    unsigned views;
    enum rc fail; /* the error for the next commit, or RC_OK */
    bool dead;
    bool low;
    uint32_t eviction_ppm;
    struct rng rng;
    uint64_t blocked;
};

struct storage_view {
    struct map_storage *m;
    struct image *image;
    uint64_t waits; /* simulated page cache misses of this view */
};

struct storage_check {
    struct storage_view *view;
    size_t next; /* next row of TABLE_KEY to verify; other tables have no checksums here */
};

static const struct storage_ops map_storage_ops;

static struct map_storage *map_storage_of(struct storage *s)
{
    /* Check the storage's type by `close` alone, because a test may replace the other
     * operations. */
    must(s->ops->close == map_storage_ops.close);
    return CONTAINER_OF(s, struct map_storage, storage);
}

/* ---- Rows ---- */

static struct slice row_key(const struct row *r)
{
    return (struct slice){r->bytes, r->key_n};
}

static struct slice row_value(const struct row *r)
{
    return (struct slice){r->bytes + r->key_n, r->value_n};
}

static uint64_t row_cost(const struct row *r)
{
    return (uint64_t)r->key_n + r->value_n + PAIR_BYTES;
}

static struct row *row_new(struct slice key, struct slice value)
{
    struct row *r = mem_alloc(sizeof(*r) + key.n + value.n);
    *r = (struct row){.refs = 1, .key_n = (uint32_t)key.n, .value_n = (uint32_t)value.n};
    memcpy(r->bytes, key.p, key.n);
    if (value.n)
        memcpy(r->bytes + key.n, value.p, value.n);
    return r;
}

static void row_release(struct row *r)
{
    if (--r->refs == 0)
        free(r);
}

static void rows_release(struct rows *t)
{
    must(t->refs > 0);
    if (--t->refs > 0)
        return;
    for (size_t i = 0; i < t->n; i++)
        row_release(t->row[i]);
    free(t->row);
    free(t);
}

/* Return the position of the first row whose key is at least `key`. */
static size_t rows_find(const struct rows *t, struct slice key, bool *found)
{
    size_t lo = 0;
    size_t hi = t->n;
    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;
        if (slice_cmp(row_key(t->row[mid]), key) < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    *found = lo < t->n && slice_eq(row_key(t->row[lo]), key);
    return lo;
}

/* Make the table at *t writable: copy it if it is shared. */
static struct rows *rows_own(struct rows **t)
{
    struct rows *old = *t;
    if (old->refs == 1)
        return old;
    struct rows *own = mem_zalloc(sizeof(*own));
    own->refs = 1;
    own->n = old->n;
    own->cap = old->n + ROWS_CAP_MIN;
    own->bytes = old->bytes;
    own->row = mem_calloc(own->cap, sizeof(struct row *));
    for (size_t i = 0; i < old->n; i++) {
        own->row[i] = old->row[i];
        own->row[i]->refs++;
    }
    old->refs--;
    *t = own;
    return own;
}

static void rows_insert(struct rows *t, size_t at, struct row *r)
{
    must(t->refs == 1 && at <= t->n);
    if (t->n == t->cap) {
        t->cap = t->cap ? t->cap * 2 : ROWS_CAP_MIN;
        t->row = mem_realloc(t->row, t->cap * sizeof(struct row *));
    }
    memmove(t->row + at + 1, t->row + at, (t->n - at) * sizeof(struct row *));
    t->row[at] = r;
    t->n++;
    t->bytes += row_cost(r);
}

static void rows_remove(struct rows *t, size_t at)
{
    must(t->refs == 1 && at < t->n);
    struct row *r = t->row[at];
    t->n--;
    t->bytes -= row_cost(r);
    memmove(t->row + at, t->row + at + 1, (t->n - at) * sizeof(struct row *));
    row_release(r);
}

/* ---- Images ---- */

static struct image *image_new(void)
{
    struct image *i = mem_zalloc(sizeof(*i));
    i->refs = 1;
    for (unsigned t = 0; t < TABLE_COUNT; t++) {
        i->table[t] = mem_zalloc(sizeof(struct rows));
        i->table[t]->refs = 1;
    }
    return i;
}

static struct image *image_share(struct image *i)
{
    i->refs++;
    return i;
}

static void image_release(struct image *i)
{
    must(i->refs > 0);
    if (--i->refs > 0)
        return;
    for (unsigned t = 0; t < TABLE_COUNT; t++)
        rows_release(i->table[t]);
    free(i);
}

static void image_set(struct image **to, struct image *i)
{
    struct image *old = *to;
    *to = image_share(i);
    image_release(old);
}

/* Return a writable copy of snapshot i. Its tables are shared with i until they are written. */
static struct image *image_copy(const struct image *i)
{
    struct image *copy = mem_alloc(sizeof(*copy));
    *copy = *i;
    copy->refs = 1;
    for (unsigned t = 0; t < TABLE_COUNT; t++)
        copy->table[t]->refs++;
    return copy;
}

/* Estimate the used bytes, as if each table completely filled its own pages. */
static uint64_t image_used(const struct image *i)
{
    uint64_t pages = PAGES_FIXED;
    for (unsigned t = 0; t < TABLE_COUNT; t++)
        pages += (i->table[t]->bytes + PAGE_BYTES - 1) / PAGE_BYTES;
    return pages * PAGE_BYTES;
}

static enum rc image_apply(struct image *i, const struct storage_op *op)
{
    must(op->table < TABLE_COUNT);
    must(op->key.n > 0 && op->key.n <= STORAGE_KEY_MAX && op->value.n <= UINT32_MAX);
    bool found;
    size_t at = rows_find(i->table[op->table], op->key, &found);
    const struct rows *t = i->table[op->table];
    if (op->change == STORAGE_APPEND && at < t->n)
        return found && slice_eq(row_value(t->row[at]), op->value) ? RC_OK : RC_CORRUPT;
    if (op->change == STORAGE_DELETE && !found)
        return RC_OK;
    struct rows *own = rows_own(&i->table[op->table]);
    if (found)
        rows_remove(own, at);
    if (op->change != STORAGE_DELETE)
        rows_insert(own, at, row_new(op->key, op->value));
    return RC_OK;
}

/* Read a row. If it was evicted from the simulated page cache, increment *waits. */
static struct slice row_read(struct row *r, uint64_t *waits)
{
    *waits += r->evicted;
    r->evicted = false;
    return row_value(r);
}

static enum rc image_get(const struct image *i, enum table table, struct slice key,
                         struct slice *value, uint64_t *waits)
{
    must(table < TABLE_COUNT);
    bool found;
    size_t at = rows_find(i->table[table], key, &found);
    if (!found)
        return RC_NOT_FOUND;
    *value = row_read(i->table[table]->row[at], waits);
    return RC_OK;
}

static enum rc image_scan(const struct image *i, enum table table, struct slice from,
                          bool (*fn)(void *arg, struct slice key, struct slice value), void *arg,
                          uint64_t *waits)
{
    must(table < TABLE_COUNT);
    bool found;
    const struct rows *t = i->table[table];
    for (size_t at = rows_find(t, from, &found); at < t->n; at++)
        if (!fn(arg, row_key(t->row[at]), row_read(t->row[at], waits)))
            break;
    return RC_OK;
}

/* ---- The storage_ops functions ---- */

/* Apply all ops to `next`, which is a copy of the last committed state. */
static enum rc commit_to(struct map_storage *m, struct image *next, const struct storage_op *ops,
                         size_t n)
{
    if (m->fail != RC_OK) {
        enum rc rc = m->fail;
        m->fail = RC_OK;
        return rc;
    }
    for (size_t i = 0; i < n; i++) {
        enum rc rc = image_apply(next, &ops[i]);
        if (rc != RC_OK)
            return rc;
    }
    uint64_t used = image_used(next);
    return used > m->capacity && used > image_used(m->last) ? RC_NO_SPACE : RC_OK;
}

static enum rc map_commit(struct storage *s, const struct storage_op *ops, size_t n)
{
    struct map_storage *m = map_storage_of(s);
    if (m->dead)
        return RC_IO;
    /* As in LMDB, an empty commit writes nothing, so a power loss can still undo the last
     * commit. */
    if (n == 0)
        return RC_OK;
    struct image *next = image_copy(m->last);
    enum rc rc = commit_to(m, next, ops, n);
    if (rc == RC_OK) {
        image_set(&m->safe, m->last);
        image_set(&m->last, next);
        uint64_t used = image_used(next);
        m->file_bytes = used > m->file_bytes ? used : m->file_bytes;
    } else if (rc != RC_NO_SPACE) {
        m->dead = true;
    }
    image_release(next);
    return rc;
}

static void map_refresh(struct storage *s)
{
    image_set(&map_storage_of(s)->seen, map_storage_of(s)->last);
}

static enum rc map_get(struct storage *s, enum table t, struct slice key, struct slice *value)
{
    return image_get(map_storage_of(s)->seen, t, key, value, &map_storage_of(s)->blocked);
}

static enum rc map_scan(struct storage *s, enum table t, struct slice from,
                        bool (*fn)(void *arg, struct slice key, struct slice value), void *arg)
{
    return image_scan(map_storage_of(s)->seen, t, from, fn, arg, &map_storage_of(s)->blocked);
}

static void map_begin_cached(struct storage *s, uint64_t now_ns)
{
    (void)s;
    (void)now_ns;
}

static bool is_evicted(struct map_storage *m, struct row *r)
{
    r->evicted = r->evicted || (m->eviction_ppm > 0 && rng_chance(&m->rng, m->eviction_ppm));
    return r->evicted;
}

static enum rc map_get_cached(struct storage *s, struct slice key, struct slice *value)
{
    struct map_storage *m = map_storage_of(s);
    const struct rows *t = m->seen->table[TABLE_KEY];
    bool found;
    size_t at = rows_find(t, key, &found);
    return found && is_evicted(m, t->row[at]) ? RC_AGAIN : storage_get(s, TABLE_KEY, key, value);
}

static enum rc map_scan_cached(struct storage *s, struct slice from,
                               bool (*fn)(void *arg, struct slice key, struct slice value),
                               void *arg)
{
    struct map_storage *m = map_storage_of(s);
    const struct rows *t = m->seen->table[TABLE_KEY];
    bool found;
    for (size_t at = rows_find(t, from, &found); at < t->n; at++) {
        if (is_evicted(m, t->row[at]))
            return RC_AGAIN;
        if (!fn(arg, row_key(t->row[at]), row_value(t->row[at])))
            break;
    }
    return RC_OK;
}

static struct storage_view *map_view_open(struct storage *s)
{
    struct storage_view *v = mem_alloc(sizeof(*v));
    *v = (struct storage_view){.m = map_storage_of(s),
                               .image = image_share(map_storage_of(s)->last)};
    v->m->views++;
    return v;
}

static enum rc map_view_get(struct storage_view *v, enum table t, struct slice key,
                            struct slice *value)
{
    return image_get(v->image, t, key, value, &v->waits);
}

static enum rc map_view_scan(struct storage_view *v, enum table t, struct slice from,
                             bool (*fn)(void *arg, struct slice key, struct slice value), void *arg)
{
    return image_scan(v->image, t, from, fn, arg, &v->waits);
}

static void map_view_limit_read_ahead(struct storage_view *v, size_t bytes)
{
    (void)v;
    (void)bytes;
}

static void map_view_skip_values(struct storage_view *v)
{
    (void)v;
}

static void map_view_load(struct storage_view *v, const struct slice *keys, size_t n)
{
    struct slice value;
    for (size_t i = 0; i < n; i++)
        (void)map_view_get(v, TABLE_KEY, keys[i], &value);
}

static void map_view_close(struct storage_view *v)
{
    must(v->m->views > 0);
    v->m->views--;
    image_release(v->image);
    free(v);
}

static enum rc map_check_open(struct storage *s, struct storage_check **out)
{
    *out = mem_zalloc(sizeof(**out));
    (*out)->view = map_view_open(s);
    return RC_OK;
}

static enum rc map_check_step(struct storage_check *c, size_t bytes)
{
    const struct rows *t = c->view->image->table[TABLE_KEY];
    struct slice encoded;
    for (uint64_t done = 0; c->next < t->n && done <= bytes; c->next++) {
        const struct row *r = t->row[c->next];
        if (stored_row(row_key(r), row_value(r), &encoded) != RC_OK)
            return storage_report_damage(&c->view->m->storage, "row %zu is damaged", c->next);
        done += row_cost(r);
    }
    return c->next < t->n ? RC_AGAIN : RC_OK;
}

static void map_check_close(struct storage_check *c)
{
    map_view_close(c->view);
    free(c);
}

static enum rc map_sync(struct storage *s)
{
    if (map_storage_of(s)->dead)
        return RC_IO;
    image_set(&map_storage_of(s)->safe, map_storage_of(s)->last);
    return RC_OK;
}

static bool map_shrink(struct storage *s)
{
    map_storage_of(s)->file_bytes = image_used(map_storage_of(s)->last);
    return false;
}

static void map_stats(struct storage *s, struct storage_stats *out)
{
    const struct map_storage *m = map_storage_of(s);
    uint64_t used = image_used(m->last);
    *out = (struct storage_stats){.file_bytes = m->file_bytes,
                                  .used_bytes = used,
                                  .map_bytes = m->capacity,
                                  .room_bytes = m->capacity > used ? m->capacity - used : 0,
                                  .room_tight = m->low,
                                  .room_low = m->low};
}

static void map_close(struct storage *s)
{
    struct map_storage *m = map_storage_of(s);
    must(m->views == 0 && m->holders > 0);
    if (!m->dead)
        image_set(&m->safe, m->last);
    image_set(&m->seen, m->last);
    if (--m->holders > 0)
        return;
    image_release(m->seen);
    image_release(m->last);
    image_release(m->safe);
    free(m);
}

static const struct storage_ops map_storage_ops = {
    .commit = map_commit,
    .refresh = map_refresh,
    .get = map_get,
    .scan = map_scan,
    .begin_cached = map_begin_cached,
    .get_cached = map_get_cached,
    .scan_cached = map_scan_cached,
    .view_open = map_view_open,
    .view_get = map_view_get,
    .view_scan = map_view_scan,
    .view_skip_values = map_view_skip_values,
    .view_limit_read_ahead = map_view_limit_read_ahead,
    .view_load = map_view_load,
    .view_close = map_view_close,
    .check_open = map_check_open,
    .check_step = map_check_step,
    .check_close = map_check_close,
    .sync = map_sync,
    .shrink = map_shrink,
    .stats = map_stats,
    .close = map_close,
};

/* ---- Creation, and fault injection for tests ---- */

struct storage *map_storage_new(void)
{
    struct map_storage *m = mem_zalloc(sizeof(*m));
    m->storage.ops = &map_storage_ops;
    m->last = image_new();
    m->seen = image_share(m->last);
    m->safe = image_share(m->last);
    m->capacity = UINT64_MAX;
    m->file_bytes = image_used(m->last);
    m->holders = 1;
    return &m->storage;
}

struct storage *map_storage_copy(struct storage *s)
{
    struct storage *copy = map_storage_new();
    struct map_storage *m = map_storage_of(copy);
    image_set(&m->last, map_storage_of(s)->last);
    image_set(&m->seen, m->last);
    image_set(&m->safe, m->last);
    return copy;
}

void map_storage_hold(struct storage *s)
{
    map_storage_of(s)->holders++;
}

void map_storage_power_loss(struct storage *s, bool undo_last)
{
    struct map_storage *m = map_storage_of(s);
    if (undo_last)
        image_set(&m->last, m->safe);
    else
        image_set(&m->safe, m->last);
    image_set(&m->seen, m->last);
    m->dead = false;
    s->damaged = s->damage_claimed = false;
    s->damage = (struct err){0};
    m->fail = RC_OK;
}

void map_storage_set_capacity(struct storage *s, uint64_t bytes)
{
    map_storage_of(s)->capacity = bytes;
}

void map_storage_set_low(struct storage *s, bool low)
{
    map_storage_of(s)->low = low;
}

void map_storage_set_eviction(struct storage *s, uint32_t ppm, uint64_t seed)
{
    map_storage_of(s)->eviction_ppm = ppm;
    rng_seed(&map_storage_of(s)->rng, seed);
}

void map_storage_evict(struct storage *s)
{
    const struct rows *t = map_storage_of(s)->last->table[TABLE_KEY];
    for (size_t i = 0; i < t->n; i++)
        t->row[i]->evicted = true;
}

uint64_t map_storage_blocked(struct storage *s)
{
    return map_storage_of(s)->blocked;
}

void map_storage_fail_commit(struct storage *s, enum rc rc)
{
    must(rc != RC_OK);
    map_storage_of(s)->fail = rc;
}
