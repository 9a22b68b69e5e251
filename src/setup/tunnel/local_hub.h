/* local_hub - configures and starts a hub on this machine, for somebody who has none yet. */
#ifndef MOAT_SETUP_TUNNEL_LOCAL_HUB_H
#define MOAT_SETUP_TUNNEL_LOCAL_HUB_H

#include "setup/command/setup.h"
#include "ssh/hub/options.h"

/* Write hub.conf and a host key to a state directory. `listen` is a Port or ListenAddress line. */
MUST_USE enum rc local_hub_configure(struct setup *s, const char *dir, const char *listen);

/* Start the hub with the default state directory: moat-hub.service, or else a background process.
 * *note says which, for the user, and is unchanged if there was nothing to do. */
MUST_USE enum rc local_hub_start(struct setup *s, const struct hub_options *opt, const char **note);

#endif
