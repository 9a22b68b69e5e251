/* outbound_route - lets a client connect to outbound members, through other members.
 *
 * A dial to NAME.moat.invalid asks the known members for a stream, beginning with the member that
 * gave the last one. The next member is asked when the previous one has refused, or has not replied
 * for OUTBOUND_ROUTE_NEXT_MS. A refusal names the reachable members, which are then known too. The
 * connections to the members use the loop's SSH route, if it has one. */
#ifndef MOAT_ETCD_CLIENT_OUTBOUND_ROUTE_H
#define MOAT_ETCD_CLIENT_OUTBOUND_ROUTE_H

#include "core/base/slice.h"
#include "net/io/loop.h"
#include "net/tls/tls.h"

#define OUTBOUND_ROUTE_NEXT_MS     300u
#define OUTBOUND_ROUTE_MS          10000u /* timeout for one member's reply */
#define OUTBOUND_ROUTE_MEMBERS_MAX 16u

struct outbound_route_options { /* copied */
    /* The client URLs to ask. Those without TLS, and those of outbound names, are ignored. */
    const struct slice *endpoints;
    size_t endpoints_n;
    /* Only the file names and skip_verify are used. The files are read at the first dial, and again
     * when they have changed. */
    struct tls_options tls;
    bool direct; /* do not use the loop's SSH route */
};

/* Install the route on the loop, which then owns it. It replaces an earlier one. */
void outbound_route_open(struct io_loop *loop, const struct outbound_route_options *opt);
/* Return the timeout for one request on a new connection to `url`, given that for a direct
 * connection. A stream needs about three times as many round trips. */
uint64_t outbound_route_timeout_ms(struct slice url, uint64_t direct_ms);

#endif
