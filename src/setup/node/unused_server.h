/* unused_server - finds the package's server on a machine that is only a device or a client. */
#ifndef MOAT_SETUP_NODE_UNUSED_SERVER_H
#define MOAT_SETUP_NODE_UNUSED_SERVER_H

#include "setup/command/setup.h"

/* Print how to disable moat.service if it runs alone, and has never stored a key or a user. */
void unused_server_report(struct setup *s);

#endif
