/* ssh_reach - tries the SSH route to a member, with the key that this machine's server uses. */
#ifndef MOAT_SETUP_NODE_SSH_REACH_H
#define MOAT_SETUP_NODE_SSH_REACH_H

#include "setup/node/node.h"
#include "setup/profile/profile.h"

/* Connect to both ports through sshd, even if the route is not active or the member runs here. sshd
 * forwards only after that member has begun to accept peers that arrive this way. */
MUST_USE enum rc ssh_reach_member(struct node *n, const struct profile *client,
                                  struct slice client_url, struct slice peer_url);

#endif
