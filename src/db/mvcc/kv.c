#include "db/mvcc/kv.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/env/metrics.h"
#include "db/mvcc/inner.h"
#include "db/mvcc/watch_inner.h"
#include "wire/kv_codec.h"

#include <stdlib.h>

static void no_leases(void *arg, struct slice key, int64_t lease)
{
    (void)arg;
    (void)key;
    (void)lease;
}

static void *no_lease(void *arg, struct slice key)
{
    (void)arg;
    (void)key;
    return NULL;
}

static const struct kv_lease_ops without_leases = {.named = no_leases, .find = no_lease};

struct kv *kv_new(struct env *env, struct storage *storage)
{
    struct kv *kv = mem_zalloc(sizeof(*kv));
    kv->env = env;
    kv->storage = storage;
    kv->index = index_new();
    kv->revision = 1; /* etcd's empty store is at revision 1 */
    kv->flushed = 1;
    kv->compacted = -1;
    kv->swept = -1;
    list_init(&kv->pins);
    list_init(&kv->holds);
    kv_on_lease(kv, &without_leases, NULL);
    watches_init(&kv->watches, env);
    list_init(&kv->hashing);
    return kv;
}

void kv_free(struct kv *kv)
{
    if (!kv)
        return;
    watches_fini(&kv->watches);
    kv_loads_fini(kv);
    kv_drop_plan(kv);
    must(!kv_is_deferring(kv));
    index_free(kv->index);
    write_buffer_fini(&kv->write_buffer);
    buf_fini(&kv->sweep.deletes);
    buf_fini(&kv->sweep.out);
    free(kv);
}

void kv_on_lease(struct kv *kv, const struct kv_lease_ops *ops, void *arg)
{
    kv->lease_ops = ops;
    kv->lease_arg = arg;
}

struct restore {
    struct kv *kv;
    int64_t last; /* a row with a higher main revision is invalid */
    enum rc rc;
    struct row_scan scan;
    uint64_t bytes;
};

/* Return the size that a key-value pair takes in a range response. The index stores this size, so
 * the size of a response is known without visiting its keys. */
static uint32_t size_in_answer(size_t encoded_len)
{
    size_t size = codec_range_prefix_len(encoded_len) + encoded_len;
    must(size <= INDEX_SIZE_MAX); /* --max-request-bytes keeps pairs far smaller */
    return (uint32_t)size;
}

static bool restore_one(void *arg, struct slice key, struct slice stored)
{
    struct restore *r = arg;
    struct scanned_row row;
    r->rc = row_scan_next(&r->scan, key, stored, &row);
    if (r->rc != RC_OK)
        return false;
    r->bytes += key.n + stored.n;
    if (row.tombstone)
        r->rc = index_restore_tombstone(r->kv->index, row.pair.key, row.rev);
    else
        r->rc = index_restore_put(r->kv->index, row.pair.key, row.rev, row.pair.create_revision,
                                  row.pair.version, size_in_answer(row.encoded.n));
    if (row.rev.main > r->last)
        r->rc = RC_CORRUPT;
    r->kv->lease_ops->named(r->kv->lease_arg, row.pair.key, row.tombstone ? 0 : row.pair.lease);
    return r->rc == RC_OK;
}

static enum rc restore_from(struct restore *r, const struct kv_marks *marks, struct slice from)
{
    struct kv *kv = r->kv;
    storage_read_ahead(kv->storage, from.n ? READ_AHEAD_NEARBY : READ_AHEAD_ALL);
    enum rc rc = storage_scan(kv->storage, TABLE_KEY, from, restore_one, r);
    storage_read_ahead(kv->storage, READ_AHEAD_NONE);
    if (rc == RC_OK && r->rc == RC_OK)
        rc = row_scan_end(&r->scan, marks->revision);
    if (rc != RC_OK || r->rc != RC_OK)
        return rc != RC_OK ? rc : r->rc;
    kv->revision = kv->flushed = marks->revision;
    kv->compacted = marks->compacted;
    kv->swept = marks->swept;
    if (kv->compacted > kv->swept) { /* restart an interrupted compaction */
        kv->sweep.begun_ns = env_now_ns(kv->env);
        kv->sweep.target = kv->compacted;
    }
    CHECKED(kv_check(kv));
    return RC_OK;
}

enum rc kv_restore(struct kv *kv, const struct kv_marks *marks, struct err *err)
{
    struct restore r = {.kv = kv, .last = marks->revision};
    r.scan = (struct row_scan){kv->storage, {0}, marks->compacted, marks->revision};
    enum rc rc = restore_from(&r, marks, (struct slice){0});
    /* If the stored revisions contradict each other, report the storage as damaged.
     * kv_restore_after does not do this: it starts from an index checkpoint, which may itself be
     * wrong. */
    if (rc == RC_CORRUPT)
        storage_report_damage(kv->storage, "revision %lld contradicts the other revisions",
                              (long long)r.scan.next.main);
    if (storage_damage(kv->storage))
        return err_set(err, RC_CORRUPT, "the stored data is damaged: %s",
                       storage_damage(kv->storage));
    return rc == RC_OK ? rc : err_set(err, rc, "cannot read the stored revisions: %s", rc_text(rc));
}

void kv_checksum_revisions(struct kv *kv)
{
    kv->write_buffer.checksum_revisions = true;
}

enum rc kv_restore_after(struct kv *kv, const struct kv_marks *marks, int64_t after,
                         uint64_t *bytes)
{
    struct restore r = {.kv = kv, .last = marks->revision};
    uint8_t from[REVISION_TOMBSTONE_LEN];
    r.scan = (struct row_scan){kv->storage, {after + 1, 0}, marks->compacted, after};
    revision_key_store(from, r.scan.next, false);
    enum rc rc = restore_from(&r, marks, slice_of(from, REVISION_KEY_LEN));
    if (rc == RC_OK)
        *bytes = r.bytes;
    return rc;
}

void kv_marks(const struct kv *kv, struct kv_marks *out)
{
    must(!kv->open);
    *out = (struct kv_marks){kv->revision, kv->compacted, kv->swept};
    if (kv->sweep.state == SWEEP_LAST_FLUSH)
        out->swept = kv->sweep.target;
}

int64_t kv_revision(const struct kv *kv)
{
    return kv_open_revision(kv);
}

int64_t kv_compacted(const struct kv *kv)
{
    return kv->compacted;
}

void kv_begin(struct kv *kv)
{
    must(!kv->open && kv->plan.ready == kv->plan.n);
    kv->open = true;
    kv->sub = 0;
}

void kv_end(struct kv *kv)
{
    must(kv->open);
    kv->revision = kv_open_revision(kv);
    kv->open = false;
    if (kv->plan.done < kv->plan.n) {
        /* The transaction was aborted because storage is damaged, so some of its prepared deletes
         * did not run. Their tombstones lie after the end of the write buffer, invisible to
         * readers, until kv_free discards them. kv_free finds them by their offsets from the
         * buffer's end. This transaction has moved that end by kv->sub entries, so adjust the
         * offsets. */
        must(storage_damage(kv->storage) != NULL);
        for (size_t i = kv->plan.done; i < kv->plan.n; i++)
            kv->plan.v[i].first.sub -= kv->sub;
        return;
    }
    if (kv->plan.n > 0)
        index_set_visible(kv->index, REVISION_LAST);
    if (kv->sub > 0 && !storage_damage(kv->storage))
        watches_notify(kv, (size_t)kv->sub);
    if (kv->plan.n > 0)
        kv_drop_plan(kv);
}

void kv_update_visible(struct kv *kv)
{
    if (kv->plan.n == 0)
        return;
    struct revision now = {kv->revision, INT64_MAX};
    if (kv->open && kv->sub > 0)
        now = (struct revision){kv->revision + 1, kv->sub - 1};
    index_set_visible(kv->index, now);
}

static struct revision next_revision(struct kv *kv)
{
    must(kv->open);
    struct revision next = {kv->revision + 1, kv->sub++};
    kv_update_visible(kv);
    return next;
}

/*~ 9. Create a revision: its bytes go into the write buffer, and its key into the index. Reads see
 * it from now on. Until it is written to storage, the WAL makes it durable. */
void kv_put(struct kv *kv, struct slice key, struct slice value, int64_t lease)
{
    struct index_hit before;
    bool alive = index_get(kv->index, key, INDEX_NOW, &before) == RC_OK;
    hot_prefixes_count(&kv->hot_prefixes, key);
    struct revision rev = next_revision(kv);
    struct pb_key_value pair = {.key = key,
                                .create_revision = alive ? before.create.main : rev.main,
                                .mod_revision = rev.main,
                                .version = alive ? before.version + 1 : 1,
                                .value = value,
                                .lease = lease};
    size_t len = codec_key_value_len(&pair);
    uint32_t size = size_in_answer(len);
    uint8_t *at = write_buffer_push(&kv->write_buffer, rev, false, (uint32_t)len);
    codec_key_value_store(at, &pair);
    write_buffer_seal_last(&kv->write_buffer);
    index_put(kv->index, key, rev, size);
    kv->lease_ops->named(kv->lease_arg, key, lease);
}

enum rc kv_find_stored(struct kv *kv, struct revision rev, struct slice *stored)
{
    if (rev.main > kv->flushed) {
        const struct write_buffer_entry *e = write_buffer_find(&kv->write_buffer, rev);
        must(e != NULL);
        *stored = write_buffer_entry_stored(e);
        return RC_OK;
    }
    uint8_t key[REVISION_TOMBSTONE_LEN];
    revision_key_store(key, rev, false);
    enum rc rc = storage_get(kv->storage, TABLE_KEY, slice_of(key, REVISION_KEY_LEN), stored);
    return rc == RC_NOT_FOUND ? stored_row_report(kv->storage, rev, "missing") : rc;
}

enum rc kv_get_revision(struct kv *kv, struct revision rev, struct slice *encoded)
{
    struct slice stored;
    enum rc rc = kv_find_stored(kv, rev, &stored);
    return rc == RC_OK ? stored_put(kv->storage, rev, stored, encoded) : rc;
}

enum rc kv_get(struct kv *kv, struct slice key, struct slice *encoded)
{
    struct index_hit hit;
    enum rc rc = index_get(kv->index, key, INDEX_NOW, &hit);
    return rc == RC_OK ? kv_get_revision(kv, hit.mod, encoded) : rc;
}

bool kv_exists(const struct kv *kv, struct slice key)
{
    struct index_hit hit;
    return index_get(kv->index, key, INDEX_NOW, &hit) == RC_OK;
}

uint64_t kv_count(const struct kv *kv, struct slice key, struct slice range_end)
{
    if (kv_range_is_point(range_end))
        return kv_exists(kv, key);
    struct index_range range = kv_index_range(key, range_end);
    return index_count(kv->index, &range, INDEX_NOW, NULL);
}

uint64_t kv_count_at_most(const struct kv *kv, struct slice key, struct slice range_end)
{
    if (kv_range_is_point(range_end))
        return kv_exists(kv, key);
    struct index_range range = kv_index_range(key, range_end);
    return index_count_at_most(kv->index, &range);
}

uint64_t kv_revisions(const struct kv *kv, struct slice key, struct slice range_end)
{
    struct index_range range = kv_index_range(key, range_end);
    struct index_weight w;
    index_weigh(kv->index, &range, &w);
    return w.revisions;
}

enum rc kv_each(struct kv *kv, struct slice key, struct slice range_end,
                bool (*fn)(void *arg, const struct index_hit *hit, struct slice encoded), void *arg)
{
    struct index_hit hit;
    struct slice encoded;
    if (kv_range_is_point(range_end)) {
        if (index_get(kv->index, key, INDEX_NOW, &hit) != RC_OK)
            return RC_OK;
        enum rc rc = kv_get_revision(kv, hit.mod, &encoded);
        if (rc == RC_OK)
            (void)fn(arg, &hit, encoded);
        return rc;
    }
    struct index_range range = kv_index_range(key, range_end);
    struct index_iter it;
    enum rc rc = RC_OK;
    index_iter_init(&it, kv->index, &range, INDEX_NOW);
    while (rc == RC_OK && index_iter_next(&it, &hit)) {
        rc = kv_get_revision(kv, hit.mod, &encoded);
        if (rc == RC_OK && !fn(arg, &hit, encoded))
            break;
    }
    index_iter_fini(&it);
    return rc;
}

void kv_each_key(const struct kv *kv, struct slice key, struct slice range_end,
                 bool (*fn)(void *arg, const struct index_hit *hit), void *arg)
{
    struct index_hit hit;
    if (kv_range_is_point(range_end)) {
        if (index_get(kv->index, key, INDEX_NOW, &hit) == RC_OK)
            (void)fn(arg, &hit);
        return;
    }
    struct index_range range = kv_index_range(key, range_end);
    struct index_iter it;
    index_iter_init(&it, kv->index, &range, INDEX_NOW);
    while (index_iter_next(&it, &hit) && fn(arg, &hit)) {
    }
    index_iter_fini(&it);
}

void kv_flush_add(struct kv_flush *f, struct storage_op op)
{
    if (f->n == f->cap) {
        f->cap = f->cap ? f->cap * 2 : 256;
        f->ops = mem_realloc(f->ops, f->cap * sizeof(*f->ops));
    }
    f->ops[f->n++] = op;
}

void kv_flush_gather(struct kv_flush *f)
{
    for (size_t i = 0; i < f->revisions.n; i++) {
        const struct write_buffer_entry *e = write_buffer_part_at(&f->revisions, i);
        kv_flush_add(f, (struct storage_op){.table = TABLE_KEY,
                                            .change = STORAGE_APPEND,
                                            .key = write_buffer_entry_key(e),
                                            .value = write_buffer_entry_stored(e)});
    }
    free(f->revisions.blocks);
    f->revisions = (struct write_buffer_part){0};
}

void kv_flush_fini(struct kv_flush *f)
{
    free(f->ops);
    free(f->revisions.blocks);
    *f = (struct kv_flush){0};
}

void kv_flush_begin(struct kv *kv, struct kv_flush *out)
{
    must(!kv->open && !kv->flush_out);
    kv->flush_out = true;
    hot_prefixes_rotate(&kv->hot_prefixes, env_now_ns(kv->env));
    kv->flushing = kv->write_buffer.n - kv->stored;
    kv->flushing_revision = kv->revision;
    must(out->revisions.n == 0 && kv->sweep.out.n == 0);
    free(out->revisions.blocks);
    write_buffer_part(&kv->write_buffer, kv->stored, &out->revisions);
    struct buf taken = kv->sweep.out;
    kv->sweep.out = kv->sweep.deletes;
    kv->sweep.deletes = taken;
    kv->sweep.delete_n = 0;
    for (size_t at = 0; at < kv->sweep.out.n;) {
        const uint8_t *p = kv->sweep.out.p + at;
        kv_flush_add(out, (struct storage_op){.table = TABLE_KEY,
                                              .change = STORAGE_DELETE,
                                              .key = slice_of(p + 1, p[0])});
        at += 1u + p[0];
    }
    if (kv->sweep.state == SWEEP_SCANNED)
        kv->sweep.state = SWEEP_LAST_FLUSH;
}

void kv_flush_done(struct kv *kv)
{
    must(kv->flush_out);
    kv->flush_out = false;
    kv->flushed = kv->flushing_revision;
    kv_sweep_note_writes(kv, kv->flushing);
    kv->stored += kv->flushing;
    kv->flushing = 0;
    (void)kv_tidy(kv);
    buf_clear(&kv->sweep.out);
    if (kv->sweep.state == SWEEP_LAST_FLUSH) {
        if (kv->sweep.hashed)
            kv_hash_remember(kv, row_hash_end(&kv->sweep.hash));
        kv->sweep.hashed = false;
        uint64_t now_ns = env_now_ns(kv->env);
        env_observe_ns(kv->env, sweep_total, now_ns - kv->sweep.begun_ns);
        log_info(kv->env->log, "finished scheduled compaction", "compact-revision",
                 I64(kv->sweep.target), "took", NS(now_ns - kv->sweep.begun_ns));
        kv->sweep.begun_ns = now_ns;
        kv->sweep.written = kv->sweep.scanned = 0;
        kv->swept = kv->sweep.target;
        kv->sweep.state = SWEEP_SCANNING;
        kv->sweep.target = kv->compacted > kv->swept ? kv->compacted : 0;
        kv->sweep.next = (struct revision){0};
    }
    CHECKED(kv_check(kv));
}

bool kv_tidy(struct kv *kv)
{
    size_t n = kv->stored < KV_TIDY_MAX ? kv->stored : KV_TIDY_MAX;
    write_buffer_pop(&kv->write_buffer, n);
    kv->stored -= n;
    return kv->stored > 0;
}

size_t kv_unflushed_bytes(const struct kv *kv)
{
    return kv->write_buffer.bytes;
}

size_t kv_unflushed_ops(const struct kv *kv)
{
    return kv->write_buffer.n - kv->stored - kv->flushing + kv->sweep.delete_n;
}

static bool hash_waits(const struct kv *kv)
{
    return !list_empty(&kv->hashing) &&
           CONTAINER_OF(kv->hashing.next, struct kv_hash, link)->rows.revision > kv->flushed;
}

bool kv_flush_urgent(const struct kv *kv)
{
    return kv_sweep_needs_flush(kv) ||
           (kv->sweep.target > kv->flushed && !kv_sweep_is_pinned(kv)) || hash_waits(kv);
}

void kv_stats(const struct kv *kv, struct kv_stats *out)
{
    *out = (struct kv_stats){.write_buffer_bytes = kv->write_buffer.bytes};
    index_stats(kv->index, &out->index);
    for (const struct list *p = kv->pins.next; p != &kv->pins; p = p->next)
        out->pins++;
    for (const struct list *p = kv->holds.next; p != &kv->holds; p = p->next)
        out->pins++;
}

unsigned kv_hottest(struct kv *kv, struct hot_prefix *out, unsigned max, uint64_t *window_ns)
{
    uint64_t now = env_now_ns(kv->env);
    hot_prefixes_rotate(&kv->hot_prefixes, now);
    *window_ns = hot_prefixes_window_ns(&kv->hot_prefixes, now);
    return hot_prefixes_top(&kv->hot_prefixes, out, max);
}

void kv_check(const struct kv *kv)
{
    must(kv->flushed <= kv->revision);
    must(kv->compacted <= kv->revision);
    must(kv->swept <= kv->compacted);
    must(kv->stored + kv->flushing <= kv->write_buffer.n);
    index_check(kv->index);
}
