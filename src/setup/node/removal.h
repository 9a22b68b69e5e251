/* removal - finds out that the cluster has removed a member while it was stopped.
 *
 * A replaced member's certificates are revoked, so the others refuse its connections before they
 * could tell it of its removal. Its server would wait for a quorum forever. */
#ifndef MOAT_SETUP_NODE_REMOVAL_H
#define MOAT_SETUP_NODE_REMOVAL_H

#include "setup/node/node.h"

/* Fail if the other members reject the running server's certificate as revoked. If they cannot be
 * asked, the member counts as present. */
MUST_USE enum rc removal_check(struct node *n);

#endif
