/* serve - the network side of `cfssl serve`. It accepts connections, with TLS if a certificate is
 * configured, and passes each HTTP request to pki/cfssl/handlers.h. */
#include "core/base/mem.h"
#include "core/crypto/key_memory.h"
#include "daemon/life/daemon.h"
#include "net/http/browser.h"
#include "net/http/http.h"
#include "net/io/listener.h"
#include "net/tls/layer.h"
#include "pki/cfssl/commands.h"
#include "pki/cfssl/handlers.h"

#include <signal.h>
#include <stdlib.h>

#define LOOK_MS 1000u /* interval between checks of the TLS files and of open connections */

struct serve {
    struct http_handler handler;
    struct cfssl *c;
    struct handlers *handlers;
    struct daemon daemon;
    struct io_listener *listener;
    struct tls *tls;           /* NULL: plaintext */
    struct whitelist *clients; /* -mutual-tls-cn; NULL: any common name */
    struct timer reload_timer;
    struct http_budget budget;
    struct http_conns conns;
};

/* A client connection whose TLS handshake is in progress. */
struct client_conn {
    struct serve *serve;
    struct slice address;
};

struct call {
    struct http_stream *stream;
    struct buf method;
    struct buf path;
    struct buf body;
    size_t held;      /* bytes of `body` that are charged to the memory budget */
    unsigned refused; /* HTTP status with which the request is rejected, or 0 */
};

/* ---- Requests ---- */

static void *on_request(struct http_handler *h, struct http_stream *s, const struct http_request *r)
{
    struct call *call = mem_zalloc(sizeof(*call));
    call->stream = s;
    /* With -mutual-tls-ca, the client's certificate is what authorizes a request. */
    if (cfssl_flag(CONTAINER_OF(h, struct serve, handler)->c, "mutual-tls-ca") &&
        http_is_from_browser(r))
        call->refused = 403;
    buf_append_slice(&call->method, r->method);
    buf_append_slice(&call->path, r->path);
    return call;
}

/* Charge the body buffer's current size to the memory budget. The HTTP layer rejects new requests
 * while the budget is exceeded. */
static void count(struct serve *s, struct call *call)
{
    s->budget.used += call->body.cap;
    s->budget.used -= call->held;
    call->held = call->body.cap;
}

static void on_data(struct http_handler *h, void *ctx, struct slice piece)
{
    struct serve *s = CONTAINER_OF(h, struct serve, handler);
    struct call *call = ctx;
    if (!call->refused) {
        buf_append_slice(&call->body, piece);
        count(s, call);
        call->refused = call->body.n > HANDLERS_BODY_MAX ? 413
                        : s->budget.used > s->budget.max ? 503
                                                         : 0;
    }
    if (call->refused) {
        buf_fini(&call->body);
        count(s, call);
    }
    http_stream_consumed(call->stream, piece.n);
}

static void on_end(struct http_handler *h, void *ctx)
{
    static const struct http_header type = {SLICE_INIT("content-type"),
                                            SLICE_INIT("application/json")};
    struct serve *s = CONTAINER_OF(h, struct serve, handler);
    struct call *call = ctx;
    struct clock *clock = s->daemon.env->clock;
    struct slice peer = http_conn_peer(http_stream_conn(call->stream))->address;
    struct buf out = {0};
    unsigned status = call->refused;
    s->c->now_s = (int64_t)(clock->wall_ns(clock) / NS_PER_S);
    if (!status)
        status = handlers_respond(s->handlers, buf_slice(&call->method), buf_slice(&call->path),
                                  buf_slice(&call->body), s->c->now_s, &out);
    cfssl_log(s->c, CFSSL_INFO, "%.*s - \"%.*s %.*s\" %u", (int)peer.n, (const char *)peer.p,
              (int)call->method.n, (const char *)call->method.p, (int)call->path.n,
              (const char *)call->path.p, status);
    http_stream_headers(call->stream, status, &type, 1, (int64_t)out.n);
    http_stream_send(call->stream, buf_slice(&out));
    buf_fini(&out);
}

static void on_close(struct http_handler *h, void *ctx, enum rc why)
{
    struct call *call = ctx;
    (void)why;
    buf_fini(&call->method);
    buf_fini(&call->path);
    buf_fini(&call->body);
    count(CONTAINER_OF(h, struct serve, handler), call);
    free(call);
}

/* ---- Connections ---- */

static struct layer *new_http_layer(struct serve *s, struct slice address)
{
    return http_conn_new(&(struct http_options){.env = s->daemon.env,
                                                .handler = &s->handler,
                                                .budget = &s->budget,
                                                .conns = &s->conns,
                                                .peer = {.address = address, .tls = s->tls}});
}

static struct layer *on_ready(void *arg, const struct tls_peer *peer)
{
    struct client_conn g = *(struct client_conn *)arg;
    free(arg);
    AUTO(mem_free_at)
    char *name =
        mem_printf("%.*s", (int)peer->name.n, peer->name.n ? (const char *)peer->name.p : "");
    if (g.serve->clients &&
        (strlen(name) != peer->name.n || !whitelist_has(g.serve->clients, name))) {
        cfssl_log(g.serve->c, CFSSL_WARNING,
                  "Rejected client cert CN \"%s\" does not match regex %s", name,
                  flag_string(g.serve->c->flags, "mutual-tls-cn"));
        return NULL;
    }
    return new_http_layer(g.serve, g.address);
}

static void on_fail(void *arg, const struct tls_failure *f)
{
    struct client_conn *g = arg;
    cfssl_log(g->serve->c, CFSSL_WARNING, "%.*s - %s", (int)g->address.n,
              (const char *)g->address.p, f->why);
    free(g);
}

static void reload_if_changed(struct serve *s)
{
    struct err err = {0};
    if (!tls_is_stale(s->tls))
        return;
    if (tls_reload(s->tls, &err) != RC_OK)
        cfssl_log(s->c, CFSSL_WARNING, "%s; the previously loaded TLS files remain in use",
                  err.text);
    (void)tls_close_untrusted(s->tls);
}

/* Reload changed TLS files, and close connections whose certificate is no longer trusted. This
 * needs a timer, because files can change and certificates can expire while no new client
 * connects. */
static void on_reload_timer(struct timer *t)
{
    struct serve *s = CONTAINER_OF(t, struct serve, reload_timer);
    reload_if_changed(s);
    (void)tls_close_untrusted(s->tls);
    env_after(s->daemon.env, t, LOOK_MS * (uint64_t)NS_PER_MS);
}

static struct layer *on_accept(void *arg, struct io_conn *conn, struct slice address)
{
    struct serve *s = arg;
    (void)conn;
    if (!s->tls)
        return new_http_layer(s, address);
    reload_if_changed(s);
    struct client_conn *g = mem_alloc(sizeof(*g));
    *g = (struct client_conn){s, address};
    return tls_layer_new(&(struct tls_layer_options){
        .tls = s->tls, .arg = g, .on_ready = on_ready, .on_fail = on_fail, .env = s->daemon.env});
}

/* ---- The server ---- */

static void on_signal(void *arg, int signum)
{
    if (signum != SIGHUP) /* ignore SIGHUP: TLS files are reloaded automatically */
        daemon_stop(&((struct serve *)arg)->daemon);
}

static enum rc open_tls(struct serve *s)
{
    const char *cert = flag_string(s->c->flags, "tls-cert");
    const char *key = flag_string(s->c->flags, "tls-key");
    const char *ca = flag_string(s->c->flags, "mutual-tls-ca");
    const char *names = cfssl_flag(s->c, "mutual-tls-cn");
    const char *min = flag_string(s->c->flags, "min-tls-version");
    struct err err = {0};
    if (names && !*ca)
        return cfssl_fail(
            s->c, CFSSL_PLAIN,
            "-mutual-tls-cn requires -mutual-tls-ca; without it, clients are not verified");
    if (names && whitelist_new(names, &s->clients, &err) != RC_OK)
        return cfssl_fail(s->c, CFSSL_PLAIN, "malformed CN regex: %s", err.text);
    if (*min && (strlen(min) != 3 || strcmp(min, "1.0") < 0 || strcmp(min, "1.3") > 0))
        return cfssl_fail(s->c, CFSSL_PLAIN, "-min-tls-version \"%s\" is unknown: use 1.2 or 1.3",
                          min);
    if (!*cert && !*key && !*ca)
        return RC_OK;
    s->tls = tls_new(
        &(struct tls_options){.cert = cert,
                              .key = key,
                              .cacert = ca,
                              .clients.ask = *ca,
                              .min = strcmp(min, "1.3") == 0 ? TLS_VERSION_13 : TLS_VERSION_ANY,
                              .server = true,
                              .protocols = "h2,http/1.1"},
        &err);
    return s->tls ? RC_OK : cfssl_fail(s->c, CFSSL_PLAIN, "%s", err.text);
}

static enum rc start(void *arg, struct err *err)
{
    struct serve *s = arg;
    struct io_listener_options opt = {
        .limits = IO_LIMITS_DEFAULT, .arg = s, .on_accept = on_accept};
    const char *host = flag_string(s->c->flags, "address");
    uint64_t port = flag_uint(s->c->flags, "port");
    if (strlen(host) >= sizeof(opt.address.host) || port > UINT16_MAX)
        return err_set(err, RC_INVALID, "-address and -port do not form a valid listen address");
    memcpy(opt.address.host, host, strlen(host) + 1);
    opt.address.port = (uint16_t)port;
    enum rc rc = io_listener_bind(s->daemon.loop, &opt, &s->listener, err);
    if (rc == RC_OK)
        rc = io_listener_begin(s->listener, err);
    if (rc == RC_OK)
        rc = daemon_catch_signals(&s->daemon, err);
    if (rc != RC_OK)
        return rc;
    cfssl_log(s->c, CFSSL_INFO, "Now listening on %s%s:%u", s->tls ? "https://" : "", host,
              io_listener_port(s->listener));
    if (s->tls)
        on_reload_timer(&s->reload_timer);
    return RC_OK;
}

static enum rc stop(void *arg, enum rc rc)
{
    struct serve *s = arg;
    timer_stop(s->daemon.env->timers, &s->reload_timer);
    if (s->listener)
        io_listener_close(s->listener);
    http_conns_shutdown(&s->conns);
    io_loop_drain(s->daemon.loop, IO_DRAIN_MS);
    io_loop_close_conns(s->daemon.loop);
    return rc;
}

enum rc cfssl_serve(struct cfssl *c)
{
    static const struct http_handler_ops ops = {
        .on_request = on_request, .on_data = on_data, .on_end = on_end, .on_close = on_close};
    struct serve s = {.handler = {&ops},
                      .c = c,
                      .reload_timer.fire = on_reload_timer,
                      .budget = {.max = HANDLERS_BUFFERED_MAX}};
    const struct daemon_options opt = {
        .unmanaged = true, .arg = &s, .start = start, .stop = stop, .on_signal = on_signal};
    struct signer signer = {0};
    struct err err = {0};
    key_memory_guard(); /* for the CA's key */
    enum rc rc = cfssl_signer_open(c, &signer);
    if (rc == RC_OK && signer.remote.url)
        rc = cfssl_fail(
            c, CFSSL_PLAIN,
            "`cfssl serve` signs with its own CA and cannot use -remote: remove the flag");
    if (rc == RC_OK)
        rc = handlers_new(c, &signer, &s.handlers);
    if (rc == RC_OK)
        rc = open_tls(&s);
    if (rc == RC_OK && daemon_run(&s.daemon, &opt, &err) != RC_OK)
        rc = cfssl_fail(c, CFSSL_PLAIN, "%s", err.text);
    tls_destroy(s.tls);
    whitelist_free(s.clients);
    handlers_free(s.handlers);
    cfssl_signer_close(&signer);
    return rc;
}
