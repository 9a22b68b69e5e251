/* hash - etcd's HashKV: a CRC32C over all revisions up to a given one. Members with the same
 * history get the same hash. etcd's server/storage/mvcc/hash.go defines which revisions are
 * included.
 *
 * The hash is computed from storage, so it waits until the revisions are flushed. It runs on the
 * event loop, in time slices of KV_SWEEP_SLICE_NS, and pauses while rows are loaded from disk
 * (db/mvcc/load.h). Until it is finished, no revisions are deleted beyond the compaction that was
 * current when it began.
 *
 * Each compaction sweep also computes a hash. The last KV_HASHES_MAX of these are kept, and answer
 * later requests for the revision of that compaction. */
#ifndef MOAT_DB_MVCC_HASH_H
#define MOAT_DB_MVCC_HASH_H

#include "core/base/list.h"
#include "db/mvcc/write_buffer.h"
#include "wire/status.h"

#define KV_HASHES_MAX 10u /* number of compaction hashes kept, as in etcd */

struct kv;

struct kv_hash_value {
    uint32_t hash;
    /* The compaction revision. Older revisions are hashed only if a read at this revision still
     * sees them. */
    int64_t compacted;
    int64_t revision;
};

/* A running hash over the rows of table `key`, in order. etcd includes a row whose revision is at
 * or below `compacted` only if a read at `revision` still sees the row. If a read at `revision`
 * sees no row at all, etcd includes every row. */
struct row_hash {
    int64_t compacted;
    int64_t revision;
    uint32_t of_all;
    uint32_t of_kept;
    bool any_kept;
};

void row_hash_init(struct row_hash *h, int64_t compacted, int64_t revision);
/* Return true if row_hash_add needs its `kept` argument for a row of revision `main`. */
static inline bool row_hash_needs_kept(const struct row_hash *h, int64_t main)
{
    return main <= h->compacted || !h->any_kept;
}
void row_hash_add(struct row_hash *h, struct slice key, struct slice encoded, bool kept);
struct kv_hash_value row_hash_end(const struct row_hash *h);

/* A request for a hash. The struct must stay valid until `done` is called or the request is
 * canceled with kv_hash_cancel. */
struct kv_hash {
    void (*done)(struct kv_hash *h, enum rc rc); /* `value` is set if rc is RC_OK */
    struct kv_hash_value value;
    struct list link; /* node in the queue of hash requests */
    struct row_hash rows;
    struct row_scan scan;
    enum rc rc;
    bool ended;
};

/* Queue a request to hash all revisions up to rev. 0 means the current revision, and a negative rev
 * hashes nothing, as in etcd. If the hash is already known from a past compaction, *known and
 * h->value are set and h->done is not called. Otherwise h->done is called after this function has
 * returned. */
MUST_USE enum etcd_error kv_hash_begin(struct kv *kv, int64_t rev, struct kv_hash *h, bool *known);
/* Like kv_hash_begin for a revision that is known to be valid, but always compute the hash. */
void kv_hash_queue(struct kv *kv, int64_t rev, struct kv_hash *h);
void kv_hash_cancel(struct kv_hash *h);
/* Work on the oldest hash request for one time slice. Returns true if it should be called again
 * soon. */
bool kv_hash_turn(struct kv *kv);

#endif
