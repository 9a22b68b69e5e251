/* check - compares a restored snapshot with the cluster that was backed up.
 *
 * The cluster's HashKV covers every revision that it has not compacted, so it is preferred. It is
 * requested before the restore, which may take longer than the cluster keeps the revision. If the
 * hash is not available, or differs, the keys are compared one by one. */
#ifndef MOAT_BACKUP_DRILL_CHECK_H
#define MOAT_BACKUP_DRILL_CHECK_H

#include "db/bbolt/reader.h"
#include "etcd/client/calls.h"

enum drill_method {
    DRILL_NOT_COMPARED,
    DRILL_BY_HASH,
    DRILL_BY_KEYS,
    /* The cluster compacted the revision during the drill. Only the keys that have not changed
     * since that revision were compared. */
    DRILL_BY_UNCHANGED_KEYS,
};

/* What the cluster says about a revision. */
struct drill_reference {
    int64_t revision;
    uint64_t cluster_id;
    int64_t cluster_revision; /* if it is lower than `revision`, the fields below are not set */
    bool compacted;           /* the cluster no longer has the revision */
    bool has_hash;
    uint32_t hash;
    int64_t hash_compacted; /* the compaction revision that belongs to the hash */
    struct err no_hash;     /* why there is no hash */
};

MUST_USE enum rc drill_reference_get(struct calls *c, int64_t revision, struct drill_reference *out,
                                     struct err *err);

struct drill_check { /* {0}, or with the first two fields set */
    void (*progress)(void *arg, uint64_t done, uint64_t total); /* in keys; may be NULL */
    void *arg;

    enum drill_method method;
    bool differs;
    uint64_t compared;  /* keys, if they were compared one by one */
    uint64_t differing; /* 0 with `differs` means that only earlier revisions differ */
    struct buf first_key;
    const char *first_difference; /* a phrase that follows the key, such as "has another value" */
};

/* Compare a snapshot at ref->revision. A difference is not a failure. */
MUST_USE enum rc drill_check_run(struct drill_check *k, struct calls *c, const struct bbolt *file,
                                 const struct drill_reference *ref, struct err *err);
void drill_check_fini(struct drill_check *k);

#endif
