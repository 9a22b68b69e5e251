/* ca_ssh - gives moat-ca.service the SSH access of a member whose moat.yaml has an ssh-url.
 *
 * The service cannot read the member's key. Before each start, root therefore copies the member's
 * keys and known hosts to the service's home directory, which systemd deletes when it stops. */
#ifndef MOAT_SETUP_NODE_CA_SSH_H
#define MOAT_SETUP_NODE_CA_SSH_H

#include "setup/command/setup.h"

/* Fill ATTENDANT_HOME. Does nothing if this machine has no such member. */
MUST_USE enum rc ca_ssh_copy(struct setup *s);

#endif
