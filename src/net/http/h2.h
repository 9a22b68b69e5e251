/* h2 - the state of an HTTP/2 connection, shared by h2.c (receiving) and h2_send.c (sending).
 *
 * nghttp2 handles frames, HPACK, flow control and stream states. It orders DATA frames by urgency
 * (RFC 9218), round robin within one urgency. This code adds limits and handles session errors.
 * nghttp2_session_del does not report open streams, so conn.c closes them first. */
#ifndef MOAT_NET_HTTP_H2_H
#define MOAT_NET_HTTP_H2_H

#include "net/http/conn.h"
#include "net/http/h2_alive.h"
#include "net/http/h2_idle_reset.h"

#include <nghttp2/nghttp2.h>

struct h2 {
    nghttp2_session *session;
    struct http_conn *conn;
    struct http_stream *head;   /* the stream whose header block is being received */
    struct http_stream *recent; /* cached result of the last h2_find */
    struct list ready;          /* streams with a response to submit */
    struct buf *out;            /* the output buffer, during emit */
    size_t out_stop;            /* out is full at this size */
    size_t fed;                 /* bytes received since the last emit */
    bool paused;                /* reading is paused because the peer sends but does not read */
    size_t frame_at;            /* offset in `out` of the current DATA frame's header */
    struct blob *blob;          /* holds that frame's payload, unless the payload is in `out` */
    struct slice payload;
    uint64_t idle_since_ns;  /* when the last stream closed */
    uint32_t error;          /* error code for GOAWAY, or 0 */
    const char *limit;       /* name of the limit that the peer exceeded, if any */
    bool got_settings;       /* the peer's first SETTINGS frame, and so its preface, has arrived */
    bool failed;             /* the final GOAWAY is queued */
    bool going_away;         /* a graceful shutdown has been requested */
    bool closed_to_requests; /* a GOAWAY with the last accepted stream ID is queued */
    uint64_t waste_ns; /* when the peer's count of reset or wasted requests will have fallen to 0 */
    size_t streams_peak; /* peak number of streams since the outbound queue was last empty */
    struct h2_idle_reset idle_reset;
    struct h2_alive alive;
};

/* ---- h2.c ---- */
/* Count a request that was reset or otherwise wasted. Returns false if the peer has exceeded the
 * limit on such requests. s may be NULL. */
bool h2_waste(struct h2 *h, struct http_stream *s);
void h2_exceed(struct h2 *h, const char *limit); /* ends the connection because of a limit */
/* Return the stream with this ID, or NULL if it is closed or was never accepted. */
struct http_stream *h2_find(struct h2 *h, int32_t id);
void h2_fail(struct h2 *h); /* queue the final GOAWAY, with the code h->error */
/* Finish the connection if its nghttp2 session has ended. */
void h2_check_finished(struct h2 *h);
void h2_fini(struct http_conn *c);

/* ---- h2_memory.c ---- */
nghttp2_mem h2_memory(void); /* returns the allocator for a new nghttp2 session */

/* ---- h2_send.c ---- */
enum rc h2_emit(struct http_conn *c, struct buf *out, size_t max);
bool h2_pending(const struct http_conn *c);
void h2_respond(struct http_stream *s);
void h2_consumed(struct http_stream *s, size_t n);
void h2_expect(struct http_stream *s);
void h2_reset(struct http_stream *s, enum http_reset why);
void h2_set_class(struct http_stream *s, enum http_class class);
/* Respond with a status and no body, without calling the handler. */
void h2_respond_status(struct http_stream *s, unsigned status);
void h2_continue(struct http_stream *s); /* send 100 Continue */
void h2_submit_request(struct h2 *h, struct http_stream *s, const struct http_request *r);
int h2_on_frame_send(nghttp2_session *session, const nghttp2_frame *frame, void *user);
int h2_on_send_data(nghttp2_session *session, nghttp2_frame *frame, const uint8_t *head,
                    size_t length, nghttp2_data_source *source, void *user);

#endif
