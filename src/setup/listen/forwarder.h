/* forwarder - `moat join --forward`: forwards the local ports of a client directory to the members.
 *
 * The healthy members get new connections in turn, unless the port names one member. The forwarder
 * does not end TLS, so a program that connects needs a client certificate. */
#ifndef MOAT_SETUP_LISTEN_FORWARDER_H
#define MOAT_SETUP_LISTEN_FORWARDER_H

#include "core/base/err.h"

#define FORWARDER_DIAL_MS   10000u /* a connection waits this long for each member */
#define FORWARDER_RELOAD_MS 1000u  /* the interval at which the directory is read again */

/* Serve the directory, or the default one if dir is NULL. Returns RC_OK after a signal, and when
 * the directory is deleted or gets other ports. No member has to be reachable. */
MUST_USE enum rc forwarder_run(const char *dir, struct err *err);

#endif
