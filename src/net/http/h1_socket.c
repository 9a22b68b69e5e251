/* WebSockets (RFC 6455) on an HTTP/1 connection. This file does the handshake, passes incoming
 * messages on as the request body, and sends each line of the response body as a message. */
#include "net/http/h1.h"

#include "core/base/base64.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/crypto/digest.h"
#include "net/http/ws_frame.h"

#include <stdlib.h>

#define KEY_LEN 16u /* size of the client's nonce (RFC 6455 4.1) */

struct h1_socket {
    struct ws_reader reader;
    struct buf pulled; /* response bytes pulled from the source, not yet framed */
    size_t pong_at;    /* offset in h1.out of the queued Pong, or of the next Pong */
    bool fragmented;   /* an outgoing message has been started but not finished */
};

/* ---- The handshake ---- */

bool http_websocket_requested(const struct http_request *r)
{
    return r->version == 1 && h1_has_token(r, "connection", "upgrade") &&
           h1_has_token(r, "upgrade", "websocket");
}

/* Append the Sec-WebSocket-Accept value, which proves that the server supports WebSockets (RFC 6455
 * 4.2.2). */
static void append_accept(struct slice key, struct buf *out)
{
    uint8_t digest[DIGEST_SHA1_LEN];
    struct buf text = {0};
    buf_append_slice(&text, key);
    buf_append_str(&text, "258EAFA5-E914-47DA-95CA-C5AB0DC85B11");
    digest_sha1(buf_slice(&text), digest);
    base64_encode(slice_of(digest, sizeof(digest)), out);
    buf_fini(&text);
}

static bool key_is_fine(struct slice key)
{
    struct buf nonce = {0};
    bool fine = base64_decode(key, &nonce) == RC_OK && nonce.n == KEY_LEN;
    buf_fini(&nonce);
    return fine;
}

unsigned http_stream_websocket(struct http_stream *s, struct slice protocol, uint64_t message_max)
{
    struct h1 *h = s->conn->h1;
    struct slice key = http_request_header(&s->request, "sec-websocket-key");
    must(h && h->stream == s && s->status == 0 && http_websocket_requested(&s->request));
    if (!slice_eq(s->request.method, SLICE_LIT("GET")))
        return 405;
    if (h->state != H1_READY || h->head.minor == 0 || h->head.bare || !key_is_fine(key) ||
        !h1_has_token(&s->request, "sec-websocket-version", "13"))
        return 400;
    h1_move(h, H1_SOCKET);
    /* The request's keep-alive setting no longer applies. From now on, only a shutdown or the end
     * of the response body sets close_after. */
    h->close_after = false;
    h->socket = mem_zalloc(sizeof(*h->socket));
    ws_reader_init(&h->socket->reader, message_max);
    buf_append_str(&h->out, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n"
                            "Connection: Upgrade\r\nSec-WebSocket-Accept: ");
    append_accept(key, &h->out);
    if (protocol.n > 0)
        buf_printf(&h->out, "\r\nSec-WebSocket-Protocol: %.*s", (int)protocol.n,
                   (const char *)protocol.p);
    buf_append_str(&h->out, "\r\n\r\n");
    h->socket->pong_at = h->out.n;
    s->expected = true;
    s->status = 101;
    s->send = HTTP_SEND_ACTIVE;
    return 0;
}

/* ---- Closing ---- */

/* Send a Close frame, and drop any messages that have not been sent. */
static void close_with(struct h1 *h, enum ws_code code)
{
    struct http_stream *s = h->stream;
    ws_append_close(&h->out, code);
    h->stream = NULL;
    h1_die(h);
    if (s)
        http_stream_close(s, RC_CLOSED);
}

/* Close the WebSocket for a shutdown. If response data is ready, send it first. If the response
 * ends with that data, the close code is "normal" instead of "going away". */
void h1_socket_shutdown(struct h1 *h)
{
    if (h->stream && h->stream->send != HTTP_SEND_BLOCKED)
        http_conn_wake(h->conn);
    else
        close_with(h, WS_GOING_AWAY);
}

void h1_socket_free(struct h1 *h)
{
    if (!h->socket)
        return;
    buf_fini(&h->socket->pulled);
    free(h->socket);
}

/* ---- Receiving ---- */

/* Queue a Pong, replacing any unsent Pong. Only the latest Ping needs a reply (RFC 6455 5.5.3). */
static void answer_ping(struct h1 *h, struct slice payload)
{
    if (h->out.n == 0)
        h->socket->pong_at = 0;
    h->out.n = h->socket->pong_at;
    ws_append(&h->out, WS_PONG, true, payload);
}

bool h1_socket_run(struct h1 *h)
{
    struct http_stream *s = h->stream;
    size_t window = h->conn->limits.window;
    struct ws_found found = {0};
    size_t used;
    if (!s || s->unconsumed >= window)
        return false;
    enum ws_step step = ws_next(&h->socket->reader, h->in.n ? h->in.p + h->in_at : NULL,
                                h->in.n - h->in_at, window - s->unconsumed, &used, &found);
    h->in_at += used;
    switch (step) {
    case WS_STEP_PIECE:
        http_stream_data(s, found.piece);
        return true;
    case WS_STEP_MESSAGE_END:
        http_stream_data(s, SLICE_LIT("\n"));
        return true;
    case WS_STEP_PING:
        answer_ping(h, found.piece);
        return true;
    case WS_STEP_PONG:
        return true;
    case WS_STEP_BAD:
        log_debug(h->conn->env->log, "http.websocket_refused", "peer", BYTES(h->conn->peer.address),
                  "code", U64(found.code));
        if (found.code == WS_TOO_BIG)
            http_conn_limited(h->conn, "--max-request-bytes");
        close_with(h, found.code);
        return false;
    case WS_STEP_CLOSE:
        close_with(h, found.code);
        return false;
    case WS_STEP_MORE:
        break;
    }
    return false;
}

/* ---- Sending ---- */

static void append_part(struct h1_socket *w, struct buf *out, bool fin, struct slice part)
{
    ws_append(out, w->fragmented ? WS_CONTINUATION : WS_TEXT, fin, part);
    w->fragmented = !fin;
}

/* Each line is a message, without its line end; empty lines are skipped. An incomplete line is sent
 * as a fragment. */
static void append_lines(struct h1_socket *w, struct buf *out, bool last)
{
    struct slice rest = buf_slice(&w->pulled);
    const uint8_t *lf;
    while (rest.n > 0 && (lf = memchr(rest.p, '\n', rest.n))) {
        struct slice line = slice_of(rest.p, (size_t)(lf - rest.p));
        if (line.n > 0 || w->fragmented)
            append_part(w, out, true, line);
        rest = slice_skip(rest, line.n + 1);
    }
    if (rest.n > 0 || (last && w->fragmented))
        append_part(w, out, last, rest);
    buf_fini(&w->pulled);
}

bool h1_socket_send(struct h1 *h, struct buf *out)
{
    struct http_stream *s = h->stream;
    enum http_pull more = http_stream_pull(s, &h->socket->pulled, HTTP_DATA_TURN);
    append_lines(h->socket, out, more == HTTP_PULL_END);
    switch (more) {
    case HTTP_PULL_MORE:
        return true;
    case HTTP_PULL_WAIT:
        s->send = HTTP_SEND_BLOCKED;
        if (h->close_after)
            close_with(h, WS_GOING_AWAY);
        return h->close_after;
    case HTTP_PULL_END:
        h->close_after = true;
        ws_append_close(out, WS_NORMAL);
        h1_response_done(h);
        return true;
    case HTTP_PULL_FAIL:
        http_stream_kill(s);
        h1_die(h);
        break;
    }
    return false;
}
