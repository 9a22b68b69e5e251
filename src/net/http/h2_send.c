#include "net/http/h2.h"

#include "core/base/must.h"

#include <stdio.h>

#define H2_FRAME_HEAD 9u /* size of a frame header (RFC 9113 4.1) */

/* Stream urgencies (RFC 9218 4.1). 0 is the highest, and 3 is the default. */
#define H2_URGENCY_URGENT 0
#define H2_URGENCY_NORMAL 3

/* Build a constant header. The casts are needed because nghttp2_nv's pointers are not const; with
 * the NO_COPY flags, nghttp2 only reads the strings. */
#define NV_STATIC(n, v)                                                                            \
    {                                                                                              \
        (uint8_t *)(uintptr_t)(n), (uint8_t *)(uintptr_t)(v), sizeof(n) - 1, sizeof(v) - 1,        \
            NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE                           \
    }

/* NOLINTBEGIN(performance-no-int-to-ptr): the casts only drop a const */

/* Headers of a successful gRPC response, the most common case. nghttp2 does not copy them. */
static const nghttp2_nv grpc_headers[] = {
    NV_STATIC(":status", "200"),
    NV_STATIC("content-type", "application/grpc"),
};
static const nghttp2_nv grpc_trailers[] = {
    NV_STATIC("grpc-status", "0"),
    NV_STATIC("grpc-message", ""),
};

static const nghttp2_nv continue_headers[] = {
    NV_STATIC(":status", "100"),
};

static nghttp2_nv nv_of(struct slice name, struct slice value)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name.p, (uint8_t *)(uintptr_t)value.p, name.n,
                        value.n, NGHTTP2_NV_FLAG_NONE};
}

/* NOLINTEND(performance-no-int-to-ptr) */

static void submit_trailers(struct h2 *h, struct http_stream *s)
{
    nghttp2_nv nv[HTTP_RESPONSE_HEADERS];
    for (size_t i = 0; i < s->trailer_count; i++)
        nv[i] = nv_of(s->trailers[i].name, s->trailers[i].value);
    nghttp2_submit_trailer(h->session, s->id, nv, s->trailer_count);
}

/* If the next body bytes are in a reference-counted buffer (a blob), use them as the frame's
 * payload without copying. Returns false if that is not possible. */
static bool take_shared(struct h2 *h, struct http_stream *s, size_t max)
{
    const struct http_source_ops *source = s->source ? s->source->ops : NULL;
    if (!source || !source->share || !h->conn->layer.below->share)
        return false;
    h->blob = source->share(s->source, &h->payload, max);
    return h->blob;
}

/* nghttp2's callback for the payload of a DATA frame. To avoid a copy, the payload is written
 * directly to the output buffer, after a gap that h2_on_send_data then fills with the frame
 * header. */
/* NOLINTNEXTLINE(readability-function-size,readability-non-const-parameter): nghttp2's type */
static ssize_t read_body(nghttp2_session *session, int32_t id, uint8_t *p, size_t length,
                         uint32_t *flags, nghttp2_data_source *source, void *user)
{
    (void)session;
    (void)id;
    (void)p;
    struct h2 *h = user;
    struct http_stream *s = source->ptr;
    struct buf *out = h->out;
    s->answering = true;
    h->frame_at = out->n;
    buf_extend(out, H2_FRAME_HEAD);
    size_t max = length < HTTP_DATA_TURN ? length : HTTP_DATA_TURN;
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (take_shared(h, s, max))
        return (ssize_t)h->payload.n;
    enum http_pull more = http_stream_pull(s, out, max);
    size_t n = out->n - h->frame_at - H2_FRAME_HEAD;
    if (more == HTTP_PULL_FAIL) {
        out->n = h->frame_at;
        http_stream_kill(s);
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE; /* resets the stream: INTERNAL_ERROR */
    }
    if (more != HTTP_PULL_END) {
        if (n > 0)
            return (ssize_t)n;
        must(more == HTTP_PULL_WAIT);
        out->n = h->frame_at;
        return NGHTTP2_ERR_DEFERRED;
    }
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (s->body_state == HTTP_BODY_GRPC || s->trailer_count) {
        *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
        if (s->body_state == HTTP_BODY_GRPC)
            nghttp2_submit_trailer(h->session, s->id, grpc_trailers, ARRAY_LEN(grpc_trailers));
        else
            submit_trailers(h, s);
        if (n == 0)
            /* Remove the space reserved for the frame header, because nghttp2 omits an empty DATA
             * frame before trailers. */
            out->n = h->frame_at;
    }
    return (ssize_t)n;
}

int h2_on_send_data(nghttp2_session *session, nghttp2_frame *frame, const uint8_t *head,
                    size_t length, nghttp2_data_source *source, void *user)
{
    (void)session;
    (void)frame;
    (void)source;
    struct h2 *h = user;
    must(h->out->n == h->frame_at + H2_FRAME_HEAD + (h->blob ? 0 : length));
    memcpy(h->out->p + h->frame_at, head, H2_FRAME_HEAD);
    if (h->blob) {
        h->conn->layer.below->share(h->conn->layer.below, h->blob, h->payload);
        h->blob = NULL;
        h->out_stop -= length < h->out_stop ? length : h->out_stop;
    }
    return h->out->n >= h->out_stop ? NGHTTP2_ERR_PAUSE : 0;
}

/* Like Go's servers, add a Date header to every response except gRPC responses. */
static bool wants_date(const struct http_stream *s)
{
    for (size_t i = 0; i < s->response_count; i++)
        if (slice_eq(s->response[i].name, SLICE_LIT("content-type")))
            return !slice_has_prefix(s->response[i].value, SLICE_LIT("application/grpc"));
    return true;
}

static void on_linger(struct timer *t)
{
    struct http_stream *s = CONTAINER_OF(t, struct http_stream, linger);
    nghttp2_submit_rst_stream(s->conn->h2->session, 0, s->id, NGHTTP2_NO_ERROR);
    http_conn_wake(s->conn);
}

/* The response is complete, but the client is still sending the request. Reset the stream to stop
 * the client (RFC 9113 8.1). gRPC clients get the reset at once. For other clients, such as curl,
 * wait HTTP_LINGER_MS, because an immediate reset would make them lose the response. */
static void end_early(struct h2 *h, struct http_stream *s)
{
    if (s->body_state == HTTP_BODY_GRPC || !wants_date(s)) {
        nghttp2_submit_rst_stream(h->session, 0, s->id, NGHTTP2_NO_ERROR);
        return;
    }
    s->linger.fire = on_linger;
    env_after(h->conn->env, &s->linger, (uint64_t)HTTP_LINGER_MS * NS_PER_MS);
}

int h2_on_frame_send(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    (void)session;
    struct h2 *h = user;
    bool rst = frame->hd.type == NGHTTP2_RST_STREAM;
    h->alive.answered |= frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
    bool end = (frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA) &&
               (frame->hd.flags & NGHTTP2_FLAG_END_STREAM);
    if (!rst && !end)
        return 0;
    struct http_stream *s = h2_find(h, frame->hd.stream_id);
    if (!s)
        return 0;
    /* If the peer has caused this RST_STREAM, count it towards the rate limit on resets. Causing a
     * reset is as cheap for the peer as sending one (CVE-2025-8671). Resets that the server itself
     * decides on do not count. */
    if (rst && !s->dead && s->send != HTTP_SEND_DONE)
        /* Ignore the result, because this callback must not fail. h2_emit finds the failure in
         * h->error. */
        (void)!h2_waste(h, s);
    if (end) {
        s->send = HTTP_SEND_DONE;
        if (!s->request_ended)
            end_early(h, s);
    }
    return 0;
}

static void set_priority(struct h2 *h, struct http_stream *s, uint32_t urgency)
{
    const nghttp2_extpri p = {.urgency = urgency, .inc = 1}; /* inc: round robin, not FIFO */
    nghttp2_session_change_extpri_stream_priority(h->session, s->id, &p, 1);
}

static void submit_grpc(struct h2 *h, struct http_stream *s)
{
    const nghttp2_data_provider body = {.source = {.ptr = s}, .read_callback = read_body};
    s->send = HTTP_SEND_ACTIVE;
    if (s->body.n > HTTP_DATA_TURN && !s->classed)
        set_priority(h, s, H2_URGENCY_NORMAL);
    nghttp2_submit_response(h->session, s->id, grpc_headers, ARRAY_LEN(grpc_headers), &body);
}

static void submit_response(struct h2 *h, struct http_stream *s)
{
    nghttp2_nv nv[HTTP_RESPONSE_HEADERS + 3];
    char status[8];
    char date[HTTP_DATE_SIZE];
    char length[24];
    size_t n = 0;
    snprintf(status, sizeof(status), "%03u", (unsigned)s->status);
    nv[n++] = nv_of(SLICE_LIT(":status"), slice_str(status));
    for (size_t i = 0; i < s->response_count; i++)
        nv[n++] = nv_of(s->response[i].name, s->response[i].value);
    if (wants_date(s)) {
        http_date(h->conn->env->clock->wall_ns(h->conn->env->clock), date);
        nv[n++] = nv_of(SLICE_LIT("date"), slice_str(date));
        if (s->length > 0) {
            snprintf(length, sizeof(length), "%lld", (long long)s->length);
            nv[n++] = nv_of(SLICE_LIT("content-length"), slice_str(length));
        }
    }
    s->send = HTTP_SEND_ACTIVE;
    const nghttp2_data_provider body = {.source = {.ptr = s}, .read_callback = read_body};
    if (http_stream_headers_only(s)) {
        nghttp2_submit_response(h->session, s->id, nv, n, NULL);
        return;
    }
    if (!s->classed)
        set_priority(h, s, H2_URGENCY_NORMAL);
    nghttp2_submit_response(h->session, s->id, nv, n, &body);
}

void h2_submit_request(struct h2 *h, struct http_stream *s, const struct http_request *r)
{
    nghttp2_nv nv[4 + HTTP_RESPONSE_HEADERS] = {
        nv_of(SLICE_LIT(":method"), r->method),
        nv_of(SLICE_LIT(":scheme"), h->conn->https ? SLICE_LIT("https") : SLICE_LIT("http")),
        nv_of(SLICE_LIT(":path"), r->path),
        nv_of(SLICE_LIT(":authority"), r->authority),
    };
    for (size_t i = 0; i < r->header_count; i++)
        nv[4 + i] = nv_of(r->headers[i].name, r->headers[i].value);
    const nghttp2_data_provider body = {.source = {.ptr = s}, .read_callback = read_body};
    s->send = HTTP_SEND_ACTIVE;
    s->id = nghttp2_submit_request(h->session, NULL, nv, 4 + r->header_count,
                                   s->source ? &body : NULL, s);
    must(s->id > 0); /* the caller has checked http_client_accepts_request */
}

void h2_respond_status(struct http_stream *s, unsigned status)
{
    s->status = (uint16_t)status;
    s->length = 0;
    http_stream_body_complete(s);
    submit_response(s->conn->h2, s);
}

void h2_continue(struct http_stream *s)
{
    nghttp2_submit_headers(s->conn->h2->session, 0, s->id, NULL, continue_headers,
                           ARRAY_LEN(continue_headers), NULL);
}

/* Start or resume sending the response. A unary gRPC response is passed to nghttp2 at once. For
 * other responses, the headers wait until the connection next writes. By then it may be known that
 * there is no body, so that a single HEADERS frame is enough. */
void h2_respond(struct http_stream *s)
{
    struct h2 *h = s->conn->h2;
    if (s->send != HTTP_SEND_NOT_STARTED)
        nghttp2_session_resume_data(h->session, s->id);
    else if (s->body_state == HTTP_BODY_GRPC)
        submit_grpc(h, s);
    else if (s->status != 0 && list_empty(&s->ready))
        list_add_tail(&h->ready, &s->ready);
    http_conn_wake(s->conn);
}

void h2_consumed(struct http_stream *s, size_t n)
{
    nghttp2_session_consume_stream(s->conn->h2->session, s->id, n);
    http_conn_wake(s->conn);
}

void h2_expect(struct http_stream *s)
{
    nghttp2_session_set_local_window_size(s->conn->h2->session, 0, s->id,
                                          (int32_t)s->conn->limits.window);
    http_conn_wake(s->conn);
}

void h2_reset(struct http_stream *s, enum http_reset why)
{
    static const uint32_t codes[] = {
        [HTTP_RESET_NO_ERROR] = NGHTTP2_NO_ERROR,
        [HTTP_RESET_CANCEL] = NGHTTP2_CANCEL,
        [HTTP_RESET_REFUSED] = NGHTTP2_REFUSED_STREAM,
        [HTTP_RESET_INTERNAL] = NGHTTP2_INTERNAL_ERROR,
        [HTTP_RESET_CALM] = NGHTTP2_ENHANCE_YOUR_CALM,
    };
    nghttp2_submit_rst_stream(s->conn->h2->session, 0, s->id, codes[why]);
    http_conn_wake(s->conn);
}

void h2_set_class(struct http_stream *s, enum http_class class)
{
    s->classed = true;
    set_priority(s->conn->h2, s,
                 class == HTTP_CLASS_URGENT ? H2_URGENCY_URGENT : H2_URGENCY_NORMAL);
}

bool h2_pending(const struct http_conn *c)
{
    return !list_empty(&c->h2->ready) || nghttp2_session_want_write(c->h2->session);
}

static void submit_ready(struct h2 *h)
{
    struct list *item;
    while ((item = list_pop(&h->ready)))
        submit_response(h, CONTAINER_OF(item, struct http_stream, ready));
}

enum rc h2_emit(struct http_conn *c, struct buf *out, size_t max)
{
    struct h2 *h = c->h2;
    h->out = out;
    h->out_stop = out->n + max;
    h->fed = 0;
    if (h->paused)
        http_conn_pause(c, false);
    h->paused = false;
    ssize_t n = 1;
    while (n > 0 && out->n < h->out_stop) {
        submit_ready(h);
        if (h->error != 0)
            h2_fail(h);
        const uint8_t *p;
        n = nghttp2_session_mem_send(h->session, &p);
        if (n > 0)
            buf_append(out, p, (size_t)n);
    }
    h->out = NULL;
    if (n < 0)
        return RC_PROTOCOL;
    if (!h2_pending(c))
        h2_check_finished(h);
    return RC_OK;
}
