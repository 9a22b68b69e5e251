/* peer_san - verifies that a peer connects from an address that its certificate covers.
 *
 * As in etcd, the peer's IP address is compared with the certificate's subject alternative names
 * (SANs). IP addresses are compared immediately. Host names are looked up in DNS, and the
 * connection is paused meanwhile. A certificate with neither is accepted from any address, and so
 * is one with the name of an outbound member, which connects from its NAT's address. */
#ifndef MOAT_DAEMON_LISTEN_PEER_SAN_H
#define MOAT_DAEMON_LISTEN_PEER_SAN_H

#include "daemon/listen/tls_errors.h"
#include "net/http/http.h"
#include "net/io/loop.h"
#include "net/tls/layer.h"

/* Creates the application protocol layer, such as HTTP, for an accepted connection. */
typedef struct layer *listen_serve_fn(void *arg, const struct http_peer *peer);

struct peer_san_options {
    struct io_loop *loop;
    struct tls_errors *errors;
    const struct tls_peer *peer;
    struct http_peer who; /* who.address must stay valid until the connection closes */
    bool behind_sshd; /* accept a connection from this machine whatever the certificate covers */
    listen_serve_fn *serve;
    void *arg;
};

/* Check the peer's address against its certificate. Returns the protocol layer to put on top of
 * TLS, or NULL if the peer was rejected. A rejection is reported to opt->errors. */
struct layer *peer_san_verify(const struct peer_san_options *opt);

#endif
