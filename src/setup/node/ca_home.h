/* ca_home - the place of a CA directory on a member's machine, and its service. */
#ifndef MOAT_SETUP_NODE_CA_HOME_H
#define MOAT_SETUP_NODE_CA_HOME_H

#include "setup/node/node.h"

/* Create n->plan.ca_dir if it is missing. A new system-wide one belongs to the account moat-ca. */
MUST_USE enum rc ca_home_make(struct node *n);
/* Start moat-ca.service if it can attend this CA. Otherwise, under systemd, say how to attend. */
void ca_home_start(struct node *n, bool has_passphrase);

#endif
