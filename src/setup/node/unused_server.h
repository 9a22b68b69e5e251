/* unused_server - stops the package's server on a machine that is only a device or a client. */
#ifndef MOAT_SETUP_NODE_UNUSED_SERVER_H
#define MOAT_SETUP_NODE_UNUSED_SERVER_H

#include "setup/command/setup.h"

/* Do nothing unless moat.service runs alone, and has never stored a key or a user. Then stop and
 * disable it if the caller is root, the package's configuration is unchanged, nothing else is
 * stored, and no client is connected. Otherwise print how to disable it. */
void unused_server_retire(struct setup *s);

#endif
