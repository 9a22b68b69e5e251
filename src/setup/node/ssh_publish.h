/* ssh_publish - `moat join --ssh` and `moat init --ssh` on a member that is already set up:
 * prepares sshd, and publishes its host key.
 *
 * This also moves a cluster to SSH. The members keep dialing directly until one of these commands
 * has reached all of them through SSH. No server is restarted. */
#ifndef MOAT_SETUP_NODE_SSH_PUBLISH_H
#define MOAT_SETUP_NODE_SSH_PUBLISH_H

#include "setup/node/node.h"

/* Do the work if --ssh was given and the member's server is running at the wanted address. Returns
 * RC_END if the command must continue as it would without this call. */
MUST_USE enum rc ssh_publish_if_running(struct setup *s);
/* The same after the command has started the server. A failure is only a warning, because the
 * other members may need this server for their quorum. */
void ssh_publish_after_start(struct node *n);

#endif
