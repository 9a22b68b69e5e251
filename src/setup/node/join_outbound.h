/* join_outbound - makes a newcomer that the members cannot reach an outbound member
 * (core/text/outbound.h), and explains the result to the operator. */
#ifndef MOAT_SETUP_NODE_JOIN_OUTBOUND_H
#define MOAT_SETUP_NODE_JOIN_OUTBOUND_H

#include "setup/node/callers.h"
#include "setup/node/joining.h"
#include "setup/node/node.h"

/* Return true if the member of this plan is not outbound, and may become so. */
bool join_outbound_is_allowed(const struct joining *j, const struct plan *p);

/* Prepare join_outbound_test, before the request is sent. ssh_host is as in the request. */
struct callers join_outbound_prepare(struct joining *j, struct node *n, const char *ssh_host);
/* After the grant, wait for the members' connections. Returns a sentence that says which member
 * could not connect to which port, or NULL. */
const char *join_outbound_test(struct joining *j, struct node *n, const struct callers *c,
                               const struct message_answer *grant);
/* Print the cause, and store a plan for an outbound member. */
MUST_USE enum rc join_outbound_fall_back(struct node *n, const char *cause);

/* Print what an outbound member is, how to make it reachable, and which loss stops the cluster.
 * `members` may be empty if it is not known. */
void join_outbound_explain(struct node *n, const struct pb_member_list_response *members);

#endif
