/* via - the way through an HTTP proxy to a server that has TLS: CONNECT (RFC 9110 9.3.6), as the
 * bottom layer of a connection. Once the proxy has agreed, bytes pass as they are. */
#ifndef MOAT_NET_FETCH_VIA_H
#define MOAT_NET_FETCH_VIA_H

#include "core/env/layer.h"

#define CLIENT_VIA_HEAD_MAX (16u << 10) /* bytes of the proxy's answer */

/* One of the two functions is called, once, within feed or close. */
struct client_via_options {
    const char *authority;      /* host:port of the server; copied */
    struct slice authorization; /* Proxy-Authorization; empty: none; copied */
    void *arg;
    struct layer *(*on_ready)(void *arg); /* the stack goes on with this layer; NULL: hang up */
    void (*on_fail)(void *arg, const char *why);
};

struct layer *client_via_new(const struct client_via_options *opt);

#endif
