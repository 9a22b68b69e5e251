/* h1 - the state of an HTTP/1 connection, shared by h1.c (receiving) and h1_send.c (sending).
 *
 * One request is served at a time. Any further input is kept in a bounded buffer while the layers
 * below are paused, so responses never interleave and pipelining needs no extra state. A request
 * that upgrades to a WebSocket (h1_socket.c) is the last on its connection.
 *
 * A client (h1_client.c) receives responses with the same code. For a client, H1_HEAD lasts until
 * the end of the response headers, and H1_READY is not used. */
#ifndef MOAT_NET_HTTP_H1_H
#define MOAT_NET_HTTP_H1_H

#include "net/http/h1_parse.h"

/* Maximum bytes of unparsed input. The connection is closed if more arrive. */
#define H1_WAITING_MAX (256u << 10)
/* Maximum bytes of an unread request body that are discarded to keep the connection open. */
#define H1_DRAIN_MAX (64u << 10)

enum h1_state {
    H1_HEAD,   /* waiting for, or reading, the headers */
    H1_BODY,   /* the request's body is being received */
    H1_READY,  /* the request is complete, and the response is not */
    H1_DRAIN,  /* the response is sent; the rest of the request body is discarded */
    H1_SOCKET, /* the connection has been upgraded to a WebSocket */
    H1_DEAD,   /* input is ignored; queued output is still sent */
    H1_STATE_COUNT
};

struct h1_socket;

struct h1 {
    struct http_conn *conn;
    struct http_stream *stream; /* the current request */
    enum h1_state state;
    struct buf in;  /* buffered input */
    size_t in_at;   /* bytes of `in` that have been parsed */
    size_t in_held; /* bytes of `in` charged to the memory budget */
    struct h1_scan scan;
    struct h1_head head;
    struct h1_chunks chunks;
    struct h1_socket *socket; /* set in state H1_SOCKET */
    uint64_t body_left;       /* body bytes still expected, for H1_LENGTH */
    uint64_t drained;
    struct buf out;    /* queued output, such as 100 Continue or an error response */
    uint64_t out_left; /* bytes left to send of the body or of the current chunk */
    bool out_chunked;
    bool close_after; /* close after this request */
    bool head_timed;  /* the timeout for reading the headers is running */
    bool paused;
    bool again; /* the next emit must parse the buffered input */
};

/* ---- h1.c ---- */
void h1_move(struct h1 *h, enum h1_state next);
void h1_run(struct h1 *h);           /* parse as much buffered input as possible */
void h1_response_done(struct h1 *h); /* called when the response has been sent */
void h1_die(struct h1 *h);           /* close after the queued output has been sent */
struct h1 *h1_new(struct http_conn *c, const struct http_proto *proto);
enum rc h1_feed(struct http_conn *c, struct slice in);
void h1_consumed(struct http_stream *s, size_t n);
void h1_expect(struct http_stream *s);
void h1_respond(struct http_stream *s);
void h1_reset(struct http_stream *s, enum http_reset why);
void h1_set_class(struct http_stream *s, enum http_class class);
void h1_fini(struct http_conn *c);

/* ---- h1_client.c ---- */
void h1_client_begin_response(
    struct h1 *h,
    size_t n); /* Parse the response headers, which are the first n bytes of the buffered input. */
void h1_client_response_done(struct h1 *h);
void h1_client_fail(struct h1 *h, const char *why);
void h1_append_request(struct h1 *h, struct buf *out);

/* ---- h1_send.c ---- */
enum rc h1_emit(struct http_conn *c, struct buf *out, size_t max);
bool h1_pending(const struct http_conn *c);
void h1_queue_refusal(struct h1 *h, struct h1_refusal no);
void h1_append_header(struct buf *out, const struct http_header *h);

/* ---- h1_socket.c ---- */
bool h1_socket_run(struct h1 *h);                   /* returns true if it consumed input */
bool h1_socket_send(struct h1 *h, struct buf *out); /* returns true if it made progress */
void h1_socket_shutdown(struct h1 *h);
void h1_socket_free(struct h1 *h);

#endif
