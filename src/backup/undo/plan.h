/* plan - decides which keys under a prefix must be written to give them the values of a backup.
 *
 * Only keys that the backup has are written, and nothing is deleted. A key whose lease has ended is
 * skipped by default: the lease would have deleted it anyway, and a lock or a leader key must not
 * come back for an owner that is gone. */
#ifndef MOAT_BACKUP_UNDO_PLAN_H
#define MOAT_BACKUP_UNDO_PLAN_H

#include "backup/compare/pairs.h"
#include "db/bbolt/reader.h"

enum undo_state {
    UNDO_PENDING,
    UNDO_WRITTEN,
    UNDO_LEASE_ENDED, /* skipped */
    UNDO_CONFLICT,    /* the key changed after the plan was made */
    UNDO_TOO_LARGE,   /* the request exceeds the cluster's size limit */
    UNDO_STATES
};

struct undo_lease {
    int64_t id;
    int64_t ttl; /* in seconds, as in the backup; 0 if the lease must not be granted again */
    bool alive;  /* the cluster has the lease */
};

struct undo_change {
    struct pb_key_value backup; /* points into the rows of the live keys */
    struct undo_lease *lease;   /* of `backup`, or NULL */
    /* The key in the cluster. mod_revision is 0 if the key is deleted. */
    int64_t mod_revision;
    size_t value_bytes;
    struct slice value; /* only with keep_values */
    bool same_value;    /* only the lease differs */
    enum undo_state state;
};

struct undo_options {
    /* A snapshot with the TTLs of the backup's leases, or NULL. If it is given, ended leases are
     * granted again, and their keys are not skipped. */
    const struct bbolt *grant_from;
    bool keep_values; /* copy the values that will be replaced */
    void (*progress)(void *arg, uint64_t done, uint64_t total); /* in keys; may be NULL */
    void *arg;
};

struct undo_plan {
    struct undo_change *changes; /* sorted by key */
    size_t changes_n;
    struct undo_lease *leases; /* sorted by ID */
    size_t leases_n;
    uint64_t unchanged; /* keys that are the same in the backup and in the cluster */
    uint64_t newer;     /* keys that only the cluster has */
    struct arena values;
};

/* Compare the backup's keys with the cluster, which is only read. Call undo_plan_fini afterwards,
 * even on failure. */
MUST_USE enum rc undo_plan_make(struct calls *c, const struct live_keys *keys,
                                const struct undo_options *opt, struct undo_plan *out,
                                struct err *err);
void undo_plan_fini(struct undo_plan *p);

size_t undo_plan_count(const struct undo_plan *p, enum undo_state state);

#endif
