/* meta - the position of the stored state, written in the same transaction as the state. Keys and
 * bytes: docs/internals/formats/store.md. */
#ifndef MOAT_DB_STATE_META_H
#define MOAT_DB_STATE_META_H

#include "db/mvcc/kv.h"

/* Keys in TABLE_META. Where etcd's meta and auth buckets have the same value, the key is etcd's. */
#define META_APPLIED       "applied" /* index, term, index of the configuration: u64 each */
#define META_CONF          "configuration"
#define META_APPLIED_AT    "appliedAt"           /* u64: meta.applied_ns */
#define META_REVISION      "revision"            /* i64, as the next two */
#define META_COMPACTED     "scheduledCompactRev" /* -1: never */
#define META_SWEPT         "finishedCompactRev"
#define META_AUTH_ENABLED  "authEnabled"  /* u64, 0 or 1 */
#define META_AUTH_REVISION "authRevision" /* u64 */
/* Present (and empty) while an import from a server is in progress. */
#define META_FOLLOWING "following"
/* Present (and empty) when the state has come from the leader, until the next batch. */
#define META_INSTALLED "installed"
/* u64: the cluster that `moat recover take` has left, whose log these data have until it is done.
 */
#define META_RECOVERED "recovered"
/* u32 cluster level, u64 mark and u64 index of the first raise. Absent until that raise. */
#define META_LEVEL "level"
/* u32 state_founding_level, u64 ID of the member that it belongs to. */
#define META_FOUNDING_LEVEL "foundingLevel"

#define AUTH_ROW_KEY_LEN 8 /* of a stored user or role: a number, big-endian */

struct meta {
    uint64_t applied_index; /* 0: a new store */
    uint64_t applied_term;
    uint64_t conf_index;
    uint64_t applied_ns; /* when about that entry was applied, by the wall clock; 0: not known */
    struct slice conf;   /* loading: borrowed from storage */
    struct kv_marks marks;
};

/* Read it from storage's view. For a new store: etcd's initial values (revision 1, never
 * compacted). */
MUST_USE enum rc meta_load(struct storage *storage, struct meta *out, struct err *err);

/* Append the operations that store m to flush. Their values are in space, which must not change
 * until the batch is committed. */
void meta_store(const struct meta *m, struct kv_flush *flush, struct buf *space);

#endif
