#include "core/base/compare.h"
#include "db/member/clone.h"
#include "db/raft/message.h"
#include "db/state/members.h"
#include "sim/lib/cluster_inner.h"

#define EMIT_BYTES   4096u
#define DELAY_NS_MIN 50000u
#define SILENT_MS    5000u /* a sender notices a silent connection within the second after this */
#define FRAME_MAX    ((1u << 20) + (32u << 10)) /* entries are split at a MiB (R10) */

static void forget_bytes(struct pipe *p)
{
    tcp_reset(&p->tcp);
    tcp_reset(&p->back);
    frames_fini(&p->back_in);
    frames_fini(&p->out);
    frames_fini(&p->in);
    p->writable_ns = 0;
}

static struct pipe *pipe_of(struct cluster *c, size_t from, size_t to)
{
    return &c->pipes[from][to];
}

/* ---- Sending ---- */

void net_wake(void *arg, uint64_t to)
{
    struct site *s = arg;
    for (const struct site *o = site_after(s->c, NULL); o; o = site_after(s->c, o))
        if (o->links.id == to)
            pipe_of(s->c, s->at, o->at)->woken = true;
}

/* Return the site from which s has accepted a connection of that member, as far as s knows. */
static struct site *find_caller(const struct site *s, uint64_t id)
{
    for (struct site *o = site_after(s->c, NULL); o; o = site_after(s->c, o)) {
        const struct pipe *p = pipe_of(s->c, o->at, s->at);
        if (o->links.id == id && (p->up || p->held))
            return o;
    }
    return NULL;
}

static bool is_called_back(const struct site *from, const struct site *to)
{
    return from->lan == 0 && to->lan != 0;
}

static uint64_t pick_delay_ns(struct cluster *c)
{
    if (c->calm_delay_ns != 0)
        return c->calm_delay_ns;
    bool slow = rng_chance(&c->rng, c->odds.slow_message_ppm);
    uint64_t most_ns = slow ? c->odds.slow_message_ms * (uint64_t)NS_PER_MS
                            : c->odds.delay_us * (uint64_t)(NS_PER_MS / 1000);
    return DELAY_NS_MIN + rng_below(&c->rng, most_ns);
}

static void send(struct site *s, const struct site *to, struct slice bytes)
{
    struct cluster *c = s->c;
    struct pipe *p = pipe_of(c, s->at, to->at);
    struct slice message;
    tcp_write(&p->tcp, bytes, &c->rng, c->now_ns, pick_delay_ns(c));
    uint64_t writable_ns = tcp_writable_ns(&p->tcp);
    p->writable_ns = writable_ns > c->now_ns ? writable_ns : 0;
    p->bytes += bytes.n;
    p->out.max = SIZE_MAX;
    while (bytes.n > 0 && frames_next(&p->out, &bytes, &message) == RC_OK) {
        if (s->is_copy && message.p[0] <= MESSAGE_VOTED && message.p[0] != MESSAGE_VOTE)
            cluster_fail(c, "a starting copy sends a Raft message of kind %u", message.p[0]);
        durable_sent(s, message);
        levels_sent(s, to, message);
    }
}

bool net_send_back(void *arg, uint64_t to, struct slice message)
{
    AUTO(buf_fini) struct buf frame = {0};
    struct site *s = arg;
    struct cluster *c = s->c;
    const struct site *other = find_caller(s, to);
    if (!other || !pipe_of(c, other->at, s->at)->up)
        return false;
    size_t begun = frame_begin(&frame);
    buf_append_slice(&frame, message);
    frame_end(&frame, begun);
    tcp_write(&pipe_of(c, other->at, s->at)->back, buf_slice(&frame), &c->rng, c->now_ns,
              pick_delay_ns(c));
    levels_sent(s, other, message);
    c->out->sent_back++;
    return true;
}

static void lose_one(struct cluster *c, size_t from, size_t to)
{
    struct pipe *p = pipe_of(c, from, to);
    struct site *s = &c->sites[from];
    bool was = p->up;
    p->held = p->held && (!was || p->cut || p->silent);
    p->up = p->refused = p->silent = p->replaced = false;
    p->hello_ns = 0;
    p->fault_ns = c->now_ns;
    p->due_ns = c->now_ns + odds_within_ms(&c->rng, c->odds.reconnect_ms);
    forget_bytes(p);
    s->busy = true;
    if (was && s->up)
        member_connected(s->node.member, c->sites[to].links.id, false);
}

static void lose(struct cluster *c, size_t from, size_t to)
{
    if (pipe_of(c, from, to)->up && is_called_back(&c->sites[to], &c->sites[from]))
        lose_one(c, to, from);
    lose_one(c, from, to);
}

void net_reconnect(void *arg, uint64_t to)
{
    struct site *s = arg;
    for (const struct site *o = site_after(s->c, NULL); o; o = site_after(s->c, o))
        if (o->links.id == to && pipe_of(s->c, s->at, o->at)->up)
            lose(s->c, s->at, o->at);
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
        /* Nobody can dial an outbound member, so it needs addresses before it has a list. */
        known = known || (s->lan != 0 && ms->n == 0 && o->lan == 0);
        if (o->links.id != s->links.id && (known || guest))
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
    if (s->is_copy && !clone_is_starting(s->node.member)) /* cluster_clones.c destroys it */
        return;
    look_who_is_there(s);
    for (struct site *o = site_after(s->c, NULL); o; o = site_after(s->c, o)) {
        struct pipe *p = pipe_of(s->c, s->at, o->at);
        if (p->up && p->woken && !s->c->healing &&
            rng_chance(&s->c->rng, s->c->odds.torn_message_ppm))
            tear(s, o);
        while (p->up && p->woken && s->up && p->writable_ns == 0) {
            struct buf *bytes = &s->c->emitted;
            buf_clear(bytes);
            member_emit(s->node.member, o->links.id, bytes, EMIT_BYTES);
            p->woken = bytes->n > 0;
            if (bytes->n > 0) {
                s->said = s->damage.missing ? s->said : consensus_term(s->node.consensus);
                send(s, o, buf_slice(bytes));
                if (is_stalled(s) && consensus_leader(s->node.consensus) == 0)
                    end_stall(s);
            }
        }
    }
}

/* ---- Receiving ---- */

static void receive(struct site *s, struct site *from, struct slice message)
{
    struct cluster *c = s->c;
    const struct consensus *q = s->node.consensus;
    struct err err = {0};
    uint64_t term = consensus_term(q);
    bool late_vote = message.n > 0 && message.p[0] == MESSAGE_VOTED && consensus_leader(q) != 0;
    c->out->messages++;
    c->out->bytes += FRAME_HEAD_BYTES + message.n;
    cluster_trace(c, 2, from->at << 8 ^ s->at ^ message.n << 16);
    renewals_received(s, from, message);
    deadlines_received(s, from, message);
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
    buf_clear(&c->arrived);
    tcp_read(&p->tcp, &c->arrived);
    struct slice in = buf_slice(&c->arrived);
    struct slice message;
    enum rc rc = RC_OK;
    p->in.max = FRAME_MAX;
    p->heard_ns = c->now_ns;
    s->busy = true;
    while (s->up && !s->node.stopped && (rc = frames_next(&p->in, &in, &message)) == RC_OK)
        receive(s, &c->sites[from], message);
    if (rc == RC_AGAIN)
        member_receiving(s->node.member, c->sites[from].links.id, c->arrived.n,
                         frames_part(&p->in));
    if (rc == RC_LIMIT)
        cluster_fail(c, "member %zu sends what is too long for a message", from);
}

static void deliver_back(struct cluster *c, size_t opener, size_t acceptor)
{
    struct pipe *p = pipe_of(c, opener, acceptor);
    struct site *s = &c->sites[opener];
    struct slice message;
    buf_clear(&c->arrived);
    tcp_read(&p->back, &c->arrived);
    struct slice in = buf_slice(&c->arrived);
    p->back_in.max = FRAME_MAX;
    s->busy = true;
    while (s->up && !s->node.stopped && frames_next(&p->back_in, &in, &message) == RC_OK)
        receive(s, &c->sites[acceptor], message);
}

/* ---- Connections ---- */

void net_down(struct site *s)
{
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        lose(s->c, s->at, i);
        lose(s->c, i, s->at);
        pipe_of(s->c, i, s->at)->held = false;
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

void net_cut(struct cluster *c, size_t from, size_t to, bool cut)
{
    struct pipe *p = pipe_of(c, from, to);
    if (cut)
        p->hello_ns = pipe_of(c, to, from)->hello_ns = 0;
    if (p->up && cut && !p->cut)
        p->due_ns =
            c->now_ns + 500 * (uint64_t)NS_PER_MS + odds_within_ms(&c->rng, c->odds.cut_noticed_ms);
    if (p->cut != cut)
        p->fault_ns = c->now_ns;
    p->cut = cut;
}

void net_set_link(struct site *from, const struct site *to, struct tcp_link link)
{
    struct cluster *c = from->c;
    struct pipe *p = pipe_of(c, from->at, to->at);
    if (!tcp_link_is_perfect(&p->tcp.link))
        p->fault_ns = c->now_ns;
    tcp_set_link(&p->tcp, link, &c->rng, c->now_ns);
    tcp_set_link(&pipe_of(c, to->at, from->at)->back, link, &c->rng, c->now_ns);
    if (p->writable_ns != 0)
        p->writable_ns = max_u64(tcp_writable_ns(&p->tcp), c->now_ns);
}

bool net_is_perfect(const struct site *from, const struct site *to, uint64_t since_ns)
{
    const struct pipe *p = pipe_of(from->c, from->at, to->at);
    return p->up && !p->cut && !p->silent && p->fault_ns < since_ns &&
           tcp_link_is_perfect(&p->tcp.link);
}

static void silence(struct cluster *c, struct pipe *p)
{
    if (!p->up || p->silent)
        return;
    p->silent = true;
    p->fault_ns = c->now_ns;
    p->due_ns = c->now_ns + SILENT_MS * (uint64_t)NS_PER_MS + rng_below(&c->layout.rng, NS_PER_S);
}

void net_change_address(struct site *s)
{
    struct cluster *c = s->c;
    cluster_say(c, "the NAT of LAN %u changes its address", s->lan);
    c->out->new_addresses++;
    for (struct site *a = site_after(c, NULL); a; a = site_after(c, a))
        for (struct site *b = site_after(c, NULL); b; b = site_after(c, b))
            if ((a->lan == s->lan) != (b->lan == s->lan))
                silence(c, pipe_of(c, a->at, b->at));
}

void net_silence(struct site *s)
{
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX && s->lan != 0; i++)
        silence(s->c, pipe_of(s->c, s->at, i));
}

void net_storm(struct cluster *c)
{
    cluster_say(c, "a storm on the network");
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

/* Return true if dialling this site fails at once. A member is connected to only one of the sites
 * that have the same ID. */
static bool lacks_route(const struct site *from, const struct site *to)
{
    struct cluster *c = from->c;
    if (to->lan == 0)
        return false;
    for (const struct site *o = site_after(c, NULL); o; o = site_after(c, o))
        if (o != to && o->links.id == to->links.id &&
            (pipe_of(c, from->at, o->at)->up || pipe_of(c, o->at, from->at)->up))
            return true;
    const struct pipe *p = pipe_of(c, to->at, from->at);
    if (is_called_back(from, to) || to->is_copy)
        return !p->up || p->silent || p->cut;
    return !layout_has_link(from, to);
}

static uint64_t connect_due(const struct site *from, const struct site *to)
{
    const struct pipe *p = pipe_of(from->c, from->at, to->at);
    if (lacks_route(from, to))
        return (from->known >> to->at & 1) && !site_is_still(from) && !from->node.stopped
                   ? p->due_ns
                   : UINT64_MAX;
    bool is_unanswered = from->lan != 0 && pipe_of(from->c, to->at, from->at)->cut;
    return !p->cut && !is_unanswered && may_connect(from, to) ? p->due_ns : UINT64_MAX;
}

static uint64_t back_due(const struct site *from, const struct site *to)
{
    uint64_t due = tcp_due_ns(&pipe_of(from->c, from->at, to->at)->back);
    if (due == UINT64_MAX || pipe_of(from->c, to->at, from->at)->cut ||
        pipe_of(from->c, from->at, to->at)->silent)
        return UINT64_MAX;
    return site_is_still(from) ? max_u64(due, from->still_until_ns + 1) : due;
}

static uint64_t forward_due(const struct site *from, const struct site *to)
{
    const struct pipe *p = pipe_of(from->c, from->at, to->at);
    if (p->refused)
        return site_is_still(from) || from->node.stopped ? UINT64_MAX : p->due_ns;
    if (!p->up)
        return connect_due(from, to);
    if (p->cut || p->silent)
        return p->due_ns;
    if (is_stalled(to) && consensus_is_leader(from->node.consensus))
        return UINT64_MAX;
    uint64_t due = tcp_due_ns(&p->tcp);
    if (site_is_still(to)) /* after the step with which the pause ends */
        due = max_u64(due, to->still_until_ns + 1);
    return p->writable_ns != 0 ? min_u64(due, p->writable_ns) : due;
}

static uint64_t pipe_due(const struct site *from, const struct site *to)
{
    return min_u64(forward_due(from, to), back_due(from, to));
}

static bool is_idle(const struct pipe *p)
{
    return p->up && !p->cut && !p->silent && p->tcp.n == 0 && p->back.n == 0;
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

/* Close a connection because the receiver accepts another one. That is no fault of the link. */
static void replace(struct site *from, struct site *to)
{
    struct pipe *p = pipe_of(from->c, from->at, to->at);
    struct pipe *q = pipe_of(from->c, to->at, from->at);
    uint64_t fault_ns[] = {p->fault_ns, q->fault_ns};
    bool was_up = p->up;
    if (was_up)
        net_lose(from, to);
    if (q->up)
        net_lose(to, from);
    p->held = false;
    p->replaced = was_up;
    p->fault_ns = fault_ns[0];
    q->fault_ns = fault_ns[1];
}

static void hurry(struct site *from, const struct site *to)
{
    struct pipe *p = pipe_of(from->c, from->at, to->at);
    if (!p->up && p->hello_ns == 0)
        p->due_ns = from->c->now_ns + pick_delay_ns(from->c);
}

static void tell_verdict(struct site *from, struct site *to, enum clone_verdict verdict)
{
    struct cluster *c = from->c;
    if (verdict == CLONE_IS_COPY) {
        cluster_say(c, "member %zu tells member %zu that it is a copy", to->at, from->at);
        if (!from->is_copy)
            cluster_fail(c, "member %zu is taken for a copy", from->at);
        from->told_ns = c->now_ns;
        from->told_by = to;
    }
    if (!clone_note_verdict(from->node.member, to->links.id, verdict))
        return;
    from->verdict_ns = c->now_ns;
    for (struct site *o = site_after(c, NULL); o; o = site_after(c, o))
        if (o != to)
            hurry(from, o);
}

/* Check the hello of an outbound member, as server/peer does. Returns true if it is accepted. */
static bool check_hello(struct site *from, struct site *to)
{
    struct cluster *c = from->c;
    struct pipe *p = pipe_of(c, from->at, to->at);
    struct site *caller = find_caller(to, from->links.id);
    const struct pipe *held = caller ? pipe_of(c, caller->at, to->at) : p;
    const struct clone_connection first = {held->instance, held->heard_ns};
    /* Real instances are random. The odd factor keeps them distinct, but not in order of start. */
    uint64_t instance = (from->opened_ns * CLUSTER_MEMBERS_MAX + from->at) * 0x9e3779b97f4a7c15u;
    const struct clone_hello hello = {.from = from->links.id,
                                      .instance = instance,
                                      .starting = clone_is_starting(from->node.member),
                                      .arrived_ns = p->hello_ns ? p->hello_ns : c->now_ns};
    enum clone_verdict verdict = clone_check(to->node.member, &hello, caller ? &first : NULL);
    from->busy = to->busy = true;
    p->hello_ns = verdict == CLONE_POSTPONED ? hello.arrived_ns : 0;
    p->due_ns = c->now_ns + (p->hello_ns ? CLONE_CHECK_MS * (uint64_t)NS_PER_MS : NS_PER_S);
    tell_verdict(from, to, verdict);
    if (verdict != CLONE_ACCEPTED)
        return false;
    if (caller)
        replace(caller, to);
    p->held = true;
    p->instance = hello.instance;
    p->heard_ns = c->now_ns;
    hurry(to, from);
    return true;
}

/* As server/peer/receiver.c: who was removed is told so, and ends for good. */
static void connect(struct site *from, struct site *to)
{
    struct cluster *c = from->c;
    if (member_has_left(to->node.member, from->links.id)) {
        site_leave(from);
        return;
    }
    if (!levels_greet(from, to) || (from->lan != 0 && !check_hello(from, to)))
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

static void fail_dial(struct site *from, const struct site *to)
{
    struct cluster *c = from->c;
    pipe_of(c, from->at, to->at)->due_ns = c->now_ns + 1 + rng_below(&c->layout.rng, NS_PER_S);
    from->busy = true;
    if (!to->is_copy && !find_caller(from, to->links.id))
        member_unreachable(from->node.member, to->links.id);
}

static void resume_sending(struct site *from, size_t to)
{
    pipe_of(from->c, from->at, to)->writable_ns = 0;
    from->busy = true;
}

void net_step(struct cluster *c, const struct pipe *p)
{
    size_t at = (size_t)(p - c->pipes[0]);
    size_t from = at / CLUSTER_MEMBERS_MAX;
    size_t to = at % CLUSTER_MEMBERS_MAX;
    if (back_due(&c->sites[from], &c->sites[to]) <= c->now_ns)
        deliver_back(c, from, to);
    else if (p->refused)
        refuse(&c->sites[from], &c->sites[to]);
    else if (p->up && (p->cut || p->silent))
        lose(c, from, to);
    else if (p->writable_ns != 0 && p->writable_ns <= c->now_ns)
        resume_sending(&c->sites[from], to);
    else if (p->up)
        deliver(c, from, to);
    else if (lacks_route(&c->sites[from], &c->sites[to]))
        fail_dial(&c->sites[from], &c->sites[to]);
    else
        connect(&c->sites[from], &c->sites[to]);
}

void net_free(struct cluster *c)
{
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++)
        for (size_t k = 0; k < CLUSTER_MEMBERS_MAX; k++)
            forget_bytes(&c->pipes[i][k]);
    buf_fini(&c->emitted);
    buf_fini(&c->arrived);
}
