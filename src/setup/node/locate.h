/* locate - finds out where the member of this machine's files runs. */
#ifndef MOAT_SETUP_NODE_LOCATE_H
#define MOAT_SETUP_NODE_LOCATE_H

#include "setup/decide/location.h"
#include "setup/node/node.h"

/* Find the member that has this ID or the plan's name. If the cluster has a quorum, its connections
 * count, and the call can take several seconds. Otherwise only the member's address is tried. */
enum member_location locate_member(struct node *n, uint64_t id, bool has_quorum);

/* Fail for RUNS_ELSEWHERE and RUNS_UNCLEAR, with the cause and the next command. */
MUST_USE enum rc locate_check_not_copy(struct node *n, enum member_location where);

/* Return whether any server of the cluster answers on this machine, at the member's client port. */
bool locate_port_is_served(struct node *n);

#endif
