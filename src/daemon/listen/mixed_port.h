/* mixed_port - detects the protocol on a port that serves both http:// and https://.
 *
 * The client's first byte decides: a TLS connection begins with a handshake record (RFC 8446 5.1),
 * and an HTTP request never does. A client that sends nothing for TLS_HANDSHAKE_MS is
 * disconnected. */
#ifndef MOAT_DAEMON_LISTEN_MIXED_PORT_H
#define MOAT_DAEMON_LISTEN_MIXED_PORT_H

#include "daemon/listen/tls_config.h"
#include "net/io/conn.h"

/* Create the lowest protocol layer of the connection c. When the first byte arrives, this protocol
 * layer replaces itself with a TLS layer or, for plaintext, with the protocol layer that `serve`
 * returns. */
struct layer *mixed_port_accept(struct tls_config *config, struct io_conn *c,
                                const struct http_peer *peer, listen_serve_fn *serve, void *arg);

#endif
