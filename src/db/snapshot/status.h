/* status - computes what `etcdutl snapshot status` and `etcdutl hashkv` report for a snapshot
 * file. */
#ifndef MOAT_DB_SNAPSHOT_STATUS_H
#define MOAT_DB_SNAPSHOT_STATUS_H

#include "core/base/err.h"
#include "db/bbolt/reader.h"
#include "db/mvcc/hash.h"

struct snapshot_status {
    uint32_t hash; /* hash over all buckets and rows */
    int64_t revision;
    uint64_t keys; /* number of keys, excluding deleted ones */
    uint64_t size;
    /* The storage version, such as "3.7.0"; empty before etcd 3.6. Points into the mapped file. */
    struct slice version;
};

MUST_USE enum rc snapshot_status(const struct bbolt *file, struct snapshot_status *out,
                                 struct err *err);

/* Compute etcd's HashKV of the file at a revision; 0 means the latest. Fails with ETCD_COMPACTED or
 * ETCD_FUTURE_REV, or with ETCD_CORRUPT and a message in err. */
MUST_USE enum etcd_error snapshot_hash_kv(const struct bbolt *file, int64_t revision,
                                          struct kv_hash_value *out, struct err *err);
/* Like snapshot_hash_kv, but as if the file had been compacted at `compacted`: the hash of a server
 * that has the same history and reports this compaction revision. Fails with ETCD_COMPACTED if the
 * file is compacted at a later revision. */
MUST_USE enum etcd_error snapshot_hash_kv_compacted(const struct bbolt *file, int64_t revision,
                                                    int64_t compacted, struct kv_hash_value *out,
                                                    struct err *err);

#endif
