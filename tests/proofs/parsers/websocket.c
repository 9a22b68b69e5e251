/* The WebSocket handshake, and the code that passes input to the reader of frames and answers a
 * Ping, for all inputs and from any valid state (lib/http1_state.h). */
#include "lib/http1_state.h"

/* These functions get no bytes from the peer. */
IGNORES(log_event, http_conn_limited, http_conn_wake, ws_reader_init);

#include "net/http/h1_socket.c"

static struct h1 h1;

/* An unsent Pong is at the end of the queued output. h1_emit empties that buffer all at once. */
static bool is_socket(const struct h1 *h)
{
    return !h->stream || h->out.n == 0 || h->socket->pong_at <= h->out.n;
}

/* ---- Functions that http_headers.c, http1_head.c and websocket_frames.c prove ---- */

struct slice http_request_header(const struct http_request *r, const char *name)
{
    CHECK(has_header_list(r) && is_string(name));
    return any_slice();
}

bool h1_has_token(const struct http_request *r, const char *name, const char *token)
{
    CHECK(has_header_list(r) && is_string(name) && is_string(token));
    return any_bool();
}

static enum ws_step last_step;

enum ws_step ws_next(struct ws_reader *r, uint8_t *in, size_t n, size_t max, size_t *used,
                     struct ws_found *found)
{
    CHECK(can_write(in, n) && max > 0);
    HAVOC(*r);
    HAVOC(*found);
    HAVOC(last_step);
    *used = any_up_to(n);
    if (last_step == WS_STEP_PIECE || last_step == WS_STEP_PING)
        found->piece = any_slice();
    return last_step;
}

/* ---- Functions that parse nothing ---- */

/* The handler upgrades only a request for which this function is true. */
bool stub_http_websocket_requested(const struct http_request *r)
{
    return true;
}

void digest_sha1(struct slice in, uint8_t out[DIGEST_SHA1_LEN])
{
    CHECK(is_slice(in));
    overwrite(out, DIGEST_SHA1_LEN);
}

void ws_append(struct buf *out, enum ws_opcode opcode, bool fin, struct slice payload)
{
    (void)buf_extend(out, 2 + any_up_to(8) + payload.n);
    CHECK(is_slice(payload));
}

void ws_append_close(struct buf *out, enum ws_code code)
{
    havoc_buf(out);
}

void h1_move(struct h1 *h, enum h1_state next)
{
    CHECK(h->state == H1_READY && next == H1_SOCKET);
    h->state = next;
}

void h1_die(struct h1 *h)
{
    h->state = H1_DEAD;
}

/* The handler may reset the stream, or shut the connection down. */
void http_stream_data(struct http_stream *s, struct slice piece)
{
    CHECK(is_slice(piece));
    if (any_bool())
        h1_die(&h1);
    else if (any_bool())
        h1_socket_shutdown(&h1);
}

void http_stream_close(struct http_stream *s, enum rc why)
{
    free(s);
}

/* ---- Proofs ---- */

void prove_handshake(void)
{
    STUBS(http_websocket_requested);
    PLANTED("net/http/h1_socket.c", "slice_of(digest, sizeof(digest))", "slice_of(digest, key.n)");
    set_any_h1(&h1);
    ASSUME(h1.stream && h1.stream->status == 0); /* the handler calls this from on_request */
    h1.stream->request.method = any_slice();
    set_any_headers(&h1.stream->request);
    struct slice protocol = any_slice_of(any_up_to(INT32_MAX)); /* the handler's own text */
    unsigned status = http_stream_websocket(h1.stream, protocol, ANY(uint64_t));
    CHECK(is_h1(&h1) && (status != 0 || is_socket(&h1)));
    REACH(status == 0);
}

void prove_run(void)
{
    PLANTED("net/http/h1_socket.c", "h->in.n - h->in_at,", "h->in.n,");
    struct h1_socket socket;
    set_any_h1(&h1);
    h1.socket = &socket;
    /* run_once calls h1_socket_run only in this state. prove_handshake establishes is_socket, and
     * this proof shows that each call preserves it. */
    ASSUME(h1.state == H1_SOCKET && is_socket(&h1));
    bool progress = h1_socket_run(&h1);
    CHECK(is_h1(&h1) && is_socket(&h1) && (last_step != WS_STEP_BAD || h1.state == H1_DEAD));
    REACH(progress && last_step == WS_STEP_PING);
}
