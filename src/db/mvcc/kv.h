/* kv - the multi-version key space: every put and delete is a revision, and reads name one.
 *
 * Changes are made inside a transaction (kv_begin … kv_end), all of them at revision
 * kv_revision() + 1, sub-revisions counting up; they show to reads at once and reach storage with
 * the next flush. Deterministic: the same calls give the same state on every member.
 * Semantics are etcd's mvcc (docs: "etcd API, revisions, compaction").
 *
 * Invariants: flushed <= revision; compacted <= revision; every revision in the index above
 * flushed is in the ring, every other in storage. */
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

#define KV_SWEEP_DELETES_MAX 1000u       /* in one storage batch */
#define KV_SWEEP_SLICE_NS    (NS_PER_MS) /* of the loop's time at once */

struct kv;

struct kv *kv_new(struct env *env, struct storage *storage);
void kv_free(struct kv *kv);

/* Set the hooks for leases, once, before anything else. fn is called for each key that is put or
 * deleted, also while restoring, with the lease that its pair names from now on (0: none).
 * is_leased tells whether a key names one. Neither may use the key space. */
struct kv_lease_ops {
    void (*named)(void *arg, struct slice key, int64_t lease);
    /* The same for a range that is deleted: what binds the key to its lease, or NULL; once the
     * transaction has come to it, these bindings end. */
    void *(*find)(void *arg, struct slice key);
    void (*ended)(void *arg, void *const *bindings, size_t n);
};
void kv_on_lease(struct kv *kv, const struct kv_lease_ops *ops, void *arg);

/* What a flush stores beside the revisions. */
struct kv_marks {
    int64_t revision;  /* current */
    int64_t compacted; /* the scheduled compaction: reads below it are refused; -1: never */
    int64_t swept;     /* the compaction whose sweep is finished; -1: none */
};
/* Rebuild the index from storage; verify: judge every value by its CRC, too. */
MUST_USE enum rc kv_restore(struct kv *kv, const struct kv_marks *marks, bool verify,
                            struct err *err);
/* Those of the flush that has just begun. */
void kv_marks(const struct kv *kv, struct kv_marks *out);

/* The revision that reads see. Within a transaction that has changed something, it is the one being
 * made. */
int64_t kv_revision(const struct kv *kv);
int64_t kv_compacted(const struct kv *kv);
/* The last compaction that is swept, whose hash is known at once; 0: none since the start. */
int64_t kv_hashed_compaction(const struct kv *kv);

void kv_begin(struct kv *kv);
void kv_put(struct kv *kv, struct slice key, struct slice value, int64_t lease);
/* Delete every key alive in [key, range_end) as etcd reads the pair; returns how many. */
int64_t kv_delete(struct kv *kv, struct slice key, struct slice range_end);
/* Delete one alive key, without the call of fn in kv_on_lease. */
void kv_delete_leased(struct kv *kv, struct slice key);
void kv_end(struct kv *kv); /* tells those who watch (watch.h) */

/* ---- Deleting very many keys takes long. So most of the work can be done before the transaction
 * begins, piece by piece. Meanwhile readers see the key space as it was, and nobody may change it.
 * ---- */

/* Plan a delete of the next transaction. The transaction must delete exactly what was planned, in
 * this order. `puts` is the number of its puts between the previous planned delete (or its
 * beginning) and this one. No put may be of a key that is deleted after it. */
void kv_plan_delete(struct kv *kv, size_t puts, struct slice key, struct slice range_end);
/* Prepare the planned deletes for this many keys, alive or not. True: all is ready, or nothing is
 * planned. */
bool kv_prepare(struct kv *kv, size_t keys);
/* Is there a plan whose transaction has not ended yet? */
bool kv_is_planned(const struct kv *kv);

/* The encoded KeyValue of a key now; valid until the next change or flush. */
MUST_USE enum rc kv_get(struct kv *kv, struct slice key, struct slice *encoded);
MUST_USE enum rc kv_get_revision(struct kv *kv, struct revision rev, struct slice *encoded);

/* Call fn with the index's view and the encoded pair of each key alive in [key, range_end), until
 * it returns false. fn must not change the key space. */
MUST_USE enum rc kv_each(struct kv *kv, struct slice key, struct slice range_end,
                         bool (*fn)(void *arg, const struct index_hit *hit, struct slice encoded),
                         void *arg);
bool kv_exists(const struct kv *kv, struct slice key);
/* How many keys are alive in [key, range_end) now; O(log n). */
uint64_t kv_count(const struct kv *kv, struct slice key, struct slice range_end);
/* The number of revisions of all keys in [key, range_end), alive or not: a walk over the range
 * looks at no more keys than that. O(log n). range_end must not be empty. */
uint64_t kv_revisions(const struct kv *kv, struct slice key, struct slice range_end);

/* ---- Flush: write what storage does not hold yet. Slices borrow from kv until kv_flush_done,
 * although kv may change meanwhile. One flush at a time. ---- */

#define KV_TIDY_MAX 20000u /* entries of the ring dropped at once */

struct kv_flush {
    struct storage_op *ops;
    size_t n;
    size_t cap;
    struct ring_part revisions; /* revisions that are not operations yet */
};
void kv_flush_add(struct kv_flush *f, struct storage_op op);
void kv_flush_begin(struct kv *kv, struct kv_flush *out); /* appends to out */
/* Turn the revisions into operations, too. There may be a million, so the thread that commits does
 * it. */
void kv_flush_gather(struct kv_flush *f);
void kv_flush_fini(struct kv_flush *f);
/* The batch is in storage and storage_refresh was called. */
void kv_flush_done(struct kv *kv);
/* Drop some of the entries that storage has now. True while there are more. */
bool kv_tidy(struct kv *kv);
size_t kv_unflushed_bytes(const struct kv *kv);
size_t kv_unflushed_ops(const struct kv *kv); /* without those in the flush in progress */
bool kv_flush_urgent(const struct kv *kv);    /* a sweep or a hash waits for the next flush */

/* ---- Compaction ---- */

/* Forget revisions below rev, logically at once: ETCD_OK, ETCD_COMPACTED, ETCD_FUTURE_REV. */
MUST_USE enum etcd_error kv_compact(struct kv *kv, int64_t rev);
/* Delete compacted revisions physically, a slice at a time: each slice finds up to
 * KV_SWEEP_DELETES_MAX revisions, which the next flush deletes. True: call again soon. It waits
 * while a range below is pinned, and stops for good at a revision that cannot be read. */
bool kv_sweep(struct kv *kv);
/* Is the sweep up to this revision finished and flushed? */
bool kv_swept(const struct kv *kv, int64_t rev);

/* Prevent physical deletes until the hold is released: for readers that use several views of
 * storage in turn. It is in force once no earlier delete is on its way to storage. */
struct kv_hold {
    struct list link;
};
void kv_hold_sweep(struct kv *kv, struct kv_hold *h);
void kv_hold_release(struct kv_hold *h);
bool kv_hold_in_force(const struct kv *kv);
/* Is there a compaction whose sweep has to wait, for a hold, a pin or a hash? */
bool kv_sweep_waits(const struct kv *kv);
/* The sweep has met damaged data: no sweep ends any more. */
bool kv_sweep_is_damaged(const struct kv *kv);

struct kv_stats {
    struct index_stats index;
    size_t ring_bytes;
    size_t pins;
};
void kv_stats(const struct kv *kv, struct kv_stats *out);
/* The prefixes that change most (heat.h), measured over *window_ns; returns how many. */
unsigned kv_hottest(struct kv *kv, struct heat_prefix *out, unsigned max, uint64_t *window_ns);
void kv_check(const struct kv *kv);

/* How etcd reads a key and its range_end. Empty: this key only; "\0": every key from key on. */
static inline bool kv_range_is_point(struct slice range_end)
{
    return range_end.n == 0;
}

static inline bool kv_range_is_open(struct slice range_end)
{
    return range_end.n == 1 && range_end.p[0] == 0;
}

#endif
