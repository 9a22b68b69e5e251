/* import - imports a snapshot of etcd 3.4 to 3.7 into an empty storage, in the state machine's
 * format.
 *
 * Revisions, compaction, leases, users, roles, alarms and moat's v2 store are kept. Members,
 * cluster and raft state are not: a server that starts on the storage begins a log of its own.
 * Nothing is trusted: each row is decoded, and finally the key space is restored from what was
 * written. */
#ifndef MOAT_DB_SNAPSHOT_IMPORT_H
#define MOAT_DB_SNAPSHOT_IMPORT_H

#include "core/env/env.h"
#include "db/bbolt/reader.h"
#include "db/mvcc/storage.h"

#define IMPORT_BATCH_OPS   10000u
#define IMPORT_BATCH_BYTES (16u << 20)

struct import_options {
    /* Increase the revision by this much, and mark everything up to it as compacted, so that
     * earlier watchers notice a gap. 0: no. (etcdutl --bump-revision) */
    uint64_t bump_revision;
    void *arg;
    void (*progress)(void *arg, uint64_t done, uint64_t bytes); /* may be NULL */
};

struct import_result {
    int64_t revision;
    int64_t compacted;  /* -1: never */
    uint64_t revisions; /* rows of keys */
    uint64_t leases;
    uint64_t users;
    uint64_t roles;
    uint64_t alarms;
    bool auth_enabled;
};

/* On failure err has a sentence, and the storage must be thrown away. */
MUST_USE enum rc snapshot_import(const struct bbolt *file, const struct import_options *opt,
                                 struct env *env, struct storage *to, struct import_result *out,
                                 struct err *err);

#endif
