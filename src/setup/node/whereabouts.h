/* whereabouts - finds out where the member of this machine's files runs. */
#ifndef MOAT_SETUP_NODE_WHEREABOUTS_H
#define MOAT_SETUP_NODE_WHEREABOUTS_H

#include "setup/decide/location.h"
#include "setup/node/node.h"

/* Find the member that has this ID or the plan's name. If the cluster has a quorum, its connections
 * count, and the call can take several seconds. Otherwise only the member's address is tried. */
enum whereabouts whereabouts_find(struct node *n, uint64_t id, bool has_quorum);

/* Fail for RUNS_ELSEWHERE and RUNS_UNCLEAR, with the cause and the next command. */
MUST_USE enum rc whereabouts_check(struct node *n, enum whereabouts where);

/* Return whether any server of the cluster answers on this machine, at the member's client port. */
bool whereabouts_port_is_served(struct node *n);

#endif
