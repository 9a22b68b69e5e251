/* The HTTP/1.1 client: sends one request at a time and receives its response. */
#include "net/http/h1.h"

#include "core/base/must.h"
#include "core/base/value.h"

void h1_client_fail(struct h1 *h, const char *why)
{
    h->stream = NULL;
    h1_move(h, H1_DEAD);
    http_conn_lose(h->conn, RC_PROTOCOL, why);
}

void h1_client_begin_response(struct h1 *h, size_t n)
{
    struct http_stream *s = h->stream;
    struct h1_refusal no = h1_parse_response(slice_of(h->in.p + h->in_at, n), s, &h->head);
    h->in_at += n;
    h->scan = (struct h1_scan){0};
    if (no.status) {
        h1_client_fail(h, no.why);
        return;
    }
    http_stream_respond(s);
    /* Stop here for an interim (1xx) response, or if the handler has reset the stream. */
    if (s->status < 200 || h->state == H1_DEAD)
        return;
    h->close_after |= !h->head.keep_alive;
    h->body_left = h->head.framing == H1_TO_END ? UINT64_MAX : h->head.length;
    h->chunks = (struct h1_chunks){0};
    if (h->head.framing == H1_NO_BODY)
        h1_client_response_done(h);
    else
        h1_move(h, H1_BODY);
}

/* Finish the response. Close the connection if the request was not fully sent, because HTTP/1 has
 * no other way to cancel it. Also close if extra bytes follow the response, because they could be
 * mistaken for the next response. */
void h1_client_response_done(struct h1 *h)
{
    struct http_stream *s = h->stream;
    h->close_after |= s->send != HTTP_SEND_DONE || h->in_at < h->in.n;
    h->stream = NULL;
    if (h->close_after)
        h1_die(h);
    else if (h->state == H1_BODY)
        h1_move(h, H1_HEAD);
    http_stream_end(s);
    http_stream_close(s, RC_OK);
}

void h1_append_request(struct h1 *h, struct buf *out)
{
    struct http_stream *s = h->stream;
    buf_append_slice(out, buf_slice(&s->body)); /* the request head, built by client_request */
    buf_fini(&s->body);
    h->out_chunked = s->length < 0;
    h->out_left = s->length < 0 ? 0 : (uint64_t)s->length;
    s->send = s->source ? HTTP_SEND_ACTIVE : HTTP_SEND_DONE;
}

/* The content-length that the caller has given, or -1. */
static int64_t length_of(const struct http_request *r)
{
    struct slice digits = http_request_header(r, "content-length");
    uint64_t length = 0;
    enum rc rc = value_digits(digits, 10, INT64_MAX, &length);
    must(rc == RC_OK || digits.n == 0);
    return digits.p ? (int64_t)length : -1;
}

static void client_request(struct http_stream *s, const struct http_request *r)
{
    struct h1 *h = s->conn->h1;
    struct buf *head = &s->body;
    must(!h->stream);
    h->stream = s;
    buf_append_slice(head, r->method);
    buf_append_u8(head, ' ');
    buf_append_slice(head, r->path);
    buf_append_str(head, " HTTP/1.1\r\n");
    h1_append_header(head, &(struct http_header){SLICE_LIT("host"), r->authority});
    for (size_t i = 0; i < r->header_count; i++)
        h1_append_header(head, &r->headers[i]);
    h->close_after |= h1_has_token(r, "connection", "close");
    s->length = s->source ? length_of(r) : 0;
    buf_append_str(head, s->length < 0 ? "Transfer-Encoding: chunked\r\n\r\n" : "\r\n");
}

static bool client_takes_request(const struct http_conn *c)
{
    return !c->h1->stream && c->h1->state == H1_HEAD;
}

/* The server has closed its half of the connection, which ends a response that has no length. */
static void client_ended(struct http_conn *c)
{
    struct h1 *h = c->h1;
    if (h->stream && h->state == H1_BODY && h->head.framing == H1_TO_END)
        h1_client_response_done(h);
}

static void client_timeout(struct http_conn *c)
{
    (void)c; /* the caller enforces deadlines */
}

static void client_shutdown(struct http_conn *c)
{
    h1_die(c->h1);
}

static const struct http_proto h1_client_proto = {
    .feed = h1_feed,
    .emit = h1_emit,
    .pending = h1_pending,
    .timeout = client_timeout,
    .shutdown = client_shutdown,
    .fini = h1_fini,
    .respond = h1_respond,
    .consumed = h1_consumed,
    .expect = h1_expect,
    .reset = h1_reset,
    .set_class = h1_set_class,
    .request = client_request,
    .takes_request = client_takes_request,
    .ended = client_ended,
};

void h1_client_attach(struct http_conn *c)
{
    (void)h1_new(c, &h1_client_proto);
}
