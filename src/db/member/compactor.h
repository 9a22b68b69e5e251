/* compactor - compacts automatically, by time or by number of revisions (--auto-compaction-mode,
 * -retention).
 *
 * The rules are etcd's (server/etcdserver/api/v3compactor). By time: the current revision is
 * recorded every tenth of the period, but at least every 6 minutes; once a period has passed, the
 * revision of a period ago is compacted, then again every period, but at least every hour. By
 * revision: every five minutes all but the last `retention` revisions are compacted. A compaction
 * that failed is tried again at the next step. Only the leader compacts; the others skip their
 * steps. */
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
    int64_t retention; /* revisions, or ns; 0: the compactor does nothing */
    void *arg;
    int64_t (*revision)(void *arg);  /* the current one */
    int64_t (*compacted)(void *arg); /* the last compaction's revision; -1: none yet */
    bool (*leads)(void *arg);
    void (*compact)(void *arg, int64_t revision); /* propose a compaction */
};

struct compactor;

struct compactor *compactor_new(const struct compactor_options *opt);
void compactor_free(struct compactor *c);

#endif
