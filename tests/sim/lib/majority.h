/* majority - simulates the loss of the majority, by a second voter that never starts, and
 * --force-new-cluster.
 *
 * Once the entry that adds the voter is applied, no write may be acknowledged and no linearizable
 * read answered, whatever crashes and starts follow, until a start with --force-new-cluster. If
 * that start is interrupted, either all members are left or only this one. */
#ifndef MOAT_SIM_LIB_MAJORITY_H
#define MOAT_SIM_LIB_MAJORITY_H

#include "sim/lib/node.h"

struct majority {
    bool lost;   /* there is another voter, which does not answer */
    bool forced; /* a start with --force-new-cluster was tried */
    uint64_t times;
};

/* Append a request (RAFT_REQUEST_MEMBER_ADD) that adds a voter which does not exist. */
void majority_request(uint64_t id, struct buf *out);

/* Should the next start use --force-new-cluster? */
bool majority_forces(struct majority *m, struct rng *rng);

/* Check the node, after each turn and each start. Returns NULL, or what is wrong. */
const char *majority_note(struct majority *m, const struct node *n);

#endif
