/* sandbox - lets root's renewal or forwarder write to its client directories: `moat join
 * --sandbox`.
 *
 * All other files are read-only for these units. A unit file cannot take a path from a variable, so
 * each start of a unit first brings a drop-in with the paths up to date. */
#ifndef MOAT_SETUP_SERVICE_SANDBOX_H
#define MOAT_SETUP_SERVICE_SANDBOX_H

#include "setup/command/setup.h"

/* Update the unit's drop-in, and reload systemd if it has changed. `hub_dir` has the hub's
 * records that the renewal maintains, or is NULL. */
MUST_USE enum rc sandbox_update(struct setup *s, const char *unit, const char *hub_dir);

#endif
