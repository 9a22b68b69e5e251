/* unused_server - finds the package's server on a device that only needs its tunnel. */
#ifndef MOAT_SETUP_TUNNEL_UNUSED_SERVER_H
#define MOAT_SETUP_TUNNEL_UNUSED_SERVER_H

#include "setup/tunnel/device.h"

/* Print how to disable moat.service if it runs alone, and has never stored a key or a user. */
void unused_server_report(const struct device *d);

#endif
