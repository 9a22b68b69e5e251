/* http1_state - the invariant of an HTTP/1 connection, and arbitrary states that satisfy it. */
#ifndef PROOFS_LIB_HTTP1_STATE_H
#define PROOFS_LIB_HTTP1_STATE_H

#include "lib/http_fields.h"
/* The models must come first. */
#include "net/http/h1.h"

static bool is_refusal(struct h1_refusal no)
{
    return no.status == 0 || is_string(no.why);
}

static struct h1_refusal any_refusal(void)
{
    struct h1_refusal no = ANY(struct h1_refusal);
    const char *why = any_string(OBJECT_MAX);
    if (no.status != 0)
        no.why = why;
    return no;
}

static bool is_h1(const struct h1 *h)
{
    unsigned states = h->conn->is_client ? TO(H1_HEAD) | TO(H1_BODY) | TO(H1_DEAD) : UINT32_MAX;
    return is_buf(&h->in) && h->in_at <= h->in.n && is_buf(&h->out) &&
           (unsigned)h->state < H1_STATE_COUNT && (states & TO(h->state)) &&
           (h->stream ? can_write(h->stream, sizeof(*h->stream)) : h->state != H1_BODY);
}

static struct http_stream *any_stream(struct http_conn *c)
{
    struct http_stream *s = mem_alloc(sizeof(struct http_stream));
    s->conn = c;
    return s;
}

/* Check that *h is valid, and replace it with any other valid state. h->socket becomes invalid. */
static void havoc_h1(struct h1 *h)
{
    struct http_conn *c = h->conn;
    CHECK(is_h1(h));
    HAVOC(*h);
    h->conn = c;
    h->in = any_buf();
    h->out = any_buf();
    h->stream = any_stream(c);
    if (any_bool())
        h->stream = NULL;
    ASSUME(is_h1(h));
}

/* Give *h any valid state, on a connection with any settings. This begins with the state that
 * h1_new creates, and so also checks that state. */
static void set_any_h1(struct h1 *h)
{
    static struct env env;
    static struct http_conn conn;
    HAVOC(conn);
    conn.env = &env;
    conn.h1 = h;
    *h = (struct h1){.conn = &conn, .head_timed = true};
    havoc_h1(h);
}

#endif
