/* Data transfer and window-based flow control on open channels (RFC 4254 5.2). "The layer" is
 * c->layer, which consumes the channel's data and produces the data to send. `backlog` is received
 * data that the layer has not consumed yet.
 *
 * Invariant: local_window + backlog <= local_window_max. The difference is data that the layer has
 * consumed, but for which no window adjustment has been sent yet. */
#include "core/base/compare.h"
#include "core/base/must.h"
#include "ssh/proto/inner.h"

#include <string.h>

/* Buffered data is passed to the layer in pieces of at most this size, so that the layer can pause
 * between them. */
#define FEED_MAX (64u << 10)

/* ---- Functions that the layer calls (struct layer_below) ---- */

static struct ssh_channel *channel_of(struct layer_below *b)
{
    return CONTAINER_OF(b, struct ssh_channel, below);
}

static void below_wake(struct layer_below *b)
{
    struct ssh_channel *c = channel_of(b);
    if (c->close_sent || !c->session || !list_empty(&c->in_sending))
        return;
    list_add_tail(&c->session->sending, &c->in_sending);
    ssh_wake(c->session);
}

static void below_pause(struct layer_below *b, bool paused)
{
    struct ssh_channel *c = channel_of(b);
    if (c->paused && !paused)
        env_after(c->env, &c->soon, 0);
    c->paused = paused;
}

static void below_end(struct layer_below *b)
{
    struct ssh_channel *c = channel_of(b);
    if (c->input_state != INPUT_OPEN) /* repeated calls are allowed, and do nothing */
        return;
    below_wake(b);
    c->input_state = INPUT_WAIT_DRAIN;
}

static void restart_drain_timer(struct ssh_channel *c)
{
    if (c->finishing && c->drain_ms > 0)
        env_after(c->env, &c->drain_timer, (uint64_t)c->drain_ms * NS_PER_MS);
}

/* Start closing the channel. If this is called repeatedly, the first `why` is kept. */
static void finish(struct ssh_channel *c, enum rc why)
{
    if (c->finishing)
        return;
    c->finishing = true;
    c->why = why;
    below_end(&c->below);
    restart_drain_timer(c);
    env_after(c->env, &c->soon, 0);
}

static void below_finish(struct layer_below *b)
{
    finish(channel_of(b), RC_OK);
}

void flow_begin(struct ssh_channel *c, struct layer *layer)
{
    c->below =
        (struct layer_below){below_wake, below_pause, below_finish, below_end, .why = c->below.why};
    c->layer = layer;
    layer->below = &c->below;
    below_wake(&c->below);
}

void flow_close(struct ssh_channel *c, enum rc why)
{
    if (c->close_sent)
        return;
    c->close_sent = true;
    finish(c, why);
    list_remove(&c->in_sending);
    if (c->session)
        ssh_send(c->session, MSG_CHANNEL_CLOSE, "u", c->peer_number);
    env_after(c->env, &c->soon, 0);
}

/* ---- Receiving ---- */

/* OpenSSH reads as much input as the window allows, even if TCP cannot send it yet. Before 10.7, it
 * copies its whole buffer each time the buffer grows by 32 KiB. A window far above what TCP carries
 * in one round trip then costs seconds of CPU time. */
static bool suffers_from_large_window(const struct ssh_session *s)
{
    return ssh_peer_is_openssh(s) && strverscmp(s->facts.version, "SSH-2.0-OpenSSH_10.7") < 0;
}

/* Count n received bytes. Let the window of such a peer double (c->openssh_limit) once the peer has
 * sent a whole window in about one round trip, which shows that the window limits its rate. */
static void limit_for_openssh(struct ssh_channel *c, size_t n)
{
    if (c->timed_left == 0)
        return;
    c->timed_left -= (uint32_t)min_u64(c->timed_left, n);
    if (c->timed_left > 0 || c->timed_size < SSH_WINDOW_OPENSSH)
        return;
    /* The first step has a smaller margin, because Linux's default send buffer lets TCP carry
     * almost SSH_WINDOW_OPENSSH bytes per round trip, but no more. */
    uint64_t rtt_ns = c->session->rtt_ns;
    uint64_t margin_ns = c->timed_size == SSH_WINDOW_OPENSSH ? rtt_ns / 8 : rtt_ns / 4;
    if (env_now_ns(c->env) - c->timed_ns <= rtt_ns + margin_ns)
        c->openssh_limit = (uint32_t)max_u64(c->openssh_limit, 2ull * c->timed_size);
}

/* Grow the receive window by up to three times the consumed bytes (`passed`), so that it quadruples
 * per round trip. Return the increase.
 *
 * The total growth of a session's channels is limited. One channel may use at most half of the
 * growth that the other channels have not used. */
static uint32_t grow(struct ssh_channel *c, uint32_t passed)
{
    struct ssh_session *s = c->session;
    size_t for_way = min_u64(s->rtt_ns / NS_PER_MS * SSH_WINDOW_PER_MS, SSH_WINDOW_MAX);
    if (suffers_from_large_window(s))
        for_way = min_u64(for_way, c->openssh_limit);
    size_t share = SSH_WINDOW_MIN +
                   (SSH_WINDOWS_GROWN_MAX - s->grown + c->local_window_max - SSH_WINDOW_MIN) / 2;
    size_t wanted = min_u64(for_way > SSH_WINDOW_NEAR ? for_way : SSH_WINDOW_NEAR, share);
    uint32_t more = (uint32_t)min_u64(
        wanted > c->local_window_max ? wanted - c->local_window_max : 0, (size_t)3 * passed);
    c->local_window_max += more;
    s->grown += more;
    must(s->grown <= SSH_WINDOWS_GROWN_MAX);
    return more;
}

size_t ssh_channel_backlog(const struct ssh_channel *c)
{
    return c->backlog.n - c->backlog_at;
}

static void adjust_window(struct ssh_channel *c)
{
    size_t backlog = ssh_channel_backlog(c);
    must(c->local_window + backlog <= c->local_window_max);
    uint32_t passed = c->local_window_max - c->local_window - (uint32_t)backlog;
    if (passed < c->local_window_max / 4 || c->close_sent || c->close_received)
        return;
    if (backlog == 0 && !c->paused && !c->finishing)
        passed += grow(c, passed);
    c->local_window += passed;
    if (c->timed_left == 0) {
        c->timed_left = c->timed_size = c->local_window;
        c->timed_ns = env_now_ns(c->env);
    }
    ssh_send(c->session, MSG_CHANNEL_WINDOW_ADJUST, "uu", c->peer_number, passed);
}

static void feed(struct ssh_channel *c, struct slice bytes)
{
    enum rc rc = c->layer->ops->feed(c->layer, bytes);
    if (rc != RC_OK)
        finish(c, rc);
}

void flow_receive(struct ssh_channel *c, struct slice bytes)
{
    if (c->finishing || bytes.n == 0)
        return;
    limit_for_openssh(c, bytes.n);
    if (!c->paused && c->backlog.n == 0) {
        feed(c, bytes);
        return;
    }
    if (c->backlog_at > c->backlog.n / 2) {
        buf_consume(&c->backlog, c->backlog_at);
        c->backlog_at = 0;
    }
    buf_append_slice(&c->backlog, bytes);
}

static void deliver_eof(struct ssh_channel *c)
{
    c->output_state = OUTPUT_CLOSED;
    if (c->layer->ops->ended)
        c->layer->ops->ended(c->layer);
    else
        finish(c, RC_END);
}

/* Return true if we should close the channel. After EOF in both directions, a "session" channel
 * still waits for the peer's close, because the exit status may follow. */
static bool is_finished(const struct ssh_channel *c)
{
    return c->input_state == INPUT_CLOSED &&
           (c->finishing || (c->output_state == OUTPUT_CLOSED && !c->program));
}

bool flow_feed(struct ssh_channel *c, bool all)
{
    while (!c->finishing && (all || !c->paused) && c->backlog_at < c->backlog.n) {
        struct slice piece = slice_skip(buf_slice(&c->backlog), c->backlog_at);
        piece.n = min_u64(piece.n, FEED_MAX);
        c->backlog_at += piece.n;
        feed(c, piece);
    }
    if (c->finishing || c->backlog_at == c->backlog.n) {
        buf_fini(&c->backlog);
        c->backlog_at = 0;
    }
    if (c->output_state == OUTPUT_WAIT_DRAIN && !c->finishing && c->backlog.n == 0)
        deliver_eof(c);
    if (is_finished(c))
        flow_close(c, RC_END);
    adjust_window(c);
    return c->backlog.n == 0;
}

/* ---- Sending ---- */

/* Append to `out` at most `room` bytes of the channel's outgoing data; any excess is kept in
 * c->unsent. Ask c->layer for data even if `room` is 0. That is how EOF is detected, and EOF can be
 * sent without window space. */
static size_t pull(struct ssh_channel *c, struct buf *out, size_t room)
{
    size_t at = out->n;
    if (c->unsent.n > 0) {
        buf_append(out, c->unsent.p, min_u64(room, c->unsent.n));
        buf_consume(&c->unsent, out->n - at);
    }
    if (c->unsent.n == 0 && !c->emit_failed) {
        size_t left = at + room - out->n;
        enum rc rc = c->layer->ops->emit(c->layer, out, left > 0 ? left : 1);
        c->emit_failed = rc != RC_OK;
        if (rc != RC_OK)
            finish(c, rc);
    }
    if (out->n > at + room) {
        buf_append(&c->unsent, out->p + at + room, out->n - at - room);
        out->n = at + room;
    }
    if (c->unsent.n == 0)
        buf_fini(&c->unsent);
    return out->n - at;
}

/* Send at most one data packet for this channel, so that the channels are served round-robin. */
static void take_turn(struct ssh_channel *c, struct buf *out)
{
    struct ssh_session *s = c->session;
    size_t begun = ssh_packet_begin(out);
    ssh_pack(out, "buu", MSG_CHANNEL_DATA, c->peer_number, 0u);
    size_t n =
        pull(c, out, min_u64(min_u64(c->remote_window, c->remote_max_packet), alive_room(s)));
    if (n > 0) {
        store_u32_big(out->p + out->n - n - 4, (uint32_t)n);
        ssh_packet_seal(&s->out, out, begun);
        c->remote_window -= (uint32_t)n;
        alive_sent(s, n);
        restart_drain_timer(c);
        if (c->remote_window == 0)
            nagle_blocked(s);
        if (c->unsent.n > 0 || c->input_state == INPUT_WAIT_DRAIN ||
            c->layer->ops->pending(c->layer))
            below_wake(&c->below);
        return;
    }
    out->n = begun;
    if (c->input_state == INPUT_WAIT_DRAIN && c->unsent.n == 0 && !c->close_sent) {
        c->input_state = INPUT_CLOSED;
        ssh_send(s, MSG_CHANNEL_EOF, "u", c->peer_number);
    }
    if (is_finished(c))
        flow_close(c, RC_END);
}

/* After the peer has closed the channel, read and discard what c->layer still wants to send. The
 * channel stays open until the layer has read all received data, and some layers, such as an echo
 * service, stop reading until their output is consumed. */
static void discard(struct ssh_channel *c, struct buf *out)
{
    size_t n = pull(c, out, SSH_DATA_MAX);
    out->n -= n;
    if (n > 0)
        below_wake(&c->below);
}

void flows_emit(struct ssh_session *s, struct buf *out, size_t until)
{
    /* Channels that sent nothing but queued themselves in s->sending again. They wait here until
     * the next call, so that the loop below ends. */
    struct list idle;
    list_init(&idle);
    while (s->phase == PHASE_READY && !s->muted && out->n < until && !list_empty(&s->sending)) {
        struct ssh_channel *c = CONTAINER_OF(s->sending.next, struct ssh_channel, in_sending);
        size_t before = out->n;
        list_remove(&c->in_sending);
        if (c->input_state != INPUT_CLOSED && c->close_received)
            discard(c, out);
        else if (c->input_state != INPUT_CLOSED)
            take_turn(c, out);
        if (out->n == before && !list_empty(&c->in_sending)) {
            list_remove(&c->in_sending);
            list_add_tail(&idle, &c->in_sending);
        }
        ssh_flush(s, out);
    }
    list_move_all(&s->sending, &idle);
}
