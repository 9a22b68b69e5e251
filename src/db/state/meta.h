/* meta - the database's position in the log and other metadata, written in the same transaction as
 * the data. docs/internals/formats/store.md describes the keys and values. */
#ifndef MOAT_DB_STATE_META_H
#define MOAT_DB_STATE_META_H

#include "db/mvcc/kv.h"

/* Keys in TABLE_META. A value that etcd also has in its meta or auth bucket uses etcd's key. */
#define META_APPLIED    "applied" /* three u64: index, term, index of the configuration */
#define META_CONF       "configuration"
#define META_APPLIED_AT "appliedAt" /* u64: meta.applied_ns */
/* the current revision; this and the next two values are i64 */
#define META_REVISION      "revision"
#define META_COMPACTED     "scheduledCompactRev" /* -1 if never compacted */
#define META_SWEPT         "finishedCompactRev"
#define META_AUTH_ENABLED  "authEnabled"  /* u64, 0 or 1 */
#define META_AUTH_REVISION "authRevision" /* u64 */
/* u64: the Raft term in which a server starts on restored data. */
#define META_FIRST_TERM "firstTerm"
/* This key exists, with an empty value, while `moat import --from` is in progress. */
#define META_FOLLOWING "following"
/* This key exists, with an empty value, in a database that was received from the leader as a
 * snapshot. The next batch deletes it. */
#define META_INSTALLED "installed"
/* u64: the ID of the old cluster during `moat recover take`. The WAL belongs to that cluster until
 * the command has finished. */
#define META_RECOVERED "recovered"
/* Holds the cluster feature level (u32), followed by the random number (u64) and the index (u64) of
 * the entry that first raised the level. The key is absent until the level is raised. */
#define META_LEVEL "level"
/* Holds the feature level that this member supported at bootstrap (u32, state_founding_level),
 * followed by the member's ID (u64). */
#define META_FOUNDING_LEVEL "foundingLevel"
/* The limits document and its version (moatpb.LimitsSetRequest); absent while it is empty. */
#define META_LIMITS "limits"
/* Two u64: the IDs of the index checkpoints that fit this database (db/state/checkpointer.h). */
#define META_CHECKPOINT "indexCheckpoint"

/* Key length of a stored user or role. The key is a big-endian number. */
#define AUTH_ROW_KEY_LEN 8

struct meta {
    uint64_t applied_index; /* 0 for a new database */
    uint64_t applied_term;
    uint64_t conf_index;
    /* Approximate wall clock time when the entry at applied_index was applied; 0 if unknown. */
    uint64_t applied_ns;
    struct slice conf; /* after meta_load, borrowed from the database */
    struct kv_marks marks;
};

/* Read the metadata from the database. A new database yields etcd's initial values: revision 1,
 * never compacted. */
MUST_USE enum rc meta_load(struct storage *storage, struct meta *out, struct err *err);

/* Return the value of META_FIRST_TERM, or 0. */
uint64_t meta_first_term(struct storage *storage);

/* Append the operations that store m to flush. Their values are kept in `space`, which must not
 * change until the batch is committed. */
void meta_store(const struct meta *m, struct kv_flush *flush, struct buf *space);

#endif
