/* peer_san - lets a peer in once its address is known to belong to its certificate.
 *
 * As in etcd: an IP address in the certificate decides at once; host names are looked up, and the
 * connection stands still meanwhile. Without either, everybody may come who has a certificate. */
#ifndef MOAT_DAEMON_LISTEN_PEER_SAN_H
#define MOAT_DAEMON_LISTEN_PEER_SAN_H

#include "daemon/listen/tls_errors.h"
#include "net/http/http.h"
#include "net/io/loop.h"
#include "net/tls/layer.h"

/* Makes the layer that serves a connection. */
typedef struct layer *listen_serve_fn(void *arg, const struct http_peer *peer);

struct peer_san_options {
    struct io_loop *loop;
    struct refusals *refusals;
    const struct tls_peer *peer;
    struct http_peer who; /* its address must live as long as the connection */
    listen_serve_fn *serve;
    void *arg;
};

/* The layer above TLS. NULL: refused, and told. */
struct layer *peer_san_verify(const struct peer_san_options *opt);

#endif
