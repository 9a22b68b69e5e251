/* The receiving half of the HTTP/2 client. The sending half, h2_send.c, is shared with the
 * server. */
#include "net/http/h2.h"

#include "core/base/err.h"
#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>

#define LINE_SHOWN 80 /* maximum bytes of an HTTP/1 status line to show in an error */

/* Check the server's first bytes, and return a helpful error if they are TLS or HTTP/1. */
static enum rc check_greeting(struct slice first, struct err *err)
{
    if (slice_has_prefix(first, SLICE_LIT("\x15\x03"))) /* a TLS alert record (RFC 8446 5.1) */
        return err_set(err, RC_PROTOCOL, "the server uses TLS: use https:// in the endpoint");
    if (!slice_has_prefix(first, SLICE_LIT("HTTP/1")))
        return RC_OK;
    size_t n = 0;
    while (n < first.n && n < LINE_SHOWN && first.p[n] >= ' ' && first.p[n] < 0x7f)
        n++;
    return err_set(err, RC_PROTOCOL, "the server does not support HTTP/2; it sent \"%.*s\"", (int)n,
                   (const char *)first.p);
}

/* NOLINTNEXTLINE(readability-function-size): the parameters are nghttp2's */
static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name_p,
                     size_t name_n, const uint8_t *value_p, size_t value_n, uint8_t flags,
                     void *user)
{
    (void)session;
    (void)flags;
    struct http_stream *s = h2_find(user, frame->hd.stream_id);
    struct slice name = slice_of(name_p, name_n);
    struct slice value = slice_of(value_p, value_n);
    if (!s)
        return 0;
    if (slice_eq(name, SLICE_LIT(":status"))) /* nghttp2 has checked for three digits */
        s->status =
            (uint16_t)((value.p[0] - '0') * 100 + (value.p[1] - '0') * 10 + (value.p[2] - '0'));
    else
        (void)!http_stream_add(s, name, value);
    return 0;
}

/* Handle the end of the response. If the request is still being sent, reset the stream, because the
 * server will not read the rest (RFC 9113 8.1). */
static void answer_ended(struct h2 *h, struct http_stream *s)
{
    http_stream_end(s);
    if (!nghttp2_session_get_stream_local_close(h->session, s->id))
        nghttp2_submit_rst_stream(h->session, 0, s->id, NGHTTP2_NO_ERROR);
}

static int on_frame_recv(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    (void)session;
    struct h2 *h = user;
    struct http_handler *handler = h->conn->handler;
    if (frame->hd.type == NGHTTP2_SETTINGS && !h->got_settings) {
        h->got_settings = true;
        if (handler->ops->client->on_greeting)
            handler->ops->client->on_greeting(handler);
    }
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA)
        return 0;
    struct http_stream *s = h2_find(h, frame->hd.stream_id);
    if (s && frame->hd.type == NGHTTP2_HEADERS)
        http_stream_respond(s);
    if (s && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM))
        answer_ended(h, s);
    return 0;
}

static int on_data_chunk(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *p,
                         size_t n, void *user)
{
    (void)flags;
    struct http_stream *s = h2_find(user, id);
    /* Reopen the connection's window immediately, so that an unread stream cannot block other
     * streams. */
    nghttp2_session_consume_connection(session, n);
    if (s)
        http_stream_data(s, slice_of(p, n));
    return 0;
}

/* nghttp2 also calls this, with REFUSED_STREAM, for requests that the server's GOAWAY has
 * rejected. */
static int on_stream_close(nghttp2_session *session, int32_t id, uint32_t error, void *user)
{
    (void)session;
    struct h2 *h = user;
    struct http_stream *s = h2_find(h, id);
    if (!s)
        return 0;
    h->recent = NULL;
    s->error = error;
    http_stream_close(s, s->request_ended ? RC_OK : s->dead ? RC_CLOSED : RC_CANCELED);
    return 0;
}

const char *http_stream_reset_name(const struct http_stream *s)
{
    return s->error ? nghttp2_http2_strerror(s->error) : NULL;
}

bool http_stream_is_unprocessed(const struct http_stream *s)
{
    return s->conn->h1 ? s->send == HTTP_SEND_NOT_STARTED
                       : s->error == NGHTTP2_REFUSED_STREAM && s->reply == HTTP_REPLY_NONE;
}

static void on_silence(struct h2 *h)
{
    http_conn_lose(h->conn, RC_TIMEOUT, "keepalive ping was not answered");
}

static enum rc client_feed(struct http_conn *c, struct slice in)
{
    struct h2 *h = c->h2;
    struct err other = {0};
    if (c->lost)
        return RC_CLOSED;
    h2_alive_heard(&h->alive);
    if (!h->got_settings && check_greeting(in, &other) != RC_OK) {
        http_conn_lose(c, RC_PROTOCOL, other.text);
        return RC_PROTOCOL;
    }
    ssize_t n = nghttp2_session_mem_recv(h->session, in.p, in.n);
    if (n < 0) {
        http_conn_lose(c, RC_PROTOCOL, nghttp2_strerror((int)n));
        return RC_PROTOCOL;
    }
    if (h2_pending(c))
        http_conn_wake(c);
    else if (!nghttp2_session_want_read(h->session))
        http_conn_lose(c, RC_CLOSED, "the server is closing the connection");
    return RC_OK;
}

static enum rc client_emit(struct http_conn *c, struct buf *out, size_t max)
{
    return c->lost ? RC_OK : h2_emit(c, out, max);
}

static bool client_pending(const struct http_conn *c)
{
    return !c->lost && h2_pending(c);
}

static void client_timeout(struct http_conn *c)
{
    (void)c; /* the caller enforces deadlines */
}

static void client_shutdown(struct http_conn *c)
{
    nghttp2_session_terminate_session(c->h2->session, NGHTTP2_NO_ERROR);
    http_conn_wake(c);
}

static void client_request(struct http_stream *s, const struct http_request *r)
{
    struct h2 *h = s->conn->h2;
    h2_submit_request(h, s, r);
    h2_alive_watch(&h->alive);
}

static bool client_takes_request(const struct http_conn *c)
{
    return nghttp2_session_check_request_allowed(c->h2->session);
}

uint32_t http_client_streams_max(const struct layer *l)
{
    const struct http_conn *c = (const void *)((const char *)l - offsetof(struct http_conn, layer));
    return nghttp2_session_get_remote_settings(c->h2->session,
                                               NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS);
}

static const struct http_proto h2_client_proto = {
    .feed = client_feed,
    .emit = client_emit,
    .pending = client_pending,
    .timeout = client_timeout,
    .shutdown = client_shutdown,
    .fini = h2_fini,
    .respond = h2_respond,
    .consumed = h2_consumed,
    .expect = h2_expect,
    .reset = h2_reset,
    .set_class = h2_set_class,
    .request = client_request,
    .takes_request = client_takes_request,
};

void h2_client_attach(struct http_conn *c)
{
    struct h2 *h = mem_zalloc(sizeof(*h));
    nghttp2_session_callbacks *cb;
    nghttp2_option *opt;
    h->conn = c;
    list_init(&h->ready);
    must(nghttp2_session_callbacks_new(&cb) == 0 && nghttp2_option_new(&opt) == 0);
    nghttp2_option_set_no_closed_streams(opt, 1);
    nghttp2_option_set_no_auto_window_update(opt, 1);
    nghttp2_session_callbacks_set_on_header_callback(cb, on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(cb, on_frame_recv);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(cb, on_data_chunk);
    nghttp2_session_callbacks_set_on_stream_close_callback(cb, on_stream_close);
    nghttp2_session_callbacks_set_send_data_callback(cb, h2_on_send_data);
    nghttp2_mem memory = h2_memory();
    must(nghttp2_session_client_new3(&h->session, cb, h, opt, &memory) == 0);
    nghttp2_session_callbacks_del(cb);
    nghttp2_option_del(opt);
    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, c->limits.window},
    };
    must(nghttp2_submit_settings(h->session, 0, settings, ARRAY_LEN(settings)) == 0);
    must(nghttp2_session_set_local_window_size(h->session, 0, 0, (int32_t)c->limits.window) == 0);
    h2_alive_init(&h->alive, h, on_silence);
    c->h2 = h;
    c->proto = &h2_client_proto;
}
