/* removal - finds out that the cluster has removed a member.
 *
 * A replaced member's certificates are revoked, so the others refuse its connections before they
 * could tell it of its removal. Its server would wait for a quorum forever. */
#ifndef MOAT_SETUP_NODE_REMOVAL_H
#define MOAT_SETUP_NODE_REMOVAL_H

#include "setup/node/membership.h"

/* Return whether the answer shows a removal. If the other members cannot be asked, the member
 * counts as present. */
bool removal_is_shown(struct node *n, const struct membership *m);
/* Ask the cluster, and fail if it has removed the member. */
MUST_USE enum rc removal_check(struct node *n);

#endif
