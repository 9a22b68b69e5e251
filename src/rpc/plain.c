/* Requests to plain routes: gathers the body, and sends an answer that may come late and in
 * parts. */
#include "base/mem.h"
#include "base/must.h"
#include "rpc/access.h"
#include "rpc/inner.h"

#include <stdio.h>
#include <stdlib.h>

struct plain {
    struct exchange exchange;
    struct rpc_http_request request;
    struct rpc_server *server;
    const struct rpc_route *route;
    struct arena arena; /* of the form */
    struct buf body;
    size_t charged; /* bytes of the body and of parts, counted in the budget */
    struct http_source parts;
    struct buf waiting; /* parts that the client has not taken */
    bool served;
    bool answered; /* all of the answer is given, or refused */
};

static struct plain *of(struct rpc_http_request *req)
{
    return CONTAINER_OF(req, struct plain, request);
}

/* ---- The answer ---- */

static void charge(struct plain *p)
{
    struct http_budget *budget = p->server->opt.budget;
    size_t n = p->body.cap + p->waiting.cap;
    if (budget)
        budget->used += n - p->charged;
    p->charged = n;
}

static void refuse(struct plain *p, unsigned status, const char *text, const char *allow)
{
    struct rpc_http_reply reply = {.status = status, .content_type = "text/plain; charset=utf-8"};
    if (allow) {
        reply.extra_name = "allow";
        snprintf(reply.extra_value, sizeof(reply.extra_value), "%s", allow);
    }
    buf_append_str(&reply.body, text);
    p->served = true;
    rpc_http_answer(&p->request, &reply);
}

void rpc_http_answer(struct rpc_http_request *req, struct rpc_http_reply *reply)
{
    struct plain *p = of(req);
    must(!p->answered);
    p->answered = true;
    route_respond(p->server, p->exchange.stream, req->head, reply);
    buf_fini(&reply->body);
}

static enum http_pull pull(struct http_source *src, struct buf *out, size_t max)
{
    struct plain *p = CONTAINER_OF(src, struct plain, parts);
    size_t n = p->waiting.n < max ? p->waiting.n : max;
    buf_append(out, p->waiting.p, n);
    buf_consume(&p->waiting, n);
    if (p->waiting.n > 0)
        return HTTP_PULL_MORE;
    return p->answered ? HTTP_PULL_END : HTTP_PULL_WAIT;
}

static void release(struct http_source *src)
{
    (void)src; /* it lives as long as the stream */
}

/* Clients take a chunk for an event. */
static size_t whole(const struct http_source *src)
{
    const struct plain *p =
        (const struct plain *)(const void *)((const char *)src - offsetof(struct plain, parts));
    return p->waiting.n;
}

void rpc_http_begin(struct rpc_http_request *req, struct rpc_http_reply *reply)
{
    static const struct http_source_ops ops = {pull, release, whole};
    struct plain *p = of(req);
    must(!p->parts.ops && !p->answered);
    p->parts.ops = &ops;
    p->waiting = reply->body;
    reply->body = (struct buf){0};
    charge(p);
    route_head(p->server, p->exchange.stream, req->head, reply);
    http_stream_source(p->exchange.stream, &p->parts);
}

void rpc_http_send(struct rpc_http_request *req, struct slice part)
{
    struct plain *p = of(req);
    must(p->parts.ops && !p->answered);
    buf_append_slice(&p->waiting, part);
    charge(p);
    http_stream_resume(p->exchange.stream);
}

void rpc_http_end(struct rpc_http_request *req)
{
    struct plain *p = of(req);
    must(p->parts.ops && !p->answered);
    p->answered = true;
    http_stream_resume(p->exchange.stream);
}

size_t rpc_http_queued(struct rpc_http_request *req)
{
    return of(req)->waiting.n;
}

/* ---- The request ---- */

static const struct http_peer *peer_of(const struct plain *p)
{
    return http_conn_peer(http_stream_conn(p->exchange.stream));
}

bool rpc_http_trusts(struct rpc_http_request *req)
{
    return access_trusts(&of(req)->server->opt.access, peer_of(of(req)));
}

struct slice rpc_http_user(struct rpc_http_request *req)
{
    struct plain *p = of(req);
    AUTO(buf_fini) struct buf scratch = {0};
    struct slice name = access_user(&p->server->opt.access, peer_of(p), req->head, &scratch);
    return scratch.p ? arena_copy(&p->arena, name) : name;
}

/* Is it one of "GET, PUT"? */
static bool allows(const char *methods, struct slice method)
{
    while (methods && *methods) {
        size_t n = strcspn(methods, ",");
        if (slice_eq(slice_of(methods, n), method))
            return true;
        methods += n;
        methods += strspn(methods, ", ");
    }
    return !methods;
}

static void serve(struct plain *p)
{
    struct rpc_http_request *req = &p->request;
    struct slice type = http_request_header(req->head, "content-type");
    req->body = buf_slice(&p->body);
    if (slice_has_prefix_fold(type, SLICE_LIT("application/x-www-form-urlencoded")))
        form_parse(&req->form, req->body, &p->arena);
    form_parse(&req->form, req->query, &p->arena);
    p->served = true;
    p->route->serve(p->server->opt.arg, req);
}

static void on_data(struct exchange *x, struct slice piece)
{
    struct plain *p = CONTAINER_OF(x, struct plain, exchange);
    const struct http_budget *budget = p->server->opt.budget;
    if (!p->served) {
        buf_append_slice(&p->body, piece);
        charge(p);
        if (p->body.n > p->route->body_max)
            refuse(p, 413, "Request Entity Too Large\n", NULL);
        else if (budget && budget->used > budget->max)
            refuse(p, 503, "too many requests wait here: try again later\n", NULL);
    }
    http_stream_consumed(x->stream, piece.n);
}

static void on_end(struct exchange *x)
{
    struct plain *p = CONTAINER_OF(x, struct plain, exchange);
    if (!p->served)
        serve(p);
}

static void on_close(struct exchange *x)
{
    struct plain *p = CONTAINER_OF(x, struct plain, exchange);
    if (p->served && !p->answered && p->route->closed)
        p->route->closed(p->server->opt.arg, &p->request);
    buf_fini(&p->body);
    buf_fini(&p->waiting);
    charge(p);
    arena_fini(&p->arena);
    free(p);
}

struct exchange *plain_begin(struct rpc_server *s, struct http_stream *stream,
                             const struct http_request *request)
{
    static const struct exchange_ops ops = {on_data, on_end, on_close};
    struct rpc_http_request req = {
        .method = request->method, .path = request->path, .head = request};
    const uint8_t *mark = memchr(req.path.p, '?', req.path.n);
    if (mark) {
        req.path.n = (size_t)(mark - request->path.p);
        req.query = slice_skip(request->path, req.path.n + 1);
    }
    const struct rpc_route *route = route_find(s, req.path);
    if (!route) {
        route_not_found(s, stream, request);
        return NULL;
    }
    struct plain *p = mem_zalloc(sizeof(*p));
    *p = (struct plain){.exchange = {&ops, stream}, .request = req, .server = s, .route = route};
    if (!allows(route->methods, req.method))
        refuse(p, 405, "Method Not Allowed\n", route->methods);
    else if (route->body_max == 0)
        serve(p);
    return &p->exchange;
}
