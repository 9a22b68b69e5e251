#include "net/fetch/pool.h"

#include "core/base/mem.h"
#include "net/io/dial.h"
#include "net/stream/proxy_connect.h"
#include "net/tls/layer.h"

#include <poll.h>
#include <stdlib.h>

struct fetch_pool {
    struct fetch_pool_options opt;
    struct fetch_endpoint at;
    char *authority;
    char *server_name; /* NULL means the endpoint's host */
    struct list idle;  /* the most recently used connection is last */
    size_t idle_count;
    size_t owners; /* reference count: one per connection, plus one until fetch_pool_release */
    bool released;
};

/* A connection. It is freed when the layers below report that it has failed or closed. */
struct fetch_pool_conn {
    struct http_handler handler;
    struct http_source source; /* supplies the request body */
    struct slice rest;         /* the unsent part of the request body */
    struct fetch_pool *pool;
    struct fetch_pool_call *call; /* NULL while the connection is idle or closing */
    struct list in_idle;
    struct io_dial *dial;
    struct io_conn *socket; /* NULL until connected, or if the connection is tunneled */
    struct layer *handshake;
    struct layer *http;
    struct http_stream *stream;
    struct timer timer; /* timeout for the TLS handshake, for a read, or for an idle connection */
    size_t unconsumed;
    bool reused;
    bool sent;
    bool answered;
};

static void dial(struct fetch_pool *pool, struct fetch_pool_call *call);

static bool forwards(const struct fetch_pool *pool)
{
    return pool->opt.mode == FETCH_POOL_FORWARD;
}

static void unref(struct fetch_pool *pool)
{
    if (--pool->owners > 0)
        return;
    fetch_endpoint_fini(&pool->at);
    free(pool->authority);
    free(pool->server_name);
    free(pool);
}

static struct fetch_pool_conn *conn_of(struct http_handler *h)
{
    return CONTAINER_OF(h, struct fetch_pool_conn, handler);
}

/* ms == 0 stops the timer. */
static void set_timer(struct fetch_pool_conn *conn, uint32_t ms)
{
    struct env *env = io_loop_env(conn->pool->opt.loop);
    if (ms > 0)
        env_after(env, &conn->timer, (uint64_t)ms * NS_PER_MS);
    else
        timer_stop(env->timers, &conn->timer);
}

/* ---- Closing and failures ---- */

static void leave_idle(struct fetch_pool_conn *conn)
{
    conn->pool->idle_count -= !list_empty(&conn->in_idle);
    list_remove(&conn->in_idle);
}

static void conn_free(struct fetch_pool_conn *conn)
{
    set_timer(conn, 0);
    leave_idle(conn);
    unref(conn->pool);
    free(conn);
}

static struct fetch_pool_call *take_call(struct fetch_pool_conn *conn)
{
    struct fetch_pool_call *call = conn->call;
    conn->call = NULL;
    if (call)
        call->conn = NULL;
    return call;
}

static void conn_close(struct fetch_pool_conn *conn)
{
    set_timer(conn, 0);
    leave_idle(conn);
    if (conn->stream)
        http_stream_reset(conn->stream, HTTP_RESET_CANCEL);
    if (conn->stream && conn->socket &&
        forwards(conn->pool)) /* abort, because the server may have stopped reading */
        io_conn_abort(conn->socket);
    else if (conn->http)
        http_conn_shutdown(conn->http);
    else
        conn->handshake->below->finish(conn->handshake->below);
}

static void report_failure(struct fetch_pool_conn *conn, struct fetch_pool_result result)
{
    struct fetch_pool_call *call = take_call(conn);
    result.outcome = conn->sent ? FETCH_POOL_LOST : FETCH_POOL_UNSENT;
    result.of = conn->pool;
    result.step = conn->http        ? FETCH_POOL_HTTP
                  : conn->handshake ? FETCH_POOL_HANDSHAKE
                                    : FETCH_POOL_DIAL;
    if (call)
        call->ops->on_over(call, &result);
}

static void on_timer(struct timer *t)
{
    struct fetch_pool_conn *conn = CONTAINER_OF(t, struct fetch_pool_conn, timer);
    const char *why =
        conn->http ? "no data received within --proxy-read-timeout" : "TLS handshake timeout";
    conn->sent = conn->stream && !http_stream_is_unprocessed(conn->stream);
    conn_close(conn);
    report_failure(conn, (struct fetch_pool_result){
                             .server_failed = !conn->answered, .rc = RC_TIMEOUT, .why = why});
}

static void on_lost(struct http_handler *h, enum rc why, const char *text)
{
    struct fetch_pool_conn *conn = conn_of(h);
    bool stalled = why == RC_TIMEOUT;
    bool stale = conn->reused && !conn->answered && !stalled;
    if (forwards(conn->pool) && stalled)
        text = "no data could be sent within --proxy-write-timeout";
    if (forwards(conn->pool) && conn->call && stale && (!conn->sent || conn->call->repeatable))
        dial(conn->pool, take_call(conn));
    report_failure(conn, (struct fetch_pool_result){
                             .server_failed = !conn->answered && !stale,
                             .rc = why,
                             .why = text,
                             .tls_error = conn->http->below ? conn->http->below->why : NULL});
    conn_free(conn);
}

static void on_close(struct http_handler *h, void *ctx, enum rc why)
{
    struct fetch_pool_conn *conn = conn_of(h);
    struct fetch_pool *pool = conn->pool;
    (void)ctx;
    conn->sent = !http_stream_is_unprocessed(conn->stream);
    conn->stream = NULL;
    if (why != RC_OK || !conn->call)
        return; /* the connection is closing, and on_lost will be called next */
    struct fetch_pool_call *call = take_call(conn);
    if (http_client_accepts_request(conn->http) && !pool->released &&
        pool->idle_count < FETCH_POOL_IDLE_MAX) {
        list_add_tail(&pool->idle, &conn->in_idle);
        pool->idle_count++;
        conn->reused = true;
        set_timer(conn, forwards(pool) ? FETCH_POOL_IDLE_MS : 0);
    } else {
        conn_close(conn);
    }
    call->ops->on_over(call, &(struct fetch_pool_result){.outcome = FETCH_POOL_DONE, .of = pool});
}

/* ---- A request and its response ---- */

/* Restart the read timeout, or stop it if the caller has not yet consumed all received data. */
static void await_bytes(struct fetch_pool_conn *conn)
{
    set_timer(conn, conn->unconsumed == 0 ? conn->pool->opt.read_ms : 0);
}

static void on_response(struct http_handler *h, void *ctx, const struct http_response *r)
{
    struct fetch_pool_conn *conn = conn_of(h);
    (void)ctx;
    conn->answered = true;
    await_bytes(conn);
    conn->call->ops->on_response(conn->call, r);
}

static void on_data(struct http_handler *h, void *ctx, struct slice piece)
{
    struct fetch_pool_conn *conn = conn_of(h);
    (void)ctx;
    conn->unconsumed += piece.n;
    await_bytes(conn);
    conn->call->ops->on_data(conn->call, piece);
}

static void on_end(struct http_handler *h, void *ctx)
{
    (void)h;
    (void)ctx; /* nothing to do: on_close is called right after this */
}

static enum http_pull pull_body(struct http_source *source, struct buf *out, size_t max)
{
    struct fetch_pool_conn *conn = CONTAINER_OF(source, struct fetch_pool_conn, source);
    size_t n = conn->rest.n < max ? conn->rest.n : max;
    buf_append(out, conn->rest.p, n);
    conn->rest = slice_skip(conn->rest, n);
    await_bytes(conn);
    return conn->rest.n > 0 ? HTTP_PULL_MORE : HTTP_PULL_END;
}

static void release_body(struct http_source *source)
{
    (void)source; /* nothing to free: `source` is a field of struct fetch_pool_conn */
}

static void send_request(struct fetch_pool_conn *conn)
{
    struct http_request r = conn->call->request;
    if (r.authority.n == 0)
        r.authority = slice_str(conn->pool->authority);
    conn->rest = conn->call->body;
    conn->unconsumed = 0;
    conn->sent = conn->answered = false;
    conn->stream =
        http_client_request(conn->http, &r, conn->rest.n > 0 ? &conn->source : NULL, NULL);
    await_bytes(conn);
    if (conn->call->ops->on_sent)
        conn->call->ops->on_sent(conn->call);
}

/* ---- A new connection ---- */

static struct layer *begin_http(struct fetch_pool_conn *conn)
{
    const struct http_options opt = {.env = io_loop_env(conn->pool->opt.loop),
                                     .handler = &conn->handler};
    conn->http = http_client_new(&opt, 1, conn->pool->at.tls);
    send_request(conn);
    return conn->http;
}

static struct layer *on_secured(void *arg, const struct tls_peer *peer)
{
    struct fetch_pool_conn *conn = arg;
    (void)peer;
    tls_layer_follow_ca(conn->handshake, io_loop_env(conn->pool->opt.loop));
    if (conn->call)
        return begin_http(conn);
    conn_free(conn);
    return NULL;
}

static void on_connect_failed(void *arg, enum rc rc, const char *why)
{
    struct fetch_pool_conn *conn = arg;
    if (forwards(conn->pool) && rc == RC_TIMEOUT)
        why = "could not connect within --proxy-dial-timeout";
    report_failure(
        conn, (struct fetch_pool_result){.server_failed = rc != RC_NO_FDS, .rc = rc, .why = why});
    conn_free(conn);
}

static void on_tls_failed(void *arg, const struct tls_failure *failure)
{
    on_connect_failed(arg, RC_CLOSED, failure->why);
}

static void refresh_tls(const struct fetch_pool_options *opt)
{
    struct err why = {0};
    if (tls_is_stale(opt->tls) && tls_reload(opt->tls, &why) != RC_OK)
        log_warn(io_loop_env(opt->loop)->log, "tls.reload_failed", "endpoint", STR("members"),
                 "why", STR(why.text), "effect",
                 STR("the previously loaded TLS files remain in use"));
}

static struct layer *begin_tls(void *arg)
{
    struct fetch_pool_conn *conn = arg;
    const struct fetch_pool *pool = conn->pool;
    if (forwards(pool)) {
        refresh_tls(&pool->opt);
        set_timer(conn, FETCH_POOL_HANDSHAKE_MS);
    }
    conn->handshake = tls_layer_new(
        &(struct tls_layer_options){.tls = pool->opt.tls,
                                    .host = pool->server_name ? pool->server_name : pool->at.host,
                                    .arg = conn,
                                    .on_ready = on_secured,
                                    .on_fail = on_tls_failed});
    return conn->handshake;
}

static struct layer *on_connect(void *arg, struct io_conn *socket, struct slice peer)
{
    struct fetch_pool_conn *conn = arg;
    const struct fetch_pool *pool = conn->pool;
    (void)peer;
    conn->dial = NULL;
    conn->socket = socket;
    if (!pool->at.tls)
        return begin_http(conn);
    if (!conn->call->proxy)
        return begin_tls(conn);
    AUTO(mem_free_at)
    char *authority = mem_printf("%s%s", pool->authority, *pool->at.port ? "" : "443");
    conn->handshake = proxy_connect_new_https(
        authority, conn->call->proxy_authorization,
        (struct proxy_connect_callbacks){conn, begin_tls, on_connect_failed});
    return conn->handshake;
}

static void dial(struct fetch_pool *pool, struct fetch_pool_call *call)
{
    static const struct http_client_ops client = {.on_response = on_response, .on_lost = on_lost};
    static const struct http_handler_ops ops = {
        .on_data = on_data, .on_end = on_end, .on_close = on_close, .client = &client};
    static const struct http_source_ops body = {.pull = pull_body, .release = release_body};
    struct fetch_pool_conn *conn = mem_alloc(sizeof(*conn));
    *conn = (struct fetch_pool_conn){.handler.ops = &ops,
                                     .source.ops = &body,
                                     .pool = pool,
                                     .call = call,
                                     .timer.fire = on_timer};
    list_init(&conn->in_idle);
    pool->owners++;
    call->conn = conn;
    const struct fetch_endpoint *to = call->proxy ? call->proxy : &pool->at;
    const char *port = to->port;
    if (!forwards(pool) && port && !*port)
        port = to->tls ? "443" : "80";
    uint32_t stall_ms = pool->opt.write_ms ? pool->opt.write_ms : IO_STALL_NEVER;
    conn->dial = io_dial(pool->opt.loop, &(struct io_dial_options){.path = to->path,
                                                                   .host = to->host,
                                                                   .port = port,
                                                                   .timeout_ms = pool->opt.dial_ms,
                                                                   .stall_ms = stall_ms,
                                                                   .keepalive = true,
                                                                   .arg = conn,
                                                                   .on_connect = on_connect,
                                                                   .on_fail = on_connect_failed});
}

/* ---- Public functions ---- */

struct fetch_pool *fetch_pool_new(const struct fetch_pool_options *opt, const char *url)
{
    AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
    fetch_endpoint_parse(slice_str(url), &at);
    return fetch_pool_new_at(opt, &at);
}

struct fetch_pool *fetch_pool_new_at(const struct fetch_pool_options *opt,
                                     const struct fetch_endpoint *at)
{
    struct fetch_pool *pool = mem_alloc(sizeof(*pool));
    *pool =
        (struct fetch_pool){.opt = *opt,
                            .at = fetch_endpoint_copy(at),
                            .authority = fetch_endpoint_authority(at),
                            .server_name = opt->server_name ? mem_strdup(opt->server_name) : NULL,
                            .owners = 1};
    list_init(&pool->idle);
    return pool;
}

void fetch_pool_release(struct fetch_pool *pool)
{
    if (!pool)
        return;
    pool->released = true;
    list_each (item, &pool->idle)
        conn_close(CONTAINER_OF(item, struct fetch_pool_conn, in_idle));
    unref(pool);
}

const char *fetch_pool_url(const struct fetch_pool *pool)
{
    return pool->at.text;
}

bool fetch_pool_is_tls(const struct fetch_pool *pool)
{
    return pool->at.tls;
}

bool fetch_pool_is_busy(const struct fetch_pool *pool)
{
    return pool->owners > pool->idle_count + 1;
}

bool fetch_pool_has_idle(const struct fetch_pool *pool)
{
    return !list_empty(&pool->idle) &&
           http_client_accepts_request(
               CONTAINER_OF(pool->idle.prev, struct fetch_pool_conn, in_idle)->http);
}

/* Return true if the server seems to have closed this idle connection, and the event loop has not
 * noticed yet. The check costs a system call, so it is made only before a request that cannot be
 * retried. */
static bool has_ended(const struct fetch_pool_conn *conn)
{
    struct pollfd fd = {.fd = conn->socket ? io_conn_fd(conn->socket) : -1, .events = POLLIN};
    return poll(&fd, 1, 0) > 0;
}

void fetch_pool_send(struct fetch_pool *pool, struct fetch_pool_call *call)
{
    while (!list_empty(&pool->idle)) {
        struct fetch_pool_conn *conn =
            CONTAINER_OF(pool->idle.prev, struct fetch_pool_conn, in_idle);
        if (forwards(pool) && !call->repeatable && has_ended(conn)) {
            conn_close(conn);
            continue;
        }
        leave_idle(conn);
        conn->call = call;
        call->conn = conn;
        send_request(conn);
        return;
    }
    dial(pool, call);
}

void fetch_pool_consumed(struct fetch_pool_call *call, size_t n)
{
    struct fetch_pool_conn *conn = call->conn;
    if (!conn || !conn->stream || n == 0)
        return;
    conn->unconsumed -= n;
    http_stream_consumed(conn->stream, n);
    await_bytes(conn);
}

void fetch_pool_cancel(struct fetch_pool_call *call)
{
    struct fetch_pool_conn *conn = call->conn;
    if (!conn)
        return;
    (void)take_call(conn);
    if (!conn->dial) {
        conn_close(conn);
        return;
    }
    io_dial_cancel(conn->dial);
    conn_free(conn);
}

void fetch_pool_time_out(struct fetch_pool_call *call, const char *why)
{
    const struct fetch_pool_conn *conn = call->conn;
    bool sent = conn->stream ? !http_stream_is_unprocessed(conn->stream) : conn->sent;
    const struct fetch_pool_result result = {.outcome = sent ? FETCH_POOL_LOST : FETCH_POOL_UNSENT,
                                             .of = conn->pool,
                                             .rc = RC_TIMEOUT,
                                             .why = why};
    fetch_pool_cancel(call);
    call->ops->on_over(call, &result);
}
