/* inner - declarations shared by the gRPC proxy's files. Private to this folder. */
#ifndef MOAT_PROXY_GRPC_INNER_H
#define MOAT_PROXY_GRPC_INNER_H

#include "proxy/grpc/cache.h"
#include "proxy/grpc/grpcproxy.h"
#include "proxy/grpc/upstream_call.h"

/* How long a stream to the cluster stays open for reuse after its last client has left. */
#define GRPCPROXY_LINGER_MS 1000u

struct grpcproxy {
    struct grpcproxy_options opt;
    struct env *env;
    struct upstream up;
    struct rpc_method methods[METHOD_COUNT];
    struct rpc_server *rpc;
    struct cache cache;
    struct list relays;
    size_t relay_count;
    struct map watch_upstreams;     /* watch streams to the cluster, by caller */
    struct map keepalive_upstreams; /* keep-alive streams to the cluster */
    uint64_t keepalive_streams;     /* number of client keep-alive streams opened so far */
    struct resolver *resolver;
    int64_t revision; /* highest revision that a read has returned (opt.ordering) */
    size_t scrapes;
    struct upstream_call health;
    struct list health_requests; /* HTTP requests that wait for the health check */
    struct grpcproxy_counts {
        uint64_t watchers; /* client watches that are attached to a watch on the cluster */
        uint64_t broadcasts;
        uint64_t events_shared;
        uint64_t renewals_shared;
        uint64_t cache_hits;
        uint64_t cache_misses;
    } counts;
};

/* ---- response.c ---- */

/* Change an object's share of the memory budget from *charged to n bytes. */
void grpcproxy_charge(struct grpcproxy *p, size_t *charged, size_t n);
bool grpcproxy_is_full(const struct grpcproxy *p);
/* End the client's call with the status that the cluster returned. */
void grpcproxy_fail(struct rpc_call *call, const struct client_status *status);
void grpcproxy_bad_message(struct rpc_call *call);
void grpcproxy_send(struct rpc_call *call, const void *response);

/* ---- unary.c: calls with one request ---- */

void relay_serve(void *arg, struct rpc_call *call, struct slice message);
/* Callbacks for forwarded calls whose single response may take indefinitely long. */
extern const struct rpc_stream_ops relay_wait_ops;
/* Callbacks for forwarded calls with several responses. */
extern const struct rpc_stream_ops relay_stream_ops;
void relays_fini(struct grpcproxy *p);

/* ---- watch.c, keep_alive.c ---- */

extern const struct rpc_stream_ops grpcproxy_watch_ops;
extern const struct rpc_stream_ops grpcproxy_keep_alive_ops;
void keepalive_upstreams_fini(struct grpcproxy *p);

/* ---- resolver.c: proxy registration and endpoint refresh ---- */

struct resolver *resolver_new(struct grpcproxy *p);
void resolver_serve(void *arg, struct rpc_call *call, struct slice message);
void resolver_leave(struct resolver *r);
bool resolver_left(const struct resolver *r);
void resolver_free(struct resolver *r);

/* ---- routes.c ---- */

#define GRPCPROXY_ROUTE_COUNT 4
extern const struct rpc_route grpcproxy_routes[GRPCPROXY_ROUTE_COUNT];

#endif
