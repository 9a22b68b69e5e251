#include "proxy/tcp/gateway.h"

#include "core/base/mem.h"
#include "core/env/liveness.h"
#include "core/env/log_limit.h"
#include "core/os/random.h"
#include "net/io/dial.h"
#include "net/io/listener.h"
#include "net/io/splice_kernel.h"
#include "net/stream/splice.h"
#include "net/tls/layer.h"
#include "proxy/tcp/check.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { CLIENT, SERVER }; /* the two sides of a forwarded connection */

struct remote {
    struct tcp_gateway *gateway;
    const struct tcp_gateway_endpoint *at;
    uint64_t bit;
    char port[8];
    char address[IO_HOST_MAX + 16];
    struct timer timer;    /* delay before the next retry, or timeout of the TLS handshake */
    bool asked;            /* the gateway's own test connection is in progress */
    struct io_conn *conn;  /* the test connection, during its TLS handshake */
    struct err distrusted; /* why the endpoint failed TLS verification, if it did */
    char probe[64];        /* HTTP request with a random token, for loop detection */
    uint32_t unanswered;   /* connections made since the endpoint last responded */
    uint64_t probe_ns;     /* earliest time for the next loop probe */
    struct list conns;     /* the open client connections to this endpoint */
    struct liveness liveness;
    struct tcp_check half_close;
    struct tcp_check check; /* check by HTTP request, used if `half_close` gets no answer */
    bool awaited;           /* a client has sent data since the last answered health check */
    bool silent;            /* deactivated for not responding; must answer a health check */
};

struct tcp_gateway {
    struct tcp_gateway_options opt;
    struct env *env;
    struct io_listener *listener;
    struct io_pipe pipe;
    struct balance balance;
    struct remote remotes[BALANCE_MAX];
    uint64_t proven; /* bit set of the endpoints that passed TLS verification or need none */
    uint64_t active;
    uint64_t probed;  /* bit set: endpoints that have not responded since their loop probe */
    uint64_t looping; /* bit set: endpoints that lead back to this gateway and get no clients */
    struct log_window dropped;
    bool closing;
};

/* A protocol layer that observes one side of a forwarded connection, without changing the data. It
 * passes the first bytes that it receives to the callback `first`. */
struct tap {
    struct layer layer;
    struct layer *end;
    struct gateway_conn *conn;
    void (*first)(struct gateway_conn *p, struct slice bytes); /* NULL after it was called */
};

struct gateway_conn {
    struct tcp_gateway *gateway;
    struct tap taps[2];
    struct splice *splice;
    struct io_conn *client; /* valid while the client's side of the connection is open */
    struct remote *remote;  /* the endpoint that is in use or being tried */
    uint64_t tried;
    struct io_conn *server; /* valid while this struct is in the list remote->conns */
    struct list in_remote;
};

/* ---- Sockets ---- */

/* Return true if the address belongs to this machine, which is tested by binding a socket to it. */
static bool is_local(const struct io_sockaddr *at)
{
    struct io_sockaddr any_port = *at;
    int fd = socket(at->any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    io_sockaddr_set_port(&any_port, 0);
    bool bound = fd >= 0 && bind(fd, &any_port.any, any_port.len) == 0;
    if (fd >= 0)
        close(fd);
    return bound;
}

bool tcp_gateway_is_own(const struct io_address *listen, const struct io_sockaddr *at)
{
    struct io_address to = {.port = io_sockaddr_port(at)};
    if (to.port != listen->port)
        return false;
    if (io_address_is_any(listen))
        return is_local(at);
    io_sockaddr_host(at, to.host);
    if (io_address_is_any(&to)) /* the kernel connects a wildcard address to loopback */
        /* NOLINTNEXTLINE: to.host is large enough */
        strcpy(to.host, strchr(to.host, ':') ? "::1" : "127.0.0.1");
    return io_address_covers(listen, &to);
}

static void dial(const struct remote *r, struct io_dial_options opt)
{
    opt.host = r->at->host;
    opt.port = r->port;
    opt.timeout_ms = GATEWAY_DIAL_MS;
    opt.stall_ms = IO_STALL_NEVER;
    (void)io_dial(r->gateway->opt.loop, &opt); /* the event loop owns the attempt */
}

/* Refuse to connect to the gateway's own address, to which a host name may begin to resolve after
 * startup (CVE-2020-15114). */
static bool remote_allows(void *arg, const struct io_sockaddr *at)
{
    const struct remote *r = arg;
    return !tcp_gateway_is_own(&r->gateway->opt.address, at);
}

static const char *dial_why(enum rc rc, const char *why)
{
    return rc == RC_PERMISSION ? "the endpoint resolves to the gateway's own address, or "
                                 "connecting to it is not permitted"
                               : why;
}

/* ---- Health ---- */

static void activate(struct remote *r)
{
    struct tcp_gateway *g = r->gateway;
    if (!(g->active & r->bit))
        log_info(g->env->log, "activated", "address", STR(r->address));
    g->active |= r->bit;
    g->proven |= r->bit;
    g->looping &= ~r->bit;
    r->silent = false;
    timer_stop(g->env->timers, &r->timer);
}

static void deactivate(struct remote *r, const char *why)
{
    struct tcp_gateway *g = r->gateway;
    if (!(g->active & r->bit))
        return;
    log_warn(g->env->log, "deactivated endpoint", "address", STR(r->address), "interval",
             NS(g->opt.retry_ns), "error", STR(why));
    g->active &= ~r->bit;
    if (!r->asked)
        env_after(g->env, &r->timer, g->opt.retry_ns);
}

/* Finish a test connection. `why` is the error, or NULL if the endpoint is healthy. */
static void end_asking(struct remote *r, const char *why)
{
    struct tcp_gateway *g = r->gateway;
    r->asked = false;
    r->conn = NULL;
    if (!why) {
        activate(r);
    } else if (!g->closing && !(g->active & r->bit)) {
        log_warn(g->env->log, "failed to activate endpoint (stay inactive for another interval)",
                 "address", STR(r->address), "interval", NS(g->opt.retry_ns), "error", STR(why));
        env_after(g->env, &r->timer, g->opt.retry_ns);
    }
}

static struct layer *on_proved(void *arg, const struct tls_peer *peer)
{
    (void)peer;
    end_asking(arg, NULL);
    return NULL;
}

static void on_unproved(void *arg, const struct tls_failure *failure)
{
    struct remote *r = arg;
    if (failure->fault != TLS_FAULT_GONE) {
        err_set(&r->distrusted, RC_PERMISSION, "%s: %s", r->address, failure->why);
        r->gateway->proven &= ~r->bit; /* a different server may now have this address */
    }
    end_asking(r, failure->why);
}

static struct layer *on_reached(void *arg, struct io_conn *c, struct slice peer)
{
    struct remote *r = arg;
    const struct tcp_gateway *g = r->gateway;
    (void)peer;
    if (!r->at->unproven && r->silent) {
        r->asked = false;
        env_after(g->env, &r->timer, g->opt.retry_ns + (uint64_t)GATEWAY_DIAL_MS * NS_PER_MS);
        return r->check.conn || r->check.dial ? NULL : tcp_check_attach(&r->check, c);
    }
    if (!r->at->unproven) {
        end_asking(r, NULL);
        return NULL;
    }
    r->conn = c;
    env_after(g->env, &r->timer, (uint64_t)GATEWAY_DIAL_MS * NS_PER_MS);
    return tls_layer_new(&(struct tls_layer_options){.tls = g->opt.tls,
                                                     .host = g->opt.domain,
                                                     .arg = r,
                                                     .on_ready = on_proved,
                                                     .on_fail = on_unproved});
}

static void on_unreached(void *arg, enum rc rc, const char *why)
{
    end_asking(arg, dial_why(rc, why));
}

static void on_timer(struct timer *t)
{
    struct remote *r = CONTAINER_OF(t, struct remote, timer);
    if (r->conn) {
        io_conn_abort(r->conn);
        return;
    }
    if (r->silent)
        tcp_check_cancel(&r->check);
    r->asked = true;
    dial(r,
         (struct io_dial_options){
             .arg = r, .allows = remote_allows, .on_connect = on_reached, .on_fail = on_unreached});
}

/* ---- Silent endpoints ---- */

/* Check that a quiet endpoint is alive. While all its clients are idle, use TCP keepalive, because
 * on a TLS port etcd would log a test connection as a failed handshake. */
static bool check_remote(struct liveness *l)
{
    struct remote *r = CONTAINER_OF(l, struct remote, liveness);
    if (list_empty(&r->conns) || !r->gateway->opt.health_checks)
        return false;
    const struct io_conn *c = CONTAINER_OF(r->conns.next, struct gateway_conn, in_remote)->server;
    bool replaceable = r->gateway->active & ~r->bit;
    if (l->quiet_ms == LIVENESS_CHECK_MS) { /* cancel earlier checks, which may hang forever */
        tcp_check_cancel(&r->half_close);
        tcp_check_cancel(&r->check);
    }
    if (!replaceable || (!r->awaited && tcp_check_host(c)))
        liveness_heard(l);
    else
        tcp_check_begin(l->quiet_ms < 2 * LIVENESS_CHECK_MS ? &r->half_close : &r->check,
                        r->gateway->opt.loop, c);
    return true;
}

static void on_check_answered(void *arg)
{
    struct remote *r = arg;
    r->awaited = false;
    liveness_heard(&r->liveness);
    if (r->silent && !r->at->unproven && !r->gateway->closing)
        activate(r);
}

/* The endpoint does not respond. Close its connections; each client decides what to retry. */
static void on_silent(struct liveness *l)
{
    struct remote *r = CONTAINER_OF(l, struct remote, liveness);
    r->silent = true;
    tcp_check_cancel(&r->half_close);
    tcp_check_cancel(&r->check);
    deactivate(r, LIVENESS_WHY);
    list_each (item, &r->conns)
        io_conn_abort(CONTAINER_OF(item, struct gateway_conn, in_remote)->server);
}

/* ---- Taps: layers that observe the forwarded data ---- */

static struct layer *end_of(const struct layer *l)
{
    const struct tap *t = (const void *)l;
    return t->end;
}

static enum rc tap_feed(struct layer *l, struct slice in)
{
    struct tap *t = CONTAINER_OF(l, struct tap, layer);
    if (t == &t->conn->taps[SERVER])
        liveness_heard(&t->conn->remote->liveness);
    else
        t->conn->remote->awaited = true;
    if (t->first)
        t->first(t->conn, in);
    t->first = NULL;
    return t->end->ops->feed(t->end, in);
}

static enum rc tap_emit(struct layer *l, struct buf *out, size_t max)
{
    return end_of(l)->ops->emit(end_of(l), out, max);
}

static bool tap_pending(const struct layer *l)
{
    return end_of(l)->ops->pending(end_of(l));
}

static void tap_close(struct layer *l, enum rc why)
{
    struct tap *t = CONTAINER_OF(l, struct tap, layer);
    if (t == &t->conn->taps[SERVER])
        list_remove(&t->conn->in_remote);
    end_of(l)->ops->close(end_of(l), why);
}

static void tap_ended(struct layer *l)
{
    end_of(l)->ops->ended(end_of(l));
}

static struct layer *tap(struct gateway_conn *p, unsigned end, struct io_conn *c,
                         void (*first)(struct gateway_conn *p, struct slice bytes))
{
    static const struct layer_ops ops = {tap_feed, tap_emit, tap_pending, tap_close, tap_ended};
    p->taps[end] = (struct tap){{.ops = &ops}, splice_end(p->splice, end), p, first};
    p->taps[end].end->below = io_conn_below(c);
    return &p->taps[end].layer;
}

/* ---- Loop detection ---- */

/* Send the loop probe to the endpoint, then close the connection. The probe is an HTTP request with
 * a random token. If it arrives at this gateway, the endpoint leads back here. */
static struct layer *on_probing(void *arg, struct io_conn *c, struct slice peer)
{
    const struct remote *r = arg;
    struct splice *s = splice_new(&(struct splice_options){.env = r->gateway->env});
    (void)c;
    (void)peer;
    splice_inject(s, SERVER, slice_str(r->probe));
    splice_end(s, CLIENT)->ops->close(splice_end(s, CLIENT), RC_END);
    return splice_end(s, SERVER);
}

static void on_unprobed(void *arg, enum rc rc, const char *why)
{
    struct remote *r = arg;
    (void)rc;
    (void)why;
    r->probe_ns = 0;
}

/* Generate the HTTP request that detects a loop. If the request arrives back at this gateway, the
 * gateway deactivates the endpoint. The request contains a random token, so that a client cannot
 * forge it to deactivate an endpoint. */
static void make_probe(struct remote *r)
{
    uint64_t number = 0;
    os_random(&number, sizeof(number));
    snprintf(r->probe, sizeof(r->probe),
             "GET /version?moat-gateway=%016" PRIx64 " HTTP/1.0\r\n\r\n", number);
    r->gateway->probed |= r->bit;
}

static void count_connection(struct remote *r)
{
    struct tcp_gateway *g = r->gateway;
    if (++r->unanswered < GATEWAY_UNANSWERED_MAX || env_now_ns(g->env) < r->probe_ns)
        return;
    r->unanswered = 0;
    r->probe_ns = env_now_ns(g->env) + (uint64_t)GATEWAY_PROBE_MS * NS_PER_MS;
    if (!(g->probed & r->bit))
        make_probe(r);
    dial(r,
         (struct io_dial_options){
             .arg = r, .allows = remote_allows, .on_connect = on_probing, .on_fail = on_unprobed});
}

static void on_answer(struct gateway_conn *p, struct slice bytes)
{
    (void)bytes;
    p->remote->unanswered = 0;
    p->gateway->probed &= ~p->remote->bit;
}

static void on_request(struct gateway_conn *p, struct slice bytes)
{
    struct tcp_gateway *g = p->gateway;
    for (struct remote *r = g->remotes; g->probed && r < g->remotes + g->balance.n; r++) {
        if (!(g->probed & r->bit) || !slice_is(bytes, r->probe))
            continue;
        deactivate(r, "the endpoint points back to this gateway, so connections would loop "
                      "forever: configure each gateway with the addresses of members");
        g->looping |= r->bit;
        g->probed &= ~r->bit;
        r->probe_ns = 0;
    }
}

/* ---- Clients ---- */

static void try_next(struct gateway_conn *p);

static bool gateway_conn_allows(void *arg, const struct io_sockaddr *at)
{
    const struct gateway_conn *p = arg;
    return remote_allows(p->remote, at);
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    struct gateway_conn *p = arg;
    (void)peer;
    if (!p->remote->asked && !p->remote->silent &&
        (p->gateway->proven & ~p->gateway->looping & p->remote->bit))
        activate(p->remote);
    count_connection(p->remote);
    p->server = c;
    p->remote->awaited = true;
    list_add_tail(&p->remote->conns, &p->in_remote);
    liveness_watch(&p->remote->liveness);
    tcp_check_keep_alive(c, GATEWAY_KEEPALIVE_S);
    if (splice_end(p->splice, CLIENT)->below)
        io_splice_between(p->client, c, &p->gateway->pipe);
    return tap(p, SERVER, c, on_answer);
}

static void drop(struct gateway_conn *p)
{
    struct layer *server = splice_end(p->splice, SERVER);
    server->ops->close(server, RC_CLOSED);
}

static void on_fail(void *arg, enum rc rc, const char *why)
{
    struct gateway_conn *p = arg;
    if (p->gateway->closing) {
        drop(p);
        return;
    }
    if (rc != RC_NO_FDS) /* a local limit is not the endpoint's fault */
        deactivate(p->remote, dial_why(rc, why));
    try_next(p);
}

/* Pick an endpoint that this connection has not tried, preferring active ones. Returns false if
 * none is left. */
static bool choose(struct gateway_conn *p)
{
    struct tcp_gateway *g = p->gateway;
    uint64_t left = g->proven & ~g->looping & ~p->tried;
    if (left) {
        uint64_t candidates = left & g->active ? left & g->active : left;
        p->remote = &g->remotes[balance_pick(&g->balance, candidates, g->env->rng)];
        p->tried |= p->remote->bit;
        return true;
    }
    uint64_t count = log_window_due(&g->dropped, env_now_ns(g->env));
    if (count == 0)
        return false;
    log_warn(g->env->log, "gateway.no_endpoint", "closed", U64(count), "why",
             STR("no endpoint accepts connections"));
    for (size_t i = 0; i < g->balance.n; i++) /* retry unverified endpoints for the next client */
        if (!(g->proven & g->remotes[i].bit) && !g->remotes[i].asked)
            env_after(g->env, &g->remotes[i].timer, 0);
    return false;
}

static void dial_for(struct gateway_conn *p)
{
    dial(p->remote, (struct io_dial_options){.arg = p,
                                             .allows = gateway_conn_allows,
                                             .on_connect = on_connect,
                                             .on_fail = on_fail});
}

static void try_next(struct gateway_conn *p)
{
    if (choose(p))
        dial_for(p);
    else
        drop(p);
}

static void on_done(void *arg, const struct splice *s, enum rc why)
{
    (void)s;
    (void)why;
    free(arg);
}

static struct layer *on_accept(void *arg, struct io_conn *c, struct slice peer)
{
    struct gateway_conn *p = mem_zalloc(sizeof(*p));
    (void)peer;
    p->gateway = arg;
    p->client = c;
    if (!choose(p)) {
        free(p);
        return NULL;
    }
    tcp_check_keep_alive(c, GATEWAY_KEEPALIVE_S);
    p->splice = splice_new(&(struct splice_options){
        .env = p->gateway->env, .pause_early = true, .arg = p, .done = on_done});
    dial_for(p);
    return tap(p, CLIENT, c, on_request);
}

/* ---- Opening and closing the gateway ---- */

static void add_remote(struct tcp_gateway *g, const struct tcp_gateway_endpoint *at)
{
    size_t i = g->balance.n++;
    struct remote *r = &g->remotes[i];
    *r = (struct remote){.gateway = g, .at = at, .bit = (uint64_t)1 << i, .timer.fire = on_timer};
    r->liveness = (struct liveness){.env = g->env, .check = check_remote, .silent = on_silent};
    r->half_close = (struct tcp_check){on_check_answered, r};
    r->check = (struct tcp_check){on_check_answered, r, .sends_request = true};
    list_init(&r->conns);
    snprintf(r->port, sizeof(r->port), "%u", at->port);
    snprintf(r->address, sizeof(r->address), strchr(at->host, ':') ? "[%s]:%u" : "%s:%u", at->host,
             at->port);
    g->balance.v[i].priority = at->priority;
    g->balance.v[i].weight = at->weight;
    g->balance.last = i; /* so that round-robin starts at the first endpoint */
    if (at->unproven) {
        on_timer(&r->timer);
    } else {
        g->proven |= r->bit;
        g->active |= r->bit;
    }
}

enum rc tcp_gateway_open(const struct tcp_gateway_options *opt, struct tcp_gateway **out,
                         struct err *err)
{
    struct tcp_gateway *g = mem_zalloc(sizeof(*g));
    g->opt = *opt;
    g->env = io_loop_env(opt->loop);
    /* The gateway sets no timeout for a client that does not read. The endpoint applies its own. */
    const struct io_listener_options listen = {
        .address = opt->address,
        .limits = {IO_CONNECTIONS_MAX, IO_PER_ADDRESS_MAX, 0},
        .arg = g,
        .on_accept = on_accept};
    enum rc rc = io_listener_bind(opt->loop, &listen, &g->listener, err);
    if (rc != RC_OK) {
        free(g);
        return rc;
    }
    io_pipe_open(&g->pipe);
    g->opt.address.port = io_listener_port(g->listener);
    for (size_t i = 0; i < opt->endpoint_count; i++)
        add_remote(g, &opt->endpoints[i]);
    *out = g;
    return RC_OK;
}

bool tcp_gateway_is_verifying(const struct tcp_gateway *g)
{
    for (size_t i = 0; i < g->balance.n; i++)
        if (g->remotes[i].asked)
            return true;
    return false;
}

enum rc tcp_gateway_begin(struct tcp_gateway *g, struct err *err)
{
    AUTO(buf_fini) struct buf all = {0};
    char address[IO_HOST_MAX + 16];
    size_t distrusted = 0;
    for (size_t i = 0; i < g->balance.n; i++) {
        distrusted += g->remotes[i].distrusted.rc != RC_OK;
        buf_printf(&all, "%s%s", i ? "," : "", g->remotes[i].address);
    }
    if (distrusted == g->balance.n && !g->proven)
        return err_set(err, RC_PERMISSION,
                       "no endpoints found: no endpoint has a certificate for %s from a CA in "
                       "--trusted-ca-file (%s); --insecure-discovery skips this check",
                       g->opt.domain, g->remotes[0].distrusted.text);
    enum rc rc = io_listener_begin(g->listener, err);
    io_address_text(&g->opt.address, address, sizeof(address));
    if (rc == RC_OK)
        log_info(g->env->log, "ready to proxy client requests", "endpoints", BYTES(buf_slice(&all)),
                 "address", STR(address));
    return rc;
}

void tcp_gateway_close(struct tcp_gateway *g)
{
    if (!g)
        return;
    g->closing = true;
    io_listener_close(g->listener);
    io_loop_close_conns(g->opt.loop);
    io_pipe_close(&g->pipe);
    for (size_t i = 0; i < g->balance.n; i++) {
        timer_stop(g->env->timers, &g->remotes[i].timer);
        liveness_stop(&g->remotes[i].liveness);
    }
    free(g);
}
