/* What the HTTP/2 server does with a peer's bytes and with the headers and frames that nghttp2
 * decodes from them, for all inputs and in any order. nghttp2's validation of requests is turned
 * off, so the proofs assume only that nghttp2 passes readable names, values and data.
 *
 * A new stream satisfies is_stream, and each callback preserves it. A request that reaches the
 * handler has a path that is not empty, as lib/rpc_http.h assumes. */
#include "lib/http_fields.h"

STUBS(slice_eq_fold, h2_head_field, h2_head_trailer);
/* These functions get none of the peer's bytes, and none of them frees a stream. */
IGNORES(log_event, http_conn_limited, http_conn_over_budget, http_conn_wake, http_conn_pause,
        http_conn_timer, http_conn_finish, http_stream_kill, h2_respond_status, h2_continue,
        h2_pending, h2_alive_heard, h2_alive_pinged, nghttp2_submit_rst_stream,
        nghttp2_submit_goaway, nghttp2_session_set_stream_user_data,
        nghttp2_session_get_last_proc_stream_id, nghttp2_session_consume_connection,
        nghttp2_session_get_outbound_queue_size, nghttp2_session_terminate_session,
        nghttp2_session_want_read, nghttp2_session_want_write);

#define LOOP_h2_feed_1 INDUCTION(true, havoc_slice(&rest), HAVOC(n), havoc_connection())

static void havoc_connection(void);

#include "net/http/h2.c"
#include "net/http/h2_head.c"

static struct env env;
static struct http_conn conn;
static struct h2 h2;
static struct http_stream stream;
static bool opened;

static bool is_stream(const struct http_stream *s)
{
    const struct http_request *r = &s->request;
    return s->conn == &conn && is_slice(r->method) && is_slice(r->path) && is_slice(r->authority);
}

/* Each callback uses at most one stream, so one object represents all of them. */
static struct http_stream *stream_or_null(void)
{
    return any_bool() ? &stream : NULL;
}

static void havoc_connection(void)
{
    HAVOC(conn);
    conn.env = &env;
    conn.h2 = &h2;
    HAVOC(h2);
    h2.conn = &conn;
    h2.head = stream_or_null();
    h2.recent = stream_or_null();
}

static void set_any_state(void)
{
    havoc_connection();
    HAVOC(stream);
    stream.conn = &conn;
    stream.request.method = any_slice();
    stream.request.path = any_slice();
    stream.request.authority = any_slice();
}

/* ---- Functions that http2_fields.c, http2_filter.c and http_headers.c prove ---- */

static bool havoc_head(struct h2_head *head)
{
    bool fine = any_bool();
    const char *why = any_string(OBJECT_MAX);
    HAVOC(*head);
    if (!fine)
        head->why = why;
    return fine;
}

enum h2_field stub_h2_head_field(struct h2_head *head, struct slice name, struct slice *value)
{
    CHECK(is_slice(name));
    havoc_slice(value);
    enum h2_field field = ANY(enum h2_field);
    ASSUME(field != H2_BAD);
    return havoc_head(head) ? field : H2_BAD;
}

bool stub_h2_head_trailer(struct h2_head *head, struct slice name, struct slice value)
{
    CHECK(is_slice(name) && is_slice(value));
    return havoc_head(head);
}

bool http_same_authority(struct slice a, struct slice b, bool https)
{
    CHECK(is_slice(a) && is_slice(b));
    return any_bool();
}

/* Only this function changes the filter's state after h2_idle_reset_init. */
struct slice h2_idle_reset_next(struct h2_idle_reset *f, struct slice *in)
{
    CHECK(f == &h2.idle_reset);
    havoc_slice(in);
    return any_slice();
}

bool http_stream_count(struct http_stream *s, size_t name, size_t value)
{
    HAVOC(s->list_size);
    return any_bool();
}

/* h2.c uses the list of headers only through this function and http_request_header. */
bool http_stream_add(struct http_stream *s, struct slice name, struct slice value)
{
    CHECK(is_stream(s) && is_slice(name) && is_slice(value));
    return http_stream_count(s, name.n, value.n);
}

struct slice http_request_header(const struct http_request *r, const char *name)
{
    CHECK(r == &stream.request && is_string(name));
    return any_slice();
}

/* ---- Streams and their handler ---- */

struct http_stream *http_stream_new(struct http_conn *c)
{
    stream = (struct http_stream){.conn = c, .length = -1};
    return &stream;
}

/* The handler may respond or reset the stream at once. nghttp2 closes the stream later. */
void http_stream_open(struct http_stream *s)
{
    CHECK(is_stream(s) && s->request.path.n > 0);
    opened = true;
    HAVOC(s->status);
    s->dead = any_bool();
}

void http_stream_data(struct http_stream *s, struct slice piece)
{
    CHECK(is_stream(s) && is_slice(piece));
}

void http_stream_end(struct http_stream *s)
{
    CHECK(is_stream(s));
}

/* ---- nghttp2 ---- */

void *nghttp2_session_get_stream_user_data(nghttp2_session *session, int32_t id)
{
    return stream_or_null();
}

/* The callbacks may change the connection in any way. */
ssize_t nghttp2_session_mem_recv(nghttp2_session *session, const uint8_t *p, size_t n)
{
    CHECK(can_read(p, n));
    havoc_connection();
    return ANY(ssize_t);
}

/* ---- Proofs ---- */

void prove_begin(void)
{
    PLANTED("net/http/h2.c", "!h->recent || ", "");
    set_any_state();
    nghttp2_frame frame = ANY(nghttp2_frame);
    on_begin_headers(NULL, &frame, &h2);
    CHECK(is_stream(&stream) && (!h2.head || h2.head == &stream));
    REACH(h2.head && frame.headers.cat == NGHTTP2_HCAT_REQUEST);
}

void prove_header(void)
{
    PLANTED("net/http/h2.c", "(name_p, name_n)", "(name_p, value_n)");
    set_any_state();
    size_t before = stream.request.path.n;
    nghttp2_frame frame = ANY(nghttp2_frame);
    struct slice name = any_slice();
    struct slice value = any_slice();
    int rc = on_header(NULL, &frame, name.p, name.n, value.p, value.n, ANY(uint8_t), &h2);
    CHECK(is_stream(&stream));
    REACH(rc == 0 && stream.request.path.n > before);
}

void prove_frame(void)
{
    PLANTED("net/http/h2.c", "r->path.n == 0", "r->method.n == 0");
    set_any_state();
    nghttp2_frame frame = ANY(nghttp2_frame);
    on_frame_recv(NULL, &frame, &h2);
    CHECK(is_stream(&stream));
    REACH(opened);
}

void prove_data(void)
{
    PLANTED("net/http/h2.c", "slice_of(p, n)", "slice_of(p, n + 1)");
    set_any_state();
    struct slice data = any_slice();
    int rc = on_data_chunk(NULL, ANY(uint8_t), ANY(int32_t), data.p, data.n, &h2);
    CHECK(is_stream(&stream));
    REACH(rc != 0);
}

void prove_feed(void)
{
    PLANTED("net/http/h2.c", "part.p, part.n", "part.p, in.n");
    havoc_connection();
    struct slice in = any_slice();
    enum rc rc = h2_feed(&conn, in);
    REACH(rc == RC_OK && in.n > 0);
}
