#include "daemon/listen/mixed_port.h"

#include "core/base/mem.h"
#include "net/tls/layer.h"

#include <stdlib.h>

#define RECORD_HANDSHAKE 22

struct undecided {
    struct layer layer;
    struct timer deadline;
    struct listening at; /* a copy, because the listener may be closed first */
    struct http_peer peer;
};

static void on_close(struct layer *l, enum rc why)
{
    struct undecided *u = CONTAINER_OF(l, struct undecided, layer);
    (void)why;
    timer_stop(u->at.env->timers, &u->deadline);
    free(u);
}

static struct layer *choose(const struct listening *at, const struct http_peer *peer, uint8_t first)
{
    if (at->diversion.serve && first == at->diversion.first_byte)
        return at->diversion.serve(at->arg, peer);
    return at->tls && (!at->mixed || first == RECORD_HANDSHAKE)
               ? tls_config_accept(at->tls, peer, at->serve, at->arg)
               : at->serve(at->arg, peer);
}

static enum rc on_feed(struct layer *l, struct slice in)
{
    struct undecided *u = CONTAINER_OF(l, struct undecided, layer);
    if (in.n == 0)
        return RC_OK;
    if (u->at.tls && !u->at.tls->tls) /* the server has stopped */
        return RC_CANCELED;
    struct layer *next = choose(&u->at, &u->peer, in.p[0]);
    if (!next)
        return RC_CANCELED;
    io_conn_replace_layer(u->peer.conn, next);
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
    io_conn_abort(CONTAINER_OF(t, struct undecided, deadline)->peer.conn);
}

struct layer *mixed_port_accept(const struct listening *at, const struct http_peer *peer)
{
    static const struct layer_ops ops = {
        .feed = on_feed, .emit = on_emit, .pending = is_pending, .close = on_close};
    struct undecided *u = mem_alloc(sizeof(*u));
    *u = (struct undecided){
        .layer.ops = &ops, .deadline.fire = on_deadline, .at = *at, .peer = *peer};
    env_after(at->env, &u->deadline, TLS_HANDSHAKE_MS * (uint64_t)NS_PER_MS);
    return &u->layer;
}
