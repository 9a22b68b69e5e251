/* conn - what http's files share: a connection, its streams, and the two protocols behind them.
 *
 * conn.c and stream.c have the parts of a connection and a stream that do not depend on the
 * protocol. h1.c and h2.c use them, and are called through struct http_proto. sniff.c (for a
 * server) and client.c (for a client) choose one of the two. Private to this folder. */
#ifndef MOAT_NET_HTTP_CONN_H
#define MOAT_NET_HTTP_CONN_H

#include "core/base/arena.h"
#include "core/base/list.h"
#include "net/http/client.h"
#include "net/http/h2_head.h"
#include "net/http/http.h"

#include <stdalign.h>

#define HTTP_PEER_MAX           64u   /* bytes kept of the peer's address */
#define HTTP_STREAM_FIRST       512u  /* bytes of arena inside a stream: a gRPC request's headers */
#define HTTP_STREAM_FIRST_H1    1536u /* … both heads of HTTP/1, which has one stream at a time */
#define HTTP_HEADER_COUNT_FIRST 8u
#define HTTP_HEADER_OVERHEAD    32u /* RFC 9113 6.5.2: added to each header's name and value */
#define HTTP_RESPONSE_HEADERS   32u /* headers, or trailers, of one response */

/* Progress of a stream's outgoing message: a server's response or a client's request. */
enum http_send_state {
    HTTP_SEND_NOT_STARTED,
    HTTP_SEND_ACTIVE,  /* the headers have been written, or passed to nghttp2 */
    HTTP_SEND_BLOCKED, /* HTTP/1: the source has no data until http_stream_resume */
    HTTP_SEND_DONE,
};

/* The contents of http_stream.body. */
enum http_body_state {
    HTTP_BODY_PENDING,  /* the handler has not set a body, or the body comes from a source */
    HTTP_BODY_COMPLETE, /* the whole outgoing body, which may be empty */
    HTTP_BODY_GRPC,     /* the whole body, to be sent with gRPC's fixed headers and trailers */
};

/* How much of the server's response a client has received. */
enum http_reply_state {
    HTTP_REPLY_NONE,
    HTTP_REPLY_STARTED, /* a header block, which may be an interim (1xx) response */
    HTTP_REPLY_FINAL,   /* the final response headers; any further header block holds trailers */
};

struct http_stream {
    struct list link;    /* in the connection's streams */
    struct list ready;   /* HTTP/2: has a response to submit */
    struct timer linger; /* HTTP/2: answered early, for the rest of the request */
    struct http_conn *conn;
    void *ctx; /* the handler's, once opened */
    struct http_source *source;
    struct http_request request; /* a client's: only headers, and those are the answer's */
    struct http_header *headers; /* the same, for us to add to */
    size_t header_cap;
    size_t list_size; /* of the headers so far, as RFC 9113 6.5.2 counts */
    struct http_header *response;
    struct http_header *trailers;
    size_t response_count;
    size_t trailer_count;
    struct buf body; /* the whole body, unless there is a source */
    size_t body_at;  /* sent so far */
    int64_t length;  /* of the response's body, or -1 */
    size_t unconsumed;
    size_t held; /* bytes counted in the budget */
    struct arena arena;
    struct h2_head head; /* HTTP/2: the request as judged so far */
    uint64_t begun_ns;   /* HTTP/2 */
    int32_t id;          /* HTTP/2 */
    uint32_t empty_frames;
    uint16_t status; /* of the response; 0: none yet */
    enum http_send_state send;
    enum http_body_state body_state;
    enum http_reply_state reply; /* used only by a client */
    uint32_t error;              /* HTTP/2 client: the error code with which the stream was reset */
    bool opened;                 /* the handler knows the stream */
    bool dead;          /* the stream is reset or closing; calls from the handler are ignored */
    bool peer_reset;    /* the peer has sent RST_STREAM */
    bool request_ended; /* the incoming message is complete */
    bool expected;      /* http_stream_expect has enlarged the receive window */
    bool bodiless;      /* the response has no body (HEAD, 204, 304) */
    bool over_limit;    /* HTTP/2: the incoming headers exceed the size limit */
    bool answering;     /* HTTP/2: sending of the body has begun */
    bool classed;       /* HTTP/2: nghttp2 has been given the stream's priority */
    bool wasted;        /* HTTP/2: h2_waste has counted this stream */
    alignas(max_align_t) uint8_t first[];
};

/* One version of HTTP on a connection. State is in conn->h1 or conn->h2. */
struct http_proto {
    enum rc (*feed)(struct http_conn *c, struct slice in);
    enum rc (*emit)(struct http_conn *c, struct buf *out, size_t max);
    bool (*pending)(const struct http_conn *c);
    void (*timeout)(struct http_conn *c); /* the connection's timer fired */
    void (*shutdown)(struct http_conn *c);
    void (*fini)(struct http_conn *c); /* after the streams are gone */
    /* There is more of the stream's response to send. */
    void (*respond)(struct http_stream *s);
    void (*consumed)(struct http_stream *s, size_t n);
    void (*expect)(struct http_stream *s);
    void (*reset)(struct http_stream *s, enum http_reset why);
    void (*set_class)(struct http_stream *s, enum http_class class);
    /* A client's. */
    void (*request)(struct http_stream *s, const struct http_request *r);
    bool (*takes_request)(const struct http_conn *c);
    void (*ended)(struct http_conn *c); /* the server's end has come; or NULL */
};

enum http_conn_state {
    HTTP_CONN_OPEN,
    HTTP_CONN_FINISHING, /* input is rejected; the connection closes when all output is sent */
    HTTP_CONN_CLOSED,    /* the layer below has closed */
};

struct http_conn {
    struct layer layer;
    const struct http_proto *proto;
    struct h1 *h1;
    struct h2 *h2;
    struct env *env;
    struct http_handler *handler;
    struct http_budget *budget;
    struct http_conns *conns;
    struct list in_conns;
    struct http_limits limits;
    struct timer timer;
    struct list streams;
    size_t stream_count;
    enum http_conn_state state;
    bool shutdown_pending; /* asked to shut down before the protocol was known */
    bool is_client;        /* we are the client */
    bool lost;             /* … and the connection is lost, which the handler hears last */
    bool https;            /* … and the requests' scheme is https */
    uint8_t sniffed_count;
    uint8_t sniffed[16];
    struct http_peer peer;
    char address[HTTP_PEER_MAX];
    uint8_t *name; /* peer's, if it has one */
};

/* conn.c */
struct http_conn *http_conn_alloc(const struct http_options *opt); /* without a protocol yet */
void http_conn_wake(struct http_conn *c);
void http_conn_finish(struct http_conn *c); /* close once everything is sent; repeatable */
void http_conn_timer(struct http_conn *c, uint32_t ms); /* 0: stop */
void http_conn_charge(struct http_conn *c, size_t n);
void http_conn_uncharge(struct http_conn *c, size_t n);
bool http_conn_over_budget(const struct http_conn *c);

/* Log that a limit ends the connection; `limit` is the name of its constant, or its flag. */
void http_conn_limited(struct http_conn *c, const char *limit);

/* stream.c */
MUST_USE struct http_stream *http_stream_new(struct http_conn *c);
/* Copy one request header; the name is lower case and not empty. False: over the list limit, and
 * not kept. */
MUST_USE bool http_stream_add(struct http_stream *s, struct slice name, struct slice value);
/* Count a header that is kept elsewhere (a pseudo header) towards the limit of the header list. */
MUST_USE bool http_stream_count(struct http_stream *s, size_t name, size_t value);
void http_stream_open(struct http_stream *s); /* tell the handler */
void http_stream_data(struct http_stream *s, struct slice piece);
void http_stream_end(struct http_stream *s);
/* The stream is over: tells the handler, frees s. */
void http_stream_close(struct http_stream *s, enum rc why);
/* Mark as reset: the handler's later calls on it are ignored. */
void http_stream_kill(struct http_stream *s);
/* Record that the handler has set the whole outgoing body. */
void http_stream_body_complete(struct http_stream *s);
/* Append the next piece of the response's body to out, at most max bytes. */
enum http_pull http_stream_pull(struct http_stream *s, struct buf *out, size_t max);
/* Does the response consist of headers only? */
bool http_stream_headers_only(const struct http_stream *s);

/* A client's connection is lost, or useless: end its streams, and tell the handler. Not from within
 * nghttp2's callbacks. */
void http_conn_lose(struct http_conn *c, enum rc why, const char *text);
void http_stream_respond(struct http_stream *s); /* a client's: report the head, or the trailers */

/* h1.c, h2.c, and the client's halves: take the connection over. */
void h1_attach(struct http_conn *c);
void h2_attach(struct http_conn *c);
void h1_client_attach(struct http_conn *c);
void h2_client_attach(struct http_conn *c);

/* date.c: RFC 9110 5.6.7, "Sun, 06 Nov 1994 08:49:37 GMT" and a zero. */
#define HTTP_DATE_SIZE 30u
void http_date(uint64_t wall_ns, char out[HTTP_DATE_SIZE]);

#endif
