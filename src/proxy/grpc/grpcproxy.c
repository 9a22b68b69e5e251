#include "proxy/grpc/grpcproxy.h"

#include "core/base/mem.h"
#include "proxy/grpc/watch_broadcast.h"

#include <stdlib.h>

static void make_methods(struct grpcproxy *p)
{
    struct rpc_method *m = p->methods;
    for (size_t i = 0; i < METHOD_COUNT; i++)
        m[i] = (struct rpc_method){.spec = &wire_methods[i], .serve = relay_serve};
    m[METHOD_LOCK].stream = m[METHOD_CAMPAIGN].stream = &relay_wait_ops;
    m[METHOD_RANGE_STREAM].stream = m[METHOD_SNAPSHOT].stream = &relay_stream_ops;
    m[METHOD_OBSERVE].stream = m[METHOD_HEALTH_WATCH].stream = &relay_stream_ops;
    m[METHOD_BACKUP_META].stream = &relay_stream_ops;
    m[METHOD_WATCH].serve = m[METHOD_LEASE_KEEP_ALIVE].serve = NULL;
    m[METHOD_WATCH].stream = &grpcproxy_watch_ops;
    m[METHOD_LEASE_KEEP_ALIVE].stream = &grpcproxy_keep_alive_ops;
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
    rpc_end_streams(p->rpc, ETCD_STOPPED);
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
