#include "core/base/mem.h"
#include "db/raft/message.h"
#include "db/state/members.h"
#include "sim/lib/cluster_inner.h"

#include <stdlib.h>

#define EMIT_BYTES   4096u
#define DELAY_NS_MIN 50000u
#define FRAME_MAX    ((1u << 20) + (32u << 10)) /* entries are split at a MiB (R10) */

static void forget_chunks(struct pipe *p)
{
    for (size_t i = 0; i < p->chunk_n; i++)
        buf_fini(&p->chunks[i].bytes);
    p->chunk_n = 0;
    frames_fini(&p->in);
}

static struct pipe *pipe_of(struct cluster *c, size_t from, size_t to)
{
    return &c->pipes[from][to];
}

/* ---- Sending ---- */

void net_wake(void *arg, uint64_t to)
{
    struct site *s = arg;
    const struct site *other = site_of(s->c, to);
    if (other)
        pipe_of(s->c, s->at, other->at)->woken = true;
}

static void send(struct cluster *c, struct pipe *p, struct buf *bytes)
{
    bool slow = rng_chance(&c->rng, c->odds.slow_message_ppm);
    uint64_t most_ns = slow ? c->odds.slow_message_ms * (uint64_t)NS_PER_MS
                            : c->odds.delay_us * (uint64_t)(NS_PER_MS / 1000);
    uint64_t delay = DELAY_NS_MIN + rng_below(&c->rng, most_ns);
    uint64_t last = p->chunk_n > 0 ? p->chunks[p->chunk_n - 1].due_ns : 0;
    uint64_t due = c->now_ns + (c->calm_delay_ns != 0 ? c->calm_delay_ns : delay);
    if (p->chunk_n == p->chunk_cap) {
        p->chunk_cap = p->chunk_cap ? p->chunk_cap * 2 : 8;
        p->chunks = mem_realloc(p->chunks, p->chunk_cap * sizeof(*p->chunks));
    }
    p->chunks[p->chunk_n++] = (struct chunk){due > last ? due : last, *bytes};
    *bytes = (struct buf){0};
}

static void lose(struct cluster *c, size_t from, size_t to)
{
    struct pipe *p = pipe_of(c, from, to);
    struct site *s = &c->sites[from];
    bool was = p->up;
    p->up = p->refused = false;
    p->due_ns = c->now_ns + odds_within_ms(&c->rng, c->odds.reconnect_ms);
    forget_chunks(p);
    s->busy = true;
    if (was && s->up)
        member_connected(s->node.member, c->sites[to].links.id, false);
}

/* With whom a member wants to be connected: as server/peer/peers.c. */
static void look_who_is_there(struct site *s)
{
    const struct member *m = s->node.member;
    const struct members *ms = state_members(s->node.state);
    uint64_t now = member_peers_version(m);
    if (now == s->known_seen)
        return;
    s->known_seen = now;
    s->known = 0;
    for (struct site *o = site_after(s->c, NULL); o; o = site_after(s->c, o)) {
        bool left = member_has_left(m, o->links.id);
        if (left && pipe_of(s->c, o->at, s->at)->up)
            lose(s->c, o->at, s->at); /* it will be told why */
        bool guest = !left && (s->guests >> o->at & 1);
        bool known =
            members_find(ms, o->links.id) || consensus_has_server(s->node.consensus, o->links.id);
        if (o != s && (known || guest))
            s->known |= 1u << o->at;
        else if (pipe_of(s->c, s->at, o->at)->up)
            lose(s->c, s->at, o->at);
    }
}

/* The connection breaks within a message, whose rest must not begin the next one (R4). */
static void tear(struct site *from, const struct site *to)
{
    struct buf bytes = {0};
    member_emit(from->node.member, to->links.id, &bytes, 1 + rng_below(&from->c->rng, 20));
    buf_fini(&bytes);
    net_lose(from, to);
}

static bool is_stalled(const struct site *s)
{
    return s->stalls > 0 && s->stall_ns <= s->c->now_ns;
}

/* It asks for votes now, and will hear its leader again before the answers come (R12). */
static void end_stall(struct site *s)
{
    s->stalls--;
    s->stall_ns = s->c->now_ns + 300 * (uint64_t)NS_PER_MS;
}

void net_pump(struct site *s)
{
    look_who_is_there(s);
    for (struct site *o = site_after(s->c, NULL); o; o = site_after(s->c, o)) {
        struct pipe *p = pipe_of(s->c, s->at, o->at);
        if (p->up && p->woken && !s->c->healing &&
            rng_chance(&s->c->rng, s->c->odds.torn_message_ppm))
            tear(s, o);
        while (p->up && p->woken && s->up) {
            struct buf bytes = {0};
            member_emit(s->node.member, o->links.id, &bytes, EMIT_BYTES);
            p->woken = bytes.n > 0;
            if (bytes.n > 0) {
                s->said = s->damage.missing ? s->said : consensus_term(s->node.consensus);
                send(s->c, p, &bytes);
                if (is_stalled(s) && consensus_leader(s->node.consensus) == 0)
                    end_stall(s);
            }
        }
    }
}

/* ---- Receiving ---- */

static void receive(struct site *s, const struct site *from, struct slice message)
{
    struct cluster *c = s->c;
    const struct consensus *q = s->node.consensus;
    struct err err = {0};
    uint64_t term = consensus_term(q);
    bool late_vote = message.n > 0 && message.p[0] == MESSAGE_VOTED && consensus_leader(q) != 0;
    c->out->messages++;
    c->out->bytes += FRAME_HEAD_BYTES + message.n;
    cluster_trace(c, 2, from->at << 8 ^ s->at ^ message.n << 16);
    enum rc rc = member_receive(s->node.member, from->links.id, message, &err);
    if (levels_excuse(s, rc))
        return;
    if (rc != RC_OK)
        cluster_fail(c, "a message is refused: %s", err.text);
    if (late_vote && consensus_term(q) > term && consensus_term(q) > from->said) /* R12 */
        cluster_fail(c, "member %zu has a leader, and begins a term because of a late vote", s->at);
}

static void deliver(struct cluster *c, size_t from, size_t to)
{
    struct pipe *p = pipe_of(c, from, to);
    struct site *s = &c->sites[to];
    struct buf bytes = p->chunks[0].bytes;
    struct slice in = buf_slice(&bytes);
    struct slice message;
    enum rc rc = RC_OK;
    p->chunk_n--;
    memmove(p->chunks, p->chunks + 1, p->chunk_n * sizeof(*p->chunks));
    p->in.max = FRAME_MAX;
    s->busy = true;
    while (s->up && !s->node.stopped && (rc = frames_next(&p->in, &in, &message)) == RC_OK)
        receive(s, &c->sites[from], message);
    if (rc == RC_LIMIT)
        cluster_fail(c, "member %zu sends what is too long for a message", from);
    buf_fini(&bytes);
}

/* ---- Connections ---- */

void net_down(struct site *s)
{
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        lose(s->c, s->at, i);
        lose(s->c, i, s->at);
    }
}

void net_lose(struct site *from, const struct site *to)
{
    lose(from->c, from->at, to->at);
}

void net_refuse(struct site *from, struct site *to)
{
    struct cluster *c = from->c;
    struct pipe *p = pipe_of(c, from->at, to->at);
    net_lose(from, to);
    net_lose(to, from);
    p->refused = true;
    p->due_ns = c->now_ns + c->calm_delay_ns + odds_within_ms(&c->rng, c->odds.refusal_ms);
}

void net_storm(struct cluster *c)
{
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++)
        for (size_t k = 0; k < CLUSTER_MEMBERS_MAX; k++)
            if (c->pipes[i][k].up && rng_chance(&c->rng, c->odds.storm_link_ppm))
                lose(c, i, k);
}

static bool may_connect(const struct site *from, const struct site *to)
{
    return from->up && to->up && (from->known >> to->at & 1) && !site_is_still(from) &&
           !site_is_still(to) && !from->node.stopped && !to->node.stopped;
}

static uint64_t pipe_due(const struct site *from, const struct site *to)
{
    const struct pipe *p = pipe_of(from->c, from->at, to->at);
    if (p->refused)
        return site_is_still(from) || from->node.stopped ? UINT64_MAX : p->due_ns;
    if (!p->up)
        return !p->cut && may_connect(from, to) ? p->due_ns : UINT64_MAX;
    if (p->cut)
        return p->due_ns;
    if (site_is_still(to))
        return UINT64_MAX;
    if (is_stalled(to) && consensus_is_leader(from->node.consensus))
        return UINT64_MAX;
    return p->chunks[0].due_ns;
}

static bool is_idle(const struct pipe *p)
{
    return p->up && !p->cut && p->chunk_n == 0;
}

uint64_t net_due(struct cluster *c, struct pipe **which)
{
    uint64_t due = UINT64_MAX;
    for (struct site *from = site_after(c, NULL); from; from = site_after(c, from))
        for (unsigned rest = from->up ? c->existing & ~(1u << from->at) : 0; rest;
             rest &= rest - 1) {
            size_t to = (size_t)__builtin_ctz(rest);
            struct pipe *p = pipe_of(c, from->at, to);
            uint64_t at = is_idle(p) ? UINT64_MAX : pipe_due(from, &c->sites[to]);
            if (at >= due)
                continue;
            due = at;
            *which = p;
        }
    return due;
}

/* As server/peer/receiver.c: who was removed is told so, and ends for good. */
static void connect(struct site *from, struct site *to)
{
    struct cluster *c = from->c;
    if (member_has_left(to->node.member, from->links.id)) {
        site_leave(from);
        return;
    }
    if (!levels_greet(from, to))
        return;
    to->guests |= 1u << from->at;
    to->known_seen = UINT64_MAX;
    from->busy = to->busy = true;
    pipe_of(c, from->at, to->at)->up = true;
    member_connected(from->node.member, to->links.id, true);
    member_accepted(to->node.member, from->links.id);
}

static void refuse(struct site *from, const struct site *to)
{
    net_lose(from, to);
    member_unreachable(from->node.member, to->links.id);
}

void net_step(struct cluster *c, const struct pipe *p)
{
    size_t at = (size_t)(p - c->pipes[0]);
    size_t from = at / CLUSTER_MEMBERS_MAX;
    size_t to = at % CLUSTER_MEMBERS_MAX;
    if (p->refused)
        refuse(&c->sites[from], &c->sites[to]);
    else if (p->up && p->cut)
        lose(c, from, to);
    else if (p->up)
        deliver(c, from, to);
    else
        connect(&c->sites[from], &c->sites[to]);
}

void net_free(struct cluster *c)
{
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++)
        for (size_t k = 0; k < CLUSTER_MEMBERS_MAX; k++) {
            forget_chunks(&c->pipes[i][k]);
            free(c->pipes[i][k].chunks);
        }
}
