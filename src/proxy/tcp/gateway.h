/* gateway - etcd's gateway: forwards each TCP connection to one endpoint without interpreting it.
 *
 * If an endpoint does not accept a connection, it is deactivated and another one is tried, which is
 * safe because nothing has been sent yet. A deactivated endpoint is tried again after the retry
 * delay, or when no active endpoint is left. Half-closes are forwarded (net/stream/splice.h).
 * A silent endpoint is deactivated, too, and loses its connections, if another endpoint is active.
 *
 * An endpoint that is known only from DNS gets no clients until it has presented a certificate for
 * the domain, and none after it has presented a different one.
 *
 * Gateways that point to each other would open connections endlessly, none of which gets a
 * response. The gateway cannot add a marker to a client's bytes, so it sends a probe on a separate
 * connection to an endpoint with many unanswered connections. If the probe arrives at the gateway's
 * own listener before the endpoint has answered any client, the endpoint is deactivated. */
#ifndef MOAT_PROXY_TCP_GATEWAY_H
#define MOAT_PROXY_TCP_GATEWAY_H

#include "net/io/address.h"
#include "net/io/loop.h"
#include "net/tls/tls.h"
#include "proxy/tcp/balance.h"

/* Timeout for connecting to an endpoint, and separately for its TLS handshake. */
#define GATEWAY_DIAL_MS     5000u
#define GATEWAY_KEEPALIVE_S 15 /* TCP keepalive interval, as in Go */

/* An endpoint is probed for a loop after this many consecutive connections without a response. */
#define GATEWAY_UNANSWERED_MAX 64u
#define GATEWAY_PROBE_MS       1000u /* minimum interval between probes of an endpoint */

struct tcp_gateway_endpoint {
    char host[IO_HOST_MAX];
    uint16_t port;
    uint32_t priority;
    uint16_t weight;
    bool unproven; /* the endpoint must present a certificate for the domain */
};

struct tcp_gateway_options { /* everything pointed to must outlive the gateway */
    struct io_loop *loop;
    struct io_address address;
    const struct tcp_gateway_endpoint *endpoints;
    size_t endpoint_count; /* 1 to BALANCE_MAX */
    uint64_t retry_ns;
    struct tls *tls;    /* trusted CAs for verifying endpoints that are known only from DNS */
    const char *domain; /* the name that those endpoints' certificates must be valid for */
    bool health_checks;
};

struct tcp_gateway;

/* Return true if a connection to `at` would reach a socket that listens on `listen`. */
bool tcp_gateway_is_own(const struct io_address *listen, const struct io_sockaddr *at);

/* Bind the listen address, and begin verifying the certificates of the endpoints that are known
 * only from DNS. */
MUST_USE enum rc tcp_gateway_open(const struct tcp_gateway_options *opt, struct tcp_gateway **out,
                                  struct err *err);
bool tcp_gateway_is_verifying(const struct tcp_gateway *g);
/* Begin accepting connections. Returns RC_PERMISSION if every endpoint has responded but none has a
 * valid certificate. */
MUST_USE enum rc tcp_gateway_begin(struct tcp_gateway *g, struct err *err);
/* Free the gateway and close all connections of its event loop. Accepts NULL. */
void tcp_gateway_close(struct tcp_gateway *g);

#endif
