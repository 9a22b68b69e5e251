/* guard - notices when another client changes users or roles while steps are executed.
 *
 * Each step raises the auth revision by one, so any other value reveals another client. etcd 3.4
 * does not report that revision. There, the guard counts entries of the Raft log instead. If the
 * log has entries from other clients, it reads all users and roles, and compares them with what the
 * steps should have made. That comparison cannot notice a changed password. */
#ifndef MOAT_ACCESS_CLUSTER_GUARD_H
#define MOAT_ACCESS_CLUSTER_GUARD_H

#include "access/cluster/read.h"
#include "access/cluster/steps.h"

/* On a busy etcd 3.4, the comparison runs at each check up to this number of users and roles. */
#define ACCESS_GUARD_SMALL 64u
/* Beyond that number, the comparisons cost at most this many requests per step, on average. */
#define ACCESS_GUARD_READS_PER_STEP 4u

#define ACCESS_GUARD_CONFLICT "another client changed users or roles while apply was running"

struct access_guard {
    struct calls *calls;
    struct access_cluster expected;
    uint64_t raft_index; /* for etcd 3.4: the index if no other client has written; 0 at first */
    size_t reads_earned;
};

/* The guard borrows from `read`, which is the state that the steps were planned for. */
void access_guard_init(struct access_guard *g, struct calls *c, const struct access_cluster *read);
void access_guard_fini(struct access_guard *g);

/* Record a step that the server has executed. */
void access_guard_note(struct access_guard *g, const struct access_step *step);

/* Returns RC_LOCKED if another client has changed users or roles. Unless `thorough` is set, the
 * comparison on a large and busy etcd 3.4 may be postponed. */
MUST_USE enum rc access_guard_check(struct access_guard *g, bool thorough, struct err *err);

#endif
