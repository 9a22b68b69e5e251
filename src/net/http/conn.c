#include "net/http/conn.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "net/http/drain.h"

#include <stdlib.h>

static struct http_conn *conn_of(struct layer *l)
{
    return CONTAINER_OF(l, struct http_conn, layer);
}

static const struct http_conn *conn_of_const(const struct layer *l)
{
    return (const struct http_conn *)(const void *)((const char *)l -
                                                    offsetof(struct http_conn, layer));
}

void http_conn_wake(struct http_conn *c)
{
    /* There may be no lower layer to wake. A client's connection may not be established yet, or the
     * connection may be closing its streams while a handler still uses one of them. */
    if (c->layer.below && c->state != HTTP_CONN_CLOSED)
        c->layer.below->wake(c->layer.below);
}

void http_conn_pause(struct http_conn *c, bool paused)
{
    c->protocol_paused = paused;
    c->layer.below->pause(c->layer.below, paused || timer_active(&c->pause));
}

static void pause_over(struct timer *t)
{
    struct http_conn *c = CONTAINER_OF(t, struct http_conn, pause);
    http_conn_pause(c, c->protocol_paused);
}

void http_conn_pause_for(struct http_conn *c, uint64_t ns)
{
    if (c->state != HTTP_CONN_OPEN)
        return;
    env_after(c->env, &c->pause, ns);
    http_conn_pause(c, c->protocol_paused);
}

void http_conn_finish(struct http_conn *c)
{
    if (c->state != HTTP_CONN_OPEN)
        return;
    c->state = HTTP_CONN_FINISHING;
    http_conn_timer(c, 0);
    c->layer.below->finish(c->layer.below);
}

void http_conn_timer(struct http_conn *c, uint32_t ms)
{
    timer_stop(c->env->timers, &c->timer);
    if (ms != 0)
        env_after(c->env, &c->timer, (uint64_t)ms * NS_PER_MS);
}

void http_conn_reweigh(struct http_conn *c, size_t old_bytes, size_t new_bytes)
{
    c->weight = c->weight - old_bytes + new_bytes;
    if (c->conns)
        c->conns->weight = c->conns->weight - old_bytes + new_bytes;
}

void http_conn_charge(struct http_conn *c, size_t n)
{
    http_conn_reweigh(c, 0, n);
    if (c->budget)
        c->budget->used += n;
}

void http_conn_uncharge(struct http_conn *c, size_t n)
{
    http_conn_reweigh(c, n, 0);
    if (!c->budget)
        return;
    must(c->budget->used >= n);
    c->budget->used -= n;
}

bool http_conn_over_budget(const struct http_conn *c)
{
    return c->budget && c->budget->used >= c->budget->max;
}

void http_conn_limited(struct http_conn *c, const char *limit)
{
    uint64_t closed = c->conns ? log_window_due(&c->conns->limited, env_now_ns(c->env)) : 1;
    if (closed > 0)
        log_info(c->env->log, "http.limit", "limit", STR(limit), "peer", BYTES(c->peer.address),
                 "closed", U64(closed));
}

static void conn_timeout(struct timer *t)
{
    struct http_conn *c = CONTAINER_OF(t, struct http_conn, timer);
    c->proto->timeout(c);
}

static void end_streams(struct http_conn *c)
{
    while (!list_empty(&c->streams))
        http_stream_close(CONTAINER_OF(c->streams.next, struct http_stream, link), RC_CLOSED);
}

/* Close the connection that holds the most memory. End its streams right now to free that memory,
 * because the socket can take long to close if the client does not read. */
static void evict_heaviest(struct http_conns *all)
{
    struct http_conn *heaviest = NULL;
    list_each (item, &all->open) {
        struct http_conn *c = CONTAINER_OF(item, struct http_conn, in_conns);
        if (!heaviest || c->weight > heaviest->weight)
            heaviest = c;
    }
    if (!heaviest)
        return;
    http_conn_limited(heaviest, "HTTP_BUDGET");
    http_conn_finish(heaviest);
    heaviest->state = HTTP_CONN_CLOSED;
    list_remove(&heaviest->in_conns);
    end_streams(heaviest);
}

static enum rc conn_feed(struct layer *l, struct slice in)
{
    struct http_conn *c = conn_of(l);
    const struct http_budget *b = c->budget;
    /* If more than three quarters of the memory budget are used, close the connection that holds
     * the most memory. Do this only if all connections together hold more than a quarter of the
     * budget, because closing one would not help otherwise. */
    if (b && b->evicts && b->used > b->max / 4 * 3 && c->conns && c->conns->weight > b->max / 4)
        evict_heaviest(c->conns);
    return c->state != HTTP_CONN_OPEN ? RC_CLOSED : c->proto->feed(c, in);
}

static enum rc conn_emit(struct layer *l, struct buf *out, size_t max)
{
    struct http_conn *c = conn_of(l);
    bool silent = c->state == HTTP_CONN_CLOSED || (c->conns && c->conns->muted);
    if (silent)
        return RC_CLOSED;
    return c->deters_grpc && c->h2 ? RC_OK : c->proto->emit(c, out, max);
}

static bool conn_pending(const struct layer *l)
{
    const struct http_conn *c = conn_of_const(l);
    return c->state != HTTP_CONN_CLOSED && !(c->deters_grpc && c->h2) && c->proto->pending(c);
}

void http_conn_lose(struct http_conn *c, enum rc why, const char *text)
{
    if (c->lost)
        return;
    /* Set this first, so that the streams' on_close callbacks do not send a new request on this
     * connection. */
    c->lost = true;
    end_streams(c);
    c->handler->ops->client->on_lost(c->handler, why, text);
    http_conn_finish(c);
}

static void conn_close(struct layer *l, enum rc why)
{
    struct http_conn *c = conn_of(l);
    /* Close the connection even if the peer has closed only its sending side (a TCP half-close).
     * gRPC and v2 clients never half-close, so that counts as a disconnect. */
    c->state = HTTP_CONN_CLOSED;
    timer_stop(c->env->timers, &c->timer);
    timer_stop(c->env->timers, &c->pause);
    list_remove(&c->in_conns);
    if (why == RC_END && c->proto->ended)
        c->proto->ended(c);
    if (c->is_client)
        http_conn_lose(c, why, l->below->why ? l->below->why : "connection lost");
    end_streams(c);
    if (c->user)
        c->user->closed(c->user);
    c->proto->fini(c);
    free(c->name);
    free(c);
}

static void keep_peer(struct http_conn *c, const struct http_peer *peer)
{
    size_t n = peer->address.n < HTTP_PEER_MAX ? peer->address.n : HTTP_PEER_MAX;
    if (n > 0)
        memcpy(c->address, peer->address.p, n);
    c->peer.tls = peer->tls;
    c->peer.local = peer->local;
    c->peer.address = slice_of((const uint8_t *)c->address, n);
    if (peer->name.n == 0)
        return;
    c->name = mem_alloc(peer->name.n);
    memcpy(c->name, peer->name.p, peer->name.n);
    c->peer.name = slice_of(c->name, peer->name.n);
}

static uint32_t or_default(uint32_t value, uint32_t fallback)
{
    return value ? value : fallback;
}

struct http_conn *http_conn_alloc(const struct http_options *opt)
{
    static const struct layer_ops ops = {conn_feed, conn_emit, conn_pending, conn_close};
    struct http_conn *c = mem_zalloc(sizeof(*c));
    c->layer.ops = &ops;
    c->env = opt->env;
    c->handler = opt->handler;
    c->budget = opt->budget;
    c->conns = opt->conns;
    c->deters_grpc = opt->deters_grpc;
    c->limits = (struct http_limits){
        .streams = or_default(opt->limits.streams, HTTP_STREAMS_MAX),
        .header_list = or_default(opt->limits.header_list, HTTP_HEADER_LIST_MAX),
        .resets = or_default(opt->limits.resets, HTTP_RESETS_MAX),
        .silent_ms = or_default(opt->limits.silent_ms, HTTP_SILENT_MS_MAX),
        .preface_ms = or_default(opt->limits.preface_ms, HTTP_PREFACE_MS_MAX),
        .idle_ms = opt->limits.idle_ms,
        .keepalive_ms = or_default(opt->limits.keepalive_ms, HTTP_KEEPALIVE_MS),
        .keepalive_timeout_ms =
            or_default(opt->limits.keepalive_timeout_ms, HTTP_KEEPALIVE_TIMEOUT_MS),
        .ping_min_ms = or_default(opt->limits.ping_min_ms, HTTP_PING_MIN_MS),
        .window = or_default(opt->limits.window, HTTP_WINDOW_DEFAULT),
    };
    if (c->limits.window > HTTP_WINDOW_MAX)
        c->limits.window = HTTP_WINDOW_MAX;
    keep_peer(c, &opt->peer);
    list_init(&c->streams);
    list_init(&c->in_conns);
    c->timer.fire = conn_timeout;
    c->pause.fire = pause_over;
    return c;
}

void http_conn_dismiss(struct http_conn *c)
{
    if (c->state != HTTP_CONN_OPEN || c->shutdown_pending)
        return;
    c->shutdown_pending = true;
    c->proto->shutdown(c);
}

void http_conn_shutdown(struct layer *l)
{
    http_conn_dismiss(conn_of(l));
}

void http_conn_drain(struct layer *l)
{
    if (l->ops->feed != conn_feed)
        return;
    conn_of(l)->draining = true;
    http_conn_shutdown(l);
}

void http_conns_shutdown(struct http_conns *all)
{
    if (!all->open.next) /* the list is initialized by the first connection */
        return;
    list_each (item, &all->open)
        http_conn_shutdown(&CONTAINER_OF(item, struct http_conn, in_conns)->layer);
}

struct http_conn *http_stream_conn(struct http_stream *s)
{
    return s->conn;
}

const struct http_peer *http_conn_peer(const struct http_conn *c)
{
    return &c->peer;
}

void http_conn_set_user(struct http_conn *c, struct http_conn_user *u)
{
    c->user = u;
}

struct http_conn_user *http_conn_user(const struct http_conn *c)
{
    return c->user;
}
