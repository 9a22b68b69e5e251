#include "net/fetch/pool.h"

#include "core/base/mem.h"
#include "net/fetch/endpoint.h"
#include "net/io/dial.h"
#include "net/tls/layer.h"

#include <poll.h>
#include <stdlib.h>

struct backend {
    struct backend_options opt;
    struct client_endpoint at;
    char *authority;
    struct list idle; /* the latest last */
    size_t idle_count;
    size_t owners; /* its links, and whoever made it */
    bool released;
};

/* A connection. It is freed when the layers below say that it has failed, or is gone. */
struct backend_link {
    struct http_handler handler;
    struct http_source source; /* of the request's body, … */
    struct slice rest;         /* … of which this is not sent yet */
    struct backend *up;
    struct backend_call *call; /* NULL: it is idle, or ends */
    struct list in_idle;
    struct io_dial *dial;
    struct io_conn *conn; /* NULL also if it goes by a route */
    struct layer *bottom;
    struct layer *http;
    struct http_stream *stream;
    struct timer timer; /* limits the handshake, a read, or the time without a request */
    size_t unconsumed;
    bool reused;
    bool sent;
    bool answered;
};

static void dial(struct backend *u, struct backend_call *call);

static void unref(struct backend *u)
{
    if (--u->owners > 0)
        return;
    client_endpoint_fini(&u->at);
    free(u->authority);
    free(u);
}

static struct backend_link *link_of(struct http_handler *h)
{
    return CONTAINER_OF(h, struct backend_link, handler);
}

/* 0: stop. */
static void set_timer(struct backend_link *l, uint32_t ms)
{
    struct env *env = io_loop_env(l->up->opt.loop);
    if (ms > 0)
        env_after(env, &l->timer, (uint64_t)ms * NS_PER_MS);
    else
        timer_stop(env->timers, &l->timer);
}

/* ---- Ends ---- */

static void leave_idle(struct backend_link *l)
{
    l->up->idle_count -= !list_empty(&l->in_idle);
    list_remove(&l->in_idle);
}

static void link_free(struct backend_link *l)
{
    set_timer(l, 0);
    leave_idle(l);
    unref(l->up);
    free(l);
}

static struct backend_call *take_call(struct backend_link *l)
{
    struct backend_call *call = l->call;
    l->call = NULL;
    if (call)
        call->link = NULL;
    return call;
}

static void hang_up(struct backend_link *l)
{
    set_timer(l, 0);
    leave_idle(l);
    if (l->stream)
        http_stream_reset(l->stream, HTTP_RESET_CANCEL);
    if (l->stream && l->conn) /* the member may not be reading what is left to send */
        io_conn_cut(l->conn);
    else if (l->http)
        http_conn_shutdown(l->http);
    else
        l->bottom->below->finish(l->bottom->below);
}

static void report(struct backend_link *l, bool blamed, const char *why)
{
    struct backend_call *call = take_call(l);
    if (call)
        call->ops->on_over(call, &(struct backend_end){l->sent ? BACKEND_LOST : BACKEND_UNSENT,
                                                       l->up, blamed, why});
}

static void on_timer(struct timer *t)
{
    struct backend_link *l = CONTAINER_OF(t, struct backend_link, timer);
    l->sent = l->stream && !http_stream_is_unseen(l->stream);
    hang_up(l);
    report(l, !l->answered,
           l->http ? "no data received within --proxy-read-timeout" : "TLS handshake timeout");
}

static void on_lost(struct http_handler *h, enum rc why, const char *text)
{
    struct backend_link *l = link_of(h);
    bool stalled = why == RC_TIMEOUT;
    bool stale = l->reused && !l->answered && !stalled;
    if (l->call && stale && (!l->sent || l->call->repeatable))
        dial(l->up, take_call(l));
    report(l, !l->answered && !stale,
           stalled ? "no data could be sent within --proxy-write-timeout" : text);
    link_free(l);
}

static void on_close(struct http_handler *h, void *ctx, enum rc why)
{
    struct backend_link *l = link_of(h);
    struct backend *u = l->up;
    (void)ctx;
    l->sent = !http_stream_is_unseen(l->stream);
    l->stream = NULL;
    if (why != RC_OK || !l->call)
        return; /* on_lost follows */
    struct backend_call *call = take_call(l);
    if (http_client_takes_request(l->http) && !u->released && u->idle_count < BACKEND_IDLE_MAX) {
        list_add_tail(&u->idle, &l->in_idle);
        u->idle_count++;
        l->reused = true;
        set_timer(l, BACKEND_IDLE_MS);
    } else {
        hang_up(l);
    }
    call->ops->on_over(call, &(struct backend_end){.outcome = BACKEND_DONE, .of = u});
}

/* ---- A request and its answer ---- */

/* A client that does not read is not the member's fault. */
static void await_bytes(struct backend_link *l)
{
    set_timer(l, l->unconsumed == 0 ? l->up->opt.read_ms : 0);
}

static void on_response(struct http_handler *h, void *ctx, const struct http_response *r)
{
    struct backend_link *l = link_of(h);
    (void)ctx;
    l->answered = true;
    await_bytes(l);
    l->call->ops->on_response(l->call, r);
}

static void on_data(struct http_handler *h, void *ctx, struct slice piece)
{
    struct backend_link *l = link_of(h);
    (void)ctx;
    l->unconsumed += piece.n;
    await_bytes(l);
    l->call->ops->on_data(l->call, piece);
}

static void on_end(struct http_handler *h, void *ctx)
{
    (void)h;
    (void)ctx; /* on_close follows at once */
}

static enum http_pull pull_body(struct http_source *source, struct buf *out, size_t max)
{
    struct backend_link *l = CONTAINER_OF(source, struct backend_link, source);
    size_t n = l->rest.n < max ? l->rest.n : max;
    buf_append(out, l->rest.p, n);
    l->rest = slice_skip(l->rest, n);
    await_bytes(l);
    return l->rest.n > 0 ? HTTP_PULL_MORE : HTTP_PULL_END;
}

static void release_body(struct http_source *source)
{
    (void)source; /* a part of the link */
}

static void send_request(struct backend_link *l)
{
    struct http_request r = l->call->request;
    if (r.authority.n == 0)
        r.authority = slice_str(l->up->authority);
    l->rest = l->call->body;
    l->unconsumed = 0;
    l->sent = l->answered = false;
    l->stream = http_client_request(l->http, &r, l->rest.n > 0 ? &l->source : NULL, NULL);
    await_bytes(l);
}

/* ---- A new connection ---- */

static struct layer *begin_http(struct backend_link *l)
{
    const struct http_options opt = {.env = io_loop_env(l->up->opt.loop), .handler = &l->handler};
    l->http = http_client_new(&opt, 1, l->up->at.tls);
    send_request(l);
    return l->http;
}

static struct layer *on_secured(void *arg, const struct tls_peer *peer)
{
    struct backend_link *l = arg;
    (void)peer;
    if (l->call)
        return begin_http(l);
    link_free(l);
    return NULL;
}

static void on_insecure(void *arg, const struct tls_failure *failure)
{
    report(arg, true, failure->why);
    link_free(arg);
}

static void refresh_tls(const struct backend_options *opt)
{
    struct err why = {0};
    if (tls_is_stale(opt->tls) && tls_reload(opt->tls, &why) != RC_OK)
        log_warn(io_loop_env(opt->loop)->log, "tls.reload_failed", "endpoint", STR("members"),
                 "why", STR(why.text), "effect",
                 STR("the previously loaded TLS files remain in use"));
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    struct backend_link *l = arg;
    (void)peer;
    l->dial = NULL;
    l->conn = c;
    if (!l->up->at.tls)
        return begin_http(l);
    refresh_tls(&l->up->opt);
    set_timer(l, BACKEND_HANDSHAKE_MS);
    l->bottom = tls_layer_new(&(struct tls_layer_options){.tls = l->up->opt.tls,
                                                          .host = l->up->at.host,
                                                          .arg = l,
                                                          .on_ready = on_secured,
                                                          .on_fail = on_insecure});
    return l->bottom;
}

static void on_fail(void *arg, enum rc rc, const char *why)
{
    report(arg, rc != RC_NO_FDS,
           rc == RC_TIMEOUT ? "could not connect within --proxy-dial-timeout" : why);
    link_free(arg);
}

static void dial(struct backend *u, struct backend_call *call)
{
    static const struct http_client_ops client = {.on_response = on_response, .on_lost = on_lost};
    static const struct http_handler_ops ops = {
        .on_data = on_data, .on_end = on_end, .on_close = on_close, .client = &client};
    static const struct http_source_ops body = {.pull = pull_body, .release = release_body};
    struct backend_link *l = mem_alloc(sizeof(*l));
    *l = (struct backend_link){
        .handler.ops = &ops, .source.ops = &body, .up = u, .call = call, .timer.fire = on_timer};
    list_init(&l->in_idle);
    u->owners++;
    call->link = l;
    uint32_t stall_ms = u->opt.write_ms ? u->opt.write_ms : IO_STALL_NEVER;
    l->dial = io_dial(u->opt.loop, &(struct io_dial_options){.path = u->at.path,
                                                             .host = u->at.host,
                                                             .port = u->at.port,
                                                             .timeout_ms = u->opt.dial_ms,
                                                             .stall_ms = stall_ms,
                                                             .keepalive = true,
                                                             .arg = l,
                                                             .on_connect = on_connect,
                                                             .on_fail = on_fail});
}

/* ---- From outside ---- */

struct backend *backend_new(const struct backend_options *opt, const char *url)
{
    struct backend *u = mem_alloc(sizeof(*u));
    *u = (struct backend){.opt = *opt, .owners = 1};
    list_init(&u->idle);
    client_endpoint_parse(slice_str(url), &u->at);
    if (u->at.host)
        u->authority =
            mem_printf(strchr(u->at.host, ':') ? "[%s]:%s" : "%s:%s", u->at.host, u->at.port);
    else
        u->authority = mem_strdup("localhost");
    return u;
}

void backend_release(struct backend *u)
{
    if (!u)
        return;
    u->released = true;
    list_each (item, &u->idle)
        hang_up(CONTAINER_OF(item, struct backend_link, in_idle));
    unref(u);
}

const char *backend_url(const struct backend *u)
{
    return u->at.text;
}

bool backend_is_tls(const struct backend *u)
{
    return u->at.tls;
}

/* The member's end may have arrived while the loop was busy. A request that cannot be repeated is
 * worth a look. */
static bool has_ended(const struct backend_link *l)
{
    struct pollfd look = {.fd = l->conn ? io_conn_fd(l->conn) : -1, .events = POLLIN};
    return poll(&look, 1, 0) > 0;
}

void backend_ask(struct backend *u, struct backend_call *call)
{
    while (!list_empty(&u->idle)) {
        struct backend_link *l = CONTAINER_OF(u->idle.prev, struct backend_link, in_idle);
        if (!call->repeatable && has_ended(l)) {
            hang_up(l);
            continue;
        }
        leave_idle(l);
        l->call = call;
        call->link = l;
        send_request(l);
        return;
    }
    dial(u, call);
}

void backend_consumed(struct backend_call *call, size_t n)
{
    struct backend_link *l = call->link;
    if (!l || !l->stream || n == 0)
        return;
    l->unconsumed -= n;
    http_stream_consumed(l->stream, n);
    await_bytes(l);
}

void backend_cancel(struct backend_call *call)
{
    struct backend_link *l = call->link;
    if (!l)
        return;
    (void)take_call(l);
    if (!l->dial) {
        hang_up(l);
        return;
    }
    io_dial_cancel(l->dial);
    link_free(l);
}
