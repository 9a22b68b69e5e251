/* compactor - automatic compaction, by time or by number of revisions (--auto-compaction-mode and
 * --auto-compaction-retention).
 *
 * The rules are etcd's (server/etcdserver/api/v3compactor). In periodic mode, the current revision
 * is recorded every tenth of the period, but at least every 6 minutes. After one period, the store
 * is compacted to the revision of one period ago; this repeats every period, but at least every
 * hour. In revision mode, all but the last `retention` revisions are compacted every five minutes.
 * A failed compaction is retried at the next step. Only the leader compacts. */
#ifndef MOAT_DB_MEMBER_COMPACTOR_H
#define MOAT_DB_MEMBER_COMPACTOR_H

#include "core/base/timers.h"
#include "core/env/env.h"

#define COMPACTOR_HOUR_NS     ((uint64_t)3600 * NS_PER_S)
#define COMPACTOR_DIVISOR     10u
#define COMPACTOR_STEP_MIN_NS ((uint64_t)100 * NS_PER_MS)
#define COMPACTOR_REVISION_NS ((uint64_t)300 * NS_PER_S)

struct compactor_options {
    struct env *env;
    bool by_revision;
    int64_t retention; /* in revisions or nanoseconds; 0 disables the compactor */
    void *arg;
    int64_t (*revision)(void *arg); /* returns the current revision of the key space */
    /* Return the revision of the last compaction, or -1 if there was none. */
    int64_t (*compacted)(void *arg);
    bool (*leads)(void *arg);
    void (*compact)(void *arg, int64_t revision); /* proposes a compaction */
};

struct compactor;

struct compactor *compactor_new(const struct compactor_options *opt);
void compactor_free(struct compactor *c);

#endif
