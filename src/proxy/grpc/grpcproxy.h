/* grpcproxy - serves etcd's v3 API on behalf of a cluster, as `etcd grpc-proxy` does.
 *
 * Every call is passed on to one member, with its client's token and name, and the cluster's
 * answer or error comes back as it is. Three things save the cluster work, each only among calls of
 * one identity: equal watches share one (proxy/grpc/watch_broadcast.h), renewals of one lease are
 * gathered (keep_alive.c), and serializable ranges are remembered for a moment
 * (proxy/grpc/cache.h). */
#ifndef MOAT_PROXY_GRPC_GRPCPROXY_H
#define MOAT_PROXY_GRPC_GRPCPROXY_H

#include "net/http/http.h"
#include "proxy/grpc/upstream.h"

#define GRPCPROXY_CALLS_MAX   100000u    /* that wait for the cluster's one answer */
#define GRPCPROXY_MESSAGE_MAX (4u << 20) /* bytes of a request, unless send_max is higher */
#define GRPCPROXY_HEALTH_MS   1000u      /* for the read behind /health, as in etcd */
#define GRPCPROXY_METRICS_MS  10000u     /* for the cluster's /metrics */
#define GRPCPROXY_SCRAPES_MAX 16u        /* requests for them at once */

struct grpcproxy;

/* What is pointed to outlives the proxy. */
struct grpcproxy_options {
    struct uplink_options cluster;
    struct tls *page_tls; /* as cluster.tls, for HTTP/1.1 */
    struct http_budget *budget;
    struct slice prefix; /* of all keys: --namespace */
    size_t send_max;     /* bytes of a request to the cluster */
    bool ordering;       /* the revisions of reads never go back */
    bool log_calls;
    const char *advertised;      /* what MemberList says; "": what the cluster says */
    const char *resolver_prefix; /* below which proxies register; "": they do not */
    int64_t resolver_ttl_s;
    uint64_t sync_ns; /* between questions for the cluster's endpoints; 0: they stay */
    void (*more_metrics)(void *arg, struct buf *out);
    void *arg;
};

/* It begins to connect in the loop's next turn. */
struct grpcproxy *grpcproxy_new(const struct grpcproxy_options *opt);
/* For connections of clients; without grpc it serves health and metrics alone. */
struct http_handler *grpcproxy_handler(struct grpcproxy *p, bool grpc);
void grpcproxy_turn(struct grpcproxy *p); /* at the end of each turn of the loop */
/* Before a stop: end the calls that may wait for ever, and leave the list of proxies. */
void grpcproxy_leave(struct grpcproxy *p);
bool grpcproxy_has_left(const struct grpcproxy *p);
void grpcproxy_free(struct grpcproxy *p); /* the clients' connections are closed; NULL is fine */

#endif
