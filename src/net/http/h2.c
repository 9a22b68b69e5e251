#include "net/http/h2.h"

#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>

#define H2_SHUTDOWN_MS 1000u /* how long to wait for the peer to see the first GOAWAY */

/* Headers that exceed the size limit get status 431. Headers more than this many times larger than
 * the limit are treated as an HPACK bomb (CVE-2016-6581) and close the connection, because decoding
 * them costs CPU time. */
#define H2_HEADER_BOMB 8u

static const uint8_t shutdown_ping[8] = {'s', 'h', 'u', 't', 'd', 'o', 'w', 'n'};

void h2_exceed(struct h2 *h, const char *limit)
{
    h->error = NGHTTP2_ENHANCE_YOUR_CALM;
    h->limit = limit;
}

/* Count a request that was reset before it was answered. Returns false if the peer exceeds the rate
 * limit on resets.
 *
 * The peer can send a reset (CVE-2023-44487), or make the server send one (CVE-2025-8671). Such a
 * request costs the peer 20 bytes, but the server starts a call for it. The limits on open streams
 * and unread responses do not catch it.
 *
 * Legitimate clients also cancel thousands of calls at once, for example if the calls share a
 * deadline or the server has stalled. The limit therefore allows a burst, and then a rate that is
 * cheap to serve. */
bool h2_waste(struct h2 *h, struct http_stream *s)
{
    const uint64_t one_ns = NS_PER_S / HTTP_RESETS_PER_S;
    uint64_t now = h->alive.heard_ns;
    if (s && s->wasted)
        return true;
    if (s)
        s->wasted = true;
    h->waste_ns = (h->waste_ns > now ? h->waste_ns : now) + one_ns;
    if (h->waste_ns - now <= h->conn->limits.resets * one_ns)
        return true;
    h2_exceed(h, "HTTP_RESETS_MAX");
    return false;
}

struct http_stream *h2_find(struct h2 *h, int32_t id)
{
    if (!h->recent || h->recent->id != id)
        h->recent = nghttp2_session_get_stream_user_data(h->session, id);
    return h->recent;
}

void h2_fail(struct h2 *h)
{
    if (h->failed)
        return;
    h->failed = true;
    if (h->limit)
        http_conn_limited(h->conn, h->limit);
    log_debug(h->conn->env->log, "http.goaway", "peer", BYTES(h->conn->peer.address), "error",
              U64(h->error));
    nghttp2_session_terminate_session(h->session, h->error);
}

void h2_check_finished(struct h2 *h)
{
    if (!nghttp2_session_want_read(h->session) && !nghttp2_session_want_write(h->session) &&
        list_empty(&h->ready))
        http_conn_finish(h->conn);
}

/* ---- Receiving ---- */

static int on_begin_headers(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    struct h2 *h = user;
    h->head = NULL;
    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST) {
        h->head = h2_find(h, frame->hd.stream_id); /* trailers */
        return 0;
    }
    /* During a shutdown, nghttp2 still accepts new requests while the final GOAWAY is queued. That
     * frame tells the client to retry those requests, so refuse them here, or they would run
     * twice. */
    if (h->failed || h->closed_to_requests || http_conn_over_budget(h->conn)) {
        nghttp2_submit_rst_stream(session, 0, frame->hd.stream_id, NGHTTP2_REFUSED_STREAM);
        return 0;
    }
    struct http_stream *s = http_stream_new(h->conn);
    s->id = frame->hd.stream_id;
    s->begun_ns = h->alive.heard_ns;
    s->request.version = 2;
    nghttp2_session_set_stream_user_data(session, s->id, s);
    h->head = s;
    return 0;
}

/* Reset the stream of a request that violates RFC 9113 8.1 to 8.3. This counts towards the rate
 * limit on stream resets (h2_waste), because a peer can provoke resets cheaply (CVE-2025-8671), and
 * the RST_STREAM frames can pile up in the send queue. Returns 0, or an nghttp2 error that closes
 * the connection. */
static int malformed(struct h2 *h, struct http_stream *s)
{
    log_debug(h->conn->env->log, "http.malformed", "peer", BYTES(h->conn->peer.address), "stream",
              U64((uint64_t)s->id), "why", STR(s->head.why));
    http_stream_kill(s);
    nghttp2_submit_rst_stream(h->session, 0, s->id, NGHTTP2_PROTOCOL_ERROR);
    return h2_waste(h, s) ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static struct slice *pseudo_slot(struct http_request *r, enum h2_field field)
{
    return field == H2_METHOD ? &r->method : field == H2_PATH ? &r->path : &r->authority;
}

/* Validate and store one request header. Returns false if it is malformed. */
static bool take_field(struct http_stream *s, struct slice name, struct slice value)
{
    size_t sent = value.n;
    enum h2_field field = h2_head_field(&s->head, name, &value);
    if (field == H2_BAD)
        return false;
    /* Spaces trimmed from the value count towards the header size limit, because scanning them
     * costs time. */
    s->list_size += sent - value.n;
    if (field == H2_REGULAR && !s->over_limit) {
        s->over_limit = !http_stream_add(s, name, value);
        return true;
    }
    s->over_limit |= !http_stream_count(s, name.n, value.n);
    if (field != H2_REGULAR && field != H2_SCHEME && !s->over_limit)
        *pseudo_slot(&s->request, field) = arena_copy(&s->arena, value);
    return true;
}

/* Request trailers are validated and discarded, but count towards the header size limit. */
static bool take_trailer(struct http_stream *s, struct slice name, struct slice value)
{
    s->over_limit |= !http_stream_count(s, name.n, value.n);
    return h2_head_trailer(&s->head, name, value);
}

/* NOLINTNEXTLINE(readability-function-size): the parameters are nghttp2's */
static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name_p,
                     size_t name_n, const uint8_t *value_p, size_t value_n, uint8_t flags,
                     void *user)
{
    (void)session;
    (void)flags;
    struct h2 *h = user;
    struct http_stream *s = h->head;
    struct slice name = slice_of(name_p, name_n);
    struct slice value = slice_of(value_p, value_n);
    if (!s)
        return 0;
    bool fine = frame->headers.cat == NGHTTP2_HCAT_REQUEST ? take_field(s, name, value)
                                                           : take_trailer(s, name, value);
    if (!fine) {
        int rc = malformed(h, s);
        /* skip the rest of the header block */
        return rc != 0 ? rc : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    if (s->list_size / H2_HEADER_BOMB > h->conn->limits.header_list) {
        h2_exceed(h, "HTTP_HEADER_LIST_MAX");
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    }
    return 0;
}

/* RFC 9113 8.3.1: :authority and Host must agree, and Host is used if :authority is missing. In
 * gRPC, a Host header next to :authority is forwarded metadata, and is ignored (gRFC A41). */
static bool resolve_authority(struct http_stream *s)
{
    struct http_request *r = &s->request;
    struct slice host = http_request_header(r, "host");
    if (host.p && r->authority.n)
        return http_same_authority(host, r->authority, s->head.https) ||
               slice_has_prefix_fold(http_request_header(r, "content-type"),
                                     SLICE_LIT("application/grpc"));
    if (host.p)
        r->authority = host;
    return true;
}

static void request_complete(struct http_stream *s, bool ended)
{
    struct http_request *r = &s->request;
    s->request_ended = ended;
    if (s->over_limit) {
        h2_respond_status(s, 431);
    } else if (r->path.n == 0) {
        h2_respond_status(s, 405); /* only CONNECT has no path; tunnels are not supported */
    } else if (!resolve_authority(s)) {
        h2_respond_status(s, 400);
    } else {
        http_stream_open(s);
        if (!ended && s->status == 0 && !s->dead &&
            slice_eq_fold(http_request_header(r, "expect"), SLICE_LIT("100-continue")))
            h2_continue(s);
        if (ended)
            http_stream_end(s);
    }
}

static int on_headers_recv(struct h2 *h, const nghttp2_frame *frame)
{
    struct http_stream *s = h->head;
    bool ended = frame->hd.flags & NGHTTP2_FLAG_END_STREAM;
    h->head = NULL;
    if (!s)
        return 0;
    if (frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
        if (!h2_head_complete(&s->head) || (ended && !h2_head_body_complete(&s->head)))
            return malformed(h, s);
        request_complete(s, ended);
        return 0;
    }
    if (!h2_head_trailers_complete(&s->head, ended))
        return malformed(h, s);
    if (s->over_limit)
        nghttp2_submit_rst_stream(h->session, 0, s->id, NGHTTP2_ENHANCE_YOUR_CALM);
    else
        http_stream_end(s);
    return 0;
}

static int on_data_recv(struct h2 *h, const nghttp2_frame *frame)
{
    struct http_stream *s = h2_find(h, frame->hd.stream_id);
    if (!s)
        return 0;
    if (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) {
        if (!h2_head_body_complete(&s->head))
            return malformed(h, s);
        http_stream_end(s);
        return 0;
    }
    /* Limit empty DATA frames, which cost CPU time but use no flow-control window
     * (CVE-2019-9518). */
    if (frame->hd.length > frame->data.padlen)
        s->empty_frames = 0;
    else if (++s->empty_frames > HTTP_EMPTY_FRAMES_MAX) {
        h2_exceed(h, "HTTP_EMPTY_FRAMES_MAX");
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    }
    return 0;
}

static int on_rst_recv(struct h2 *h, const nghttp2_frame *frame)
{
    struct http_stream *s = h2_find(h, frame->hd.stream_id);
    if (!s) /* the stream is already closed, so the rate limit on resets does not apply */
        return 0;
    s->peer_reset = true;
    /* The rate limit on resets counts only streams that are younger than HTTP_RESET_YOUNG_MS and
     * whose response has not started. */
    bool young = h->alive.heard_ns - s->begun_ns < (uint64_t)HTTP_RESET_YOUNG_MS * NS_PER_MS;
    return s->answering || !young || h2_waste(h, s) ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static void send_last_goaway(struct h2 *h)
{
    h->closed_to_requests = true;
    http_conn_timer(h->conn, 0);
    nghttp2_submit_goaway(h->session, 0, nghttp2_session_get_last_proc_stream_id(h->session),
                          NGHTTP2_NO_ERROR, NULL, 0);
    http_conn_wake(h->conn);
}

static int on_frame_recv(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    (void)session;
    struct h2 *h = user;
    switch (frame->hd.type) {
    case NGHTTP2_DATA:
        return on_data_recv(h, frame);
    case NGHTTP2_HEADERS:
        return on_headers_recv(h, frame);
    case NGHTTP2_RST_STREAM:
        return on_rst_recv(h, frame);
    case NGHTTP2_SETTINGS:
        if (!h->got_settings) {
            h->got_settings = true;
            http_conn_timer(h->conn, h->going_away ? H2_SHUTDOWN_MS : h->conn->limits.idle_ms);
        }
        return 0;
    case NGHTTP2_PING:
        if ((frame->hd.flags & NGHTTP2_FLAG_ACK) && h->going_away &&
            memcmp(frame->ping.opaque_data, shutdown_ping, sizeof(shutdown_ping)) == 0)
            send_last_goaway(h);
        if (!(frame->hd.flags & NGHTTP2_FLAG_ACK))
            h2_alive_pinged(&h->alive);
        return 0;
    default:
        return 0;
    }
}

static int on_data_chunk(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *p,
                         size_t n, void *user)
{
    (void)session;
    (void)flags;
    struct h2 *h = user;
    struct http_stream *s = h2_find(h, id);
    int rc = 0;
    /* Reopen the connection's window immediately, so that a slow stream cannot block other
     * streams. */
    nghttp2_session_consume_connection(h->session, n);
    if (!s)
        return 0;
    if (!s->dead && !h2_head_body(&s->head, n))
        rc = malformed(h, s);
    http_stream_data(s, slice_of(p, n)); /* if the stream was reset, this only reopens the window */
    return rc;
}

/* An invalid frame makes nghttp2 queue an RST_STREAM, even if the peer never reads (CVE-2025-8671).
 * Count it now towards the rate limit on resets. Resets with other causes are counted when they are
 * sent, in h2_on_frame_send. */
static int on_invalid_frame(nghttp2_session *session, const nghttp2_frame *frame, int error,
                            void *user)
{
    (void)session;
    (void)error;
    struct h2 *h = user;
    return h2_waste(h, h2_find(h, frame->hd.stream_id)) ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int on_stream_close(nghttp2_session *session, int32_t id, uint32_t error, void *user)
{
    (void)session;
    (void)error;
    struct h2 *h = user;
    struct http_stream *s = h2_find(h, id);
    if (!s)
        return 0;
    h->recent = NULL;
    if (h->head == s)
        h->head = NULL;
    http_stream_close(s, s->send == HTTP_SEND_DONE ? RC_OK
                         : s->peer_reset           ? RC_CANCELED
                                                   : RC_CLOSED);
    if (h->conn->stream_count == 0 && h->conn->limits.idle_ms)
        h->idle_since_ns = env_now_ns(h->conn->env);
    return 0;
}

/* Choose the GOAWAY error code for an nghttp2 error. */
static void fail_for(struct h2 *h, int error)
{
    switch (error) {
    case NGHTTP2_ERR_FLOODED:
        h2_exceed(h, "HTTP_CONTROL_QUEUE_MAX");
        break;
    case NGHTTP2_ERR_TOO_MANY_CONTINUATIONS:
        h2_exceed(h, "HTTP_CONTINUATIONS_MAX");
        break;
    case NGHTTP2_ERR_BAD_CLIENT_MAGIC:
        h->error = NGHTTP2_PROTOCOL_ERROR;
        break;
    default:
        h->error = NGHTTP2_INTERNAL_ERROR;
    }
}

/* Return true if too many frames are queued for a peer that does not read (CVE-2019-9512,
 * CVE-2019-9515). The limit allows for PING and SETTINGS acknowledgements, plus four frames per
 * stream. It uses the peak number of streams since the queue was last empty, because canceled
 * streams leave their frames in the queue. */
static bool queue_full(struct h2 *h)
{
    size_t queued = nghttp2_session_get_outbound_queue_size(h->session);
    if (queued == 0 || h->conn->stream_count > h->streams_peak)
        h->streams_peak = h->conn->stream_count;
    return queued > (size_t)2 * HTTP_CONTROL_QUEUE_MAX + 4 * h->streams_peak;
}

/* Pause reading from a peer that sends requests but does not read the responses. h2_emit resumes
 * reading as soon as the socket accepts data, so a peer that does read is delayed by at most one
 * loop iteration. */
static void pause_greedy(struct h2 *h, size_t taken)
{
    h->fed += taken;
    if (h->paused || h->fed < HTTP_FED_MAX || !h2_pending(h->conn))
        return;
    h->paused = true;
    http_conn_pause(h->conn, true);
}

static enum rc h2_feed(struct http_conn *c, struct slice in)
{
    struct h2 *h = c->h2;
    if (h->failed)
        return RC_CLOSED;
    h2_alive_heard(&h->alive);
    ssize_t n = 0;
    for (struct slice rest = in; rest.n > 0 && n >= 0;) {
        struct slice part = h2_idle_reset_next(&h->idle_reset, &rest);
        if (part.n > 0)
            n = nghttp2_session_mem_recv(h->session, part.p, part.n);
    }
    if (n < 0 && h->error == 0)
        fail_for(h, (int)n);
    if (h->error == 0 && queue_full(h))
        h2_exceed(h, "HTTP_CONTROL_QUEUE_MAX");
    if (h->error != 0) {
        h2_fail(h);
        http_conn_wake(c);
        return RC_PROTOCOL;
    }
    pause_greedy(h, in.n);
    if (h2_pending(c))
        http_conn_wake(c);
    else
        h2_check_finished(h);
    return RC_OK;
}

/* ---- Timeouts and shutdown ---- */

static void h2_timeout(struct http_conn *c)
{
    struct h2 *h = c->h2;
    if (!h->got_settings) {
        h->error = NGHTTP2_PROTOCOL_ERROR;
        h->limit = "HTTP_PREFACE_MS_MAX";
        h2_fail(h);
        http_conn_wake(c);
        http_conn_finish(c);
    } else if (h->going_away) {
        send_last_goaway(h);
    } else {
        uint64_t idle_ns = (uint64_t)c->limits.idle_ms * NS_PER_MS;
        uint64_t now = env_now_ns(c->env);
        if (c->stream_count == 0 && now - h->idle_since_ns >= idle_ns) {
            send_last_goaway(h);
            http_conn_finish(c);
        } else {
            uint64_t from = c->stream_count ? now : h->idle_since_ns;
            timer_start(c->env->timers, &c->timer, from + idle_ns);
        }
    }
}

/* Shut down in two steps, so that requests in flight are not lost (RFC 9113 6.8). First send a
 * GOAWAY notice and a PING. When the peer acknowledges the PING, send the final GOAWAY with the
 * last stream ID. */
static void h2_shutdown(struct http_conn *c)
{
    struct h2 *h = c->h2;
    h->going_away = true;
    nghttp2_submit_shutdown_notice(h->session);
    nghttp2_submit_ping(h->session, 0, shutdown_ping);
    if (h->got_settings)
        http_conn_timer(c, H2_SHUTDOWN_MS);
    http_conn_wake(c);
}

void h2_fini(struct http_conn *c)
{
    h2_alive_fini(&c->h2->alive);
    nghttp2_session_del(c->h2->session);
    free(c->h2);
}

static void on_silence(struct h2 *h)
{
    h->limit = "--grpc-keepalive-timeout";
    h2_fail(h);
    http_conn_finish(h->conn);
    http_conn_wake(h->conn);
}

static const struct http_proto h2_proto = {
    .feed = h2_feed,
    .emit = h2_emit,
    .pending = h2_pending,
    .timeout = h2_timeout,
    .shutdown = h2_shutdown,
    .fini = h2_fini,
    .respond = h2_respond,
    .consumed = h2_consumed,
    .expect = h2_expect,
    .reset = h2_reset,
    .set_class = h2_set_class,
};

static nghttp2_session_callbacks *make_callbacks(void)
{
    nghttp2_session_callbacks *cb;
    must(nghttp2_session_callbacks_new(&cb) == 0);
    nghttp2_session_callbacks_set_on_begin_headers_callback(cb, on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(cb, on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(cb, on_frame_recv);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(cb, on_data_chunk);
    nghttp2_session_callbacks_set_on_invalid_frame_recv_callback(cb, on_invalid_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(cb, on_stream_close);
    nghttp2_session_callbacks_set_on_frame_send_callback(cb, h2_on_frame_send);
    nghttp2_session_callbacks_set_send_data_callback(cb, h2_on_send_data);
    return cb;
}

static nghttp2_option *make_options(void)
{
    nghttp2_option *opt;
    must(nghttp2_option_new(&opt) == 0);
    nghttp2_option_set_no_auto_window_update(opt, 1);
    /* h2_head.c validates requests instead of nghttp2. This option also makes nghttp2 ignore the
     * client's `priority` header (RFC 9218), so the server decides the order of responses. */
    nghttp2_option_set_no_http_messaging(opt, 1);
    /* Do not keep closed streams. By default, nghttp2 keeps them for RFC 7540's priority tree, and
     * it keeps all of them if the number of concurrent streams is unlimited. */
    nghttp2_option_set_no_closed_streams(opt, 1);
    nghttp2_option_set_max_outbound_ack(opt, HTTP_CONTROL_QUEUE_MAX);
    nghttp2_option_set_max_continuations(opt, HTTP_CONTINUATIONS_MAX);
    /* Disable nghttp2's reset limit, which uses its own clock. h2_waste limits resets instead. */
    nghttp2_option_set_stream_reset_rate_limit(opt, UINT64_MAX, 0);
    return opt;
}

void h2_attach(struct http_conn *c)
{
    struct h2 *h = mem_zalloc(sizeof(*h));
    h->conn = c;
    list_init(&h->ready);
    h2_idle_reset_init(&h->idle_reset);
    nghttp2_session_callbacks *cb = make_callbacks();
    nghttp2_option *opt = make_options();
    nghttp2_mem memory = h2_memory();
    must(nghttp2_session_server_new3(&h->session, cb, h, opt, &memory) == 0);
    nghttp2_session_callbacks_del(cb);
    nghttp2_option_del(opt);
    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, c->limits.streams},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
         c->limits.window < HTTP_WINDOW_FIRST ? c->limits.window : HTTP_WINDOW_FIRST},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, c->limits.header_list},
        {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
    };
    must(nghttp2_submit_settings(h->session, 0, settings, ARRAY_LEN(settings)) == 0);
    must(nghttp2_session_set_local_window_size(h->session, 0, 0, (int32_t)(4 * c->limits.window)) ==
         0);
    h->idle_since_ns = env_now_ns(c->env);
    h2_alive_init(&h->alive, h, on_silence);
    h2_alive_watch(&h->alive);
    c->h2 = h;
    c->proto = &h2_proto;
    http_conn_wake(c);
}
