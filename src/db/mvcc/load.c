#include "db/mvcc/load.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/mvcc/inner.h"

#include <stdlib.h>

#define ROW_OVERHEAD 32u /* approximate bytes that a row takes in addition to its value */

struct loader {
    struct env *env;
    struct storage *storage;
    struct list waiting; /* jobs that have not been submitted */
    unsigned running;
};

/* A worker thread's job that reads values into the page cache for one struct kv_load. It is
 * allocated separately, so that a canceled kv_load can be freed while the job still runs. */
struct load_job {
    struct job job;
    struct list link;   /* in loader.waiting, or in another job's `merged` */
    struct list merged; /* jobs that were merged into this one; not used by the worker */
    struct loader *loader;
    struct kv_load *load; /* NULL if canceled; not used by the worker */
    /* The revisions whose values the job reads. If there are none, it scans rows from `from`. */
    struct buf revisions;
    struct buf from;
    bool small;
    size_t bytes; /* size of the values to read, or of the rows scanned so far */
};

void kv_loads_enable(struct kv *kv)
{
    if (kv->loader)
        return;
    kv->loader = mem_alloc(sizeof(*kv->loader));
    *kv->loader = (struct loader){.env = kv->env, .storage = kv->storage};
    list_init(&kv->loader->waiting);
}

void kv_loads_fini(struct kv *kv)
{
    if (!kv->loader)
        return;
    kv_load_cancel(&kv->sweep.load);
    kv_load_cancel(&kv->hash_load);
    must(list_empty(&kv->loader->waiting));
    worker_drain(kv->env->workers, QUEUE_READ);
    must(kv->loader->running == 0);
    free(kv->loader);
    kv->loader = NULL;
}

/* ---- Functions that run on the worker thread ---- */

static void read_values(const struct storage_ops *ops, struct storage_view *view,
                        const struct buf *revisions)
{
    size_t n = revisions->n / sizeof(struct revision);
    const struct revision *revs = (const void *)revisions->p;
    struct slice *keys = mem_calloc(n, sizeof(*keys));
    uint8_t *bytes = mem_calloc(n, REVISION_TOMBSTONE_LEN);
    for (size_t i = 0; i < n; i++) {
        uint8_t *key = bytes + i * REVISION_TOMBSTONE_LEN;
        revision_key_store(key, revs[i], false);
        keys[i] = slice_of(key, REVISION_KEY_LEN);
    }
    ops->view_load(view, keys, n);
    free(bytes);
    free(keys);
}

static bool read_row(void *arg, struct slice key, struct slice stored)
{
    struct load_job *j = arg;
    struct slice encoded;
    j->bytes += stored.n + ROW_OVERHEAD;
    /* stored_row verifies the checksum, which brings every page of the value into memory. */
    return stored_row(key, stored, &encoded) == RC_OK &&
           j->bytes < (j->small ? LOAD_SMALL_BYTES : LOAD_BYTES_MAX / 2);
}

/* Read the job's rows into the page cache. Errors are ignored, because the requester gets the same
 * errors when it reads the rows itself. */
static void run(struct job *job)
{
    struct load_job *j = CONTAINER_OF(job, struct load_job, job);
    struct storage *storage = j->loader->storage;
    struct storage_view *view = storage->ops->view_open(storage);
    if (!view)
        return;
    if (j->small)
        storage->ops->view_limit_read_ahead(view, LOAD_SMALL_BYTES);
    if (j->revisions.n > 0)
        read_values(storage->ops, view, &j->revisions);
    else
        (void)storage->ops->view_scan(view, TABLE_KEY, buf_slice(&j->from), read_row, j);
    storage->ops->view_close(view);
}

/* ---- Jobs ---- */

static void free_job(struct load_job *j)
{
    list_remove(&j->link);
    buf_fini(&j->revisions);
    buf_fini(&j->from);
    free(j);
}

static bool may_merge(const struct load_job *j, const struct load_job *next)
{
    return j->revisions.n > 0 && next->revisions.n > 0 &&
           j->revisions.n + next->revisions.n <= LOAD_VALUES_MAX * sizeof(struct revision) &&
           j->bytes + next->bytes <= LOAD_BYTES_MAX;
}

/* Merge waiting jobs into j. Waking a worker thread costs more CPU time than requesting a page from
 * the disk, so fewer and larger jobs leave more CPU time to the event loop. The pages of one job
 * are still requested in parallel. */
static void merge_waiting(struct loader *all, struct load_job *j)
{
    while (!list_empty(&all->waiting)) {
        struct load_job *next = CONTAINER_OF(all->waiting.next, struct load_job, link);
        if (!may_merge(j, next))
            return;
        buf_append_slice(&j->revisions, buf_slice(&next->revisions));
        j->bytes += next->bytes;
        list_remove(&next->link);
        list_add_tail(&j->merged, &next->link);
    }
}

static void submit_waiting(struct loader *all)
{
    while (all->running < LOAD_RUNNING_MAX && !list_empty(&all->waiting)) {
        struct load_job *j = CONTAINER_OF(list_pop(&all->waiting), struct load_job, link);
        merge_waiting(all, j);
        all->running++;
        worker_submit(all->env->workers, QUEUE_READ, &j->job);
    }
}

static void end_load(struct kv_load *l)
{
    if (!l)
        return;
    l->job = NULL;
    l->waited = true;
    if (l->done)
        l->done(l);
}

static void done(struct job *job)
{
    struct load_job *j = CONTAINER_OF(job, struct load_job, job);
    j->loader->running--;
    submit_waiting(j->loader);
    end_load(j->load);
    while (!list_empty(&j->merged)) { /* `done` callbacks may cancel the remaining loads */
        struct load_job *next = CONTAINER_OF(j->merged.next, struct load_job, link);
        struct kv_load *l = next->load;
        free_job(next);
        end_load(l);
    }
    free_job(j);
}

static void start(struct kv *kv, struct kv_load *l, struct slice from)
{
    must(!l->job);
    struct load_job *j = mem_alloc(sizeof(*j));
    *j = (struct load_job){.job = {.run = run, .done = done},
                           .loader = kv->loader,
                           .load = l,
                           .revisions = l->revisions,
                           .small = l->small,
                           .bytes = l->bytes};
    list_init(&j->merged);
    buf_append_slice(&j->from, from);
    *l = (struct kv_load){.done = l->done, .job = j};
    list_add_tail(&kv->loader->waiting, &j->link);
    submit_waiting(kv->loader);
}

void kv_load_start(struct kv *kv, struct kv_load *l)
{
    if (kv_load_is_needed(l))
        start(kv, l, (struct slice){0});
}

void kv_load_cancel(struct kv_load *l)
{
    if (l->job && list_empty(&l->job->link))
        l->job->load = NULL;
    else if (l->job)
        free_job(l->job);
    buf_fini(&l->revisions);
    *l = (struct kv_load){.done = l->done};
}

/* ---- Values ---- */

void kv_cached_begin(struct kv *kv)
{
    if (kv->loader)
        kv->storage->ops->begin_cached(kv->storage, env_now_ns(kv->env));
}

enum rc kv_find_flushed(struct kv *kv, struct revision rev, struct slice *stored)
{
    uint8_t key[REVISION_TOMBSTONE_LEN];
    revision_key_store(key, rev, false);
    enum rc rc = kv->storage->ops->get_cached(kv->storage, slice_of(key, REVISION_KEY_LEN), stored);
    return rc == RC_NOT_FOUND ? stored_row_report(kv->storage, rev, "missing") : rc;
}

static bool is_full(const struct kv_load *l)
{
    return l->revisions.n == LOAD_VALUES_MAX * sizeof(struct revision) ||
           l->bytes >= LOAD_BYTES_MAX;
}

bool kv_load_note(struct kv *kv, struct kv_load *l, struct revision rev, size_t size)
{
    if (!is_full(l) && rev.main <= kv->flushed) {
        buf_append(&l->revisions, &rev, sizeof(rev));
        l->bytes += size;
    }
    return !is_full(l);
}

/* If the value is not in memory, add it to the values that l will read from disk. The check costs a
 * system call, so once one value is missing, all later values are added unchecked. Returns false if
 * l is full. */
static bool check_value(struct kv *kv, struct kv_load *l, const struct index_hit *hit)
{
    struct slice stored;
    if (hit->mod.main > kv->flushed ||
        (!kv_load_is_needed(l) && kv_find_flushed(kv, hit->mod, &stored) != RC_AGAIN))
        return true;
    return kv_load_note(kv, l, hit->mod, hit->size);
}

void kv_load_check_range(struct kv *kv, struct kv_load *l, const struct pb_range_request *r)
{
    bool sorted = r->sort_target != PB_SORT_TARGET_KEY || r->sort_order == PB_SORT_ORDER_DESCEND;
    int64_t at = r->revision > 0 ? r->revision : INDEX_NOW;
    struct index_hit hit;
    if (!kv->loader || r->count_only || (r->keys_only && !sorted) || at < kv->compacted)
        return;
    kv_cached_begin(kv);
    if (kv_range_is_point(r->range_end)) {
        if (index_get(kv->index, r->key, at, &hit) == RC_OK)
            (void)check_value(kv, l, &hit);
        return;
    }
    /* With both a sort and a limit, it is not yet known which pairs will be returned, so load
     * nothing. A sort by value is the exception, because it reads all values. */
    if (sorted && r->limit > 0 && r->sort_target != PB_SORT_TARGET_VALUE)
        return;
    struct index_range range = kv_index_range(r->key, r->range_end);
    struct index_iter it;
    int64_t left = r->limit > 0 && !sorted ? r->limit : INT64_MAX;
    index_iter_init(&it, kv->index, &range, at);
    for (; left > 0 && l->checks < LOAD_CHECKS_MAX && index_iter_next(&it, &hit); left--) {
        l->checks++;
        if (!check_value(kv, l, &hit))
            break;
    }
    index_iter_fini(&it);
}

/* ---- Scans ---- */

struct scanning {
    bool (*fn)(void *arg, struct slice key, struct slice stored);
    void *arg;
    struct slice last; /* the key of the last row that fn has seen */
    bool one_row;      /* stop after the next row */
    bool more;         /* the last result of fn */
};

static bool scan_row(void *arg, struct slice key, struct slice stored)
{
    struct scanning *s = arg;
    s->last = key;
    s->more = s->fn(s->arg, key, stored);
    return s->more && !s->one_row;
}

/* Return the smallest key that the scan has not seen. */
static struct slice next_key(const struct scanning *s, struct slice from, struct buf *key)
{
    if (!s->last.p)
        return from;
    buf_clear(key);
    buf_append_slice(key, s->last);
    buf_append_u8(key, 0);
    return buf_slice(key);
}

enum rc kv_scan_cached(struct kv *kv, struct kv_load *l, struct slice from,
                       bool (*fn)(void *arg, struct slice key, struct slice stored), void *arg)
{
    struct storage *storage = kv->storage;
    if (!kv->loader)
        return storage_scan(storage, TABLE_KEY, from, fn, arg);
    if (kv_load_is_running(l))
        return RC_AGAIN;
    AUTO(buf_fini) struct buf first = {0};
    AUTO(buf_fini) struct buf key = {0};
    struct scanning s = {.fn = fn, .arg = arg, .one_row = l->waited};
    buf_append_slice(&first, from); /* copy the key, because fn may change the caller's buffer */
    from = buf_slice(&first);
    l->waited = false;
    if (s.one_row) {
        enum rc rc = storage_scan(storage, TABLE_KEY, from, scan_row, &s);
        if (rc != RC_OK || !s.more)
            return rc;
        s.one_row = false;
    }
    kv_cached_begin(kv);
    enum rc rc = storage->ops->scan_cached(storage, next_key(&s, from, &key), scan_row, &s);
    if (rc == RC_AGAIN)
        start(kv, l, next_key(&s, from, &key));
    return rc;
}
