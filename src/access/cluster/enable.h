/* enable - enables authentication without locking out the caller. All functions block. */
#ifndef MOAT_ACCESS_CLUSTER_ENABLE_H
#define MOAT_ACCESS_CLUSTER_ENABLE_H

#include "access/cluster/caller.h"
#include "setup/connect/connection.h"

/* Return true if the server serves clients without a certificate. Such a server does not take user
 * names from certificates. */
bool access_ignores_certificates(struct connection *c);

/* Enable authentication. The caller must have the role root, and a password caller's password must
 * have been set. Returns RC_PERMISSION, with authentication disabled again, if the server turns out
 * to ignore the name in the caller's certificate. */
MUST_USE enum rc access_enable(struct connection *c, const struct access_caller *caller,
                               struct err *err);

/* Call this after the server has refused the caller. If an interrupted access_enable with the same
 * private key is the cause, disable authentication again and return true. */
bool access_undo_enable(struct connection *c);

#endif
