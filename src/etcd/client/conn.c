#include "etcd/client/conn.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "etcd/client/foreign.h"
#include "etcd/client/message.h"
#include "net/http/client.h"
#include "net/io/dial.h"
#include "net/tls/layer.h"

#include <stdio.h>
#include <stdlib.h>

#define PLAIN_HINT "if the server uses TLS, use https:// in the endpoint"

/* A connection has three stages: dialing, the TLS handshake, and HTTP/2. */
struct client_conn {
    struct http_handler handler;
    struct io_loop *loop;
    struct client_conn_options opt;
    char *text; /* the endpoint as it was given */
    char *host; /* name for certificate verification; NULL for a Unix socket */
    char *authority;
    bool secure;
    struct io_dial *dial;  /* set while dialing */
    struct layer *shaking; /* the TLS layer, until the handshake is complete */
    struct layer *http;
    enum rc state;
    struct err why;
    struct list calls;
    bool greeted;
    bool freed;   /* client_conn_free was called; open calls may still finish */
    bool closing; /* the last call has ended, and the layers are closing */
};

/* CALL_FOREIGN is a gRPC call whose response is not gRPC. CALL_PAGE is a plain HTTP GET. */
enum call_kind { CALL_GRPC, CALL_FOREIGN, CALL_PAGE };

struct client_call {
    struct list item;
    struct http_source source;  /* supplies the outgoing messages */
    struct http_stream *stream; /* NULL after the stream has closed */
    struct client_conn *conn;   /* NULL after the call has ended */
    struct buf out;
    size_t sent;
    bool finished; /* the client will send no more messages */
    struct buf in;
    size_t taken; /* bytes of `in` that were already read */
    size_t held;  /* received bytes for which the HTTP/2 window is not reopened yet */
    bool unprocessed;
    bool served;
    bool status_set;
    bool freed; /* client_call_free was called; free this when the stream closes */
    enum call_kind kind;
    void (*changed)(void *arg);
    void *changed_arg;
    unsigned http_status;
    struct buf content_type;
    size_t recv_max;
    unsigned turn;
    struct client_status status;
};

static void notify_owner(const struct client_conn *c)
{
    if (c->opt.changed && !c->closing)
        c->opt.changed(c->opt.arg);
}

static void conn_free(struct client_conn *c)
{
    free(c->text);
    free(c->host);
    free(c->authority);
    free(c);
}

/* Close the connection if client_conn_free was called and no calls are left. The struct is freed
 * once the connection has finished closing. */
static void close_if_unused(struct client_conn *c)
{
    if (!c->freed || c->closing || !list_empty(&c->calls))
        return;
    c->closing = true;
    if (c->dial)
        io_dial_cancel(c->dial);
    if (c->shaking)
        c->shaking->below->finish(c->shaking->below);
    else if (c->http)
        http_conn_shutdown(c->http);
    else
        conn_free(c);
}

/* Report a change in a call's state. `call` is NULL if the call has been freed. */
static void notify_call(struct client_conn *c, const struct client_call *call)
{
    if (call && call->changed && !call->freed)
        call->changed(call->changed_arg);
    notify_owner(c);
    close_if_unused(c);
}

static void call_over(struct client_call *call)
{
    if (call->kind == CALL_FOREIGN) {
        foreign_status(&call->status, call->http_status, buf_slice(&call->content_type),
                       buf_slice(&call->in));
        buf_clear(&call->in); /* the body is a web page, not gRPC messages */
    } else if (!call->status_set) {
        const struct layer *http = call->conn->http;
        const char *why = http ? http->below->why : NULL;
        client_status_set(&call->status, GRPC_UNAVAILABLE, "error reading from server: %s",
                          why ? why : "EOF");
    }
    call->status_set = true;
    call->conn = NULL;
    list_remove(&call->item);
}

static unsigned number(struct slice s)
{
    unsigned v = 0;
    for (size_t i = 0; i < s.n && i < 6 && s.p[i] >= '0' && s.p[i] <= '9'; i++)
        v = v * 10 + (unsigned)(s.p[i] - '0');
    return v;
}

static void take_header(struct client_call *call, struct slice name, struct slice value)
{
    if (slice_eq(name, SLICE_LIT("content-type"))) {
        buf_clear(&call->content_type);
        buf_append_slice(&call->content_type, value);
    } else if (slice_eq(name, SLICE_LIT("grpc-status"))) {
        bool is_number = value.n > 0 && value.p[0] >= '0' && value.p[0] <= '9';
        call->status.code = is_number ? (enum grpc_code)number(value) : GRPC_UNKNOWN;
        call->status_set = true;
    } else if (slice_eq(name, SLICE_LIT("grpc-message"))) {
        client_status_message(&call->status, value);
    } else if (slice_eq(name, SLICE_LIT("moat-explain"))) {
        client_status_explain(&call->status, value);
    }
}

static void on_trailers(struct http_handler *h, void *ctx, const struct http_header *t, size_t n)
{
    struct client_call *call = ctx;
    (void)h;
    for (size_t i = 0; i < n; i++)
        take_header(call, t[i].name, t[i].value);
    if (call->kind == CALL_PAGE)
        return;
    bool foreign =
        !call->status_set && !foreign_is_grpc(call->http_status, buf_slice(&call->content_type));
    call->kind = foreign ? CALL_FOREIGN : CALL_GRPC;
}

static void on_response(struct http_handler *h, void *ctx, const struct http_response *r)
{
    struct client_call *call = ctx;
    call->http_status = r->status;
    on_trailers(h, ctx, r->headers, r->header_count);
}

struct slice client_call_unread(const struct client_call *call)
{
    return slice_skip(buf_slice(&call->in), call->taken);
}

/* While the next message is incomplete, reopen the HTTP/2 flow-control window for the bytes
 * received so far. Otherwise a message larger than the window could never arrive. */
static void replenish_window(struct client_call *call)
{
    struct slice message;
    size_t announced;
    if (!call->conn || call->held == 0 || call->kind == CALL_PAGE ||
        message_first(client_call_unread(call), call->conn->opt.recv_max, &message, &announced) !=
            RC_AGAIN)
        return;
    size_t held = call->held;
    call->held = 0;
    http_stream_consumed(call->stream, held);
}

/* End the call and reset its HTTP/2 stream. */
static void abandon(struct client_call *call)
{
    call_over(call);
    if (call->stream)
        http_stream_reset(call->stream, HTTP_RESET_CANCEL);
}

/* Cancel the call because the client code asked for it. The `changed` callback is not called. */
static void cancel(struct client_call *call)
{
    struct client_conn *c = call->conn;
    if (!c)
        return;
    abandon(call);
    close_if_unused(c);
}

static struct client_conn *conn_of(struct http_handler *h)
{
    return CONTAINER_OF(h, struct client_conn, handler);
}

static void on_data(struct http_handler *h, void *ctx, struct slice piece)
{
    struct client_call *call = ctx;
    buf_append_slice(&call->in, piece);
    call->held += piece.n;
    if (call->kind == CALL_FOREIGN) /* not gRPC: the body's start is enough for the error */
        abandon(call);
    else
        replenish_window(call);
    notify_call(conn_of(h), call);
}

/* The server has ended the call. `reset` names the RST_STREAM error code, or is NULL if none. */
static void call_ended(struct client_call *call, const char *reset)
{
    if (call->kind != CALL_FOREIGN && !call->status_set) {
        if (reset)
            client_status_set(&call->status,
                              strcmp(reset, "REFUSED_STREAM") == 0 ? GRPC_UNAVAILABLE
                                                                   : GRPC_INTERNAL,
                              "stream terminated by RST_STREAM with error code: %s", reset);
        else
            client_status_set(&call->status, GRPC_INTERNAL,
                              "server closed the stream without sending trailers");
        call->status_set = true;
    }
    call_over(call);
}

static void on_end(struct http_handler *h, void *ctx)
{
    struct client_call *call = ctx;
    if (call->conn)
        call_ended(call, NULL);
    notify_call(conn_of(h), call);
}

static void call_free(struct client_call *call)
{
    secret_buf_fini(&call->out); /* may contain a password */
    secret_buf_fini(&call->in);  /* may contain a token */
    buf_fini(&call->content_type);
    client_status_fini(&call->status);
    free(call);
}

static void on_close(struct http_handler *h, void *ctx, enum rc why)
{
    struct client_call *call = ctx;
    call->unprocessed = http_stream_is_unprocessed(call->stream);
    if (call->conn && why == RC_CLOSED)
        call_over(call);
    else if (call->conn)
        call_ended(call, http_stream_reset_name(call->stream));
    call->stream = NULL;
    bool freed = call->freed;
    if (freed)
        call_free(call);
    notify_call(conn_of(h), freed ? NULL : call);
}

static enum http_pull pull(struct http_source *src, struct buf *out, size_t max)
{
    struct client_call *call = CONTAINER_OF(src, struct client_call, source);
    size_t left = call->out.n - call->sent;
    size_t n = left < max ? left : max;
    if (n > 0)
        buf_append(out, call->out.p + call->sent, n);
    call->sent += n;
    if (n < left)
        return HTTP_PULL_MORE;
    buf_clear(&call->out);
    call->sent = 0;
    return call->finished ? HTTP_PULL_END : HTTP_PULL_WAIT;
}

static void release(struct http_source *src)
{
    (void)src; /* nothing to free: `src` is a field of struct client_call */
}

/* ---- Connections ---- */

/* Record that the connection has failed or closed. If it was being closed after client_conn_free,
 * free it now. */
static void conn_fail(struct client_conn *c, enum rc rc, const char *who, const char *what)
{
    if (c->closing) {
        conn_free(c);
        return;
    }
    c->state = rc;
    err_set(&c->why, rc, "%s: %s", who, what);
    notify_owner(c);
}

/* Like conn_fail, with a hint about TLS. Use this if a TLS mismatch is the most likely cause. */
static void conn_fail_secure(struct client_conn *c, enum rc rc, const char *who, const char *what)
{
    const char *hint = c->secure ? "run `moat doctor tls` for details" : PLAIN_HINT;
    AUTO(mem_free_at) char *text = mem_printf("%s (%s)", what, hint);
    conn_fail(c, rc, who, text);
}

static void on_greeting(struct http_handler *h)
{
    struct client_conn *c = conn_of(h);
    c->greeted = true;
    notify_owner(c);
}

static void on_lost(struct http_handler *h, enum rc why, const char *text)
{
    struct client_conn *c = conn_of(h);
    enum rc rc = why == RC_PROTOCOL || why == RC_TIMEOUT ? why : RC_CLOSED;
    c->http = NULL;
    /* Add a TLS hint: with TLS 1.3, a client certificate is rejected only after the handshake. */
    if (!c->greeted && (c->secure || rc != RC_TIMEOUT))
        conn_fail_secure(c, rc, c->authority, text);
    else
        conn_fail(c, rc, c->authority, text);
}

static uint32_t ms_of(uint64_t ms)
{
    return ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}

static struct layer *http_new(struct client_conn *c, const struct http_peer *peer)
{
    static const struct http_client_ops client = {on_greeting, on_response, on_trailers, on_lost};
    static const struct http_handler_ops ops = {
        .on_data = on_data, .on_end = on_end, .on_close = on_close, .client = &client};
    c->handler.ops = &ops;
    c->state = RC_OK;
    c->http = http_client_new(
        &(struct http_options){
            .env = io_loop_env(c->loop),
            .handler = &c->handler,
            .limits = {.window = CLIENT_WINDOW,
                       .header_list = CLIENT_HEADER_LIST_MAX,
                       .keepalive_ms = ms_of(c->opt.keepalive_ms),
                       .keepalive_timeout_ms = ms_of(c->opt.keepalive_timeout_ms)},
            .peer = *peer},
        2, c->secure);
    return c->http;
}

static void on_insecure(void *arg, const struct tls_failure *failure)
{
    struct client_conn *c = arg;
    c->shaking = NULL;
    conn_fail_secure(c, RC_CLOSED, c->text, failure->why);
}

/* TLS must have negotiated HTTP/2; otherwise the peer is not a gRPC server. */
static struct layer *on_secured(void *arg, const struct tls_peer *peer)
{
    struct client_conn *c = arg;
    tls_layer_follow_ca(c->shaking, io_loop_env(c->loop));
    c->shaking = NULL;
    if (!c->closing && slice_eq(peer->protocol, SLICE_LIT("h2")))
        return http_new(c, &(struct http_peer){.name = peer->name});
    conn_fail(c, RC_CLOSED, c->text, "the server does not support HTTP/2 over TLS");
    return NULL;
}

static struct layer *on_connect(void *arg, struct io_conn *conn, struct slice peer)
{
    struct client_conn *c = arg;
    (void)conn;
    c->dial = NULL;
    if (!c->secure)
        return http_new(c, &(struct http_peer){.address = peer});
    if (c->opt.reload && (c->state = tls_reload(c->opt.tls, &c->why)) != RC_OK) {
        notify_owner(c);
        return NULL;
    }
    c->state = RC_AGAIN;
    c->shaking =
        tls_layer_new(&(struct tls_layer_options){c->opt.tls, c->host, c, on_secured, on_insecure});
    return c->shaking;
}

static void on_unreachable(void *arg, enum rc rc, const char *why)
{
    struct client_conn *c = arg;
    (void)rc;
    c->dial = NULL;
    conn_fail(c, RC_CLOSED, c->text, why);
}

struct client_conn *client_conn_new(struct io_loop *loop, const struct fetch_endpoint *to,
                                    const struct client_conn_options *opt)
{
    struct client_conn *c = mem_zalloc(sizeof(*c));
    c->loop = loop;
    c->opt = *opt;
    c->text = mem_strdup(to->text);
    c->host = to->host ? mem_strdup(to->host) : NULL;
    c->authority = fetch_endpoint_authority(to);
    c->secure = to->tls;
    c->state = RC_AGAIN;
    list_init(&c->calls);
    if (to->tls && !opt->tls) {
        c->state = err_set(&c->why, RC_INVALID, "%s: TLS is not configured", to->text);
        return c;
    }
    c->dial = io_dial(loop, &(struct io_dial_options){.path = to->path,
                                                      .host = to->host,
                                                      .port = to->port,
                                                      .direct = opt->direct,
                                                      .arg = c,
                                                      .on_connect = on_connect,
                                                      .on_fail = on_unreachable});
    return c;
}

void client_conn_free(struct client_conn *c)
{
    if (!c)
        return;
    c->freed = true;
    close_if_unused(c);
}

const char *client_conn_missing(const struct client_conn *c)
{
    const char *delay = c->dial ? io_dial_delay(c->dial) : NULL;
    return delay ? delay : "no answer";
}

enum rc client_conn_state(const struct client_conn *c, struct err *err)
{
    if (c->http && !http_client_accepts_request(c->http))
        return err_set(err, RC_CLOSED, "%s: the server is closing the connection", c->authority);
    if (c->state != RC_OK && c->state != RC_AGAIN)
        err_set(err, c->state, "%s", c->why.text);
    return c->state == RC_OK && !c->greeted ? RC_AGAIN : c->state;
}

size_t client_conn_calls_max(const struct client_conn *c)
{
    return c->http ? http_client_streams_max(c->http) : 0;
}

/* ---- Making calls ---- */

static struct client_call *begin(struct client_conn *c, bool page, const char *path,
                                 const struct client_header *headers, size_t headers_n)
{
    static const struct http_source_ops ops = {pull, release};
    must(headers_n <= CLIENT_HEADERS_MAX);
    struct client_call *call = mem_zalloc(sizeof(*call));
    list_init(&call->item);
    call->source.ops = &ops;
    call->recv_max = c->opt.recv_max;
    call->turn = c->opt.turn;
    call->kind = page ? CALL_PAGE : CALL_GRPC;
    if (!c->http) {
        client_status_set(&call->status, GRPC_UNAVAILABLE, "%s", c->why.text);
        call->status_set = call->unprocessed = true;
        return call;
    }
    struct http_header all[3 + CLIENT_HEADERS_MAX] = {
        {SLICE_LIT("content-type"), SLICE_LIT("application/grpc")},
        {SLICE_LIT("user-agent"), SLICE_LIT("moat/" MOAT_VERSION)},
        {SLICE_LIT("te"), SLICE_LIT("trailers")},
    };
    for (size_t i = 0; i < headers_n; i++)
        all[3 + i] = (struct http_header){slice_str(headers[i].name), headers[i].value};
    const struct http_request r = {.method = slice_str(page ? "GET" : "POST"),
                                   .path = slice_str(path),
                                   .authority = slice_str(c->authority),
                                   .headers = all,
                                   .header_count = page ? 0 : 3 + headers_n};
    call->conn = c;
    list_add_tail(&c->calls, &call->item);
    call->stream = http_client_request(c->http, &r, page ? NULL : &call->source, call);
    return call;
}

struct client_call *client_call_new(struct client_conn *c, const char *path,
                                    const struct client_header *headers, size_t headers_n)
{
    return begin(c, false, path, headers, headers_n);
}

struct client_call *client_call_get(struct client_conn *c, const char *path)
{
    return begin(c, true, path, NULL, 0);
}

void client_call_notify(struct client_call *call, void (*changed)(void *arg), void *arg)
{
    call->changed = changed;
    call->changed_arg = arg;
}

void client_call_send(struct client_call *call, struct slice message)
{
    if (!call->conn)
        return;
    secret_buf_reserve(&call->out, MESSAGE_HEAD + message.n);
    message_frame(message, &call->out);
    http_stream_resume(call->stream);
}

void client_call_finish(struct client_call *call)
{
    call->finished = true;
    if (call->conn)
        http_stream_resume(call->stream);
}

static void take(struct client_call *call, size_t n)
{
    call->taken += n;
    if (call->taken == call->in.n || call->taken > CLIENT_WINDOW) {
        buf_consume(&call->in, call->taken);
        call->taken = 0;
    }
    replenish_window(call);
}

void client_call_abort(struct client_call *call, enum grpc_code code, const char *why)
{
    buf_clear(&call->in);
    call->taken = 0;
    client_status_set(&call->status, code, "%s", why);
    call->status_set = true;
    cancel(call);
}

enum rc client_call_next(struct client_call *call, struct buf *out)
{
    struct slice message = {0};
    size_t announced = 0;
    enum rc rc = message_first(client_call_unread(call), call->recv_max, &message, &announced);
    if (rc == RC_OK) {
        buf_clear(out);
        buf_append_slice(out, message);
        call->served = true;
        take(call, MESSAGE_HEAD + message.n);
        return RC_OK;
    }
    if (rc == RC_LIMIT) {
        char why[128];
        snprintf(why, sizeof(why), "grpc: received message larger than max (%zu vs. %zu)",
                 announced, call->recv_max);
        client_call_abort(call, GRPC_RESOURCE_EXHAUSTED, why);
    } else if (rc == RC_UNSUPPORTED) {
        client_call_abort(call, GRPC_INTERNAL,
                          "grpc: compressed flag set with identity or empty encoding");
    }
    return call->conn ? RC_AGAIN : RC_END;
}

bool client_call_is_over(const struct client_call *call)
{
    return call->conn == NULL;
}

bool client_call_is_served(const struct client_call *call)
{
    return call->served;
}

unsigned client_call_turn(const struct client_call *call)
{
    return call->turn;
}

bool client_call_is_unprocessed(const struct client_call *call)
{
    return call->unprocessed;
}

const struct client_status *client_call_status(const struct client_call *call)
{
    return &call->status;
}

void client_call_free(struct client_call *call)
{
    if (!call)
        return;
    cancel(call);
    call->freed = true;
    if (!call->stream)
        call_free(call);
}
