#include "etcd/rpc/grpc.h"

#include "core/base/wr.h"

#include <stdio.h>

static const struct http_header response_headers[] = {
    {SLICE_INIT("content-type"), SLICE_INIT("application/grpc")},
};

/* ---- The status ---- */

#define STATUS_HEADERS_MAX 3u

/* The headers grpc-status, grpc-message and moat-explain. `v` points into the other fields. */
struct status_headers {
    struct http_header v[STATUS_HEADERS_MAX];
    size_t n;
    char code[16];
    struct buf text;
    struct buf explain;
};

static void status_init(struct status_headers *h, enum grpc_code code, const char *text,
                        const char *explain)
{
    *h = (struct status_headers){0};
    metadata_encode_text(text, &h->text);
    snprintf(h->code, sizeof(h->code), "%u", (unsigned)code);
    h->v[h->n++] = (struct http_header){SLICE_LIT("grpc-status"), slice_str(h->code)};
    h->v[h->n++] = (struct http_header){SLICE_LIT("grpc-message"), buf_slice(&h->text)};
    if (!explain)
        return;
    metadata_encode_text(explain, &h->explain);
    h->v[h->n++] = (struct http_header){SLICE_LIT("moat-explain"), buf_slice(&h->explain)};
}

static void status_fini(struct status_headers *h)
{
    buf_fini(&h->text);
    buf_fini(&h->explain);
}

void grpc_refuse(struct http_stream *stream, unsigned http_status, enum grpc_code code,
                 const char *text, const char *explain)
{
    struct status_headers h;
    struct http_header all[ARRAY_LEN(response_headers) + 1 + STATUS_HEADERS_MAX];
    size_t n = ARRAY_LEN(response_headers);
    status_init(&h, code, text, explain);
    memcpy(all, response_headers, sizeof(response_headers));
    /* The client may have used an unsupported grpc-encoding, so list the supported encodings. */
    if (code == GRPC_UNIMPLEMENTED)
        all[n++] =
            (struct http_header){SLICE_LIT("grpc-accept-encoding"), SLICE_LIT("identity,gzip")};
    memcpy(all + n, h.v, h.n * sizeof(*h.v));
    http_stream_headers(stream, http_status, all, n + h.n, -1);
    http_stream_send(stream, (struct slice){0});
    status_fini(&h);
}

/* ---- Sending responses ---- */

static void taken(struct outbox *o, size_t n)
{
    struct grpc *g = CONTAINER_OF(o, struct grpc, box);
    if (!g->answered)
        credit_add(&g->server->credits, &g->credit, n);
}

/* Send the response headers if they have not been sent yet. */
static void begin(struct grpc *g)
{
    struct http_stream *stream = g->exchange.stream;
    if (g->response != RESPONSE_NOT_STARTED)
        return;
    g->response = RESPONSE_STARTED;
    outbox_init(&g->box, taken, g->server->opt.budget);
    http_stream_headers(stream, 200, response_headers, ARRAY_LEN(response_headers), -1);
    outbox_attach(&g->box, stream);
}

/* Mark the response as complete, and close the call. If the call is still being opened, open_call
 * (request.c) closes it. */
static void finish(struct grpc *g, enum grpc_code code)
{
    g->answered = true;
    if (g->call)
        grpc_close_call(g, code);
}

static void end_with(struct grpc *g, enum grpc_code code, const char *text, const char *explain)
{
    struct status_headers h;
    status_init(&h, code, text, explain);
    http_stream_trailers(g->exchange.stream, h.v, h.n);
    outbox_end(&g->box);
    status_fini(&h);
    finish(g, code);
}

static void add_frame(struct outbox *o, uint64_t len)
{
    uint8_t frame[RPC_FRAME_LEN] = {0};
    store_u32_big(frame + 1, (uint32_t)len);
    outbox_copy(o, slice_of(frame, sizeof(frame)));
}

static void send_message(void *transport, struct buf *body, bool last)
{
    struct grpc *g = transport;
    store_u32_big(body->p + 1, (uint32_t)(body->n - RPC_FRAME_LEN));
    if (last && g->response == RESPONSE_NOT_STARTED) {
        http_stream_grpc_reply(g->exchange.stream, body);
        finish(g, GRPC_OK);
        return;
    }
    begin(g);
    outbox_take(&g->box, body);
    if (last)
        end_with(g, GRPC_OK, "", NULL);
}

static void send_shared(void *transport, struct slice head, struct blob *tail)
{
    struct grpc *g = transport;
    begin(g);
    add_frame(&g->box, head.n + tail->n);
    outbox_copy(&g->box, head);
    outbox_share(&g->box, tail);
}

static void send_begin(void *transport, uint64_t len)
{
    struct grpc *g = transport;
    grpc_request_over(g);
    begin(g);
    add_frame(&g->box, len);
    g->response = RESPONSE_MID_MESSAGE;
}

static void send_part(void *transport, struct buf *part, bool last)
{
    struct grpc *g = transport;
    outbox_take(&g->box, part);
    g->response = last ? RESPONSE_STARTED : RESPONSE_MID_MESSAGE;
    if (last)
        end_with(g, GRPC_OK, "", NULL);
}

/* End the call with a status. If a message has been sent only partly, the status cannot follow it,
 * so reset the stream instead. */
static void send_end(void *transport, enum grpc_code code, const char *text, const char *explain)
{
    struct grpc *g = transport;
    if (g->response == RESPONSE_MID_MESSAGE) {
        http_stream_reset(g->exchange.stream, HTTP_RESET_INTERNAL);
        finish(g, code);
    } else if (g->response == RESPONSE_STARTED) {
        end_with(g, code, text, explain);
    } else {
        grpc_refuse(g->exchange.stream, 200, code, text, explain);
        finish(g, code);
    }
}

static void consumed(void *transport, size_t n)
{
    struct grpc *g = transport;
    g->unread -= n;
    grpc_resume_input(g);
}

const struct rpc_transport_ops grpc_transport = {
    .message = send_message,
    .shared = send_shared,
    .begin = send_begin,
    .part = send_part,
    .end = send_end,
    .consumed = consumed,
    .proceed = grpc_proceed,
};
