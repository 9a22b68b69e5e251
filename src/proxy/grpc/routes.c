/* The gRPC proxy's plain HTTP endpoints: health and metrics of the cluster and of the proxy
 * itself. */
#include "core/base/mem.h"
#include "core/base/metric.h"
#include "core/text/json_write.h"
#include "net/fetch/get.h"
#include "net/fetch/request.h"
#include "proxy/grpc/inner.h"
#include "proxy/grpc/namespace.h"

#include <stdlib.h>

/* An HTTP request that waits for a response from the cluster. */
struct pending_request {
    struct grpcproxy *proxy;
    struct rpc_http_request *req;
    struct timer limit;
    struct list link;               /* for a health request: node in grpcproxy.health_requests */
    struct fetch_request *exchange; /* for a metrics request: the fetch from the cluster */
};

static struct pending_request *pending_request_new(struct grpcproxy *p,
                                                   struct rpc_http_request *req,
                                                   void (*late)(struct timer *t), uint64_t ms)
{
    struct pending_request *e = mem_alloc(sizeof(*e));
    *e = (struct pending_request){.proxy = p, .req = req, .limit.fire = late};
    list_init(&e->link);
    req->user = e;
    env_after(p->env, &e->limit, ms * NS_PER_MS);
    return e;
}

static void pending_request_free(struct pending_request *e)
{
    e->proxy->scrapes -= e->exchange != NULL;
    timer_stop(e->proxy->env->timers, &e->limit);
    list_remove(&e->link);
    fetch_request_free(e->exchange);
    free(e);
}

static void pending_request_answer(struct pending_request *e, struct rpc_http_reply *reply)
{
    struct rpc_http_request *req = e->req;
    pending_request_free(e);
    rpc_http_answer(req, reply);
}

static void on_closed(void *arg, struct rpc_http_request *req)
{
    (void)arg;
    pending_request_free(req->user);
}

/* ---- Health: a linearizable read must succeed, or fail only for lack of permission ---- */

static void report_health(struct pending_request *e, const struct client_status *status)
{
    struct rpc_http_reply out = {.content_type = "text/plain; charset=utf-8"};
    AUTO(buf_fini) struct buf reason = {0};
    if (status->code == GRPC_OK || client_status_is(status, ETCD_PERMISSION_DENIED) ||
        client_status_is(status, ETCD_USER_EMPTY)) {
        buf_append_str(&out.body, "{\"health\":\"true\",\"reason\":\"\"}");
    } else {
        out.status = 503;
        buf_append_str(&reason, "GET ERROR:");
        client_status_print(status, &reason);
        JSON_WRITE(&out.body, JSON_PROTO, "health", STR("false"), "reason",
                   BYTES(buf_slice(&reason)));
        buf_append_u8(&out.body, '\n');
    }
    pending_request_answer(e, &out);
}

static void on_health(struct upstream_call *a, const struct client_status *status)
{
    struct grpcproxy *p = CONTAINER_OF(a, struct grpcproxy, health);
    while (!list_empty(&p->health_requests))
        report_health(CONTAINER_OF(p->health_requests.next, struct pending_request, link), status);
}

static void on_health_late(struct timer *t)
{
    AUTO(client_status_fini) struct client_status status = {0};
    client_status_set(&status, GRPC_DEADLINE_EXCEEDED, "context deadline exceeded");
    report_health(CONTAINER_OF(t, struct pending_request, limit), &status);
}

/* Check the cluster's health with a Range request. Concurrent HTTP requests share one Range
 * request. It keeps running even if those HTTP requests end first. */
static void serve_health(void *arg, struct rpc_http_request *req)
{
    struct grpcproxy *p = arg;
    struct pending_request *e = pending_request_new(p, req, on_health_late, GRPCPROXY_HEALTH_MS);
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_range_request range = {.key = SLICE_LIT("a"), .count_only = true};
    list_add_tail(&p->health_requests, &e->link);
    if (p->health.stream.call && client_call_turn(p->health.stream.call) != p->up.turn)
        /* Cancel the running health check: it was sent to an endpoint that the proxy no longer
         * uses. */
        upstream_stream_close(&p->health.stream);
    if (p->health.stream.active)
        return;
    namespace_enter(p->opt.prefix, &arena, &range.key, NULL);
    p->health.done = on_health;
    upstream_call_own(&p->health, &p->up, METHOD_RANGE, &range);
}

/* ---- The cluster's metrics, fetched from the current endpoint ---- */

static void fail_scrape(struct pending_request *e, const char *why)
{
    struct rpc_http_reply out = {.status = 500, .content_type = "text/plain; charset=utf-8"};
    buf_printf(&out.body,
               "Internal server error\n"
               "cannot get the cluster's metrics: %s\n",
               why);
    pending_request_answer(e, &out);
}

static void on_scrape(void *arg)
{
    struct pending_request *e = arg;
    struct fetch_request *x = e->exchange;
    struct rpc_http_reply out = {.content_type = "text/plain; version=0.0.4"};
    if (x->rc == RC_AGAIN)
        return;
    if (x->rc != RC_OK || x->status != 200) {
        fail_scrape(e, x->rc != RC_OK ? x->why.text : http_reason(x->status));
        return;
    }
    out.body = x->body;
    x->body = (struct buf){0};
    pending_request_answer(e, &out);
}

static void on_scrape_late(struct timer *t)
{
    fail_scrape(CONTAINER_OF(t, struct pending_request, limit), "no answer");
}

static void serve_metrics(void *arg, struct rpc_http_request *req)
{
    struct grpcproxy *p = arg;
    struct pending_request *e = pending_request_new(p, req, on_scrape_late, GRPCPROXY_METRICS_MS);
    if (p->scrapes >= GRPCPROXY_SCRAPES_MAX) {
        fail_scrape(e, "too many concurrent metrics requests");
        return;
    }
    p->scrapes++;
    e->exchange = fetch_request_new(p->up.opt.loop, upstream_endpoint(&p->up),
                                    &(struct fetch_request_options){.method = "GET",
                                                                    .target = SLICE_LIT("/metrics"),
                                                                    .response_max = FETCH_GET_MAX,
                                                                    .tls = p->opt.page_tls,
                                                                    .changed = on_scrape,
                                                                    .arg = e});
}

/* ---- The proxy's own metrics ---- */

static void serve_own_metrics(void *arg, struct rpc_http_request *req)
{
    struct grpcproxy *p = arg;
    const struct grpcproxy_counts *c = &p->counts;
    struct rpc_http_reply out = {.content_type = METRIC_CONTENT_TYPE};
    cache_expire(&p->cache, env_now_ns(p->env));
    const struct {
        const char *name;
        enum metric_type type;
        uint64_t value;
        const char *help;
    } rows[] = {
        {"etcd_grpc_proxy_cache_hits_total", METRIC_COUNTER, c->cache_hits,
         "Number of serializable range requests served from the cache."},
        {"etcd_grpc_proxy_cache_keys_total", METRIC_UNTYPED, p->cache.by_key.n,
         "Number of range responses in the cache."},
        {"etcd_grpc_proxy_cache_misses_total", METRIC_COUNTER, c->cache_misses,
         "Number of serializable range requests forwarded to the cluster."},
        {"etcd_grpc_proxy_events_coalescing_total", METRIC_COUNTER, c->events_shared,
         "Number of events that the cluster did not have to send, because clients share a watch."},
        {"etcd_grpc_proxy_watchers_coalescing_total", METRIC_UNTYPED,
         c->watchers > c->broadcasts ? c->watchers - c->broadcasts : 0,
         "Number of client watches that share another client's watch on the cluster."},
        {"moat_grpc_proxy_cluster_watchers", METRIC_GAUGE, c->broadcasts,
         "Number of watches that the proxy has open on the cluster."},
        {"moat_grpc_proxy_connected", METRIC_GAUGE, p->up.state == UPSTREAM_READY,
         "Whether the proxy is connected to a cluster endpoint (1) or not (0)."},
        {"moat_grpc_proxy_renewals_coalescing_total", METRIC_COUNTER, c->renewals_shared,
         "Number of client lease keep-alives that shared another keep-alive's request to the "
         "cluster."},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        metric_family(&out.body, rows[i].name, rows[i].type, rows[i].help);
        metric_sample(&out.body, rows[i].name, "", rows[i].value);
    }
    rpc_server_metrics(p->rpc, &out.body);
    p->opt.more_metrics(p->opt.arg, &out.body);
    rpc_http_answer(req, &out);
}

const struct rpc_route grpcproxy_routes[GRPCPROXY_ROUTE_COUNT] = {
    {.path = "/health", .serve = serve_health, .methods = "GET", .closed = on_closed},
    {.path = "/metrics", .serve = serve_metrics, .closed = on_closed},
    {.path = "/proxy/health", .serve = serve_health, .methods = "GET", .closed = on_closed},
    {.path = "/proxy/metrics", .serve = serve_own_metrics},
};
