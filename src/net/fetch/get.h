/* get - one request of the kind that browsers and Prometheus make, over HTTP/1.1. */
#ifndef MOAT_NET_FETCH_GET_H
#define MOAT_NET_FETCH_GET_H

#include "core/base/buf.h"
#include "net/fetch/endpoint.h"
#include "net/io/blocking.h"

#define FETCH_GET_MAX (16u << 20)

struct fetch_get_options {
    const char *path;
    struct slice json; /* to POST; empty: GET */
    struct tls *tls;   /* for an https endpoint */
};

/* Append the answer to out, whatever its status, and wait for it until the deadline. RC_TIMEOUT;
 * or with a sentence RC_LIMIT, RC_PROTOCOL, RC_CLOSED. */
MUST_USE enum rc fetch_get(struct client_loop *loop, const struct fetch_endpoint *at,
                           const struct fetch_get_options *page, uint64_t deadline_ns,
                           struct buf *out, struct err *err);

#endif
