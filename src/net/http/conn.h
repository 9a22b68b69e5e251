/* conn - private declarations of net/http: connections, streams and the protocol interface.
 *
 * conn.c and stream.c contain the code that is the same for both HTTP versions. h1.c and h2.c use
 * that code, and are called through struct http_proto. The version is chosen by sniff.c for a
 * server, and by client.c for a client. */
#ifndef MOAT_NET_HTTP_CONN_H
#define MOAT_NET_HTTP_CONN_H

#include "core/base/arena.h"
#include "core/base/list.h"
#include "net/http/client.h"
#include "net/http/h2_head.h"
#include "net/http/http.h"

#include <stdalign.h>

#define HTTP_PEER_MAX 64u /* buffer size for the peer's address */
/* Bytes of memory preallocated inside each HTTP stream; enough for the headers of a gRPC
 * request. */
#define HTTP_STREAM_FIRST 512u
/* Bytes of memory preallocated inside an HTTP/1 stream; enough for the request and response
 * headers. */
#define HTTP_STREAM_FIRST_H1    1536u
#define HTTP_HEADER_COUNT_FIRST 8u
#define HTTP_HEADER_OVERHEAD    32u /* bytes added to the size of each header (RFC 9113 6.5.2) */
#define HTTP_RESPONSE_HEADERS   32u /* maximum number of headers, or of trailers, in a response */

/* Progress of a stream's outgoing message: a server's response or a client's request. */
enum http_send_state {
    HTTP_SEND_NOT_STARTED,
    HTTP_SEND_ACTIVE,  /* the headers have been written, or passed to nghttp2 */
    HTTP_SEND_BLOCKED, /* HTTP/1: the body's producer has no data until http_stream_resume */
    HTTP_SEND_DONE,
};

/* The contents of http_stream.body. */
enum http_body_state {
    HTTP_BODY_PENDING,  /* the handler has not set a body, or a struct http_source produces it */
    HTTP_BODY_COMPLETE, /* the whole outgoing body, which may be empty */
    HTTP_BODY_GRPC,     /* the whole body, to be sent with gRPC's fixed headers and trailers */
};

/* How much of the server's response a client has received. */
enum http_reply_state {
    HTTP_REPLY_NONE,
    HTTP_REPLY_STARTED, /* headers have arrived, but may be an interim (1xx) response */
    HTTP_REPLY_FINAL,   /* the final response headers; any further header block holds trailers */
};

struct http_stream {
    struct list link;  /* entry in conn->streams */
    struct list ready; /* HTTP/2: entry in the list of responses to submit */
    /* HTTP/2: if the response was sent before the request was complete, this timer limits the wait
     * for the rest of the request. */
    struct timer linger;
    struct http_conn *conn;
    void *ctx; /* the handler's context, set when the stream is opened */
    struct http_source *source;
    /* The HTTP request that the server received. A client uses only the header list of this struct,
     * to hold the response headers. */
    struct http_request request;
    struct http_header *headers; /* writable pointer to request.headers */
    size_t header_cap;
    size_t list_size; /* size of the headers so far (RFC 9113 6.5.2) */
    struct http_header *response;
    struct http_header *trailers;
    size_t response_count;
    size_t trailer_count;
    struct buf body; /* the whole outgoing body, unless `source` produces it */
    size_t body_at;  /* bytes of body sent so far */
    int64_t length;  /* length of the outgoing body, or -1 if unknown */
    size_t unconsumed;
    size_t held;       /* bytes charged to the memory budget */
    uint64_t *account; /* see http_stream_account; may be NULL */
    size_t accounted;
    size_t buffered; /* see http_stream_buffered */
    struct arena arena;
    struct h2_head head; /* HTTP/2: state of the request's validation */
    uint64_t begun_ns;   /* HTTP/2: when the stream was created */
    int32_t id;          /* HTTP/2 stream ID */
    uint32_t empty_frames;
    uint16_t status; /* response status, or 0 if not yet set */
    enum http_send_state send;
    enum http_body_state body_state;
    enum http_reply_state reply; /* used only by a client */
    uint32_t error;              /* HTTP/2 client: the error code with which the stream was reset */
    bool opened;                 /* the stream has been passed to the request handler */
    bool dead;          /* the stream is reset or closing; calls from the handler are ignored */
    bool peer_reset;    /* the peer has sent RST_STREAM */
    bool request_ended; /* the incoming message is complete */
    bool expected;      /* http_stream_expect has enlarged the receive window */
    bool bodiless;      /* the response has no body (HEAD, 204, 304) */
    bool over_limit;    /* HTTP/2: the incoming headers exceed the size limit */
    bool answering;     /* HTTP/2: sending of the body has begun */
    bool classed;       /* HTTP/2: nghttp2 has been given the stream's priority */
    bool wasted;        /* HTTP/2: already counted as a reset or wasted request (h2_waste) */
    alignas(max_align_t) uint8_t first[];
};

/* The functions that implement one HTTP version. That version's state is in conn->h1 or
 * conn->h2. */
struct http_proto {
    enum rc (*feed)(struct http_conn *c, struct slice in);
    enum rc (*emit)(struct http_conn *c, struct buf *out, size_t max);
    bool (*pending)(const struct http_conn *c);
    void (*timeout)(struct http_conn *c); /* the connection's timer fired */
    void (*shutdown)(struct http_conn *c);
    void (*fini)(struct http_conn *c); /* called after all streams are closed */
    /* Called when the stream has more response data to send. */
    void (*respond)(struct http_stream *s);
    void (*consumed)(struct http_stream *s, size_t n);
    void (*expect)(struct http_stream *s);
    void (*reset)(struct http_stream *s, enum http_reset why);
    void (*set_class)(struct http_stream *s, enum http_class class);
    /* The remaining operations are used only by clients. */
    void (*request)(struct http_stream *s, const struct http_request *r);
    bool (*takes_request)(const struct http_conn *c);
    void (*ended)(struct http_conn *c); /* the server has closed its half; may be NULL */
};

enum http_conn_state {
    HTTP_CONN_OPEN,
    HTTP_CONN_FINISHING, /* input is rejected; the connection closes when all output is sent */
    HTTP_CONN_CLOSED,    /* the underlying connection has closed, or was evicted */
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
    struct timer pause;   /* active during http_conn_pause_for */
    bool protocol_paused; /* the protocol cannot accept more input */
    struct http_conn_user *user;
    struct list streams;
    size_t stream_count;
    /* memory attributed to the connection, to choose one for eviction; some bytes count twice */
    uint64_t weight;
    enum http_conn_state state;
    bool draining;         /* set by http_conn_drain */
    bool shutdown_pending; /* shutdown was requested before the HTTP version was known */
    bool deters_grpc;      /* see http_options; cleared by the first request */
    bool is_client;        /* this side is the client */
    bool lost;             /* client: the connection is lost, and on_lost is the last callback */
    bool https;            /* client: requests use the scheme https */
    uint8_t sniffed_count;
    uint8_t sniffed[16];
    struct http_peer peer;
    char address[HTTP_PEER_MAX];
    uint8_t *name; /* storage for peer.name, or NULL */
};

/* ---- conn.c ---- */
struct http_conn *
http_conn_alloc(const struct http_options *opt); /* the caller then attaches a protocol */
void http_conn_wake(struct http_conn *c);
/* Pause or resume reading on behalf of the protocol. */
void http_conn_pause(struct http_conn *c, bool paused);
/* Close the connection after all output has been sent. May be called more than once. */
void http_conn_finish(struct http_conn *c);
void http_conn_timer(struct http_conn *c, uint32_t ms); /* 0 stops the timer */
void http_conn_reweigh(struct http_conn *c, size_t old_bytes, size_t new_bytes);
void http_conn_charge(struct http_conn *c, size_t n);
void http_conn_uncharge(struct http_conn *c, size_t n);
bool http_conn_over_budget(const struct http_conn *c);

/* Log that the connection is closed because of a limit. `limit` names the constant or the flag. */
void http_conn_limited(struct http_conn *c, const char *limit);

/* ---- stream.c ---- */
MUST_USE struct http_stream *http_stream_new(struct http_conn *c);
/* Copy one request header. The name must be lower case and not empty. Returns false, without
 * keeping the header, if the header list exceeds its size limit. */
MUST_USE bool http_stream_add(struct http_stream *s, struct slice name, struct slice value);
/* Count a header that is kept elsewhere (a pseudo header) towards the limit of the header list. */
MUST_USE bool http_stream_count(struct http_stream *s, size_t name, size_t value);
void http_stream_open(struct http_stream *s); /* calls the handler's on_request */
void http_stream_data(struct http_stream *s, struct slice piece);
void http_stream_end(struct http_stream *s);
/* Call the handler's on_close and free the stream. */
void http_stream_close(struct http_stream *s, enum rc why);
/* Mark the stream as reset, so that the handler's later calls on it are ignored. */
void http_stream_kill(struct http_stream *s);
/* Record that the handler has set the whole outgoing body. */
void http_stream_body_complete(struct http_stream *s);
/* Append the next piece of the response's body to out, at most max bytes. */
enum http_pull http_stream_pull(struct http_stream *s, struct buf *out, size_t max);
/* Return true if the response consists of headers only. */
bool http_stream_headers_only(const struct http_stream *s);

/* Give up a client's connection: close its streams and call on_lost. Must not be called from an
 * nghttp2 callback. */
void http_conn_lose(struct http_conn *c, enum rc why, const char *text);
/* Pass the received response headers or trailers to a client's handler. */
void http_stream_respond(struct http_stream *s);

/* Attach the server or client side of an HTTP version to the connection. */
void h1_attach(struct http_conn *c);
void h2_attach(struct http_conn *c);
void h1_client_attach(struct http_conn *c);
void h2_client_attach(struct http_conn *c);

/* Buffer size for an HTTP date such as "Sun, 06 Nov 1994 08:49:37 GMT" (RFC 9110 5.6.7). */
#define HTTP_DATE_SIZE 30u
void http_date(uint64_t wall_ns, char out[HTTP_DATE_SIZE]);

#endif
