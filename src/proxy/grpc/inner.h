/* inner - what the files of this folder share; not for others. */
#ifndef MOAT_PROXY_GRPC_INNER_H
#define MOAT_PROXY_GRPC_INNER_H

#include "proxy/grpc/cache.h"
#include "proxy/grpc/grpcproxy.h"
#include "proxy/grpc/upstream_call.h"

/* A stream to the cluster stays so long after its last client, for the next one. */
#define GRPCPROXY_LINGER_MS 1000u

struct grpcproxy {
    struct grpcproxy_options opt;
    struct env *env;
    struct uplink up;
    struct rpc_method methods[METHOD_COUNT];
    struct rpc_server *rpc;
    struct cache cache;
    struct list relays;
    size_t relay_count;
    struct map lines; /* of watches, by caller */
    struct map lanes; /* of renewals */
    uint64_t keepers; /* streams of keep-alives so far */
    struct resolver *resolver;
    int64_t revision; /* the highest that a read has had, with opt.ordering */
    size_t scrapes;
    struct ask health;
    struct list health_errands; /* that wait for it */
    struct grpcproxy_counts {
        uint64_t watchers; /* of clients, that a feed serves */
        uint64_t feeds;
        uint64_t events_shared;
        uint64_t renewals_shared;
        uint64_t cache_hits;
        uint64_t cache_misses;
    } counts;
};

/* ---- answer.c ---- */

/* Count n bytes in the budget in the place of *charged. */
void grpcproxy_charge(struct grpcproxy *p, size_t *charged, size_t n);
bool grpcproxy_is_full(const struct grpcproxy *p);
/* End the call as the cluster has ended ours. */
void grpcproxy_fail(struct rpc_call *call, const struct client_status *status);
void grpcproxy_bad_message(struct rpc_call *call);
void grpcproxy_send(struct rpc_call *call, const void *response);

/* ---- relay.c: calls with one request ---- */

void relay_serve(void *arg, struct rpc_call *call, struct slice message);
extern const struct rpc_stream_ops relay_wait_ops;   /* one answer, which may never come */
extern const struct rpc_stream_ops relay_stream_ops; /* several */
void relays_fini(struct grpcproxy *p);

/* ---- watch.c, keep_alive.c ---- */

extern const struct rpc_stream_ops grpcproxy_watch_ops;
extern const struct rpc_stream_ops grpcproxy_keep_alive_ops;
void lanes_fini(struct grpcproxy *p);

/* ---- resolver.c: the proxies, and the cluster's endpoints ---- */

struct resolver *resolver_new(struct grpcproxy *p);
void resolver_serve(void *arg, struct rpc_call *call, struct slice message);
void resolver_leave(struct resolver *r);
bool resolver_left(const struct resolver *r);
void resolver_free(struct resolver *r);

/* ---- routes.c ---- */

#define GRPCPROXY_ROUTE_COUNT 4
extern const struct rpc_route grpcproxy_routes[GRPCPROXY_ROUTE_COUNT];

#endif
