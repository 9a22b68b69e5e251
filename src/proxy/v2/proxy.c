#include "proxy/v2/proxy.h"

#include "core/base/mem.h"
#include "core/text/json_write.h"
#include "etcd/rpc/access.h"
#include "proxy/v2/headers.h"
#include "proxy/v2/inner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define PLAIN_TEXT "text/plain; charset=utf-8"

/* ---- Responses that the proxy generates itself ---- */

struct answer {
    unsigned status;
    const char *type;         /* Content-Type; NULL omits the header */
    struct http_header extra; /* one more header; omitted if its name is empty */
    struct buf body;          /* send_answer frees it */
};

static void send_answer(const struct proxy *p, struct http_stream *s, const struct http_request *r,
                        struct answer *a)
{
    struct http_header headers[ACCESS_HEADERS_MAX + 2];
    size_t n = access_headers(&p->opt.access, r, headers);
    if (a->type)
        headers[n++] = (struct http_header){SLICE_LIT("content-type"), slice_str(a->type)};
    if (a->extra.name.n > 0)
        headers[n++] = a->extra;
    http_stream_headers(s, a->status, headers, n, (int64_t)a->body.n);
    http_stream_send(s, buf_slice(&a->body));
    buf_fini(&a->body);
}

static struct http_header explain(const char *why)
{
    return (struct http_header){SLICE_LIT("moat-explain"), slice_str(why)};
}

void proxy_refuse(struct proxy *p, struct http_stream *s, const struct http_request *r,
                  struct proxy_error e)
{
    struct answer a = {e.status, "application/json", explain(e.why)};
    uint64_t count = log_window_due(&p->refused, env_now_ns(p->env));
    if (count > 0)
        log_warn(p->env->log, "proxy.refused", "what", STR(e.message), "why", STR(e.why),
                 "requests", U64(count));
    if (e.status == HEADERS_LOOP)
        a.extra = (struct http_header){SLICE_LIT("via"), p->via};
    buf_printf(&a.body, "{\"message\":\"httpproxy: %s\"}", e.message);
    send_answer(p, s, r, &a);
}

/* Write the URLs of the available endpoints to out, the current endpoint first, and return their
 * number. out may be NULL. */
static size_t list_endpoints(struct proxy *p, struct json_writer *out)
{
    uint64_t listed = 0;
    size_t n = 0;
    for (const struct director_endpoint *e; (e = director_pick(&p->director, &listed)); n++) {

        if (out)
            json_put_value(out, NULL, STR(fetch_pool_url(e->up)));
    }
    return n;
}

static void write_config(struct proxy *p, bool get, struct answer *a)
{
    a->type = PLAIN_TEXT; /* etcd's proxy sends this type, which Go infers from the body */
    if (!get) {
        a->status = 405;
        a->extra = (struct http_header){SLICE_LIT("allow"), SLICE_LIT("GET")};
        buf_append_str(&a->body, "Method Not Allowed\n");
        return;
    }
    struct json_writer w = json_begin(&a->body, JSON_PROTO);
    json_begin_array(&w, "endpoints");
    (void)list_endpoints(p, &w);
    json_finish_line(&w);
}

static void write_metrics(struct proxy *p, struct answer *a)
{
    static const char endpoints[] = "moat_proxy_endpoints";
    static const char open[] = "moat_proxy_open_requests";
    size_t available = list_endpoints(p, NULL);
    a->type = METRIC_CONTENT_TYPE;
    proxy_stats_metrics(&p->stats, &a->body);
    metric_family(&a->body, endpoints, METRIC_GAUGE, "Number of known member client URLs.");
    metric_sample(&a->body, endpoints, "state=\"available\"", available);
    metric_sample(&a->body, endpoints, "state=\"held\"", director_count(&p->director) - available);
    metric_family(&a->body, open, METRIC_GAUGE,
                  "Number of requests in progress, including watches.");
    metric_sample(&a->body, open, "", p->request_count);
    p->opt.more_metrics(p->opt.arg, &a->body);
}

static bool has_path(const struct http_request *r, const char *path)
{
    struct slice want = slice_str(path);
    return slice_has_prefix(r->path, want) && (r->path.n == want.n || r->path.p[want.n] == '?');
}

/* Return true if the path may be /new. GET /new is a write, because it creates a discovery token. A
 * percent escape in the first bytes of the path could also spell /new. */
static bool may_be_new(const struct http_request *r)
{
    size_t n = strlen("/new");
    return has_path(r, "/new") || (r->path.n >= n && memchr(r->path.p, '%', n));
}

/* Answer the requests that the proxy handles itself, checking in the same order as etcd's handlers.
 * Returns false if the request must be forwarded to a member. */
static bool answer_here(struct proxy *p, struct http_stream *s, const struct http_request *r)
{
    struct answer a = {.status = 200};
    bool get = slice_eq(r->method, SLICE_LIT("GET"));
    struct slice foreign = {0};
    if (!http_conn_peer(http_stream_conn(s))->tls) /* DNS rebinding cannot work over TLS */
        foreign = access_foreign_host(&p->opt.access, r);
    if (foreign.p) {
        a = (struct answer){421, PLAIN_TEXT};
        access_explain_host(foreign, &a.body);
    } else if (has_path(r, "/metrics")) {
        write_metrics(p, &a);
    } else if (p->opt.readonly && !get) {
        a = (struct answer){501, NULL,
                            explain("this proxy accepts only GET requests (--proxy=readonly)")};
    } else if (p->opt.readonly && may_be_new(r)) {
        a = (struct answer){
            501, NULL, explain("this proxy does not create discovery tokens (--proxy=readonly)")};
    } else if (slice_eq(r->method, SLICE_LIT("OPTIONS"))) {
        /* The response consists only of the CORS headers, which send_answer adds. */
    } else if (has_path(r, "/v2/config/local/proxy")) {
        write_config(p, get, &a);
    } else {
        return false;
    }
    send_answer(p, s, r, &a);
    return true;
}

/* ---- Requests that are rejected ---- */

/* Reject a gRPC call with a gRPC status, which gRPC clients show to the user. Returns false if the
 * request is not gRPC. */
static bool refuse_grpc(struct http_stream *s, const struct http_request *r)
{
    static const struct http_header headers[] = {
        {SLICE_INIT("content-type"), SLICE_INIT("application/grpc")},
        {SLICE_INIT("grpc-status"), SLICE_INIT("12")},
        {SLICE_INIT("grpc-message"),
         SLICE_INIT("this proxy supports v2 API only! Connect to a member, a gateway or a "
                    "grpc-proxy, or set ETCDCTL_API=2")}};
    if (r->version != 2 ||
        !slice_has_prefix(http_request_header(r, "content-type"), headers->value))
        return false;
    http_stream_headers(s, 200, headers, ARRAY_LEN(headers), 0);
    return true;
}

static struct proxy_error objection(const struct proxy *p, const struct http_request *r)
{
    if (headers_have_via(r->headers, r->header_count, p->via))
        return (struct proxy_error){HEADERS_LOOP, "loop detected",
                                    "this proxy received a request that it had sent itself"};
    if (!headers_path_is_valid(r->path))
        return (struct proxy_error){400, "malformed request target",
                                    "the path must begin with a slash and must not contain spaces"};
    if (!slice_eq(r->method, SLICE_LIT("GET")) && !access_origin_may_act(&p->opt.access, r))
        return (struct proxy_error){403, "forbidden", "this origin is not allowed by --cors"};
    if (!p->refresh)
        return (struct proxy_error){503, "zero endpoints currently available",
                                    "the proxy is shutting down"};
    if (p->request_count >= PROXY_REQUESTS_MAX)
        return (struct proxy_error){
            503, "too many requests are in flight",
            "the proxy handles at most 16384 requests at a time, including watches"};
    return (struct proxy_error){0};
}

/* ---- The handlers ---- */

static void *on_request(struct http_handler *h, struct http_stream *s, const struct http_request *r)
{
    struct proxy *p = CONTAINER_OF(h, struct proxy, handler);
    if (refuse_grpc(s, r) || answer_here(p, s, r))
        return NULL;
    struct proxy_error e = objection(p, r);
    if (e.status == 0)
        return proxy_request_new(p, s, r);
    proxy_refuse(p, s, r, e);
    return NULL;
}

static void *on_metrics(struct http_handler *h, struct http_stream *s, const struct http_request *r)
{
    struct proxy *p = CONTAINER_OF(h, struct proxy, metrics_handler);
    struct answer a = {404, PLAIN_TEXT};
    if (has_path(r, "/metrics") && answer_here(p, s, r))
        return NULL;
    if (has_path(r, "/health")) {
        bool well = list_endpoints(p, NULL) > 0;
        a = (struct answer){well ? 200 : 503, "application/json"};
        JSON_WRITE(&a.body, JSON_PROTO, "health", STR(well ? "true" : "false"));
    } else {
        buf_append_str(&a.body, "404 page not found\n");
    }
    send_answer(p, s, r, &a);
    return NULL;
}

/* ctx is NULL if the request has already been answered. The rest of its body is then ignored. */
static void on_data(struct http_handler *h, void *ctx, struct slice piece)
{
    (void)h;
    if (ctx)
        proxy_request_data(ctx, piece);
}

static void on_end(struct http_handler *h, void *ctx)
{
    (void)h;
    if (ctx)
        proxy_request_end(ctx);
}

static void on_close(struct http_handler *h, void *ctx, enum rc why)
{
    (void)h;
    (void)why;
    if (ctx)
        proxy_request_close(ctx);
}

struct proxy *proxy_new(const struct proxy_options *opt)
{
    static const struct http_handler_ops ops = {on_request, on_data, on_end, on_close};
    static const struct http_handler_ops metrics_ops = {on_metrics, on_data, on_end, on_close};
    struct proxy *p = mem_zalloc(sizeof(*p));
    p->handler.ops = &ops;
    p->metrics_handler.ops = &metrics_ops;
    p->opt = *opt;
    p->env = io_loop_env(opt->endpoints.loop);
    p->director.opt = opt->endpoints;
    p->director.hold_ms = opt->hold_ms;
    list_init(&p->requests);
    proxy_stats_init(&p->stats);
    snprintf(p->via_text, sizeof(p->via_text), "1.1 moat-%016" PRIx64, rng_u64(p->env->rng));
    p->via = slice_str(p->via_text);
    p->director.via = (struct http_header){SLICE_LIT("via"), p->via};
    p->director.on_silent = proxy_requests_leave;
    p->refresh = refresh_new(&(struct refresh_options){.director = &p->director,
                                                       .peers = opt->peers,
                                                       .first = opt->first,
                                                       .origin = opt->origin,
                                                       .interval_ms = opt->refresh_ms,
                                                       .via = p->via,
                                                       .no_http_peers = opt->no_http_peers,
                                                       .shows_certificate = opt->shows_certificate,
                                                       .arg = opt->arg,
                                                       .save = opt->save});
    return p;
}

bool proxy_has_refreshed(const struct proxy *p)
{
    return refresh_has_run(p->refresh);
}

struct http_handler *proxy_handler(struct proxy *p)
{
    return &p->handler;
}

struct http_handler *proxy_metrics_handler(struct proxy *p)
{
    return &p->metrics_handler;
}

void proxy_stop(struct proxy *p)
{
    if (!p)
        return;
    proxy_requests_abort(p);
    refresh_free(p->refresh);
    p->refresh = NULL;
    director_fini(&p->director);
}

void proxy_free(struct proxy *p)
{
    free(p);
}
