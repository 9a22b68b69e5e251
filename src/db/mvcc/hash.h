/* hash - etcd's HashKV: a CRC32C over all revisions up to a given one, equal on members with the
 * same history (etcd's server/storage/mvcc/hash.go defines what counts).
 *
 * It is computed on the loop, in slices of KV_SWEEP_SLICE_NS, from storage; so it waits until the
 * revisions are flushed. Until it ends, no sweep deletes revisions beyond the compaction that was
 * current when it began. A sweep also computes the hashes of what it keeps and what it removes. The
 * last KV_HASHES_MAX of these answer later requests for their compaction's revision. */
#ifndef MOAT_DB_MVCC_HASH_H
#define MOAT_DB_MVCC_HASH_H

#include "core/base/list.h"
#include "db/mvcc/write_buffer.h"
#include "wire/status.h"

#define KV_HASHES_MAX 10u /* etcd's: of past compactions */

struct kv;

struct kv_hash_value {
    uint32_t hash;
    int64_t compacted; /* of the revisions up to it only those count that a read at it still sees */
    int64_t revision;
};

/* A running hash over the rows of table `key`, in order. etcd counts a row at or below `compacted`
 * only if a read at `revision` still sees it; but if that leaves no row at all, it counts every
 * row. */
struct row_hash {
    int64_t compacted;
    int64_t revision;
    uint32_t of_all;
    uint32_t of_kept;
    bool any_kept;
};

void row_hash_init(struct row_hash *h, int64_t compacted, int64_t revision);
/* Must the caller find out `kept` for the next row? */
static inline bool row_hash_asks(const struct row_hash *h, int64_t main)
{
    return main <= h->compacted || !h->any_kept;
}
void row_hash_add(struct row_hash *h, struct slice key, struct slice encoded, bool kept);
struct kv_hash_value row_hash_end(const struct row_hash *h);

/* A request for a hash. The memory must stay valid until done has begun, or until
 * kv_hash_cancel. */
struct kv_hash {
    void (*done)(struct kv_hash *h, enum rc rc); /* RC_OK: value is set */
    struct kv_hash_value value;
    struct list link; /* in the key space's queue */
    struct row_hash rows;
    uint8_t cursor[REVISION_TOMBSTONE_LEN];
    enum rc rc;
    bool ended;
};

/* Queue a hash of everything up to rev (0: the current revision; below 0: nothing, as in etcd). If
 * the hash of a past compaction answers it, *known is set, h has the value and done is not called.
 * Else done runs later, never within the call. */
MUST_USE enum etcd_error kv_hash_begin(struct kv *kv, int64_t rev, struct kv_hash *h, bool *known);
void kv_hash_cancel(struct kv_hash *h);
/* Work on the oldest request for one slice. True: call again soon. */
bool kv_hash_turn(struct kv *kv);

#endif
