/* grpcproxy - serves etcd's v3 API on behalf of a cluster, like `etcd grpc-proxy`.
 *
 * Each call is forwarded to one member with the client's token and user name, and the response or
 * error is returned unchanged. Three mechanisms reduce the load on the cluster, each only among
 * calls with the same identity: identical watches are coalesced (proxy/grpc/watch_broadcast.h),
 * renewals of one lease are combined (keep_alive.c), and serializable ranges are cached briefly
 * (proxy/grpc/cache.h). */
#ifndef MOAT_PROXY_GRPC_GRPCPROXY_H
#define MOAT_PROXY_GRPC_GRPCPROXY_H

#include "net/http/http.h"
#include "proxy/grpc/upstream.h"

/* Maximum number of unary calls that wait for the cluster's response. */
#define GRPCPROXY_CALLS_MAX 100000u
/* Maximum size of a client's request, unless send_max is higher. */
#define GRPCPROXY_MESSAGE_MAX (4u << 20)
#define GRPCPROXY_HEALTH_MS   1000u  /* timeout of the read for /health, as in etcd */
#define GRPCPROXY_METRICS_MS  10000u /* timeout for fetching the cluster's /metrics */
#define GRPCPROXY_SCRAPES_MAX 16u    /* maximum number of concurrent /metrics fetches */

struct grpcproxy;

/* The proxy's options. Everything that they point to must outlive the proxy. */
struct grpcproxy_options {
    struct upstream_options cluster;
    struct tls *page_tls; /* like cluster.tls, but for HTTP/1.1 requests */
    struct http_budget *budget;
    struct slice prefix; /* prefix added to all keys (--namespace) */
    size_t send_max;     /* maximum size of a request to the cluster */
    bool ordering;       /* never return a read older than an earlier read */
    bool log_calls;
    /* The client URL that MemberList returns. If empty, the cluster's own list is returned. */
    const char *advertised;
    /* Key prefix under which proxies register. If empty, the proxy does not register. */
    const char *resolver_prefix;
    int64_t resolver_ttl_s;
    /* Interval for refreshing the endpoints from the member list. 0 disables this. */
    uint64_t sync_ns;
    void (*more_metrics)(void *arg, struct buf *out);
    void *arg;
};

/* Create the proxy. It begins connecting in the next iteration of the event loop. */
struct grpcproxy *grpcproxy_new(const struct grpcproxy_options *opt);
/* Return the handler for client connections. If grpc is false, it serves only health and
 * metrics. */
struct http_handler *grpcproxy_handler(struct grpcproxy *p, bool grpc);
/* Call this at the end of each event loop iteration. */
void grpcproxy_turn(struct grpcproxy *p);
/* Prepare to stop: end the calls that could wait indefinitely, and deregister the proxy. */
void grpcproxy_leave(struct grpcproxy *p);
bool grpcproxy_has_left(const struct grpcproxy *p);
/* Free the proxy after its client connections have been closed. Accepts NULL. */
void grpcproxy_free(struct grpcproxy *p);

#endif
