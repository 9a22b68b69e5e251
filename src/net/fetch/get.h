/* get - makes one blocking HTTP/1.1 request, such as a GET of /metrics. */
#ifndef MOAT_NET_FETCH_GET_H
#define MOAT_NET_FETCH_GET_H

#include "core/base/buf.h"
#include "net/fetch/endpoint.h"
#include "net/io/blocking.h"

#define FETCH_GET_MAX (16u << 20)

struct fetch_get_options {
    const char *path;
    struct slice json;          /* the body of a POST request; if empty, the method is GET */
    struct tls *tls;            /* required for a TLS endpoint */
    struct slice authorization; /* the value of the Authorization header, or empty */
};

/* Send the request and append the response body to out, whatever the HTTP status is. Returns
 * RC_TIMEOUT at the deadline, without setting err. Other failures (RC_LIMIT, RC_PROTOCOL,
 * RC_CLOSED, or RC_INVALID if TLS is not configured) set err. */
MUST_USE enum rc fetch_get(struct blocking_loop *loop, const struct fetch_endpoint *at,
                           const struct fetch_get_options *options, uint64_t deadline_ns,
                           struct buf *out, struct err *err);

#endif
