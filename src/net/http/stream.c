/* The stream code that HTTP/1 and HTTP/2 share: collects request headers and holds the response. */
#include "net/http/conn.h"

#include "core/base/must.h"
#include "core/base/recycle.h"

static void stream_charge(struct http_stream *s, size_t n)
{
    if (n == 0) /* avoid a needless atomic update of the memory accounting */
        return;
    s->held += n;
    http_conn_charge(s->conn, n);
}

static size_t first_bytes(const struct http_conn *c)
{
    return c->h1 ? HTTP_STREAM_FIRST_H1 : HTTP_STREAM_FIRST;
}

struct http_stream *http_stream_new(struct http_conn *c)
{
    struct http_stream *s = recycle_alloc(sizeof(*s) + first_bytes(c));
    memset(s, 0, sizeof(*s));
    s->conn = c;
    s->length = -1;
    list_init(&s->link);
    list_init(&s->ready);
    list_add_tail(&c->streams, &s->link);
    c->stream_count++;
    arena_init(&s->arena, s->first, first_bytes(s->conn));
    stream_charge(s, sizeof(*s) + first_bytes(c));
    return s;
}

bool http_stream_count(struct http_stream *s, size_t name, size_t value)
{
    s->list_size += name + value + HTTP_HEADER_OVERHEAD;
    return s->list_size <= s->conn->limits.header_list;
}

static void stream_grow_headers(struct http_stream *s)
{
    size_t cap = s->header_cap ? s->header_cap * 2 : HTTP_HEADER_COUNT_FIRST;
    struct http_header *h = arena_alloc(&s->arena, cap * sizeof(*h));
    if (s->request.header_count)
        memcpy(h, s->headers, s->request.header_count * sizeof(*h));
    s->headers = h;
    s->request.headers = h;
    s->header_cap = cap;
}

bool http_stream_add(struct http_stream *s, struct slice name, struct slice value)
{
    if (!http_stream_count(s, name.n, value.n))
        return false;
    if (s->request.header_count == s->header_cap)
        stream_grow_headers(s);
    uint8_t *p = arena_alloc(&s->arena, name.n + value.n);
    memcpy(p, name.p, name.n);
    if (value.n)
        memcpy(p + name.n, value.p, value.n);
    s->headers[s->request.header_count++] =
        (struct http_header){{p, name.n}, {p + name.n, value.n}};
    return true;
}

void http_stream_open(struct http_stream *s)
{
    stream_charge(s, s->arena.total);
    s->bodiless = slice_eq(s->request.method, SLICE_LIT("HEAD"));
    s->opened = true;
    s->conn->deters_grpc = false;
    s->ctx = s->conn->handler->ops->on_request(s->conn->handler, s, &s->request);
}

void http_stream_respond(struct http_stream *s)
{
    struct http_handler *h = s->conn->handler;
    const struct http_client_ops *ops = h->ops->client;
    const struct http_response r = {s->status, s->headers, s->request.header_count};
    bool trailers = s->reply == HTTP_REPLY_FINAL;
    if (!trailers)
        s->reply = HTTP_REPLY_STARTED;
    if (!s->dead && trailers && ops->on_trailers)
        ops->on_trailers(h, s->ctx, r.headers, r.header_count);
    else if (!s->dead && !trailers && s->status >= 200 && ops->on_response)
        ops->on_response(h, s->ctx, &r);
    if (s->status >= 200)
        s->reply = HTTP_REPLY_FINAL;
    /* Free the headers before the next header block, because a server may send any number of
     * interim responses. */
    arena_fini(&s->arena);
    arena_init(&s->arena, s->first, first_bytes(s->conn));
    s->headers = NULL;
    s->header_cap = s->request.header_count = s->list_size = 0;
}

/* Return true if the handler should still receive the peer's data. A server's handler receives
 * nothing after its response has been sent. */
static bool handler_wants_input(const struct http_stream *s)
{
    return s->opened && !s->dead && (s->send != HTTP_SEND_DONE || s->conn->is_client);
}

void http_stream_data(struct http_stream *s, struct slice piece)
{
    s->unconsumed += piece.n;
    if (handler_wants_input(s))
        s->conn->handler->ops->on_data(s->conn->handler, s->ctx, piece);
    else
        http_stream_consumed(s, piece.n);
}

void http_stream_end(struct http_stream *s)
{
    s->request_ended = true;
    if (handler_wants_input(s))
        s->conn->handler->ops->on_end(s->conn->handler, s->ctx);
}

void http_stream_close(struct http_stream *s, enum rc why)
{
    struct http_conn *c = s->conn;
    s->dead = true;
    if (s->source)
        s->source->ops->release(s->source);
    if (s->opened)
        c->handler->ops->on_close(c->handler, s->ctx, why);
    timer_stop(c->env->timers, &s->linger);
    list_remove(&s->link);
    list_remove(&s->ready);
    c->stream_count--;
    http_conn_uncharge(c, s->held);
    http_conn_reweigh(c, s->accounted + s->buffered, 0);
    if (s->account)
        *s->account -= s->accounted;
    buf_fini(&s->body);
    arena_fini(&s->arena);
    recycle_free(s);
}

void http_stream_kill(struct http_stream *s)
{
    s->dead = true;
    list_remove(&s->ready);
}

void http_stream_body_complete(struct http_stream *s)
{
    if (s->body_state == HTTP_BODY_PENDING)
        s->body_state = HTTP_BODY_COMPLETE;
}

enum http_pull http_stream_pull(struct http_stream *s, struct buf *out, size_t max)
{
    if (s->source) {
        size_t before = out->n;
        enum http_pull more = s->source->ops->pull(s->source, out, max);
        must(out->n >= before && out->n - before <= max);
        must(more != HTTP_PULL_MORE || out->n > before);
        return more;
    }
    if (s->body_state == HTTP_BODY_PENDING)
        return HTTP_PULL_WAIT;
    size_t left = s->body.n - s->body_at;
    size_t n = left < max ? left : max;
    if (n)
        buf_append(out, s->body.p + s->body_at, n);
    s->body_at += n;
    return s->body_at == s->body.n ? HTTP_PULL_END : HTTP_PULL_MORE;
}

bool http_stream_headers_only(const struct http_stream *s)
{
    return s->bodiless ||
           (s->body_state == HTTP_BODY_COMPLETE && s->body.n == 0 && s->trailer_count == 0);
}

struct slice http_request_header(const struct http_request *r, const char *name)
{
    for (size_t i = 0; i < r->header_count; i++)
        if (slice_is(r->headers[i].name, name))
            return r->headers[i].value;
    return (struct slice){0};
}

/* Replace control characters in a value, which may come from a key or an error text. CR and LF
 * would let an attacker add headers (response splitting); RFC 9110 5.5 allows spaces instead. */
static void clean_value(uint8_t *p, size_t n)
{
    if (http_value_is_valid(slice_of(p, n)))
        return;
    for (size_t i = 0; i < n; i++)
        if ((p[i] < ' ' && p[i] != '\t') || p[i] == 0x7f)
            p[i] = ' ';
}

/* Copy `in` to *to, advance *to past the copy, and return the copy. */
static struct slice copy_to(uint8_t **to, struct slice in)
{
    uint8_t *p = *to;
    if (in.n > 0)
        memcpy(p, in.p, in.n);
    *to += in.n;
    return slice_of(p, in.n);
}

static struct http_header *copy_headers(struct http_stream *s, const struct http_header *h,
                                        size_t n)
{
    must(n <= HTTP_RESPONSE_HEADERS);
    size_t before = s->arena.total;
    size_t bytes = n * sizeof(*h);
    for (size_t i = 0; i < n; i++)
        bytes += h[i].name.n + h[i].value.n;
    struct http_header *copy = arena_alloc(&s->arena, bytes);
    uint8_t *to = (uint8_t *)(copy + n);
    for (size_t i = 0; i < n; i++) {
        copy[i].name = copy_to(&to, h[i].name);
        copy[i].value = copy_to(&to, h[i].value);
        clean_value(to - h[i].value.n, h[i].value.n);
    }
    stream_charge(s, s->arena.total - before);
    return copy;
}

void http_stream_headers(struct http_stream *s, unsigned status, const struct http_header *h,
                         size_t n, int64_t length)
{
    must(status >= 200 && status <= 999);
    must(length >= -1);
    if (s->dead)
        return;
    must(s->status == 0);
    s->status = (uint16_t)status;
    s->length = length;
    s->response = copy_headers(s, h, n);
    s->response_count = n;
    if (status == 204 || status == 304)
        s->bodiless = true;
    if (length == 0)
        http_stream_body_complete(s);
    s->conn->proto->respond(s);
}

void http_stream_source(struct http_stream *s, struct http_source *src)
{
    if (s->dead || s->bodiless || (s->body_state != HTTP_BODY_PENDING && s->length == 0)) {
        src->ops->release(src);
        return;
    }
    must(s->status != 0 && !s->source && s->body_state == HTTP_BODY_PENDING);
    s->source = src;
    src->stream = s;
    s->conn->proto->respond(s);
}

/* Record the length of the whole body. Returns false if no body is to be sent. */
static bool takes_body(struct http_stream *s, size_t n)
{
    if (s->dead)
        return false;
    must(s->status != 0 && !s->source);
    /* The length is now known, so announce it. A response to HEAD also reports this length. */
    if (s->length < 0 && s->send == HTTP_SEND_NOT_STARTED)
        s->length = (int64_t)n;
    must(s->length < 0 || s->bodiless || (size_t)s->length == n);
    must(s->body_state == HTTP_BODY_PENDING || n == 0);
    return !s->bodiless;
}

void http_stream_send(struct http_stream *s, struct slice body)
{
    struct buf copy = {0};
    buf_append_slice(&copy, body);
    http_stream_give(s, &copy);
}

void http_stream_give(struct http_stream *s, struct buf *body)
{
    if (!takes_body(s, body->n)) {
        buf_fini(body);
        return;
    }
    buf_fini(&s->body);
    s->body = *body;
    *body = (struct buf){0};
    stream_charge(s, s->body.cap);
    http_stream_body_complete(s);
    s->conn->proto->respond(s);
}

void http_stream_grpc_reply(struct http_stream *s, struct buf *body)
{
    if (s->dead) {
        buf_fini(body);
        return;
    }
    must(s->status == 0);
    s->status = 200;
    s->body_state = HTTP_BODY_GRPC;
    s->body = *body;
    *body = (struct buf){0};
    stream_charge(s, s->body.cap);
    s->conn->proto->respond(s);
}

void http_stream_trailers(struct http_stream *s, const struct http_header *h, size_t n)
{
    if (s->dead || s->send == HTTP_SEND_DONE)
        return;
    s->trailers = copy_headers(s, h, n);
    s->trailer_count = n;
}

void http_stream_resume(struct http_stream *s)
{
    if (!s->dead)
        s->conn->proto->respond(s);
}

void http_stream_consumed(struct http_stream *s, size_t n)
{
    must(n <= s->unconsumed);
    s->unconsumed -= n;
    s->conn->proto->consumed(s, n);
}

void http_stream_account(struct http_stream *s, uint64_t *account, size_t bytes)
{
    bytes += s->arena.total;
    http_conn_reweigh(s->conn, s->accounted, bytes);
    if (s->account)
        *s->account -= s->accounted;
    *account += bytes;
    s->account = account;
    s->accounted = bytes;
}

void http_stream_buffered(struct http_stream *s, size_t bytes)
{
    http_conn_reweigh(s->conn, s->buffered, bytes);
    s->buffered = bytes;
}

void http_stream_expect(struct http_stream *s)
{
    s->expected = true;
    if (!s->dead)
        s->conn->proto->expect(s);
}

void http_stream_class(struct http_stream *s, enum http_class class)
{
    if (!s->dead)
        s->conn->proto->set_class(s, class);
}

void http_stream_reset(struct http_stream *s, enum http_reset why)
{
    if (s->dead)
        return;
    http_stream_kill(s);
    s->conn->proto->reset(s, why);
}
