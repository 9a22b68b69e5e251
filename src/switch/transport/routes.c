/* The routes of etcd's peer port. The listener has already verified the peer's certificate. etcd
 * exits on status 403 or 410, and it matches the texts that come with 412. */
#include "core/base/mem.h"
#include "core/base/value.h"
#include "core/text/json_write.h"
#include "db/v2store/text.h"
#include "switch/transport/inner.h"

#include <stdlib.h>

#define SMALL_BODY_MAX 1024u

struct route {
    const char *method;
    const char *path;                 /* a prefix if it ends with a slash */
    void (*serve)(struct request *r); /* called at the end of the body */
    bool names_sender;                /* the headers must name the cluster and the sending member */
    void (*feed)(struct request *r, struct slice piece); /* NULL collects the body */
};

static void serve_stream(struct request *r)
{
    struct peer *p = peer_find(r->transport, r->from);
    if (!p || p->forget_ns != 0)
        request_refuse(r, 404, "error sender not found");
    else
        streams_serve(r, p, strcmp(r->route->path, PATH_MSGAPP) ? STREAM_MESSAGE : STREAM_MSGAPP);
}

static void acknowledge(struct request *r, bool valid)
{
    struct peer *p = peer_find(r->transport, r->from);
    if (p)
        p->stats->received += r->body.n;
    if (valid)
        request_answer(r, 204, TYPE_PROTOBUF, (struct slice){0});
    else
        request_refuse(r, 400, "the message is malformed, or has the wrong sender or receiver");
}

static void serve_message(struct request *r)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct raftpb_message m;
    acknowledge(r, raftpb_message_decode(buf_slice(&r->body), &arena, &m) == RC_OK &&
                       peer_deliver(r->transport, r->from, &m));
}

static void serve_takeover(struct request *r)
{
    struct switch_engine *e = r->transport->opt.engine;
    acknowledge(r, switch_receive_takeover(e, r->from, buf_slice(&r->body)) == RC_OK);
}

/* etcd warns if this clock differs from its own by a second. */
static void serve_probe(struct request *r)
{
    AUTO(buf_fini) struct buf body = {0};
    struct clock *clock = r->transport->env->clock;
    buf_append_str(&body, "{\"OK\":true,\"Now\":");
    v2_text_time(&body, (int64_t)clock->wall_ns(clock));
    buf_append_str(&body, "}\n");
    request_answer(r, 200, "application/json", buf_slice(&body));
}

/* Without "moat_cluster", an empty moat member sees etcd here, and refuses to join. */
static void serve_version(struct request *r)
{
    AUTO(buf_fini) struct buf body = {0};
    const char *v = r->transport->version;
    JSON_WRITE(&body, JSON_PROTO, "etcdserver", STR(v), "etcdcluster", STR(v));
    request_answer(r, 200, "application/json", buf_slice(&body));
}

static void serve_downgrade(struct request *r)
{
    request_answer(r, 200, "text/plain", SLICE_LIT("false"));
}

/* This is the one error that etcd reports at once, and after which its clients try again. */
static void serve_promote(struct request *r)
{
    request_refuse(r, 412,
                   "etcdserver: can only promote a learner member which is in sync with "
                   "leader (the leader must run etcd until the takeover)");
}

/* The fallback serves /members. Its 404 for /members/hashkv makes etcd skip this member. */
static const struct route routes[] = {
    {"GET", PATH_MESSAGE, serve_stream, true},
    {"GET", PATH_MSGAPP, serve_stream, true},
    {"POST", "/raft", serve_message, true},
    {"POST", "/raft/snapshot", download_end, true, download_feed},
    {"POST", "/moat/switch", serve_takeover, true},
    {"POST", "/leases", leases_serve_renewal},
    {"POST", "/leases/internal", leases_serve_time_left},
    {"POST", "/members/promote/", serve_promote},
    {"GET", "/raft/probing", serve_probe},
    {"GET", "/downgrade/enabled", serve_downgrade},
    {"GET", "/version", serve_version},
};

static const struct route *find_route(const struct rafthttp *t, struct slice path)
{
    for (const struct route *r = routes; t && r < routes + ARRAY_LEN(routes); r++) {
        struct slice own = slice_str(r->path);
        if (own.p[own.n - 1] == '/' ? slice_has_prefix(path, own) : slice_eq(path, own))
            return r->serve != serve_version || uses_etcd_protocol(t) ? r : NULL;
    }
    return NULL;
}

static void check_sender(struct request *r, const struct http_request *head)
{
    struct rafthttp *t = r->transport;
    bool stream = r->route->serve == serve_stream;
    struct slice to = http_request_header(head, "x-raft-to");
    struct slice from = stream ? slice_skip(head->path, strlen(r->route->path))
                               : http_request_header(head, "x-server-from");
    if (value_digits(from, 16, UINT64_MAX, &r->from) != RC_OK || !r->from || r->from == t->self)
        request_refuse(r, 404, "invalid from");
    else if (members_was_removed(state_members(t->state), r->from))
        request_refuse(r, stream ? 410 : 403, "removed member");
    else if ((stream || to.n > 0) && !slice_is(to, t->self_text))
        request_refuse(r, 412, "to field mismatch");
    else
        peer_note_stranger(t, r->from, http_request_header(head, "x-peerurls"));
}

/* After DNS rebinding, a web page's GET has no Origin. No peer sends either header. */
static bool is_from_browser(const struct http_request *head)
{
    return http_request_header(head, "origin").p || http_request_header(head, "accept-language").p;
}

static void check_request(struct request *r, const struct http_request *head)
{
    const struct rafthttp *t = r->transport;
    struct slice cluster = http_request_header(head, HEADER_CLUSTER);
    if (t->opt.tls_only && !http_conn_peer(http_stream_conn(r->stream))->tls)
        request_refuse(r, 401, "peers must present a certificate");
    else if (is_from_browser(head))
        request_refuse(r, 400, "the peer port does not serve web browsers");
    else if (!slice_is(head->method, r->route->method))
        request_refuse(r, 405, "Method Not Allowed");
    else if ((cluster.n > 0 || r->route->names_sender) && !slice_is(cluster, t->cluster_text))
        request_refuse(r, 412, "cluster ID mismatch");
    else if (r->route->names_sender)
        check_sender(r, head);
}

/* ---- The handler ---- */

static void on_silence(struct timer *timer)
{
    request_abort(CONTAINER_OF(timer, struct request, timer));
}

static void *on_request(struct http_handler *h, struct http_stream *s,
                        const struct http_request *head)
{
    struct rafthttp_port *port = CONTAINER_OF(h, struct rafthttp_port, handler);
    struct request *r = mem_alloc(sizeof(*r));
    *r = (struct request){.route = find_route(port->transport, slice_before(head->path, '?')),
                          .stream = s,
                          .from_moat = http_request_header(head, HEADER_MOAT).p,
                          .timer.fire = on_silence};
    if (!r->route) {
        r->fallback = port->fallback;
        r->ctx = r->fallback->ops->on_request(r->fallback, s, head);
        return r;
    }
    r->transport = port->transport;
    list_add_tail(&r->transport->requests, &r->link);
    start_timer_ms(r->transport, &r->timer, RAFTHTTP_BODY_MS);
    check_request(r, head);
    return r;
}

static void collect(struct request *r, struct slice piece)
{
    struct http_budget *budget = &r->transport->opt.port->budget;
    http_stream_consumed(r->stream, piece.n);
    buf_append_slice(&r->body, piece);
    budget->used += piece.n;
    if (r->body.n > (r->route->names_sender ? RAFTHTTP_MESSAGE_MAX : SMALL_BODY_MAX))
        request_refuse(r, 413, "the request is too large");
    else if (r->body.n > SMALL_BODY_MAX && budget->used > http_budget_large_max(budget))
        request_refuse(r, 503, "too many large requests are in progress");
}

static void on_data(struct http_handler *h, void *ctx, struct slice piece)
{
    struct request *r = ctx;
    (void)h;
    if (r->fallback) {
        r->fallback->ops->on_data(r->fallback, r->ctx, piece);
    } else if (r->transport) {
        start_timer_ms(r->transport, &r->timer, RAFTHTTP_BODY_MS);
        (r->route->feed ? r->route->feed : collect)(r, piece);
    } else {
        http_stream_consumed(r->stream, piece.n);
    }
}

static void on_end(struct http_handler *h, void *ctx)
{
    struct request *r = ctx;
    (void)h;
    if (r->fallback) {
        r->fallback->ops->on_end(r->fallback, r->ctx);
    } else if (r->transport) {
        timer_stop(r->transport->env->timers, &r->timer);
        r->route->serve(r);
    }
}

static void on_close(struct http_handler *h, void *ctx, enum rc why)
{
    struct request *r = ctx;
    (void)h;
    if (r->fallback)
        r->fallback->ops->on_close(r->fallback, r->ctx, why);
    request_release(r);
    free(r);
}

struct layer *rafthttp_accept(struct rafthttp *t, struct http_handler *fallback,
                              const struct http_peer *peer)
{
    static const struct http_handler_ops ops = {on_request, on_data, on_end, on_close, NULL};
    struct rafthttp_port *port = t->opt.port;
    port->handler.ops = &ops;
    port->fallback = fallback;
    port->budget.max = RAFTHTTP_BUDGET;
    return http_conn_new(&(struct http_options){
        .env = t->env, .handler = &port->handler, .budget = &port->budget, .peer = *peer});
}
