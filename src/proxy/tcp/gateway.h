/* gateway - etcd's gateway: passes each TCP connection on to one endpoint, unread.
 *
 * An endpoint that takes no connection is deactivated, and the client's connection goes to another
 * one: nothing was sent yet. It is tried again after the retry delay, or by a client for whom no
 * active one is left. Half-closes are passed on (net/stream/splice.h).
 *
 * An endpoint that only DNS vouches for gets no client before it has shown a certificate for the
 * domain, nor after it has shown another one.
 *
 * Gateways that lead to each other make connections without end, on which nobody answers. Nothing
 * can be added to a client's bytes, so an endpoint that looks like this gets a probe, on a
 * connection of its own. If the probe comes in at the listener before the endpoint has
 * answered any client, the endpoint is deactivated. */
#ifndef MOAT_PROXY_TCP_GATEWAY_H
#define MOAT_PROXY_TCP_GATEWAY_H

#include "net/io/address.h"
#include "net/io/loop.h"
#include "net/tls/tls.h"
#include "proxy/tcp/balance.h"

#define GATEWAY_DIAL_MS     5000u /* for a connection to an endpoint; again for its handshake */
#define GATEWAY_KEEPALIVE_S 15    /* a quiet connection is probed by TCP this often, as by Go */

#define GATEWAY_UNANSWERED_MAX 64u /* connections to an endpoint in a row: then it is probed, … */
#define GATEWAY_PROBE_MS       1000u /* … at most this often */

struct tcp_gateway_endpoint {
    char host[IO_HOST_MAX];
    uint16_t port;
    uint32_t priority;
    uint16_t weight;
    bool unproven; /* it must show a certificate for the domain */
};

struct tcp_gateway_options { /* what is pointed at outlives the gateway */
    struct io_loop *loop;
    struct io_address address;
    const struct tcp_gateway_endpoint *endpoints;
    size_t endpoint_count; /* 1 to BALANCE_MAX */
    uint64_t retry_ns;
    struct tls *tls;    /* with unproven endpoints: whom to trust, … */
    const char *domain; /* … and for which name */
};

struct tcp_gateway;

/* Would a connection to `at` come to a socket that listens on `listen`? */
bool tcp_gateway_is_own(const struct io_address *listen, const struct io_sockaddr *at);

/* Bind the address, and begin to ask unproven endpoints. */
MUST_USE enum rc tcp_gateway_open(const struct tcp_gateway_options *opt, struct tcp_gateway **out,
                                  struct err *err);
bool tcp_gateway_is_asking(const struct tcp_gateway *g);
/* Accept connections. RC_PERMISSION: every endpoint has answered, and none has proved itself. */
MUST_USE enum rc tcp_gateway_begin(struct tcp_gateway *g, struct err *err);
/* Closes all connections of the loop. NULL is fine. */
void tcp_gateway_close(struct tcp_gateway *g);

#endif
