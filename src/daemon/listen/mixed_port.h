/* mixed_port - a connection to a port that serves both http:// and https://. The client's first
 * byte decides which: a TLS connection begins with a handshake record (RFC 8446 5.1), and no HTTP
 * request does. A client that stays silent for TLS_HANDSHAKE_MS is disconnected. */
#ifndef MOAT_DAEMON_LISTEN_MIXED_PORT_H
#define MOAT_DAEMON_LISTEN_MIXED_PORT_H

#include "daemon/listen/tls_config.h"
#include "net/io/conn.h"

/* The first layer of c. It replaces itself with TLS, or with the layer that serve returns. */
struct layer *mixed_port_accept(struct secure *secure, struct io_conn *c,
                                const struct http_peer *peer, listen_serve_fn *serve, void *arg);

#endif
