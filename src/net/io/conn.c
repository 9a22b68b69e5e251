#include "net/io/conn.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "net/io/conn_private.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

/* TCP congestion control for loopback connections. With a pacing algorithm such as BBR, the
 * kernel's timers take a third of the time of a large response, and pacing is useless on loopback.
 * Reno does not pace, and every Linux kernel allows it. */
#define UNPACED "reno"

static void conn_move(struct io_conn *c, enum conn_state next)
{
    static const unsigned moves[CONN_STATE_COUNT] = {
        [CONN_CONNECTING] = TO(CONN_OPEN) | TO(CONN_CLOSED),
        [CONN_OPEN] = TO(CONN_FINISHING) | TO(CONN_CLOSED),
        [CONN_FINISHING] = TO(CONN_LINGERING) | TO(CONN_CLOSED),
        [CONN_LINGERING] = TO(CONN_CLOSED),
        [CONN_CLOSED] = 0,
    };
    must(moves[c->state] & TO(next));
    c->state = next;
}

static void mark_dirty(struct io_conn *c)
{
    if (list_empty(&c->in_dirty))
        list_add_tail(&c->loop->dirty, &c->in_dirty);
}

static void on_event(uv_poll_t *h, int status, int events);

/* Poll for the events that the current state needs. Makes a system call only if they change. */
static void update_interest(struct io_conn *c)
{
    int want = c->unsent.n > 0 || c->state == CONN_CONNECTING ? UV_WRITABLE : 0;
    if (c->state == CONN_LINGERING || (c->state == CONN_OPEN && !c->paused && !c->in_ended))
        want |= UV_READABLE;
    /* While reading is paused, still detect the peer's hang-up, but only once. */
    if (c->state == CONN_OPEN && c->paused && !c->peer_ended && !c->in_ended)
        want |= UV_DISCONNECT;
    /* After the peer's EOF there is nothing to read, but a complete disconnect must still be
     * noticed. libuv reports a disconnect only while the socket is polled for some event. So poll
     * for UV_PRIORITIZED, which has no other use here. */
    if (c->state == CONN_OPEN && c->in_ended)
        want |= UV_PRIORITIZED;
    if (want == c->interest || !list_empty(&c->event.link))
        return;
    c->interest = want;
    must(uv_poll_start(&c->poll, want, on_event) == 0);
}

/* ---- Operations for the protocol layer (struct layer_below) ---- */

static struct io_conn *conn_of(struct layer_below *b)
{
    return CONTAINER_OF(b, struct io_conn, below);
}

static void below_wake(struct layer_below *b)
{
    struct io_conn *c = conn_of(b);
    /* If there are unsent bytes, on_writable schedules the flush after sending them. */
    if (c->state <= CONN_FINISHING && c->unsent.n == 0)
        mark_dirty(c);
}

static void below_pause(struct layer_below *b, bool paused)
{
    struct io_conn *c = conn_of(b);
    c->paused = paused;
    /* On resume, poll for input again. On pause, leave the polling unchanged: on_readable stops it
     * at the next read event, if the connection is still paused then. */
    if (!paused && c->layer && c->state == CONN_OPEN)
        update_interest(c);
}

/* Stop reading, and send the remaining output at the end of the loop iteration. `why` is the reason
 * for closing; later calls do not change it. */
static void conn_finish(struct io_conn *c, enum rc why)
{
    if (c->state != CONN_OPEN)
        return;
    conn_move(c, CONN_FINISHING);
    c->why = why;
    if (c->unsent.n == 0)
        mark_dirty(c);
}

static void below_finish(struct layer_below *b)
{
    conn_finish(conn_of(b), RC_OK);
}

static void below_end(struct layer_below *b)
{
    struct io_conn *c = conn_of(b);
    if (c->output == CONN_OUTPUT_OPEN)
        c->output = CONN_OUTPUT_DRAINING;
    below_wake(b);
}

static void below_share(struct layer_below *b, struct blob *blob, struct slice bytes)
{
    gather_share(&conn_of(b)->loop->out, blob, bytes);
}

/* ---- Sending ---- */

static bool is_patient(const struct io_conn *c)
{
    return c->stall_ns == 0 && c->state == CONN_OPEN && !c->in_ended;
}

/* Handle a socket error. A connection without a write timeout (is_patient) first delivers the input
 * that has already arrived; any other connection is closed immediately. */
static void conn_break(struct io_conn *c, enum rc why)
{
    if (!is_patient(c)) {
        conn_close(c, why);
        return;
    }
    c->broken = why;
    c->peer_ended = true;
    buf_fini(&c->unsent);
    update_interest(c);
    mark_dirty(c);
}

static void set_timer(struct io_conn *c, uint64_t delay_ns)
{
    env_after(&c->loop->env, &c->timer, delay_ns);
}

static void on_timer(struct timer *t)
{
    struct io_conn *c = CONTAINER_OF(t, struct io_conn, timer);
    if (c->state == CONN_LINGERING) {
        conn_close(c, RC_OK);
        return;
    }
    if (c->unsent.n == 0 || c->stall_ns == 0)
        return;
    /* The timer is not restarted when a send makes progress. So check how long ago the last
     * progress was, and wait longer if that is less than the timeout. */
    uint64_t waited_ns = env_now_ns(&c->loop->env) - c->progress_ns;
    if (waited_ns < c->stall_ns) {
        set_timer(c, c->stall_ns - waited_ns);
        return;
    }
    log_info(c->loop->env.log, "io.write_stalled", "limit", STR("IO_WRITE_STALL_MS_MAX"), "peer",
             STR(c->peer), "unsent", U64(c->unsent.n - c->unsent_at), "waited", NS(waited_ns));
    conn_close(c, RC_TIMEOUT);
}

/* The layer has nothing more to send, so shut down the sending half. Then read and discard input
 * for a short time, because closing with unread input resets the connection and may lose the last
 * bytes sent (RFC 9112 9.6). */
static void conn_end(struct io_conn *c)
{
    if (c->why == RC_END || shutdown(c->fd, SHUT_WR) < 0) {
        conn_close(c, c->why);
        return;
    }
    conn_move(c, CONN_LINGERING);
    struct layer *layer = c->layer;
    c->layer = NULL;
    list_remove(&c->in_dirty); /* the layer may have queued another flush meanwhile */
    set_timer(c, (uint64_t)IO_LINGER_MS * NS_PER_MS);
    update_interest(c);
    layer->ops->close(layer, c->why);
}

/* Half-close the socket. The peer may continue to send without a time limit. */
static void send_end(struct io_conn *c)
{
    c->output = CONN_OUTPUT_CLOSED;
    if (shutdown(c->fd, SHUT_WR) < 0)
        conn_break(c, RC_CLOSED);
    else if (c->in_ended)
        conn_close(c, RC_END);
}

/* Evaluate the result n of a send, and set *sent. A short or empty send returns RC_OK, and means
 * that the kernel's buffer is full. */
static enum rc count_sent(struct io_conn *c, ssize_t n, size_t *sent)
{
    c->loop->stats.sends++;
    if (n < 0 && errno != EAGAIN && errno != EINTR)
        return rc_of_errno(errno);
    *sent = n < 0 ? 0 : (size_t)n;
    c->loop->stats.send_bytes += *sent;
    return RC_OK;
}

static void wait_to_send(struct io_conn *c)
{
    c->unsent_at = 0;
    c->emit_max = IO_EMIT_MIN; /* buffer less for a slow reader next time */
    c->progress_ns = env_now_ns(&c->loop->env);
    if (c->stall_ns)
        set_timer(c, c->stall_ns);
    update_interest(c);
}

/* Send the bytes that the protocol layer has produced. Keep those that the socket does not accept
 * in c->unsent. */
static void send_out(struct io_conn *c, struct gather *out)
{
    size_t sent = 0;
    enum rc rc = count_sent(c, gather_send(out, c->fd), &sent);
    if (rc != RC_OK) {
        conn_break(c, rc);
        return;
    }
    if (is_patient(c)) /* sending counts as activity, so a download does not look idle */
        conn_limit_mark_active(&c->silent);
    if (sent < gather_len(out)) {
        gather_rest(out, sent, &c->unsent);
        wait_to_send(c);
        return;
    }
    c->emit_max = c->emit_max < IO_EMIT_MAX ? c->emit_max * 2 : IO_EMIT_MAX;
    if (c->state == CONN_FINISHING || c->output != CONN_OUTPUT_OPEN ||
        c->layer->ops->pending(c->layer))
        mark_dirty(c);
}

void conn_flush(struct io_conn *c)
{
    must(c->state <= CONN_FINISHING && (c->layer || c->cut));
    if (c->cut) {
        conn_close(c, RC_CANCELED);
        return;
    }
    /* Unsent bytes must go first. on_writable schedules another flush after sending them. */
    if (c->unsent.n > 0)
        return;
    struct gather *out = &c->loop->out;
    if (!c->emit_failed) {
        enum rc rc = c->layer->ops->emit(c->layer, &out->own, c->emit_max);
        c->emit_failed = rc != RC_OK;
        if (rc != RC_OK)
            conn_finish(c, rc);
    }
    if (gather_len(out) > 0)
        send_out(c, out);
    else if (c->state == CONN_FINISHING)
        conn_end(c);
    else if (c->output == CONN_OUTPUT_DRAINING && !c->layer->ops->pending(c->layer))
        send_end(c);
    gather_clear(out);
}

static void on_writable(struct io_conn *c)
{
    size_t sent = 0;
    struct slice rest = slice_skip(buf_slice(&c->unsent), c->unsent_at);
    enum rc rc = count_sent(c, send(c->fd, rest.p, rest.n, MSG_NOSIGNAL), &sent);
    if (rc != RC_OK) {
        conn_break(c, rc);
        return;
    }
    if (sent > 0)
        c->progress_ns = env_now_ns(&c->loop->env);
    c->unsent_at += sent;
    if (c->unsent_at < c->unsent.n)
        return;
    buf_fini(&c->unsent);
    update_interest(c);
    mark_dirty(c);
}

/* ---- Receiving ---- */

static ssize_t receive(struct io_conn *c)
{
    c->loop->stats.recvs++;
    ssize_t n = recv(c->fd, c->loop->in, c->bulk_read ? c->bulk_read : IO_READ_MAX, 0);
    if (n <= 0)
        return n;
    c->last_read = (size_t)n;
    conn_limit_mark_active(&c->silent);
    return n;
}

static void read_end(struct io_conn *c)
{
    if (c->broken != RC_OK) {
        conn_close(c, c->broken);
        return;
    }
    if (!c->layer->ops->ended || c->output == CONN_OUTPUT_CLOSED) {
        conn_finish(c, RC_END);
    } else {
        c->in_ended = true;
        c->layer->ops->ended(c->layer);
    }
    update_interest(c);
}

static void on_readable(struct io_conn *c)
{
    for (int i = 0; i < IO_READS_PER_TURN; i++) {
        if (c->state != CONN_OPEN || c->paused) {
            update_interest(c);
            return;
        }
        if (conn_splice(c))
            return;
        ssize_t n = receive(c);
        if (n < 0) {
            if (errno != EAGAIN && errno != EINTR)
                conn_close(c, rc_of_errno(errno));
            return;
        }
        if (n == 0) {
            read_end(c);
            return;
        }
        enum rc rc = c->layer->ops->feed(c->layer, slice_of(c->loop->in, (size_t)n));
        if (rc != RC_OK)
            conn_finish(c, rc);
        /* Stop reading for now. If the protocol layer has just paused the connection, return
         * without calling update_interest. The socket then stays polled, which is cheaper, because
         * most pauses end within the same loop iteration. */
        if ((size_t)n < IO_READ_MAX || c->bulk_read || (c->paused && c->state == CONN_OPEN))
            return;
    }
}

static void on_discard(struct io_conn *c)
{
    for (int i = 0; i < IO_READS_PER_TURN; i++) {
        ssize_t n = receive(c);
        if (n < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        if (n <= 0) {
            conn_close(c, RC_OK);
            return;
        }
    }
}

static int socket_error(const struct io_conn *c)
{
    int errnum = 0;
    socklen_t len = sizeof(errnum);
    (void)getsockopt(c->fd, SOL_SOCKET, SO_ERROR, &errnum, &len);
    return errnum;
}

static void serve_event(struct io_conn *c, int status, int events)
{
    if (c->state == CONN_CONNECTING) {
        int errnum = socket_error(c);
        if (errnum == 0)
            conn_move(c, CONN_OPEN);
        c->owner->connected(c->owner, c, errnum);
        return;
    }
    if (status < 0) {
        int errnum = socket_error(c);
        /* Read the data that arrived before the reset. It may give the reason, such as a TLS
         * alert. */
        if (c->state == CONN_OPEN && !c->in_ended && !is_patient(c))
            on_readable(c);
        c->interest = 0; /* libuv stops polling a socket after an error */
        conn_break(c, errnum ? rc_of_errno(errnum) : RC_CLOSED);
        return;
    }
    if (c->state == CONN_LINGERING) {
        on_discard(c);
        return;
    }
    if ((events & UV_PRIORITIZED) && c->in_ended) {
        conn_close(c, RC_CLOSED);
        return;
    }
    if ((events & UV_WRITABLE) && c->unsent.n > 0)
        on_writable(c);
    if ((events & UV_READABLE) && c->state <= CONN_FINISHING)
        on_readable(c);
    if ((events & UV_DISCONNECT) && c->state == CONN_OPEN && c->paused) {
        c->peer_ended = true;
        update_interest(c);
    }
}

static void stop_polling(struct io_conn *c)
{
    c->interest = 0;
    uv_poll_stop(&c->poll);
}

static void on_share(struct share_event *e)
{
    struct io_conn *c = CONTAINER_OF(e, struct io_conn, event);
    serve_event(c, c->event_status, c->event_mask);
    if (c->interest == 0 && c->state != CONN_CLOSED)
        update_interest(c);
}

static void on_event(uv_poll_t *h, int status, int events)
{
    struct io_conn *c = h->data;
    c->event_status = status;
    c->event_mask = events;
    if (!c->share)
        serve_event(c, status, events);
    else if (share_defers(c->share, &c->event))
        stop_polling(c);
}

/* ---- Opening and closing ---- */

struct io_conn *conn_new(struct io_loop *loop, int fd, const struct io_sockaddr *peer,
                         struct conn_owner *owner)
{
    struct io_conn *c = mem_zalloc(sizeof(*c));
    if (uv_poll_init(&loop->uv, &c->poll, fd) < 0) {
        free(c);
        return NULL;
    }
    c->poll.data = c;
    c->below = (struct layer_below){below_wake, below_pause, below_finish, below_end,
                                    .share = below_share};
    c->state = owner && owner->connected ? CONN_CONNECTING : CONN_OPEN;
    c->loop = loop;
    c->owner = owner;
    c->fd = fd;
    c->emit_max = IO_EMIT_MAX;
    c->timer.fire = on_timer;
    c->event.serve = on_share;
    list_init(&c->event.link);
    list_init(&c->in_dirty);
    list_init(&c->silent.in_all);
    list_init(&c->silent.in_source);
    list_add_tail(&loop->conns, &c->in_conns);
    io_sockaddr_text(peer, c->peer);
    trim_count(&loop->trim, ++loop->stats.connections);
    if (c->state == CONN_CONNECTING)
        update_interest(c);
    return c;
}

void conn_start(struct io_conn *c, struct layer *layer, uint32_t write_stall_ms)
{
    must(!c->layer && c->state <= CONN_FINISHING);
    c->layer = layer;
    layer->below = &c->below;
    c->stall_ns = (uint64_t)write_stall_ms * NS_PER_MS;
    update_interest(c);
    if (layer->ops->pending(layer))
        mark_dirty(c);
}

void io_conn_replace_layer(struct io_conn *c, struct layer *next)
{
    must(c->layer && c->state <= CONN_FINISHING);
    c->layer = next;
    next->below = &c->below;
    if (next->ops->pending(next))
        mark_dirty(c);
}

static void on_closed(uv_handle_t *h)
{
    free(h->data);
}

void conn_close(struct io_conn *c, enum rc why)
{
    if (c->state == CONN_CLOSED)
        return;
    conn_move(c, CONN_CLOSED);
    struct layer *layer = c->layer;
    c->layer = NULL;
    timer_stop(&c->loop->timers, &c->timer);
    list_remove(&c->in_dirty);
    list_remove(&c->event.link);
    io_share_drop(c->share);
    c->share = NULL;
    list_remove(&c->in_conns);
    if (c->twin)
        c->twin->twin = NULL;
    conn_limit_mark_active(&c->silent);
    buf_fini(&c->unsent);
    uv_close((uv_handle_t *)&c->poll, on_closed);
    close(c->fd);
    c->fd = -1;
    if (layer)
        layer->ops->close(layer, why);
    if (c->owner)
        c->owner->gone(c->owner, c);
    trim_count(&c->loop->trim, --c->loop->stats.connections);
}

void conn_abandon(struct io_conn *c)
{
    c->owner = NULL;
    if (!c->share) {
        conn_close(c, RC_CANCELED);
        return;
    }
    list_remove(&c->event.link);
    stop_polling(c);
    io_conn_abort(c);
}

void conn_unpace(int fd, const struct io_sockaddr *peer)
{
    if (io_sockaddr_is_loopback(peer)) /* a failure only costs performance */
        (void)setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, UNPACED, sizeof(UNPACED) - 1);
}

static struct io_sockaddr address_of(int fd, bool remote)
{
    struct io_sockaddr sa = {.len = sizeof(sa.un)};
    int r = remote ? getpeername(fd, &sa.any, &sa.len) : getsockname(fd, &sa.any, &sa.len);
    return r == 0 ? sa : (struct io_sockaddr){0};
}

struct io_conn *io_conn_adopt(struct io_loop *loop, int fd, struct layer *layer)
{
    const struct io_sockaddr peer = address_of(fd, true);
    struct io_conn *c = conn_new(loop, fd, &peer, NULL); /* libuv makes fd non-blocking */
    if (c)
        conn_start(c, layer, 0);
    else
        close(fd);
    return c;
}

void io_conn_abort(struct io_conn *c)
{
    if (c->state > CONN_FINISHING)
        return;
    conn_finish(c, RC_CANCELED);
    c->cut = true;
    mark_dirty(c);
}

struct io_sockaddr io_conn_local(const struct io_conn *c)
{
    return address_of(c->fd, false);
}

struct io_sockaddr io_conn_remote(const struct io_conn *c)
{
    return address_of(c->fd, true);
}

int io_conn_fd(const struct io_conn *c)
{
    return c->fd;
}

void io_conn_limit_unsent(struct io_conn *c, uint32_t bytes)
{
    /* Ignore a failure, which only means that the socket queues more data. */
    (void)setsockopt(c->fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof(bytes));
}

void io_conn_limit_backoff(struct io_conn *c)
{
    enum { RTO_MAX_MS_OPTION = 44 }; /* TCP_RTO_MAX_MS, which older headers lack */
    const int ms = 1000;
    (void)setsockopt(c->fd, IPPROTO_TCP, RTO_MAX_MS_OPTION, &ms, sizeof(ms));
}

void io_conn_read_in_bulk(struct io_conn *c, uint32_t bytes)
{
    must(bytes <= IO_BULK_READ_MAX);
    c->bulk_read = bytes;
}

struct layer_below *io_conn_below(struct io_conn *c)
{
    return &c->below;
}

struct io_conn *io_conn_of(struct layer_below *b)
{
    must(b->wake == below_wake);
    return conn_of(b);
}

struct slice io_conn_peer(const struct io_conn *c)
{
    return slice_str(c->peer);
}
