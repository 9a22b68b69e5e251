/* join_plan - chooses the directory, name, address and ports of a member that joins.
 *
 * Members that share a machine get the names HOST, HOST-2, HOST-3 and the ports 2379, 22379, 32379.
 * A port is skipped only if another member of the same cluster uses it. */
#ifndef MOAT_SETUP_NODE_JOIN_PLAN_H
#define MOAT_SETUP_NODE_JOIN_PLAN_H

#include "setup/node/joining.h"
#include "setup/node/node.h"

/* Open the node in which this token was used before, or else the only possible one. If an ordinary
 * user's directory has yet to be chosen, n stays closed. */
MUST_USE enum rc join_plan_find_node(struct joining *j, struct node *n);

/* Return true if the open node's member was started with this token, and needs no new plan. */
bool join_plan_resumes(const struct joining *j, struct node *n);

/* Open the node if it is closed, make its plan, run the checks, and store the plan.
 * What an earlier member left there is set aside if the cluster no longer has that member;
 * *replaced is then its name. j must be connected. */
MUST_USE enum rc join_plan_make(struct joining *j, struct node *n, const char **replaced);

/* After a refusal, choose another name or other ports, if a member that joined at the same time
 * took them. Return whether the plan has changed. */
bool join_plan_choose_again(struct joining *j, struct node *n, bool name_taken);

#endif
