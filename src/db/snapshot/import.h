/* import - imports a snapshot of etcd 3.4 to 3.7 into an empty storage, in the state machine's
 * format.
 *
 * Revisions, the compaction state, leases, users, roles, alarms and moat's v2 store are imported.
 * Members, cluster and Raft state are not, so a server that starts on the storage begins a new log.
 * The snapshot is untrusted: each row is decoded, and at the end the key space is loaded from the
 * result as a check. */
#ifndef MOAT_DB_SNAPSHOT_IMPORT_H
#define MOAT_DB_SNAPSHOT_IMPORT_H

#include "core/env/env.h"
#include "db/bbolt/reader.h"
#include "db/mvcc/storage.h"

#define IMPORT_BATCH_OPS 10000u
/* A running member's WAL sync on the same disk may have to wait until a whole batch is written. */
#define IMPORT_BATCH_BYTES (4u << 20)
/* A server starts this far above the snapshot's Raft term, because clients such as Patroni reject a
 * lower term. Elections may have followed the snapshot, and etcd 3.4 stores no term in it. */
#define IMPORT_TERM_STEP 1000000u

/* Rows of the bucket `key` that are not in the snapshot file. */
struct import_keys {
    /* Call fn for each row, in order, until it returns false. The slices must stay valid. */
    void (*each)(const void *source, bool (*fn)(void *arg, struct slice key, struct slice value),
                 void *arg);
    const void *source;
    uint64_t bytes; /* approximate size of the rows, for progress reports */
};

struct import_options {
    /* Increase the revision by this amount and mark all earlier revisions as compacted, so that
     * existing watchers notice the gap (etcdutl --bump-revision). The file's compacted rows are
     * left out. 0 changes nothing. */
    uint64_t bump_revision;
    struct import_keys keys; /* if keys.each is set, these replace the file's keys */
    /* Skip moat's own buckets (the limits and the v2 store). etcd keeps them, unused, after it has
     * restored a snapshot from moat. */
    bool omits_moat;
    bool unlocks;     /* omit the alarms, and turn authentication off */
    bool skips_check; /* skip the final check, because the caller loads the keys anyway */
    void *arg;
    void (*progress)(void *arg, uint64_t done, uint64_t bytes); /* may be NULL */
};

struct import_result {
    int64_t revision;
    int64_t compacted;  /* compaction revision, or -1 if never compacted */
    uint64_t revisions; /* number of key revisions imported */
    uint64_t leases;
    uint64_t users;
    uint64_t roles;
    uint64_t alarms;
    bool auth_enabled;
};

/* Import the snapshot into `to`. On failure, err has a message and the storage must be
 * discarded. */
MUST_USE enum rc snapshot_import(const struct bbolt *file, const struct import_options *opt,
                                 struct env *env, struct storage *to, struct import_result *out,
                                 struct err *err);

#endif
