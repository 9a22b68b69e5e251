/* h1 - one HTTP/1 connection: what its receiving (h1.c) and sending (h1_send.c) halves share.
 *
 * One request is served at a time. Bytes that follow it wait in a bounded buffer, and the layers
 * below are paused. So responses never mix, and pipelining needs no state. A request may turn the
 * connection into a WebSocket (h1_socket.c); it is then the last one.
 *
 * A client (h1_client.c) uses the same code for the answers that it receives: H1_HEAD lasts until
 * the end of an answer's head, and there is no H1_READY. */
#ifndef MOAT_NET_HTTP_H1_H
#define MOAT_NET_HTTP_H1_H

#include "net/http/h1_parse.h"

#define H1_WAITING_MAX (256u << 10) /* bytes that may wait to be parsed; more: close */
#define H1_DRAIN_MAX   (64u << 10)  /* bytes of an unwanted request body before we close */

enum h1_state {
    H1_HEAD,   /* between requests, or within a head */
    H1_BODY,   /* the request's body is being received */
    H1_READY,  /* the request is complete, its response is not */
    H1_DRAIN,  /* the response is out, the request's body is not in */
    H1_SOCKET, /* the connection is a WebSocket now */
    H1_DEAD,   /* input is ignored; what is queued is still sent */
    H1_STATE_COUNT
};

struct h1_socket;

struct h1 {
    struct http_conn *conn;
    struct http_stream *stream; /* the current request */
    enum h1_state state;
    struct buf in;  /* bytes that wait */
    size_t in_at;   /* how many of them were parsed */
    size_t in_held; /* how many of them are counted in the budget */
    struct h1_scan scan;
    struct h1_head head;
    struct h1_chunks chunks;
    struct h1_socket *socket; /* with H1_SOCKET */
    uint64_t body_left;       /* with H1_LENGTH */
    uint64_t drained;
    struct buf out;    /* 100 Continue; a refusal */
    uint64_t out_left; /* of a response with a length, or of a chunk that was begun */
    bool out_chunked;
    bool close_after; /* close after this request */
    bool head_timed;  /* the timer limits the time for the current head */
    bool paused;
    bool again; /* waiting bytes can be parsed; emit does that */
};

/* h1.c */
void h1_move(struct h1 *h, enum h1_state next);
void h1_run(struct h1 *h);           /* parse waiting bytes as far as possible */
void h1_response_done(struct h1 *h); /* the response is out */
void h1_die(struct h1 *h);           /* close once everything queued is sent */
struct h1 *h1_new(struct http_conn *c, const struct http_proto *proto);
enum rc h1_feed(struct http_conn *c, struct slice in);
void h1_consumed(struct http_stream *s, size_t n);
void h1_expect(struct http_stream *s);
void h1_respond(struct http_stream *s);
void h1_reset(struct http_stream *s, enum http_reset why);
void h1_set_class(struct http_stream *s, enum http_class class);
void h1_fini(struct http_conn *c);

/* h1_client.c */
void h1_client_begin_response(struct h1 *h, size_t n); /* its head is the first n bytes that wait */
void h1_client_response_done(struct h1 *h);
void h1_client_fail(struct h1 *h, const char *why);
void h1_append_request(struct h1 *h, struct buf *out);

/* h1_send.c */
enum rc h1_emit(struct http_conn *c, struct buf *out, size_t max);
bool h1_pending(const struct http_conn *c);
void h1_queue_refusal(struct h1 *h, struct h1_refusal no);
void h1_append_header(struct buf *out, const struct http_header *h);

/* h1_socket.c */
bool h1_socket_run(struct h1 *h);                   /* true: something was taken */
bool h1_socket_send(struct h1 *h, struct buf *out); /* true: something was done */
void h1_socket_shutdown(struct h1 *h);
void h1_socket_free(struct h1 *h);

#endif
