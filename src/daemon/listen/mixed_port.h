/* mixed_port - detects the protocol on a port that serves more than one: both http:// and https://,
 * or also a diversion (struct listeners_diversion).
 *
 * The client's first byte decides: a TLS connection begins with a handshake record (RFC 8446 5.1),
 * and an HTTP request never does. A client that sends nothing for TLS_HANDSHAKE_MS is
 * disconnected. */
#ifndef MOAT_DAEMON_LISTEN_MIXED_PORT_H
#define MOAT_DAEMON_LISTEN_MIXED_PORT_H

#include "daemon/listen/listeners.h"

/* Create the lowest protocol layer of the connection peer->conn. When the first byte arrives, this
 * protocol layer replaces itself with the one for the detected protocol. */
struct layer *mixed_port_accept(const struct listening *at, const struct http_peer *peer);

#endif
