/* pairs - reads a cluster's keys page by page, and pairs them with the keys of a backup. */
#ifndef MOAT_BACKUP_COMPARE_PAIRS_H
#define MOAT_BACKUP_COMPARE_PAIRS_H

#include "backup/compare/live_keys.h"
#include "etcd/client/calls.h"

struct pairs_options {
    /* The revision at which the cluster is read. With 0, each page is read at the revision that is
     * current then, so a compaction cannot interrupt the walk. */
    int64_t revision;
    /* Called for each key of either side, in order, until it returns false. The side that lacks the
     * key is NULL. The bytes of `cluster` are valid only during the call. */
    bool (*pair)(void *arg, const struct pb_key_value *backup, const struct pb_key_value *cluster);
    /* Called after each page with the number of the backup's keys that are done. May be NULL. */
    void (*progress)(void *arg, uint64_t done, uint64_t total);
    void *arg;
};

/* Walk the keys under backup->prefix. If a call fails, c->status has the reason. */
MUST_USE enum rc pairs_walk(struct calls *c, const struct live_keys *backup,
                            const struct pairs_options *opt, struct err *err);

#endif
