/* Avoids the delays of a peer that uses Nagle's algorithm.
 *
 * Before OpenSSH 10.1, sshd sets TCP_NODELAY only when it starts a command. On a connection that
 * only forwards, sshd's kernel therefore holds small messages until the previous small segment is
 * acknowledged, or until they fill a segment. This causes two problems.
 *
 * First, our kernel delays its TCP acknowledgement for 40 ms unless we send something. That stalls
 * the second part of a response, and any response that follows a keepalive reply. So we acknowledge
 * early.
 *
 * Second, sshd's window adjustments are held for a whole round trip, which halves the rate of an
 * upload over a long distance. So when a channel has used up its window, we send a burst of
 * keepalive requests. Their replies fill sshd's segment, which is then sent at once.
 *
 * Before the burst, we send a few SSH_MSG_IGNORE messages. They help if a TCP proxy runs near sshd:
 * the proxy's TCP acknowledgements reach sshd together with these messages. */
#include "ssh/proto/inner.h"
#include "ssh/proto/request.h"

/* Delay before we acknowledge channel data at the TCP level. The application often sends its next
 * request within this time, and the acknowledgement then travels with that request. An extra packet
 * for each response would slow such traffic down. */
#define DATA_ACK_NS (1ull * NS_PER_MS)

#define FILL_RTT_NS_MIN (10ull * NS_PER_MS)
#define FILL_TICK_NS    (1ull * NS_PER_MS)
/* When a channel has used up its window, wait this many times FILL_TICK_NS before sending the burst
 * of keepalive requests. This gives sshd time to forward our last data. */
#define FILL_TICKS 4u
/* Number of keepalive requests in a burst. Their replies, of at least 28 bytes each, fill a
 * 1,460-byte TCP segment. */
#define FILL_PROBES  53u
#define FILL_SPACING (1u << 20) /* minimum data bytes between bursts; limits overhead to 0.3% */

static void acknowledge(struct ssh_session *s)
{
    if (s->nagle.ack_due && !ssh_is_over(s))
        s->ops->acknowledge(s->arg);
    s->nagle.ack_due = false;
}

static void on_ack_timer(struct timer *t)
{
    acknowledge(CONTAINER_OF(t, struct ssh_session, nagle.ack_timer));
}

static void on_reply(void *arg, enum rc rc, struct slice body)
{
    struct ssh_session *s = arg;
    (void)rc;
    (void)body;
    s->nagle.unanswered--;
}

static void on_fill_timer(struct timer *t)
{
    struct ssh_session *s = CONTAINER_OF(t, struct ssh_session, nagle.fill_timer);
    struct ssh_nagle *n = &s->nagle;
    bool is_last = ++n->ticks == FILL_TICKS;
    if (!is_last)
        env_after(s->env, t, FILL_TICK_NS);
    if (!is_last || s->alive.sent - n->filled < FILL_SPACING ||
        n->unanswered >= SSH_CHECKPOINTS_MAX) {
        ssh_session_send_ignore(s);
        return;
    }
    n->filled = s->alive.sent;
    n->unanswered += FILL_PROBES;
    for (unsigned i = 0; i < FILL_PROBES && !ssh_is_over(s); i++)
        ssh_request_send(s, &(struct ssh_request){SSH_REQUEST_PROBE}, on_reply, s);
}

void nagle_init(struct ssh_session *s)
{
    s->nagle = (struct ssh_nagle){.ack_timer.fire = on_ack_timer, .fill_timer.fire = on_fill_timer};
}

void nagle_fini(struct ssh_session *s)
{
    timer_stop(s->env->timers, &s->nagle.ack_timer);
    timer_stop(s->env->timers, &s->nagle.fill_timer);
}

void nagle_received(struct ssh_session *s)
{
    struct ssh_nagle *n = &s->nagle;
    if (!s->ops->acknowledge || ssh_peer_is_moat(s))
        return;
    n->ack_due = true;
    if (!n->had_data && !s->layer.ops->pending(&s->layer))
        acknowledge(s);
    else if (!timer_active(&n->ack_timer))
        env_after(s->env, &n->ack_timer, DATA_ACK_NS);
}

/* Return true if the peer is an OpenSSH server before 10.1. Only such servers get bursts of
 * keepalive requests, because others may not accept many requests at once (see
 * SSH_CHECKPOINTS_FEW). */
static bool is_sshd_with_nagle(const struct ssh_session *s)
{
    return s->role && !s->role->is_server && ssh_peer_is_openssh(s) &&
           strverscmp(s->facts.version, "SSH-2.0-OpenSSH_10.1") < 0;
}

void nagle_blocked(struct ssh_session *s)
{
    if (s->rtt_ns < FILL_RTT_NS_MIN || !is_sshd_with_nagle(s))
        return;
    s->nagle.ticks = 0;
    env_after(s->env, &s->nagle.fill_timer, FILL_TICK_NS);
}
