/* leave - takes a member or a client out of its cluster, and clears its machine.
 *
 * Only the machine's own keys are deleted. Data, configuration, a CA and a recovery key are kept.
 */
#ifndef MOAT_SETUP_NODE_LEAVE_H
#define MOAT_SETUP_NODE_LEAVE_H

#include "setup/command/setup.h"
#include "setup/profile/profile.h"

/* Run or resume `moat leave`. Frees s, and returns the exit status. */
int leave_cluster(struct setup *s, bool yes, bool force,
                  enum rc (*remove_tunnel)(struct setup *s, const struct profile *client));

#endif
