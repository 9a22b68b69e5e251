#include "net/fetch/pool.h"

#include "core/base/mem.h"
#include "net/fetch/endpoint.h"
#include "net/io/dial.h"
#include "net/tls/layer.h"

#include <poll.h>
#include <stdlib.h>

struct fetch_pool {
    struct fetch_pool_options opt;
    struct fetch_endpoint at;
    char *authority;
    struct list idle; /* the latest last */
    size_t idle_count;
    size_t owners; /* its links, and whoever made it */
    bool released;
};

/* A connection. It is freed when the layers below say that it has failed, or is gone. */
struct fetch_pool_conn {
    struct http_handler handler;
    struct http_source source; /* of the request's body, … */
    struct slice rest;         /* … of which this is not sent yet */
    struct fetch_pool *up;
    struct fetch_pool_call *call; /* NULL: it is idle, or ends */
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

static void dial(struct fetch_pool *u, struct fetch_pool_call *call);

static void unref(struct fetch_pool *u)
{
    if (--u->owners > 0)
        return;
    fetch_endpoint_fini(&u->at);
    free(u->authority);
    free(u);
}

static struct fetch_pool_conn *link_of(struct http_handler *h)
{
    return CONTAINER_OF(h, struct fetch_pool_conn, handler);
}

/* 0: stop. */
static void set_timer(struct fetch_pool_conn *l, uint32_t ms)
{
    struct env *env = io_loop_env(l->up->opt.loop);
    if (ms > 0)
        env_after(env, &l->timer, (uint64_t)ms * NS_PER_MS);
    else
        timer_stop(env->timers, &l->timer);
}

/* ---- Ends ---- */

static void leave_idle(struct fetch_pool_conn *l)
{
    l->up->idle_count -= !list_empty(&l->in_idle);
    list_remove(&l->in_idle);
}

static void link_free(struct fetch_pool_conn *l)
{
    set_timer(l, 0);
    leave_idle(l);
    unref(l->up);
    free(l);
}

static struct fetch_pool_call *take_call(struct fetch_pool_conn *l)
{
    struct fetch_pool_call *call = l->call;
    l->call = NULL;
    if (call)
        call->link = NULL;
    return call;
}

static void hang_up(struct fetch_pool_conn *l)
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

static void report(struct fetch_pool_conn *l, bool blamed, const char *why)
{
    struct fetch_pool_call *call = take_call(l);
    if (call)
        call->ops->on_over(
            call, &(struct fetch_pool_result){l->sent ? FETCH_POOL_LOST : FETCH_POOL_UNSENT, l->up,
                                              blamed, why});
}

static void on_timer(struct timer *t)
{
    struct fetch_pool_conn *l = CONTAINER_OF(t, struct fetch_pool_conn, timer);
    l->sent = l->stream && !http_stream_is_unseen(l->stream);
    hang_up(l);
    report(l, !l->answered,
           l->http ? "no data received within --proxy-read-timeout" : "TLS handshake timeout");
}

static void on_lost(struct http_handler *h, enum rc why, const char *text)
{
    struct fetch_pool_conn *l = link_of(h);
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
    struct fetch_pool_conn *l = link_of(h);
    struct fetch_pool *u = l->up;
    (void)ctx;
    l->sent = !http_stream_is_unseen(l->stream);
    l->stream = NULL;
    if (why != RC_OK || !l->call)
        return; /* on_lost follows */
    struct fetch_pool_call *call = take_call(l);
    if (http_client_takes_request(l->http) && !u->released && u->idle_count < FETCH_POOL_IDLE_MAX) {
        list_add_tail(&u->idle, &l->in_idle);
        u->idle_count++;
        l->reused = true;
        set_timer(l, FETCH_POOL_IDLE_MS);
    } else {
        hang_up(l);
    }
    call->ops->on_over(call, &(struct fetch_pool_result){.outcome = FETCH_POOL_DONE, .of = u});
}

/* ---- A request and its answer ---- */

/* A client that does not read is not the member's fault. */
static void await_bytes(struct fetch_pool_conn *l)
{
    set_timer(l, l->unconsumed == 0 ? l->up->opt.read_ms : 0);
}

static void on_response(struct http_handler *h, void *ctx, const struct http_response *r)
{
    struct fetch_pool_conn *l = link_of(h);
    (void)ctx;
    l->answered = true;
    await_bytes(l);
    l->call->ops->on_response(l->call, r);
}

static void on_data(struct http_handler *h, void *ctx, struct slice piece)
{
    struct fetch_pool_conn *l = link_of(h);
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
    struct fetch_pool_conn *l = CONTAINER_OF(source, struct fetch_pool_conn, source);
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

static void send_request(struct fetch_pool_conn *l)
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

static struct layer *begin_http(struct fetch_pool_conn *l)
{
    const struct http_options opt = {.env = io_loop_env(l->up->opt.loop), .handler = &l->handler};
    l->http = http_client_new(&opt, 1, l->up->at.tls);
    send_request(l);
    return l->http;
}

static struct layer *on_secured(void *arg, const struct tls_peer *peer)
{
    struct fetch_pool_conn *l = arg;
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

static void refresh_tls(const struct fetch_pool_options *opt)
{
    struct err why = {0};
    if (tls_is_stale(opt->tls) && tls_reload(opt->tls, &why) != RC_OK)
        log_warn(io_loop_env(opt->loop)->log, "tls.reload_failed", "endpoint", STR("members"),
                 "why", STR(why.text), "effect",
                 STR("the previously loaded TLS files remain in use"));
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    struct fetch_pool_conn *l = arg;
    (void)peer;
    l->dial = NULL;
    l->conn = c;
    if (!l->up->at.tls)
        return begin_http(l);
    refresh_tls(&l->up->opt);
    set_timer(l, FETCH_POOL_HANDSHAKE_MS);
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

static void dial(struct fetch_pool *u, struct fetch_pool_call *call)
{
    static const struct http_client_ops client = {.on_response = on_response, .on_lost = on_lost};
    static const struct http_handler_ops ops = {
        .on_data = on_data, .on_end = on_end, .on_close = on_close, .client = &client};
    static const struct http_source_ops body = {.pull = pull_body, .release = release_body};
    struct fetch_pool_conn *l = mem_alloc(sizeof(*l));
    *l = (struct fetch_pool_conn){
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

struct fetch_pool *fetch_pool_new(const struct fetch_pool_options *opt, const char *url)
{
    struct fetch_pool *u = mem_alloc(sizeof(*u));
    *u = (struct fetch_pool){.opt = *opt, .owners = 1};
    list_init(&u->idle);
    fetch_endpoint_parse(slice_str(url), &u->at);
    if (u->at.host)
        u->authority =
            mem_printf(strchr(u->at.host, ':') ? "[%s]:%s" : "%s:%s", u->at.host, u->at.port);
    else
        u->authority = mem_strdup("localhost");
    return u;
}

void fetch_pool_release(struct fetch_pool *u)
{
    if (!u)
        return;
    u->released = true;
    list_each (item, &u->idle)
        hang_up(CONTAINER_OF(item, struct fetch_pool_conn, in_idle));
    unref(u);
}

const char *fetch_pool_url(const struct fetch_pool *u)
{
    return u->at.text;
}

bool fetch_pool_is_tls(const struct fetch_pool *u)
{
    return u->at.tls;
}

/* The member's end may have arrived while the loop was busy. A request that cannot be repeated is
 * worth a look. */
static bool has_ended(const struct fetch_pool_conn *l)
{
    struct pollfd look = {.fd = l->conn ? io_conn_fd(l->conn) : -1, .events = POLLIN};
    return poll(&look, 1, 0) > 0;
}

void fetch_pool_send(struct fetch_pool *u, struct fetch_pool_call *call)
{
    while (!list_empty(&u->idle)) {
        struct fetch_pool_conn *l = CONTAINER_OF(u->idle.prev, struct fetch_pool_conn, in_idle);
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

void fetch_pool_consumed(struct fetch_pool_call *call, size_t n)
{
    struct fetch_pool_conn *l = call->link;
    if (!l || !l->stream || n == 0)
        return;
    l->unconsumed -= n;
    http_stream_consumed(l->stream, n);
    await_bytes(l);
}

void fetch_pool_cancel(struct fetch_pool_call *call)
{
    struct fetch_pool_conn *l = call->link;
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
