#include "daemon/listen/mixed_port.h"

#include "core/base/mem.h"
#include "net/tls/layer.h"

#include <stdlib.h>

#define RECORD_HANDSHAKE 22

struct undecided {
    struct layer layer;
    struct timer deadline;
    struct tls_config *config;
    struct io_conn *conn;
    struct http_peer peer;
    listen_serve_fn *serve;
    void *arg;
};

static void on_close(struct layer *l, enum rc why)
{
    struct undecided *u = CONTAINER_OF(l, struct undecided, layer);
    (void)why;
    timer_stop(u->config->env->timers, &u->deadline);
    free(u);
}

static enum rc on_feed(struct layer *l, struct slice in)
{
    struct undecided *u = CONTAINER_OF(l, struct undecided, layer);
    if (in.n == 0)
        return RC_OK;
    if (!u->config->tls) /* the server has stopped */
        return RC_CANCELED;
    struct layer *next = in.p[0] == RECORD_HANDSHAKE
                             ? tls_config_accept(u->config, &u->peer, u->serve, u->arg)
                             : u->serve(u->arg, &u->peer);
    if (!next)
        return RC_CANCELED;
    io_conn_replace_layer(u->conn, next);
    on_close(l, RC_OK);
    return next->ops->feed(next, in);
}

static enum rc on_emit(struct layer *l, struct buf *out, size_t max)
{
    (void)l;
    (void)out;
    (void)max;
    return RC_OK;
}

static bool is_pending(const struct layer *l)
{
    (void)l;
    return false;
}

static void on_deadline(struct timer *t)
{
    io_conn_abort(CONTAINER_OF(t, struct undecided, deadline)->conn);
}

struct layer *mixed_port_accept(struct tls_config *config, struct io_conn *c,
                                const struct http_peer *peer, listen_serve_fn *serve, void *arg)
{
    static const struct layer_ops ops = {
        .feed = on_feed, .emit = on_emit, .pending = is_pending, .close = on_close};
    struct undecided *u = mem_alloc(sizeof(*u));
    *u = (struct undecided){.layer.ops = &ops,
                            .deadline.fire = on_deadline,
                            .config = config,
                            .conn = c,
                            .peer = *peer,
                            .serve = serve,
                            .arg = arg};
    env_after(config->env, &u->deadline, TLS_HANDSHAKE_MS * (uint64_t)NS_PER_MS);
    return &u->layer;
}
