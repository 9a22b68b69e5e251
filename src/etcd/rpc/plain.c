/* Handles requests to plain HTTP routes: collects the body, and sends the response, which may come
 * later and in parts. */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/text/percent.h"
#include "etcd/rpc/access.h"
#include "etcd/rpc/inner.h"

#include <stdio.h>
#include <stdlib.h>

struct plain {
    struct exchange exchange;
    struct rpc_http_request request;
    struct rpc_server *server;
    const struct rpc_route *route;
    struct arena arena; /* holds the decoded path and form */
    struct buf body;
    size_t charged; /* bytes of `body` and `waiting` charged to the memory budget */
    struct http_source parts;
    struct buf waiting; /* queued bytes of a response that is sent in parts */
    size_t taken;       /* bytes of `waiting` already sent */
    struct credit credit;
    bool served;
    bool answered; /* the response has been completed or aborted */
};

static struct plain *plain_of(struct rpc_http_request *req)
{
    return CONTAINER_OF(req, struct plain, request);
}

/* ---- The response ---- */

static void charge(struct plain *p)
{
    struct http_budget *budget = p->server->opt.budget;
    size_t n = p->body.cap + p->waiting.cap;
    if (budget && n != p->charged)
        budget->used += n - p->charged;
    p->charged = n;
    http_stream_buffered(p->exchange.stream, n);
}

static void reject_request(struct plain *p, unsigned status, const char *text, const char *allow)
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
    struct plain *p = plain_of(req);
    must(!p->answered);
    p->answered = true;
    route_respond(p->server, p->exchange.stream, req->head, reply);
}

static enum http_pull pull(struct http_source *src, struct buf *out, size_t max)
{
    struct plain *p = CONTAINER_OF(src, struct plain, parts);
    struct slice rest = slice_skip(buf_slice(&p->waiting), p->taken);
    size_t n = rest.n < max ? rest.n : max;
    buf_append(out, rest.p, n);
    p->taken += n;
    if (p->route->drained && !p->answered && n > 0)
        credit_add(&p->server->credits, &p->credit, n);
    if (n < rest.n)
        return HTTP_PULL_MORE;
    buf_fini(&p->waiting);
    p->taken = 0;
    charge(p);
    return p->answered ? HTTP_PULL_END : HTTP_PULL_WAIT;
}

static void release(struct http_source *src)
{
    (void)src; /* the source is part of struct plain, which on_close frees */
}

/* Return the number of queued bytes. HTTP/1 then sends them as a single chunk, which matters
 * because clients treat each chunk as one event. */
static size_t whole(const struct http_source *src)
{
    const struct plain *p =
        (const struct plain *)(const void *)((const char *)src - offsetof(struct plain, parts));
    return p->waiting.n - p->taken;
}

static void report_taken(struct credit *c, size_t bytes)
{
    struct plain *p = CONTAINER_OF(c, struct plain, credit);
    (void)bytes;
    if (!p->answered && rpc_http_queued(&p->request) <= RPC_QUEUED_LOW)
        p->route->drained(p->server->opt.route_arg, &p->request);
}

void rpc_http_begin(struct rpc_http_request *req, struct rpc_http_reply *reply)
{
    static const struct http_source_ops ops = {pull, release, whole};
    struct plain *p = plain_of(req);
    must(!p->parts.ops && !p->answered);
    p->parts.ops = &ops;
    p->credit.report = report_taken;
    p->waiting = reply->body;
    reply->body = (struct buf){0};
    charge(p);
    route_head(p->server, p->exchange.stream, req->head, reply);
    http_stream_source(p->exchange.stream, &p->parts);
}

void rpc_http_send(struct rpc_http_request *req, struct slice part)
{
    struct plain *p = plain_of(req);
    must(p->parts.ops && !p->answered);
    if (p->taken > p->waiting.n / 2) {
        buf_consume(&p->waiting, p->taken);
        p->taken = 0;
    }
    buf_append_slice(&p->waiting, part);
    charge(p);
    http_stream_resume(p->exchange.stream);
}

void rpc_http_end(struct rpc_http_request *req)
{
    struct plain *p = plain_of(req);
    must(p->parts.ops && !p->answered);
    p->answered = true;
    http_stream_resume(p->exchange.stream);
}

void rpc_http_break(struct rpc_http_request *req)
{
    struct plain *p = plain_of(req);
    must(!p->answered);
    p->answered = true;
    http_stream_reset(p->exchange.stream, HTTP_RESET_INTERNAL);
}

size_t rpc_http_queued(struct rpc_http_request *req)
{
    return plain_of(req)->waiting.n - plain_of(req)->taken;
}

/* ---- The request ---- */

bool rpc_http_trusts(struct rpc_http_request *req)
{
    return access_trusts(&plain_of(req)->server->opt.access, req->peer);
}

struct slice rpc_http_user(struct rpc_http_request *req)
{
    struct plain *p = plain_of(req);
    AUTO(buf_fini) struct buf scratch = {0};
    struct slice name = access_user(&p->server->opt.access, req->peer, req->head, &scratch);
    return scratch.p ? arena_copy(&p->arena, name) : name;
}

/* Return true if `method` is in a list such as "GET, PUT". A NULL list allows every method. */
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
    req->body = req->too_large ? (struct slice){0} : buf_slice(&p->body);
    req->foreign = !access_origin_may_act(&p->server->opt.access, req->head);
    if (!p->route->classic) {
        struct slice type = http_request_header(req->head, "content-type");
        form_parse_body(&req->form, type, req->body, &p->arena);
        form_parse(&req->form, req->query, &p->arena);
    }
    p->served = true;
    p->route->serve(p->server->opt.route_arg, req);
}

static void on_data(struct exchange *x, struct slice piece)
{
    struct plain *p = CONTAINER_OF(x, struct plain, exchange);
    const struct http_budget *budget = p->server->opt.budget;
    if (!p->served) {
        buf_append_slice(&p->body, piece);
        charge(p);
        p->request.too_large = p->body.n > p->route->body_max;
        if (p->request.too_large && p->route->classic)
            serve(p);
        else if (p->request.too_large)
            reject_request(p, 413, "Request Entity Too Large\n", NULL);
        else if (budget && budget->used > budget->max)
            reject_request(p, 503, "too many requests are in progress: try again later\n", NULL);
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
        p->route->closed(p->server->opt.route_arg, &p->request);
    credit_drop(&p->server->credits, &p->credit);
    secret_buf_fini(&p->body); /* the body may contain a password */
    buf_fini(&p->waiting);
    charge(p);
    arena_fini(&p->arena);
    free(p);
}

struct exchange *plain_begin(struct rpc_server *s, struct http_stream *stream,
                             const struct http_request *request)
{
    static const struct exchange_ops ops = {on_data, on_end, on_close};
    struct http_conn *conn = http_stream_conn(stream);
    struct rpc_http_request req = {.method = request->method,
                                   .head = request,
                                   .peer = http_conn_peer(conn),
                                   .origin = (uintptr_t)conn};
    struct arena arena = {0};
    req.path = route_split(request->path, &req.query);
    if (memchr(req.path.p, '%', req.path.n))
        req.path = percent_copy(req.path, &arena);
    const struct rpc_route *route = route_find(s, req.path);
    if (!route) {
        route_not_found(s, stream, request);
        arena_fini(&arena);
        return NULL;
    }
    struct plain *p = mem_alloc(sizeof(*p));
    *p = (struct plain){
        .exchange = {&ops, stream}, .request = req, .server = s, .route = route, .arena = arena};
    if (!allows(route->methods, req.method))
        reject_request(p, 405, "Method Not Allowed\n", route->methods);
    else if (route->body_max == 0)
        serve(p);
    return &p->exchange;
}
