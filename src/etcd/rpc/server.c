/* The RPC server object. It passes each HTTP request to gRPC, the JSON gateway or a plain route. */
#include "etcd/rpc/rpc.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "etcd/rpc/gateway.h"
#include "etcd/rpc/grpc.h"

#include <stdio.h>
#include <stdlib.h>

static bool serves(const struct protocols_handler *d, enum rpc_protocols what)
{
    return d == &d->server->handlers[RPC_PROTOCOLS_ALL] || d == &d->server->handlers[what];
}

/* A non-gRPC request. `meant` is the request with its path percent-decoded, so that "/%76ersion"
 * means "/version". gRPC paths are never decoded. */
struct http_exchange {
    struct exchange exchange;
    /* the request's handler; NULL if it is already answered, so its body is ignored */
    struct exchange *inner;
    struct http_request meant;
    struct buf path;
};

static void http_data(struct exchange *x, struct slice piece)
{
    struct exchange *inner = CONTAINER_OF(x, struct http_exchange, exchange)->inner;
    if (inner)
        inner->ops->data(inner, piece);
    else
        http_stream_consumed(x->stream, piece.n);
}

static void http_end(struct exchange *x)
{
    struct exchange *inner = CONTAINER_OF(x, struct http_exchange, exchange)->inner;
    if (inner)
        inner->ops->end(inner);
}

static void http_close(struct exchange *x)
{
    struct http_exchange *h = CONTAINER_OF(x, struct http_exchange, exchange);
    if (h->inner)
        h->inner->ops->close(h->inner);
    buf_fini(&h->path);
    free(h);
}

static struct http_exchange *new_http(struct http_stream *stream,
                                      const struct http_request *request)
{
    static const struct exchange_ops ops = {http_data, http_end, http_close};
    struct http_exchange *h = mem_alloc(sizeof(*h));
    *h = (struct http_exchange){.exchange = {&ops, stream}, .meant = *request};
    return h;
}

/* Percent-decode the path. Returns false if an escape is malformed. */
static bool unescape(struct http_exchange *h)
{
    if (!memchr(h->meant.path.p, '%', h->meant.path.n))
        return true;
    bool good = route_unescape(h->meant.path, &h->path);
    h->meant.path = buf_slice(&h->path);
    return good;
}

/* Pass a non-gRPC request to the JSON gateway or to a plain route. `request` still has its
 * percent-encoded path. `good` is false if that path could not be decoded. */
static void serve_http(struct rpc_server *s, struct http_exchange *h,
                       const struct http_request *request, bool good)
{
    struct http_stream *stream = h->exchange.stream;
    if (route_refuse(s, stream, request))
        return;
    if (!good)
        route_bad_path(s, stream, request);
    else if (gateway_owns(s, &h->meant))
        h->inner = gateway_begin(s, stream, &h->meant);
    else
        h->inner = plain_begin(s, stream, request);
}

static bool takes_body(const struct rpc_server *s, const struct http_request *meant)
{
    struct slice query;
    const struct rpc_route *route = route_find(s, route_split(meant->path, &query));
    return gateway_owns(s, meant) || (route && route->body_max > 0);
}

/* Dispatch a request. On HTTP/2, a request with gRPC's content type is a gRPC call. An HTTP/2 POST
 * with another type is rejected with grpc-go's error text, unless it is for the gateway or for a
 * route that accepts a body. All other requests are plain HTTP. */
static void *on_request(struct http_handler *handler, struct http_stream *stream,
                        const struct http_request *request)
{
    const struct protocols_handler *own = CONTAINER_OF(handler, struct protocols_handler, handler);
    struct rpc_server *s = own->server;
    struct slice type = http_request_header(request, "content-type");
    bool h2 = request->version == 2;
    if (h2 && metadata_is_grpc(type) && serves(own, RPC_PROTOCOLS_GRPC)) {
        struct exchange *x = request_begin(s, stream, request);
        return x ? x : &new_http(stream, request)->exchange;
    }
    struct http_exchange *h = new_http(stream, request);
    bool good = unescape(h);
    bool claims = slice_has_prefix_fold(type, SLICE_LIT("application/grpc"));
    if (h2 && serves(own, RPC_PROTOCOLS_GRPC) &&
        (claims ||
         (slice_eq(request->method, SLICE_LIT("POST")) && !(good && takes_body(s, &h->meant))))) {
        char text[160];
        snprintf(text, sizeof(text), "invalid gRPC request content-type \"%.*s\"",
                 (int)(type.n < 64 ? type.n : 64), type.n ? (const char *)type.p : "");
        grpc_refuse(stream, 415, GRPC_INVALID_ARGUMENT, text, NULL);
    } else if (!serves(own, RPC_PROTOCOLS_HTTP)) {
        route_not_found(s, stream, request);
    } else {
        serve_http(s, h, request, good);
    }
    return &h->exchange;
}

static void on_data(struct http_handler *h, void *ctx, struct slice piece)
{
    struct exchange *x = ctx;
    (void)h;
    x->ops->data(x, piece);
}

static void on_end(struct http_handler *h, void *ctx)
{
    struct exchange *x = ctx;
    (void)h;
    x->ops->end(x);
}

static void on_close(struct http_handler *h, void *ctx, enum rc why)
{
    struct exchange *x = ctx;
    (void)h;
    (void)why;
    x->ops->close(x);
}

static const struct http_handler_ops handler_ops = {on_request, on_data, on_end, on_close};

struct rpc_server *rpc_server_new(const struct rpc_options *opt)
{
    struct rpc_server *s = mem_zalloc(sizeof(*s));
    for (size_t i = 0; i < RPC_PROTOCOLS_COUNT; i++)
        s->handlers[i] = (struct protocols_handler){{&handler_ops}, s};
    s->opt = *opt;
    if (!opt->route_arg)
        s->opt.route_arg = opt->arg;
    list_init(&s->streams);
    list_init(&s->deferred);
    admission_init(&s->admission, opt->env);
    credits_init(&s->credits, opt->env);
    must(!opt->gate || !opt->dispatch);
    if (!opt->dispatch) {
        s->opt.dispatch = &rpc_calls;
        s->opt.dispatch_arg = s;
    }
    s->counts = counts_new(opt);
    if (s->opt.message_max == 0)
        s->opt.message_max = RPC_MESSAGE_MAX_DEFAULT;
    for (size_t i = 1; i < opt->method_count; i++) /* binary search needs sorted paths */
        must(strcmp(opt->methods[i - 1].spec->path, opt->methods[i].spec->path) < 0);
    for (size_t i = 0; i < opt->method_count; i++)
        must(opt->methods[i].serve || opt->methods[i].stream->message);
    if (opt->json)
        gateway_paths_init(&s->json_paths, opt->methods, opt->method_count);
    return s;
}

void rpc_server_free(struct rpc_server *s)
{
    if (!s)
        return;
    must(s->open == 0);
    admission_fini(&s->admission);
    counts_free(s->counts);
    free(s->json_paths.v);
    free(s);
}

struct http_handler *rpc_server_handler(struct rpc_server *s, enum rpc_protocols protocols)
{
    return &s->handlers[protocols].handler;
}

void rpc_server_turn(struct rpc_server *s)
{
    credits_turn(&s->credits);
}

size_t rpc_server_calls(const struct rpc_server *s)
{
    return s->open;
}
