/* The responses of the JSON gateway: converts messages to JSON, and errors to an HTTP status and a
 * JSON body. */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/text/json_write.h"
#include "etcd/rpc/access.h"
#include "etcd/rpc/gateway.h"
#include "etcd/rpc/outbox.h"
#include "wire/json_encode.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

/* A shared buffer (blob) up to this size is copied, which is cheaper than keeping a reference. */
#define COPY_MAX (4u << 10)

/* A queued piece of the response: its own text, optionally followed by a reference-counted buffer
 * (blob) that is shared with other responses. */
struct piece {
    struct list link;
    struct buf text;
    size_t at; /* bytes of `text` already sent */
    struct blob *blob;
    size_t blob_at;
    size_t bytes; /* size of the original protobuf message, for the service's flow control */
};

/* ---- Status and headers ---- */

/* Map a gRPC code to an HTTP status, like grpc-gateway v2 in etcd 3.7. */
static unsigned status_of(enum grpc_code code)
{
    static const unsigned short table[] = {
        [GRPC_OK] = 200,
        [GRPC_CANCELED] = 499,
        [GRPC_UNKNOWN] = 500,
        [GRPC_INVALID_ARGUMENT] = 400,
        [GRPC_DEADLINE_EXCEEDED] = 504,
        [GRPC_NOT_FOUND] = 404,
        [GRPC_ALREADY_EXISTS] = 409,
        [GRPC_PERMISSION_DENIED] = 403,
        [GRPC_RESOURCE_EXHAUSTED] = 429,
        [GRPC_FAILED_PRECONDITION] = 400,
        [GRPC_ABORTED] = 409,
        [GRPC_OUT_OF_RANGE] = 400,
        [GRPC_UNIMPLEMENTED] = 501,
        [GRPC_INTERNAL] = 500,
        [GRPC_UNAVAILABLE] = 503,
        [GRPC_DATA_LOSS] = 500,
        [GRPC_UNAUTHENTICATED] = 401,
    };
    return (unsigned)code < ARRAY_LEN(table) ? table[code] : 500;
}

static void send_headers(const struct rpc_server *s, struct http_stream *stream,
                         const struct http_request *request, enum grpc_code code, const char *text,
                         int64_t length)
{
    struct http_header h[ACCESS_HEADERS_MAX + 2];
    size_t n = access_headers(&s->opt.access, request, h);
    h[n++] = (struct http_header){SLICE_LIT("content-type"), SLICE_LIT("application/json")};
    if (code == GRPC_OK)
        h[n++] = (struct http_header){SLICE_LIT("grpc-metadata-content-type"),
                                      SLICE_LIT("application/grpc")};
    else if (code == GRPC_UNAUTHENTICATED)
        h[n++] = (struct http_header){SLICE_LIT("www-authenticate"), slice_str(text)};
    http_stream_headers(stream, status_of(code), h, n, length);
}

/* ---- Errors ---- */

/* Append an error object. Clients of etcd 3.4 read "error"; clients of 3.7 read "message" and
 * "code". */
static void append_error(struct buf *out, enum grpc_code code, const char *text,
                         const char *explain)
{
    struct json_writer w = json_begin(out, JSON_PROTO);
    JSON_PUT(&w, "error", STR(text), "message", STR(text), "code", U64(code));
    if (explain)
        JSON_PUT(&w, "explain", STR(explain));
    json_finish(&w);
}

/* Append a stream's error line. Clients of etcd 3.4 read "grpc_code", "http_code" and
 * "http_status"; clients of 3.7 read "code". */
static void append_stream_error(struct buf *out, enum grpc_code code, const char *text,
                                const char *explain)
{
    unsigned status = status_of(code);
    struct json_writer w = json_begin(out, JSON_PROTO);
    json_begin_object(&w, "error");
    JSON_PUT(&w, "grpc_code", U64(code), "http_code", U64(status), "message", STR(text),
             "http_status", STR(http_reason(status)), "code", U64(code));
    if (explain)
        JSON_PUT(&w, "explain", STR(explain));
    json_finish_line(&w);
}

void gateway_refuse_request(const struct rpc_server *s, struct http_stream *stream,
                            const struct http_request *request, enum grpc_code code,
                            const char *text)
{
    struct buf body = {0};
    append_error(&body, code, text, NULL);
    send_headers(s, stream, request, code, text, (int64_t)body.n);
    http_stream_send(stream, buf_slice(&body));
    buf_fini(&body);
}

/* ---- The queue of response data ---- */

static void charge(struct gateway *g, size_t n)
{
    if (g->server->opt.budget)
        g->server->opt.budget->used += n;
}

static void uncharge(struct gateway *g, size_t n)
{
    if (g->server->opt.budget)
        g->server->opt.budget->used -= n;
}

static struct piece *first(const struct gateway *g)
{
    return list_empty(&g->pieces) ? NULL : CONTAINER_OF(g->pieces.next, struct piece, link);
}

static void add_blob(struct gateway *g, struct piece *p, struct blob *b)
{
    p->blob = blob_share(b);
    outbox_enter(g->server->opt.budget, b);
}

static void drop_blob(struct gateway *g, struct piece *p)
{
    struct blob *b = p->blob;
    if (!b)
        return;
    outbox_leave(g->server->opt.budget, b);
    blob_release(b);
    p->blob = NULL;
}

static void drop(struct gateway *g, struct piece *p)
{
    uncharge(g, p->text.n - p->at);
    drop_blob(g, p);
    list_remove(&p->link);
    buf_fini(&p->text);
    free(p);
}

/* Queue a piece, taking ownership of `text`. `bytes` is the size of the original protobuf
 * message. */
static struct piece *add(struct gateway *g, struct buf *text, size_t bytes)
{
    struct piece *p = mem_zalloc(sizeof(*p));
    p->text = *text;
    *text = (struct buf){0};
    p->bytes = bytes;
    list_add_tail(&g->pieces, &p->link);
    charge(g, p->text.n);
    return p;
}

/* Move bytes of the piece to out, and drop the piece when it is empty. */
static void take(struct gateway *g, struct piece *p, struct buf *out, size_t max)
{
    size_t left = p->text.n - p->at;
    size_t n = left < max ? left : max;
    buf_append(out, p->text.p + p->at, n);
    p->at += n;
    uncharge(g, n);
    if (p->blob && n < max) {
        left = p->blob->n - p->blob_at;
        n = left < max - n ? left : max - n;
        buf_append(out, p->blob->p + p->blob_at, n);
        p->blob_at += n;
        if (n == left)
            drop_blob(g, p);
    }
    if (p->at < p->text.n || p->blob)
        return;
    if (g->call)
        credit_add(&g->server->credits, &g->credit, p->bytes);
    drop(g, p);
}

/* Supply the next bytes of the response body. Each call reads from only one queued piece, so that
 * each piece becomes a separate HTTP/1 chunk. */
static enum http_pull pull(struct http_source *source, struct buf *out, size_t max)
{
    struct gateway *g = CONTAINER_OF(source, struct gateway, source);
    struct piece *p = first(g);
    if (!p && g->ended)
        return g->torn ? HTTP_PULL_FAIL : HTTP_PULL_END;
    if (!p)
        return HTTP_PULL_WAIT;
    take(g, p, out, max);
    return g->ended && !first(g) && !g->torn ? HTTP_PULL_END : HTTP_PULL_MORE;
}

static void release(struct http_source *source)
{
    gateway_out_drop(CONTAINER_OF(source, struct gateway, source));
}

static size_t whole(const struct http_source *source)
{
    const struct gateway *g =
        (const struct gateway *)(const void *)((const char *)source -
                                               offsetof(struct gateway, source));
    const struct piece *p = first(g);
    return !p ? 0 : p->text.n - p->at + (p->blob ? p->blob->n - p->blob_at : 0);
}

void gateway_out_init(struct gateway *g)
{
    static const struct http_source_ops ops = {pull, release, whole};
    g->source.ops = &ops;
    list_init(&g->pieces);
}

void gateway_out_drop(struct gateway *g)
{
    while (first(g))
        drop(g, first(g));
    json_encoder_fini(&g->encoder);
}

/* ---- Sending ---- */

/* Send the headers if they have not been sent yet, and wake the stream. */
static void begin(struct gateway *g, enum grpc_code code, const char *text, int64_t length)
{
    if (g->response != RESPONSE_NOT_STARTED) {
        http_stream_resume(g->exchange.stream);
        return;
    }
    g->response = RESPONSE_STARTED;
    if (!g->socket)
        send_headers(g->server, g->exchange.stream, g->request, code, text, length);
    http_stream_source(g->exchange.stream, &g->source);
}

/* End the response with an error. `stream` selects the error format of streaming methods. */
static void send_error(struct gateway *g, bool stream, enum grpc_code code, const char *text,
                       const char *explain)
{
    struct buf body = {0};
    if (g->ended)
        return;
    if (stream)
        append_stream_error(&body, code, text, explain);
    else
        append_error(&body, code, text, explain);
    int64_t length = stream ? -1 : (int64_t)body.n;
    add(g, &body, 0);
    g->ended = true;
    begin(g, code, text, length);
}

void gateway_refuse(struct gateway *g, enum grpc_code code, const char *text)
{
    send_error(g, g->response != RESPONSE_NOT_STARTED, code, text, NULL);
}

/* Record that the service has ended the call, and close the call. If the call is still being
 * opened, open_call closes it. */
static void finish(struct gateway *g)
{
    g->answered = true;
    if (g->call)
        gateway_close_call(g, GRPC_OK);
}

static void send_message(void *transport, struct buf *body, bool last)
{
    struct gateway *g = transport;
    struct buf text = {0};
    size_t bytes = body->n;
    struct slice message = slice_skip(buf_slice(body), RPC_FRAME_LEN);
    if (last)
        finish(g);
    if (g->ended) { /* an error has already ended the response */
        buf_fini(body);
        return;
    }
    if (rpc_method_streams(g->method))
        buf_append_str(&text, "{\"result\":");
    enum rc rc = json_encode(g->method->spec->response, message, &text);
    buf_fini(body);
    /* JSON encoding can fail at the nesting limit. A response can be nested one level deeper than
     * its request, so this can happen even for a valid request. */
    if (rc != RC_OK) {
        buf_fini(&text);
        g->ignoring = true;
        send_error(g, rpc_method_streams(g->method), GRPC_INTERNAL,
                   "failed to marshal the response", rc_text(rc));
        return;
    }
    if (rpc_method_streams(g->method))
        buf_append_str(&text, "}\n");
    int64_t length = rpc_method_streams(g->method) ? -1 : (int64_t)text.n;
    add(g, &text, bytes);
    g->ended = g->ended || last;
    begin(g, GRPC_OK, "", length);
}

/* `tail` holds the last fields of a protobuf message, which are the same for many clients. Return
 * them as JSON, with a leading comma and the closing braces. The result is cached in tail->json. */
static struct blob *json_of(const struct gateway *g, struct blob *tail)
{
    struct buf text = {0};
    struct json_encoder e;
    struct blob *json = tail->json;
    if (json)
        return json;
    json_encoder_init(&e, g->method->spec->response, &text);
    buf_clear(&text);
    e.count = 1; /* other fields precede these, so make the encoder start with a comma */
    enum rc rc = json_encoder_feed(&e, blob_slice(tail), &text);
    must(rc == RC_OK && json_encoder_end(&e, &text) == RC_OK);
    json_encoder_fini(&e);
    buf_append_str(&text, "}\n");
    struct blob *made = blob_new(&text);
    if (atomic_compare_exchange_strong(&tail->json, &json, made))
        return made;
    blob_release(made); /* another thread has already cached the JSON */
    return json;
}

/* Send a protobuf message that consists of `head`, which is specific to this client, and `tail`,
 * which many clients share. The tail is converted to JSON only once. */
static void send_shared(void *transport, struct slice head, struct blob *tail)
{
    struct gateway *g = transport;
    size_t bytes = RPC_FRAME_LEN + head.n + tail->n;
    struct buf text = {0};
    struct json_encoder e;
    if (g->ended)
        return;
    must(rpc_method_streams(g->method));
    buf_append_str(&text, "{\"result\":");
    json_encoder_init(&e, g->method->spec->response, &text);
    enum rc rc = json_encoder_feed(&e, head, &text);
    must(rc == RC_OK && e.count > 0 && !e.list && !e.rest.n);
    struct blob *json = json_of(g, tail);
    if (json->n <= COPY_MAX) {
        buf_append_slice(&text, blob_slice(json));
        add(g, &text, bytes);
    } else {
        add_blob(g, add(g, &text, bytes), json);
    }
    begin(g, GRPC_OK, "", -1);
}

static void send_begin(void *transport, uint64_t len)
{
    struct gateway *g = transport;
    struct buf text = {0};
    (void)len;
    gateway_request_over(g);
    json_encoder_init(&g->encoder, g->method->spec->response, &text);
    add(g, &text, RPC_FRAME_LEN);
    begin(g, GRPC_OK, "", -1);
    g->response = RESPONSE_MID_MESSAGE;
}

/* Convert and queue one part of a large response. If the conversion fails, abort the response. */
static void send_part(void *transport, struct buf *part, bool last)
{
    struct gateway *g = transport;
    struct buf text = {0};
    size_t bytes = part->n;
    bool good = json_encoder_feed(&g->encoder, buf_slice(part), &text) == RC_OK;
    buf_fini(part);
    if (good && last)
        good = json_encoder_end(&g->encoder, &text) == RC_OK;
    if (text.n > 0)
        add(g, &text, bytes);
    else if (g->call) /* no JSON yet; count the bytes as sent, for flow control */
        credit_add(&g->server->credits, &g->credit, bytes);
    g->response = last && good ? RESPONSE_STARTED : RESPONSE_MID_MESSAGE;
    g->ended = last && good;
    http_stream_resume(g->exchange.stream);
    if (!good)
        gateway_transport.end(g, GRPC_INTERNAL, "failed to marshal the response", NULL);
    else if (last)
        finish(g);
}

/* Return true if an error must abort the HTTP response, instead of being sent as its last line.
 * This applies to streams whose messages are parts of one result. A script that saves such a result
 * checks curl's exit status, and would not notice an error in the last line. */
static bool is_torn(const struct gateway *g)
{
    const struct rpc_stream_ops *stream = g->method->stream;
    return g->response != RESPONSE_NOT_STARTED && !g->socket && stream && stream->parts;
}

static void send_end(void *transport, enum grpc_code code, const char *text, const char *explain)
{
    struct gateway *g = transport;
    g->torn = code != GRPC_OK && is_torn(g);
    finish(g);
    /* In the middle of a message, only a stream reset can report the error. */
    if (g->resets || g->response == RESPONSE_MID_MESSAGE) {
        g->ended = true;
        http_stream_reset(g->exchange.stream, HTTP_RESET_INTERNAL);
    } else if (code != GRPC_OK) {
        send_error(g, rpc_method_streams(g->method), code, text, explain);
    } else if (!g->ended) {
        g->ended = true;
        begin(g, GRPC_OK, "", -1);
    }
}

void rpc_fail_or_reset(struct rpc_call *call, enum etcd_error error, const char *explain)
{
    if (!rpc_gone(call) && call->in.ops == &gateway_transport)
        ((struct gateway *)call->in.transport)->resets = true;
    rpc_fail_etcd(call, error, explain);
}

static void consumed(void *transport, size_t n)
{
    struct gateway *g = transport;
    g->unread -= n;
    gateway_reopen_window(g);
}

const struct rpc_transport_ops gateway_transport = {
    .message = send_message,
    .shared = send_shared,
    .begin = send_begin,
    .part = send_part,
    .end = send_end,
    .consumed = consumed,
    .proceed = gateway_proceed,
};
