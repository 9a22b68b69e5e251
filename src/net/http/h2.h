/* h2 - HTTP/2 on nghttp2: what its receiving (h2.c) and sending (h2_send.c) halves share.
 *
 * nghttp2 handles frames, HPACK, flow control and stream states, and orders DATA by urgency (RFC
 * 9218), round robin among equals. This code adds limits, and decides what happens after a session
 * error. nghttp2_session_del does not report open streams, so conn.c closes them first. */
#ifndef MOAT_NET_HTTP_H2_H
#define MOAT_NET_HTTP_H2_H

#include "net/http/conn.h"
#include "net/http/h2_alive.h"
#include "net/http/h2_idle_reset.h"

#include <nghttp2/nghttp2.h>

struct h2 {
    nghttp2_session *session;
    struct http_conn *conn;
    struct http_stream *head;   /* whose header block is being received */
    struct http_stream *recent; /* the last one found: a stream's frames often follow one another */
    struct list ready;          /* streams with a response to submit */
    struct buf *out;            /* emit's, while it runs */
    size_t out_stop;            /* out is full at this size */
    size_t fed;                 /* bytes taken since the last emit */
    bool paused;                /* … too many, while the peer does not read its answers */
    size_t frame_at;            /* in out: the header of the DATA frame under way … */
    struct blob *blob;          /* … and its payload, unless that is in out, too */
    struct slice payload;
    uint64_t idle_since_ns;  /* no streams since */
    uint32_t error;          /* code for GOAWAY; 0: no error */
    const char *limit;       /* the limit that caused the error, if any */
    bool got_settings;       /* the peer's first SETTINGS arrived: its preface is complete */
    bool failed;             /* the last GOAWAY is queued */
    bool going_away;         /* asked to shut down */
    bool closed_to_requests; /* a GOAWAY that names the last request is queued */
    uint64_t waste_ns;       /* when the count of wasted requests is back at 0 */
    size_t streams_peak;     /* the most open streams since the outbound queue was last empty */
    struct h2_idle_reset idle_reset;
    struct h2_alive alive;
};

/* h2.c */
/* Counts a wasted request; false: too many. s may be NULL. */
bool h2_waste(struct h2 *h, struct http_stream *s);
void h2_exceed(struct h2 *h, const char *limit);       /* ends the connection because of a limit */
struct http_stream *h2_find(struct h2 *h, int32_t id); /* NULL: gone, or never taken */
void h2_fail(struct h2 *h);                            /* queue the last GOAWAY, with h->error */
void h2_check_finished(struct h2 *h); /* finish the connection when its session is through */
void h2_fini(struct http_conn *c);

/* h2_send.c */
enum rc h2_emit(struct http_conn *c, struct buf *out, size_t max);
bool h2_pending(const struct http_conn *c);
void h2_respond(struct http_stream *s);
void h2_consumed(struct http_stream *s, size_t n);
void h2_expect(struct http_stream *s);
void h2_reset(struct http_stream *s, enum http_reset why);
void h2_set_class(struct http_stream *s, enum http_class class);
void h2_respond_status(struct http_stream *s, unsigned status); /* our own, without a body */
void h2_continue(struct http_stream *s);                        /* 100 Continue */
void h2_submit_request(struct h2 *h, struct http_stream *s, const struct http_request *r);
int h2_on_frame_send(nghttp2_session *session, const nghttp2_frame *frame, void *user);
int h2_on_send_data(nghttp2_session *session, nghttp2_frame *frame, const uint8_t *head,
                    size_t length, nghttp2_data_source *source, void *user);

#endif
