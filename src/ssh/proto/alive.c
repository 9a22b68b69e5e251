/* Keepalive for SSH sessions: detect a dead peer in time without disconnecting a slow one.
 *
 * Any byte from the peer is a sign of life, and a silent peer is sent a probe. On a slow link the
 * probe can be queued for minutes behind earlier data. Three other signs of life cover that time:
 *
 * - Checkpoints. These are probes interleaved with the data, so replies keep arriving while the
 * data is delivered. They work through any proxy. The faster they are answered, the further apart
 * they are sent.
 * - TCP acknowledgements of the bytes ahead of the probe. The acknowledgement of the probe itself
 * does not count, because the kernel also sends it for a hung process.
 * - Heartbeats. A side that is receiving data and cannot reply yet sends SSH_MSG_IGNORE.
 *
 * OpenSSH cannot reply while it resolves a host name or waits for our part of a key exchange. That
 * silence is tolerated for a limited time, unless the transport is failing. */
#include "ssh/proto/inner.h"
#include "ssh/proto/request.h"

/* link speed to assume until the peer has answered some checkpoints (keepalive requests) */
#define SLOWEST_BYTES_PER_S 640u
/* A data packet may be shortened so that the next checkpoint (keepalive request) is sent on time,
 * but never below this size. */
#define PACKET_MIN 1024u
/* On a fast link, checkpoints (keepalive requests) are sent further apart. The distance in bytes
 * grows by 1/32 of the bytes that the peer has recently confirmed. */
#define SPACING_SHARE 32u
/* a send queue shorter than this does not delay a message noticeably */
#define BACKLOG_MIN  4096u
#define HEARTBEAT_NS (500ull * NS_PER_MS)

static uint64_t interval_ns(const struct ssh_alive *a)
{
    return (uint64_t)a->interval_ms * NS_PER_MS;
}

/* ---- Checkpoints ---- */

static size_t checkpoints_open(const struct ssh_alive *a)
{
    return a->checkpoints.n / sizeof(uint64_t);
}

static void begin_period_if_due(struct ssh_alive *a, uint64_t now_ns)
{
    uint64_t age_ns = now_ns - a->period_ns;
    if (age_ns < interval_ns(a))
        return;
    a->recent[1] = age_ns < 2 * interval_ns(a) ? a->recent[0] : 0;
    a->recent[0] = 0;
    a->period_ns = now_ns;
}

static void on_checkpoint(void *arg, enum rc rc, struct slice body)
{
    struct ssh_session *s = arg;
    struct ssh_alive *a = &s->alive;
    uint64_t position;
    (void)rc;
    (void)body;
    memcpy(&position, a->checkpoints.p, sizeof(position));
    buf_consume(&a->checkpoints, sizeof(position));
    begin_period_if_due(a, env_now_ns(s->env));
    a->recent[0] += position - a->confirmed;
    a->run_bytes += position - a->confirmed;
    a->run_until_ns = env_now_ns(s->env);
    a->confirmed = position;
}

/* Return how many checkpoints (keepalive requests sent between data) may be unanswered.
 *
 * Go's SSH library stops reading when it has 16 unanswered requests. During a key exchange this is
 * a deadlock: the library cannot answer until it has read our key exchange messages. Programs that
 * use the library set their own version strings, so every unknown peer gets the low limit. */
static size_t checkpoints_max(const struct ssh_session *s)
{
    static const char *const known[] = {"SSH-2.0-OpenSSH", "SSH-2.0-dropbear", SSH_PRODUCT};
    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (strncmp(s->facts.version, known[i], strlen(known[i])) == 0)
            return SSH_CHECKPOINTS_MAX;
    return SSH_CHECKPOINTS_FEW;
}

/* Return how many data bytes to send between two checkpoints (keepalive requests), or UINT64_MAX if
 * no checkpoint may be sent now. */
static uint64_t spacing_of(const struct ssh_session *s)
{
    const struct ssh_alive *a = &s->alive;
    if (a->interval_ms == 0 || a->count_max == 0 || checkpoints_open(a) >= checkpoints_max(s))
        return UINT64_MAX;
    uint64_t patience_s = (uint64_t)a->interval_ms * (a->count_max + 1ull) / 1000 + 1;
    uint64_t spacing = patience_s < UINT32_MAX ? patience_s * SLOWEST_BYTES_PER_S : UINT32_MAX;
    bool is_fresh = env_now_ns(s->env) - a->period_ns < 2 * interval_ns(a);
    return spacing + (is_fresh ? (a->recent[0] + a->recent[1]) / SPACING_SHARE : 0);
}

size_t alive_room(const struct ssh_session *s)
{
    uint64_t spacing = spacing_of(s);
    uint64_t used = s->alive.sent - s->alive.checked;
    uint64_t left = spacing > used + PACKET_MIN ? spacing - used : PACKET_MIN;
    return left < SSH_DATA_MAX ? (size_t)left : SSH_DATA_MAX;
}

void alive_sent(struct ssh_session *s, size_t n)
{
    struct ssh_alive *a = &s->alive;
    a->sent += n;
    if (a->sent - a->checked < spacing_of(s))
        return;
    if (checkpoints_open(a) == 0) {
        a->run_from_ns = a->run_until_ns = env_now_ns(s->env);
        a->run_bytes = 0;
    }
    a->checked = a->sent;
    buf_append(&a->checkpoints, &a->sent, sizeof(a->sent));
    ssh_request_send(s, &(struct ssh_request){SSH_REQUEST_PROBE}, on_checkpoint, s);
}

/* ---- Delivery progress of the underlying connection ---- */

static struct transit transit_of(const struct ssh_session *s)
{
    return s->ops->transit && s->layer.below ? s->ops->transit(s->arg) : (struct transit){0};
}

static int64_t delivered(const struct ssh_session *s)
{
    return (int64_t)(s->facts.bytes_out - transit_of(s).unacked);
}

struct ssh_mark ssh_session_mark(const struct ssh_session *s)
{
    return (struct ssh_mark){(int64_t)s->facts.bytes_out, delivered(s)};
}

bool ssh_session_mark_advanced(const struct ssh_session *s, struct ssh_mark *mark)
{
    int64_t before = mark->delivered;
    int64_t now = delivered(s);
    if (now <= before)
        return false;
    mark->delivered = now;
    return now < mark->position || before + BACKLOG_MIN < mark->position;
}

struct transit ssh_session_transit(const struct ssh_session *s)
{
    struct transit t = transit_of(s);
    t.unacked = 0;
    t.moving_ns = s->alive.moving_ns > t.moving_ns ? s->alive.moving_ns : t.moving_ns;
    return t;
}

/* ---- Handling a silent peer ---- */

/* Record that the peer may block while it resolves this channel's host name. A moat peer is exempt:
 * it resolves names on threads and keeps answering probes. */
void alive_opening(struct ssh_channel *c, const struct ssh_open *open)
{
    if (open->kind != SSH_CHANNEL_DIRECT || !address_needs_lookup(&open->addr) ||
        ssh_peer_is_moat(c->session))
        return;
    c->resolving_ns = env_now_ns(c->env);
    c->probes_before = c->session->alive.probes_sent;
}

/* Return true if the peer may be silent because it is blocked in a DNS lookup for a channel that we
 * asked it to open. Two conditions must hold:
 *
 * - We sent the open request before the first unanswered keepalive probe.
 * - The peer has answered no probe that we sent after the open request.
 *
 * Even a name that resolved quickly before can block, because the name server may have failed
 * since. */
static bool is_resolving(const struct ssh_session *s)
{
    uint64_t probed_ns = s->alive.heard_ns + interval_ns(&s->alive);
    for (uint32_t i = 0; i < s->channel_slots; i++) {
        const struct ssh_channel *c = s->channels[i];
        if (c && c->state == CHANNEL_OPENING && c->resolving_ns > 0 &&
            c->resolving_ns <= probed_ns && s->alive.probes_answered <= c->probes_before)
            return true;
    }
    return false;
}

/* Estimate the seconds needed to deliver the data that the peer has not confirmed yet. Use half the
 * measured rate, or SLOWEST_BYTES_PER_S if no rate is known. */
static double backlog_s(const struct ssh_alive *a)
{
    double waiting = (double)(a->sent - a->confirmed);
    if (a->run_bytes == 0)
        return waiting / SLOWEST_BYTES_PER_S;
    return 2 * waiting / (double)a->run_bytes * (double)(a->run_until_ns - a->run_from_ns) /
           NS_PER_S;
}

static bool is_excused(const struct ssh_session *s, uint64_t silent_ns)
{
    const struct ssh_alive *a = &s->alive;
    double silent_s = (double)silent_ns / NS_PER_S;
    if (transit_of(s).failing)
        return false;
    if (silent_s < SSH_RESOLVING_S && is_resolving(s))
        return true;
    return exchange_is_joined(s) && checkpoints_open(a) > 0 && silent_s < backlog_s(a) &&
           silent_s < SSH_BACKLOG_S;
}

/* If the underlying connection has delivered more of our data, treat that as a sign that the peer
 * is alive. Record the delivery with the time of the previous call, not the current time. A broken
 * link then times out as quickly as a silent peer. */
static void poll_transport(struct ssh_session *s)
{
    struct ssh_alive *a = &s->alive;
    uint64_t now_ns = env_now_ns(s->env);
    uint64_t below_ns = transit_of(s).moving_ns;
    if (a->probes > 0 && ssh_session_mark_advanced(s, &a->mark)) {
        a->moving_ns = now_ns;
        a->heard_ns = a->polled_ns;
        a->probes = 1;
    } else if (below_ns > a->heard_ns) {
        a->heard_ns = below_ns;
        a->probes = 0;
    }
    a->polled_ns = now_ns;
}

static void on_probed(void *arg, enum rc rc, struct slice body)
{
    struct ssh_session *s = arg;
    (void)rc;
    (void)body;
    s->alive.probes_answered++;
}

void alive_on_timer(struct ssh_session *s)
{
    struct ssh_alive *a = &s->alive;
    poll_transport(s);
    uint64_t silent_ns = a->polled_ns - a->heard_ns;
    if (silent_ns < interval_ns(a)) {
        env_after(s->env, &s->alive_timer, interval_ns(a) - silent_ns);
        return;
    }
    if (a->count_max > 0 && a->probes >= a->count_max && !is_excused(s, silent_ns)) {
        ssh_fail(s, RC_TIMEOUT, SSH_REASON_LOST, "Timeout, not responding for %u s",
                 (unsigned)(silent_ns / NS_PER_S));
        return;
    }
    if (a->probes++ == 0)
        a->mark = ssh_session_mark(s);
    a->probes_sent++;
    ssh_request_send(s, &(struct ssh_request){SSH_REQUEST_PROBE}, on_probed, s);
    env_after(s->env, &s->alive_timer, interval_ns(a));
}

void ssh_session_keep_alive(struct ssh_session *s, uint32_t interval_ms, uint32_t count_max)
{
    struct ssh_alive *a = &s->alive;
    a->interval_ms = interval_ms;
    a->count_max = count_max;
    if (s->phase != PHASE_READY)
        return;
    if (interval_ms > 0)
        timer_start(s->env->timers, &s->alive_timer,
                    a->heard_ns + interval_ns(a) * (a->probes + 1));
    else
        timer_stop(s->env->timers, &s->alive_timer);
}

/* ---- Heartbeats ---- */

/* Send SSH_MSG_IGNORE as a heartbeat. Bypass the send queue, because heartbeats are also needed
 * during a key exchange (RFC 4253 section 7.1 allows this). */
void ssh_session_send_ignore(struct ssh_session *s)
{
    if (s->phase <= PHASE_KEYS || ssh_is_over(s) || s->sealed.n > 0)
        return;
    size_t begun = ssh_packet_begin(&s->sealed);
    ssh_pack(&s->sealed, "bt", MSG_IGNORE, "");
    ssh_packet_seal(&s->out, &s->sealed, begun);
    ssh_wake(s);
}

void alive_heard(struct ssh_session *s)
{
    struct ssh_alive *a = &s->alive;
    a->heard_ns = env_now_ns(s->env);
    a->probes = 0;
    if (s->phase != PHASE_READY || (s->in.partial.n == 0 && !s->muted))
        return;
    a->moving_ns = a->heard_ns;
    if (a->heard_ns - a->spoke_ns >= HEARTBEAT_NS)
        ssh_session_send_ignore(s);
}
