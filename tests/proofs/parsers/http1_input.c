/* The code that cuts an HTTP/1 connection's input into heads and pieces of bodies, for all inputs
 * and from any valid state (lib/http1_state.h), as a server and as a client.
 *
 * The proofs assume that the sending code keeps the state valid. A handler's callback may reset the
 * stream, upgrade it or begin a request, but is assumed not to feed input or free the stream. */
#include "lib/http1_state.h"

STUBS(slice_skip);
/* These functions get no bytes from the peer. */
IGNORES(log_event, http_conn_timer, http_conn_limited, http_conn_over_budget, http_conn_finish,
        http_conn_wake, http_conn_pause, http_conn_charge, http_conn_uncharge, h1_pending);

#define LOOP_h1_run_1 INDUCTION(true, havoc_h1(h))

#include "net/http/h1.c"
#include "net/http/h1_client.c"

static struct h1 h1;
static struct http_stream *client_stream; /* the stream of a client's latest request */

/* ---- The parsers, which http1_head.c and http1_chunks.c prove ---- */

bool h1_may_begin(uint8_t c)
{
    return any_bool();
}

enum h1_found h1_scan_head(struct h1_scan *scan, struct slice in)
{
    CHECK(is_slice(in));
    HAVOC(*scan);
    enum h1_found found = ANY(enum h1_found);
    ASSUME(found != H1_FOUND_HEAD || (scan->at > 0 && scan->at <= in.n));
    return found;
}

struct h1_refusal h1_parse_head(struct slice in, struct http_stream *s, struct h1_head *out)
{
    CHECK(is_slice(in) && in.n > 0);
    HAVOC(s->status);
    HAVOC(*out);
    return any_refusal();
}

struct h1_refusal h1_parse_response(struct slice in, struct http_stream *s, struct h1_head *out)
{
    return h1_parse_head(in, s, out);
}

enum h1_step h1_chunks_next(struct h1_chunks *c, struct slice *in, size_t max, struct slice *piece)
{
    enum h1_step step = ANY(enum h1_step);
    HAVOC(*c);
    HAVOC(*piece);
    *in = any_part_of(*in);
    if (step == H1_STEP_PIECE)
        *piece = any_slice_of(any_up_to(max));
    return step;
}

/* ---- Streams and their handler ---- */

static void run_handler(struct http_stream *s)
{
    HAVOC(s->status);
    HAVOC(s->send);
    HAVOC(h1.close_after);
    if (any_bool())
        h1_reset(s, HTTP_RESET_CANCEL);
    if (h1.conn->is_client && !h1.stream && any_bool())
        h1.stream = client_stream = any_stream(h1.conn);
}

struct http_stream *http_stream_new(struct http_conn *c)
{
    return any_stream(c);
}

void http_stream_open(struct http_stream *s)
{
    if (h1.state == H1_READY && any_bool())
        h1_move(&h1, H1_SOCKET);
    run_handler(s);
}

void http_stream_respond(struct http_stream *s)
{
    run_handler(s);
}

void http_stream_data(struct http_stream *s, struct slice piece)
{
    CHECK(is_slice(piece));
    run_handler(s);
}

void http_stream_end(struct http_stream *s)
{
    run_handler(s);
}

void http_stream_close(struct http_stream *s, enum rc why)
{
    run_handler(s);
    free(s);
}

/* The real function closes and frees every stream. Its caller has already cleared h1.stream. */
void http_conn_lose(struct http_conn *c, enum rc why, const char *text)
{
    CHECK(c->is_client && is_string(text));
    free(client_stream);
}

/* The real function appends an error response to the output. It gets no bytes from the peer. */
void h1_queue_refusal(struct h1 *h, struct h1_refusal no)
{
    CHECK(is_string(no.why));
    havoc_buf(&h->out);
}

/* ---- Proofs ---- */

/* websocket.c proves the same of h1_socket_run as the next two proofs do of their functions. */
bool stub_run_once(struct h1 *h)
{
    havoc_h1(h);
    return any_bool();
}

void prove_head(void)
{
    PLANTED("net/http/h1.c", "in.n >= 2 &&", "in.n >= 1 &&");
    PLANTED("net/http/h1_client.c", "no.why);\n        return;", "no.why);");
    set_any_h1(&h1);
    client_stream = h1.stream;
    ASSUME(h1.state == H1_HEAD); /* run_once calls run_head only in this state */
    bool progress = run_head(&h1);
    CHECK(is_h1(&h1));
    REACH(progress && h1.state == H1_BODY);
}

void prove_body(void)
{
    PLANTED("net/http/h1.c", "in->n < max ? in->n : max", "max");
    set_any_h1(&h1);
    client_stream = h1.stream;
    ASSUME(h1.state == H1_BODY || h1.state == H1_DRAIN); /* as in run_once */
    bool progress = run_body(&h1);
    CHECK(is_h1(&h1));
    REACH(progress && h1.state == H1_READY);
}

void prove_feed(void)
{
    STUBS(run_once);
    PLANTED("net/http/h1.c", "h->in_at);\n        h->in_at = 0;", "h->in_at);");
    set_any_h1(&h1);
    enum rc rc = h1_feed(h1.conn, any_slice());
    CHECK(is_h1(&h1));
    REACH(rc == RC_OK && h1.in.n > 0);
}
