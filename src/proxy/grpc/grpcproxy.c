#include "proxy/grpc/grpcproxy.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "proxy/grpc/watch_broadcast.h"

#include <stdlib.h>

static void make_methods(struct grpcproxy *p)
{
    static const struct rpc_stream_ops *const relays[] = {
        [CALL_UNARY] = NULL, [CALL_WAIT] = &relay_wait_ops, [CALL_STREAM] = &relay_stream_ops};
    /* Each bidirectional streaming method needs its own handler, because the generic relay forwards
     * only one request. */
    static const struct rpc_stream_ops *const bidi[METHOD_COUNT] = {
        [METHOD_WATCH] = &grpcproxy_watch_ops,
        [METHOD_LEASE_KEEP_ALIVE] = &grpcproxy_keep_alive_ops};
    struct rpc_method *m = p->methods;
    for (size_t i = 0; i < METHOD_COUNT; i++) {
        const struct wire_method *spec = &wire_methods[i];
        must((spec->call == CALL_BIDI) == (bidi[i] != NULL));
        m[i] = bidi[i] ? (struct rpc_method){spec, NULL, bidi[i]}
                       : (struct rpc_method){spec, relay_serve, relays[spec->call]};
    }
    if (*p->opt.advertised)
        m[METHOD_MEMBER_LIST].serve = resolver_serve;
}

struct grpcproxy *grpcproxy_new(const struct grpcproxy_options *opt)
{
    struct grpcproxy *p = mem_zalloc(sizeof(*p));
    p->opt = *opt;
    p->env = io_loop_env(opt->cluster.loop);
    upstream_init(&p->up, &opt->cluster);
    cache_init(&p->cache, p->env->rng);
    list_init(&p->relays);
    list_init(&p->health_requests);
    map_init(&p->watch_upstreams, p->env->rng);
    map_init(&p->keepalive_upstreams, p->env->rng);
    make_methods(p);
    p->rpc = rpc_server_new(&(struct rpc_options){
        .env = p->env,
        .methods = p->methods,
        .method_count = METHOD_COUNT,
        .routes = grpcproxy_routes,
        .route_count = GRPCPROXY_ROUTE_COUNT,
        .arg = p,
        .message_max =
            opt->send_max > GRPCPROXY_MESSAGE_MAX ? opt->send_max : GRPCPROXY_MESSAGE_MAX,
        .budget = opt->budget});
    p->resolver = resolver_new(p);
    return p;
}

struct http_handler *grpcproxy_handler(struct grpcproxy *p, bool grpc)
{
    return rpc_server_handler(p->rpc, grpc ? RPC_PROTOCOLS_ALL : RPC_PROTOCOLS_HTTP);
}

void grpcproxy_turn(struct grpcproxy *p)
{
    rpc_server_turn(p->rpc);
    upstream_turn(&p->up);
}

void grpcproxy_leave(struct grpcproxy *p)
{
    rpc_end_streams(p->rpc, ETCD_STOPPED, NULL);
    resolver_leave(p->resolver);
}

bool grpcproxy_has_left(const struct grpcproxy *p)
{
    return resolver_left(p->resolver);
}

void grpcproxy_free(struct grpcproxy *p)
{
    if (!p)
        return;
    resolver_free(p->resolver);
    upstream_call_fini(&p->health);
    relays_fini(p);
    watch_upstreams_fini(p);
    keepalive_upstreams_fini(p);
    cache_fini(&p->cache);
    upstream_fini(&p->up);
    rpc_server_free(p->rpc);
    free(p);
}
