#include "net/http/h1.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"

#include <stdlib.h>

static const unsigned h1_moves[H1_STATE_COUNT] = {
    [H1_HEAD] = TO(H1_BODY) | TO(H1_READY) | TO(H1_DEAD),
    [H1_BODY] = TO(H1_READY) | TO(H1_DRAIN) | TO(H1_DEAD) | TO(H1_HEAD) /* H1_HEAD: client only */,
    [H1_READY] = TO(H1_HEAD) | TO(H1_SOCKET) | TO(H1_DEAD),
    [H1_DRAIN] = TO(H1_HEAD) | TO(H1_DEAD),
    [H1_SOCKET] = TO(H1_DEAD),
    [H1_DEAD] = 0,
};

void h1_move(struct h1 *h, enum h1_state next)
{
    must(h->state < H1_STATE_COUNT && (h1_moves[h->state] & TO(next)));
    h->state = next;
}

void h1_die(struct h1 *h)
{
    if (h->state == H1_DEAD)
        return;
    h1_move(h, H1_DEAD);
    http_conn_finish(h->conn);
    http_conn_wake(h->conn);
}

static void h1_pause(struct h1 *h, bool paused)
{
    if (h->paused == paused)
        return;
    h->paused = paused;
    http_conn_pause(h->conn, paused);
}

/* Reject a malformed message and close the connection, because the start of the next message is
 * unknown. No error response is sent if a response has already started. */
static void reject_message(struct h1 *h, struct h1_refusal no)
{
    struct http_stream *s = h->stream;
    if (h->conn->is_client) {
        h1_client_fail(h, no.why);
        return;
    }
    log_debug(h->conn->env->log, "http.refused", "peer", BYTES(h->conn->peer.address), "status",
              U64(no.status), "why", STR(no.why));
    if (!s || s->send == HTTP_SEND_NOT_STARTED)
        h1_queue_refusal(h, no);
    h->stream = NULL;
    h1_die(h);
    if (s)
        http_stream_close(s, RC_CLOSED);
}

static struct slice waiting(const struct h1 *h)
{
    return h->in.n ? slice_of(h->in.p + h->in_at, h->in.n - h->in_at) : (struct slice){0};
}

/* Start a request whose complete head is the first n bytes of the buffered input. */
static void begin_request(struct h1 *h, size_t n)
{
    struct http_conn *c = h->conn;
    http_conn_timer(c, 0);
    h->head_timed = false;
    h->stream = http_stream_new(c);
    struct h1_refusal no = h1_parse_head(slice_of(h->in.p + h->in_at, n), h->stream, &h->head);
    h->in_at += n;
    h->scan = (struct h1_scan){0};
    if (no.status == 431)
        http_conn_limited(c, "HTTP_HEADER_LIST_MAX");
    if (!no.status && http_conn_over_budget(c)) {
        http_conn_limited(c, "HTTP_BUDGET");
        no = (struct h1_refusal){503, "too many requests are in flight; try again"};
    }
    if (no.status) {
        reject_message(h, no);
        return;
    }
    h->body_left = h->head.length;
    h->chunks = (struct h1_chunks){0};
    h->close_after |= !h->head.keep_alive;
    bool bodiless = h->head.framing == H1_NO_BODY;
    h1_move(h, bodiless ? H1_READY : H1_BODY);
    struct http_stream *s = h->stream;
    http_stream_open(s);
    if (h->state == H1_READY)
        http_stream_end(s);
    else if (h->state == H1_BODY && h->head.expect_continue && s->status == 0) {
        h->head.expect_continue = false; /* after 100 Continue, the client will send the body */
        buf_append_str(&h->out, "HTTP/1.1 100 Continue\r\n\r\n");
    }
}

/* Parse input in state H1_HEAD. Returns true if any bytes were consumed. */
static bool run_head(struct h1 *h)
{
    struct slice in = waiting(h);
    if (h->conn->is_client && !h->stream && in.n > 0) {
        reject_message(h, (struct h1_refusal){400, "the server sent data without a request"});
        return false;
    }
    if (h->scan.at == 0) {
        /* RFC 9112 2.2: an empty line before a request is ignored. */
        if (in.n >= 2 && in.p[0] == '\r' && in.p[1] == '\n') {
            h->in_at += 2;
            return true;
        }
        if (in.n == 0 || (in.n == 1 && in.p[0] == '\r'))
            return false;
        if (!h1_may_begin(in.p[0])) {
            reject_message(h, (struct h1_refusal){400, h->conn->is_client ? "not an HTTP response"
                                                                          : "not an HTTP request"});
            return false;
        }
    }
    size_t seen = in.n < HTTP_H1_HEAD_MAX ? in.n : HTTP_H1_HEAD_MAX;
    switch (h1_scan_head(&h->scan, slice_of(in.p, seen))) {
    case H1_FOUND_HEAD:
        if (h->conn->is_client)
            h1_client_begin_response(h, h->scan.at);
        else
            begin_request(h, h->scan.at);
        return true;
    case H1_FOUND_BAD:
        reject_message(h, (struct h1_refusal){400, "line does not end in CRLF"});
        return false;
    case H1_FOUND_NOTHING:
        break;
    }
    if (seen == HTTP_H1_HEAD_MAX) {
        http_conn_limited(h->conn, "HTTP_H1_HEAD_MAX");
        reject_message(h, (struct h1_refusal){431, "request header too large"});
    }
    return false;
}

/* Return the receive window: the maximum body bytes that the handler may hold unconsumed. */
static size_t window_of(const struct h1 *h)
{
    size_t window = h->conn->limits.window;
    return h->stream->expected || window < HTTP_WINDOW_FIRST ? window : HTTP_WINDOW_FIRST;
}

static enum h1_step next_piece(struct h1 *h, struct slice *in, size_t max, struct slice *piece)
{
    if (h->head.framing == H1_CHUNKED)
        return h1_chunks_next(&h->chunks, in, max, piece);
    if (h->body_left == 0)
        return H1_STEP_END;
    if (in->n == 0)
        return H1_STEP_MORE;
    size_t n = in->n < max ? in->n : max;
    n = h->body_left < n ? (size_t)h->body_left : n;
    *piece = slice_of(in->p, n);
    *in = slice_skip(*in, n);
    h->body_left -= n;
    return H1_STEP_PIECE;
}

static void drop_piece(struct h1 *h, size_t n)
{
    h->drained += n;
    if (h->drained <= H1_DRAIN_MAX)
        return;
    http_conn_limited(h->conn, "H1_DRAIN_MAX");
    h1_die(h);
}

static void body_end(struct h1 *h)
{
    if (h->conn->is_client) {
        h1_client_response_done(h);
        return;
    }
    if (h->state == H1_DRAIN) {
        http_conn_timer(h->conn, h->conn->limits.idle_ms);
        h1_move(h, H1_HEAD);
        return;
    }
    h1_move(h, H1_READY);
    http_stream_end(h->stream);
}

/* Parse body input, and pass it to the handler or discard it (H1_DRAIN). Returns true if it made
 * progress. */
static bool run_body(struct h1 *h)
{
    size_t room = H1_DRAIN_MAX;
    if (h->state == H1_BODY) {
        size_t window = window_of(h);
        if (h->stream->unconsumed >= window)
            return false;
        room = window - h->stream->unconsumed;
    }
    struct slice in = waiting(h);
    struct slice piece = {0};
    enum h1_step step = next_piece(h, &in, room, &piece);
    h->in_at = h->in.n - in.n;
    switch (step) {
    case H1_STEP_PIECE:
        if (h->state == H1_DRAIN)
            drop_piece(h, piece.n);
        else
            http_stream_data(h->stream, piece);
        return true;
    case H1_STEP_END:
        body_end(h);
        return true;
    case H1_STEP_BAD:
        reject_message(h, (struct h1_refusal){400, "malformed chunked body"});
        return false;
    case H1_STEP_MORE:
        break;
    }
    return false;
}

static bool run_once(struct h1 *h)
{
    switch (h->state) {
    case H1_HEAD:
        return run_head(h);
    case H1_BODY:
    case H1_DRAIN:
        return run_body(h);
    case H1_SOCKET:
        return h1_socket_run(h);
    case H1_READY:
    case H1_DEAD:
    case H1_STATE_COUNT:
        break;
    }
    return false;
}

/* Drop parsed bytes; an idle connection keeps no buffer. */
static void update_input_buffer(struct h1 *h)
{
    if (h->in_at == h->in.n) {
        secret_buf_fini(&h->in); /* the input may contain a password */
        h->in_at = 0;
    } else if (h->in_at > h->in.n / 2) {
        buf_consume(&h->in, h->in_at);
        h->in_at = 0;
    }
    if (h->in_held == h->in.cap)
        return;
    http_conn_charge(h->conn, h->in.cap);
    http_conn_uncharge(h->conn, h->in_held);
    h->in_held = h->in.cap;
}

/* Return true if the receive window is full, because the handler has not consumed its data. */
static bool is_full(const struct h1 *h)
{
    return (h->state == H1_BODY || h->state == H1_SOCKET) && h->stream &&
           h->stream->unconsumed >= window_of(h);
}

void h1_run(struct h1 *h)
{
    h->again = false;
    while (run_once(h))
        ;
    if (h->state != H1_DEAD && h->in.n - h->in_at > H1_WAITING_MAX) {
        http_conn_limited(h->conn, "H1_WAITING_MAX");
        h1_die(h);
    }
    if (h->state == H1_DEAD)
        h->in_at = h->in.n;
    update_input_buffer(h);
    if (h->state == H1_DEAD)
        return;
    /* Pause reading while the window is full, or while a pipelined request waits for the current
     * response. */
    h1_pause(h, is_full(h) || (h->state == H1_READY && h->in.n > 0));
    if (h->state == H1_HEAD && h->in.n > 0 && !h->head_timed) {
        h->head_timed = true;
        http_conn_timer(h->conn, h->conn->limits.preface_ms);
    }
}

enum rc h1_feed(struct http_conn *c, struct slice in)
{
    struct h1 *h = c->h1;
    if (h->state == H1_DEAD)
        return RC_CLOSED;
    buf_append_slice(&h->in, in);
    h1_run(h);
    if (h1_pending(c))
        http_conn_wake(c);
    return RC_OK;
}

void h1_response_done(struct h1 *h)
{
    struct http_stream *s = h->stream;
    struct http_conn *c = h->conn;
    h->stream = NULL;
    s->send = HTTP_SEND_DONE;
    if (h->state == H1_READY)
        h1_move(h, H1_HEAD);
    else if (!h->head.expect_continue && !h->close_after && h->body_left <= H1_DRAIN_MAX)
        h1_move(h, H1_DRAIN);
    else
        /* Close the connection if the unread request body is too large to discard. Also close it if
         * the client is waiting for 100 Continue, because its next bytes could be either the body
         * or a new request. */
        h->close_after = true;
    http_conn_timer(c, h->state == H1_DRAIN ? c->limits.preface_ms : c->limits.idle_ms);
    if (h->close_after)
        h1_die(h);
    h->drained = 0;
    h->again = true;
    http_stream_close(s, RC_OK);
}

static void h1_timeout(struct http_conn *c)
{
    struct h1 *h = c->h1;
    if (h->state == H1_HEAD && h->in.n > h->in_at) {
        http_conn_limited(c, "HTTP_PREFACE_MS_MAX");
        reject_message(h, (struct h1_refusal){408, "timed out reading the request header"});
    } else {
        h1_die(h);
    }
}

static void h1_shutdown(struct http_conn *c)
{
    struct h1 *h = c->h1;
    h->close_after = true;
    if (h->state == H1_SOCKET)
        h1_socket_shutdown(h);
    else if (!h->stream && !c->draining)
        h1_die(h);
}

void h1_consumed(struct http_stream *s, size_t n)
{
    struct h1 *h = s->conn->h1;
    (void)n;
    if (!h->paused || !(h->state == H1_BODY || h->state == H1_SOCKET) ||
        s->unconsumed > window_of(h) / 2)
        return;
    /* Parse later, in the connection's emit callback, because this function may be called from
     * within the handler's on_data. */
    h->again = true;
    http_conn_wake(s->conn);
}

/* Called after http_stream_expect has enlarged the stream's receive window. Resume reading if it
 * was paused. */
void h1_expect(struct http_stream *s)
{
    h1_consumed(s, 0);
}

void h1_respond(struct http_stream *s)
{
    if (s->send == HTTP_SEND_BLOCKED)
        s->send = HTTP_SEND_ACTIVE;
    http_conn_wake(s->conn);
}

void h1_reset(struct http_stream *s, enum http_reset why)
{
    (void)why; /* HTTP/1 has no error codes; a reset closes the connection */
    h1_die(s->conn->h1);
}

void h1_set_class(struct http_stream *s, enum http_class class)
{
    (void)s;
    (void)class; /* HTTP/1 has only one stream, so priorities do not apply */
}

void h1_fini(struct http_conn *c)
{
    struct h1 *h = c->h1;
    http_conn_uncharge(c, h->in_held);
    secret_buf_fini(&h->in);
    buf_fini(&h->out);
    h1_socket_free(h);
    free(h);
}

static const struct http_proto h1_proto = {
    .feed = h1_feed,
    .emit = h1_emit,
    .pending = h1_pending,
    .timeout = h1_timeout,
    .shutdown = h1_shutdown,
    .fini = h1_fini,
    .respond = h1_respond,
    .consumed = h1_consumed,
    .expect = h1_expect,
    .reset = h1_reset,
    .set_class = h1_set_class,
};

struct h1 *h1_new(struct http_conn *c, const struct http_proto *proto)
{
    struct h1 *h = mem_zalloc(sizeof(*h));
    h->conn = c;
    /* Mark the timeout for the first headers as already running, so that h1_run does not start it.
     * On a server, sniff.c has started it. On a client, the caller sets its own deadlines. */
    h->head_timed = true;
    c->h1 = h;
    c->proto = proto;
    return h;
}

void h1_attach(struct http_conn *c)
{
    (void)h1_new(c, &h1_proto);
}
