/* majority - simulates the loss of quorum, by adding a second voting member that never starts, and
 * the recovery with --force-new-cluster.
 *
 * Once the entry that adds that member is applied, no write may be acknowledged and no linearizable
 * read may succeed until a start with --force-new-cluster, regardless of crashes and restarts. If
 * that start is interrupted, the cluster must have either all its members or only this one. */
#ifndef MOAT_SIM_LIB_MAJORITY_H
#define MOAT_SIM_LIB_MAJORITY_H

#include "sim/lib/node.h"

struct majority {
    bool lost;   /* quorum is lost: a second voting member exists and does not respond */
    bool forced; /* a start with --force-new-cluster was tried */
    uint64_t times;
};

/* Append a request (RAFT_REQUEST_MEMBER_ADD) that adds a nonexistent voting member. */
void majority_request(uint64_t id, struct buf *out);

/* Return whether the next start should use --force-new-cluster. */
bool majority_forces(struct majority *m, struct rng *rng);

/* Check the node after each event loop turn and each start. Returns NULL, or a description of the
 * violation. */
const char *majority_note(struct majority *m, const struct node *n);

#endif
