/* kv - the multi-version key space (MVCC). Every put and delete creates a revision, and reads can
 * ask for a past revision. The semantics are etcd's (etcd documentation: "etcd API, revisions,
 * compaction").
 *
 * Changes are made in a transaction, between kv_begin and kv_end. They all get main revision
 * kv_revision() + 1 and consecutive sub-revisions. Reads see a change at once, and the next flush
 * writes it to storage. The same calls produce the same state on every member.
 *
 * Invariants: flushed <= revision, and compacted <= revision. Revisions above `flushed` are in the
 * write buffer, which may have only reserved their entries, and all others are in storage. */
#ifndef MOAT_DB_MVCC_KV_H
#define MOAT_DB_MVCC_KV_H

#include "core/base/list.h"
#include "core/env/env.h"
#include "db/mvcc/hot_prefixes.h"
#include "db/mvcc/index.h"
#include "db/mvcc/storage.h"
#include "db/mvcc/write_buffer.h"
#include "wire/etcd.h"
#include "wire/status.h"

/* Maximum number of compacted revisions deleted in one storage batch. */
#define KV_SWEEP_DELETES_MAX 1000u
/* How long the deletion of compacted revisions may occupy the event loop at a time. */
#define KV_SWEEP_SLICE_NS (NS_PER_MS)

struct kv;

struct kv *kv_new(struct env *env, struct storage *storage);
void kv_free(struct kv *kv);

/* Callbacks that keep the lease table up to date. Set them once with kv_on_lease, before any other
 * call. They must not use the key space.
 *
 * `named` is called for each key that is put or deleted, also during kv_restore, with the key's new
 * lease ID (0 for none). */
struct kv_lease_ops {
    void (*named)(void *arg, struct slice key, int64_t lease);
    /* When a range is deleted, `find` and `ended` are called instead of `named`. `find` returns the
     * object that attaches a key to its lease, or NULL. `ended` receives those objects when the
     * deletion takes effect. */
    void *(*find)(void *arg, struct slice key);
    void (*ended)(void *arg, void *const *bindings, size_t n);
};
void kv_on_lease(struct kv *kv, const struct kv_lease_ops *ops, void *arg);

/* The metadata that each flush stores along with the revisions. */
struct kv_marks {
    int64_t revision;  /* the current revision */
    int64_t compacted; /* Reads below this revision are rejected. -1 means never compacted. */
    int64_t swept;     /* revision of the last compaction whose rows are all deleted, or -1 */
};
/* Rebuild the index from storage, and verify every row. */
MUST_USE enum rc kv_restore(struct kv *kv, const struct kv_marks *marks, struct err *err);
/* Make the checksums of all rows written from now on also cover their revisions. This needs feature
 * level 5. */
void kv_checksum_revisions(struct kv *kv);
/* Get the metadata to store with the flush that has just begun. */
void kv_marks(const struct kv *kv, struct kv_marks *out);

/* Return the revision that reads see. Once the open transaction has changed something, this is the
 * transaction's revision. */
int64_t kv_revision(const struct kv *kv);
int64_t kv_compacted(const struct kv *kv);
/* Return the revision of the last compaction whose hash is already known, or 0 if there has been
 * none since the start. */
int64_t kv_hashed_compaction(const struct kv *kv);

void kv_begin(struct kv *kv);
void kv_put(struct kv *kv, struct slice key, struct slice value, int64_t lease);
/* Delete all keys selected by key and range_end, which have etcd's meaning. Returns the number of
 * deleted keys. */
int64_t kv_delete(struct kv *kv, struct slice key, struct slice range_end);
/* Delete one existing key without calling the lease callbacks. */
void kv_delete_leased(struct kv *kv, struct slice key);
/* End the transaction and notify listeners and watchers (db/mvcc/watch.h). Once storage is
 * damaged, nobody is notified, because a failed read may have left the transaction incomplete. */
void kv_end(struct kv *kv);

/* ---- Planned deletes ----
 *
 * Deleting many keys is slow, so most of the work can be done incrementally before the transaction
 * begins. Meanwhile, readers see the unchanged key space, and no change is allowed. */

/* Announce a delete that the next transaction will make, so that it can be prepared in advance. The
 * transaction must make exactly the announced deletes, in the same order. `puts` is the number of
 * puts that the transaction makes between the previous announced delete (or its beginning) and this
 * one. The transaction must not put a key and then delete it. */
void kv_plan_delete(struct kv *kv, size_t puts, struct slice key, struct slice range_end);
/* Continue to prepare the deletes announced with kv_plan_delete, for at most `keys` keys; keys that
 * are already deleted count too. Returns true if all deletes are prepared or none was announced. */
bool kv_prepare(struct kv *kv, size_t keys);
/* Get the i-th key that the prepared delete with the number `delete_no` (from 0) will delete.
 * Returns false if the delete has no more keys. Call this before the transaction begins. */
bool kv_planned_key(const struct kv *kv, size_t delete_no, size_t i, struct slice *key);
/* Announce that the next transaction will only delete a list of existing keys. Pass each key to
 * kv_stage_key, in ascending order; the transaction then calls kv_delete_staged. The lease
 * callbacks are not called. */
void kv_plan_keys(struct kv *kv);
void kv_stage_key(struct kv *kv, struct slice key);
void kv_delete_staged(struct kv *kv);
/* Return true if deletes are planned and their transaction has not ended yet. */
bool kv_is_planned(const struct kv *kv);

/* ---- Deferred deletes ----
 *
 * A known set of keys can also be deleted first, in constant time, and get its tombstones
 * afterwards, while other transactions continue. A deleted key without a tombstone is "pending"
 * (db/mvcc/index.h). All reads give the same results as if the tombstones existed.
 *
 * While keys are pending, no pending key may be put or deleted, no delete may be planned, and no
 * flush may begin. Affected watchers and unsynced watchers receive no events. Counting a range
 * takes time proportional to kv_deferred_overlap. */

struct kv_key_set {
    /* All keys are in [from, to). An empty `to` means no upper bound. The slices are copied. */
    struct slice from;
    struct slice to;
    size_t n; /* at least 1; all keys must exist */
    /* Return true if the key is in the set and has not been put since its deletion. */
    bool (*has)(const void *arg, struct slice key);
    const void *arg;
};
/* Delete the keys in a transaction of their own, without calling the lease callbacks. Returns false
 * and changes nothing if the delete may affect a listener, because listeners must be called
 * immediately. */
MUST_USE bool kv_delete_deferred(struct kv *kv, const struct kv_key_set *keys);
/* Write the tombstone of a pending key. Call this for each key, in ascending order. */
void kv_write_deferred(struct kv *kv, struct slice key);
/* Return true if keys are pending. */
bool kv_is_deferring(const struct kv *kv);
/* Return true if [key, range_end) has a pending key. This takes as long as counting the range. */
bool kv_has_pending(const struct kv *kv, struct slice key, struct slice range_end);
/* Return an upper bound on the keys that counting the range examines, in O(log n). The result is 0
 * for a single key, and if no key is pending. */
uint64_t kv_deferred_overlap(const struct kv *kv, struct slice key, struct slice range_end);

/* Get the current encoded KeyValue of a key. The slice is valid until the next change or flush. */
MUST_USE enum rc kv_get(struct kv *kv, struct slice key, struct slice *encoded);
MUST_USE enum rc kv_get_revision(struct kv *kv, struct revision rev, struct slice *encoded);

/* Call fn with the index entry and the encoded KeyValue of each key in [key, range_end), until fn
 * returns false. fn must not change the key space. */
MUST_USE enum rc kv_each(struct kv *kv, struct slice key, struct slice range_end,
                         bool (*fn)(void *arg, const struct index_hit *hit, struct slice encoded),
                         void *arg);
/* Like kv_each, but without reading any value, so that it never waits for the disk. */
void kv_each_key(const struct kv *kv, struct slice key, struct slice range_end,
                 bool (*fn)(void *arg, const struct index_hit *hit), void *arg);
bool kv_exists(const struct kv *kv, struct slice key);
/* Return the current number of keys in [key, range_end), in O(log n). */
uint64_t kv_count(const struct kv *kv, struct slice key, struct slice range_end);
/* Like kv_count, but pending keys may be included, so that it is fast while keys are pending. */
uint64_t kv_count_at_most(const struct kv *kv, struct slice key, struct slice range_end);
/* Return the number of revisions in [key, range_end), including those of deleted keys, in O(log n).
 * This is an upper bound on the keys that a scan of the range visits. range_end must not be
 * empty. */
uint64_t kv_revisions(const struct kv *kv, struct slice key, struct slice range_end);

/* ---- Flush ----
 *
 * A flush collects the changes that are not in storage yet. Its slices point into kv and stay valid
 * until kv_flush_done, even if kv changes meanwhile. Only one flush may be in progress. */

/* Maximum number of write buffer entries that one call of kv_tidy drops. */
#define KV_TIDY_MAX 20000u

struct kv_flush {
    struct storage_op *ops;
    size_t n;
    size_t cap;
    struct write_buffer_part revisions; /* revisions that kv_flush_gather has yet to add to ops */
};
void kv_flush_add(struct kv_flush *f, struct storage_op op);
/* Begin a flush, and append its changes to out. */
void kv_flush_begin(struct kv *kv, struct kv_flush *out);
/* Convert the flush's revisions into storage operations. There may be a million of them, so call
 * this on the thread that commits. */
void kv_flush_gather(struct kv_flush *f);
void kv_flush_fini(struct kv_flush *f);
/* End the flush. Call this after the batch has been committed and storage_refresh has been
 * called. */
void kv_flush_done(struct kv *kv);
/* Drop some of the write buffer entries that are now in storage. Returns true if more remain. */
bool kv_tidy(struct kv *kv);
size_t kv_unflushed_bytes(const struct kv *kv);
/* Count the operations that wait for a flush, excluding the flush in progress. */
size_t kv_unflushed_ops(const struct kv *kv);
/* Return true if a compaction or a hash request is waiting for the next flush. */
bool kv_flush_urgent(const struct kv *kv);

/* ---- Compaction ---- */

/* Compact the key space: reads below rev fail from now on. Returns ETCD_OK, ETCD_COMPACTED or
 * ETCD_FUTURE_REV. */
MUST_USE enum etcd_error kv_compact(struct kv *kv, int64_t rev);
/* Run one time slice of the compaction sweep, which finds up to KV_SWEEP_DELETES_MAX compacted
 * revisions for the next flush to delete. Returns true if it should be called again soon. The sweep
 * waits while a compacted revision is pinned, and stops permanently at a revision that cannot be
 * read. */
bool kv_sweep(struct kv *kv);
/* Return true if the revisions compacted up to rev have been deleted from storage. */
bool kv_swept(const struct kv *kv, int64_t rev);

/* A hold prevents compaction from deleting rows until the hold is released. Use it for a reader
 * that opens several storage views one after another. A hold takes effect once the deletes already
 * under way have been committed (kv_hold_in_force). */
struct kv_hold {
    struct list link;
};
void kv_hold_sweep(struct kv *kv, struct kv_hold *h);
void kv_hold_release(struct kv_hold *h);
bool kv_hold_in_force(const struct kv *kv);
/* Return true if the deletion of compacted revisions is waiting for a reader (struct kv_hold), an
 * unfinished range response or a hash request. */
bool kv_sweep_waits(const struct kv *kv);
/* Return true if damaged data was found while deleting compacted revisions. No compaction can
 * finish after that. */
bool kv_sweep_is_damaged(const struct kv *kv);

struct kv_stats {
    struct index_stats index;
    size_t write_buffer_bytes;
    size_t pins;
};
void kv_stats(const struct kv *kv, struct kv_stats *out);
/* Store up to max of the most frequently changed prefixes in out (db/mvcc/hot_prefixes.h), and the
 * measuring period in *window_ns. Returns their number. */
unsigned kv_hottest(struct kv *kv, struct hot_prefix *out, unsigned max, uint64_t *window_ns);
void kv_check(const struct kv *kv);

/* As in etcd, an empty range_end selects only the key itself, and "\0" selects all keys from the
 * key onwards. */
static inline bool kv_range_is_point(struct slice range_end)
{
    return range_end.n == 0;
}

static inline bool kv_range_is_open(struct slice range_end)
{
    return range_end.n == 1 && range_end.p[0] == 0;
}

#endif
