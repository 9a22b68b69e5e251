/* http - an HTTP/1.1 and HTTP/2 server, as a connection layer (core/env/layer.h).
 *
 * The client's first bytes select the version: the HTTP/2 preface (prior knowledge) or an HTTP/1
 * request line. Both versions present a request as a struct http_stream, so one handler serves
 * both. A request has headers and a body that arrives in pieces. A response has headers, a body
 * that is pulled in pieces, and trailers. This folder does no I/O: bytes arrive through feed and
 * leave through emit, and timeouts use the timers of struct env.
 *
 * All input from a peer is subject to a named limit (struct http_limits, docs/internals/limits.md).
 * See RFC 9110, RFC 9112 (HTTP/1.1), RFC 9113 (HTTP/2) and RFC 7541 (HPACK). */
#ifndef MOAT_NET_HTTP_HTTP_H
#define MOAT_NET_HTTP_HTTP_H

#include "core/base/blob.h"
#include "core/base/list.h"
#include "core/env/env.h"
#include "core/env/layer.h"
#include "core/env/log_limit.h"

struct http_stream;
struct http_conn;
struct io_conn;

struct http_header {
    struct slice name; /* lower case */
    /* In a request, the value is trimmed and has no control characters except tabs. */
    struct slice value;
};

struct http_request {
    struct slice method;
    /* The path and query as sent; never empty. In HTTP/1 it begins with '/' or is '*'. In HTTP/2 it
     * may be any valid header value, and etcd/rpc decides whether it is a valid gRPC method
     * name. */
    struct slice path;
    struct slice authority; /* :authority or Host as sent: a host, a whole URL, or empty */
    const struct http_header *headers; /* without pseudo headers */
    size_t header_count;
    unsigned version; /* 1 or 2 */
};

/* Return the value of the first header with this name, or a slice with p == NULL if there is
 * none. */
struct slice http_request_header(const struct http_request *r, const char *name);

/* What the socket and TLS layers know about the peer of an HTTP connection. Unknown fields are
 * empty. */
struct http_peer {
    struct slice address; /* "127.0.0.1:54321", for logs */
    struct slice name;    /* the user name in the peer's verified certificate, if any */
    bool tls;             /* the connection uses TLS */
    bool local;           /* the listener is on loopback or on a Unix socket */
    bool called_back;     /* an outbound member has opened the connection on request */
    /* The peer's verified certificate, or NULL. Valid only during the call that receives it. */
    const struct x509_st *certificate;
    struct io_conn *conn; /* the socket, for its options; may be NULL */
};

/* A source is an object that produces the body of an HTTP response piece by piece, on demand. */
struct http_source;
enum http_pull { HTTP_PULL_MORE, HTTP_PULL_WAIT, HTTP_PULL_END, HTTP_PULL_FAIL };
struct http_source_ops {
    /* Append at most max bytes of the body to out. Return MORE to be called again, WAIT to pause
     * until http_stream_resume, END if the body is complete (any trailers follow), or FAIL to reset
     * the stream. */
    enum http_pull (*pull)(struct http_source *src, struct buf *out, size_t max);
    /* Called once, when the source is no longer needed: the stream has ended or was reset, or the
     * connection has closed. */
    void (*release)(struct http_source *src);
    /* Return the number of available bytes that HTTP/1 must send as one chunk, for clients that
     * treat each chunk as a message. If this is NULL or returns 0, chunks may have any size. */
    size_t (*whole)(const struct http_source *src);
    /* Optional, to send without copying. If the next bytes of the body are in a blob, set *bytes to
     * at most max of them and return a new reference to the blob. Otherwise return NULL, and pull
     * is used. */
    struct blob *(*share)(struct http_source *src, struct slice *bytes, size_t max);
};
struct http_source {
    const struct http_source_ops *ops;
    /* The HTTP stream that this source produces a body for, to be passed to http_stream_resume. It
     * is set by the code that takes ownership of the source. NULL means that the whole body is read
     * from the source at once. */
    struct http_stream *stream;
};

/* A request handler, such as etcd/rpc. Its callbacks run on the loop thread, from within feed,
 * emit, close and timers. A callback may call any http_stream function on any open stream; those
 * functions never call the handler. */
struct http_handler;
struct http_handler_ops {
    /* Called when the request headers are complete. `request` is valid until on_close. The return
     * value is passed to the other callbacks as ctx. The handler may respond from this callback. */
    void *(*on_request)(struct http_handler *h, struct http_stream *s,
                        const struct http_request *request);
    /* Called with a piece of the request body. The bytes count against this stream's receive window
     * until the handler calls http_stream_consumed, either at once or when it has memory for
     * more. */
    void (*on_data)(struct http_handler *h, void *ctx, struct slice piece);
    /* Called once when the request body is complete, even if the request has no body. */
    void (*on_end)(struct http_handler *h, void *ctx);
    /* The last callback; the stream must not be used afterwards. `why` is RC_OK if the response was
     * sent, RC_CANCELED if the peer reset the stream, and RC_CLOSED if this side reset it or the
     * connection closed. If the response completes before the request, on_close comes without
     * on_end. */
    void (*on_close)(struct http_handler *h, void *ctx, enum rc why);
    const struct http_client_ops *client; /* for net/http/client.h; NULL for a server */
};
struct http_handler {
    const struct http_handler_ops *ops;
};

/* Send the status and headers of the response, once. Provide the body, now or later, with
 * http_stream_source or http_stream_send, unless length is 0. The headers are sent in this loop
 * iteration even without the body. No body is sent for HEAD, 204 or 304. Trailers may be set until
 * the body ends.
 *
 * length is -1 if unknown. HTTP/1 sends content-length if the length is known, and otherwise uses
 * chunked encoding. HTTP/2 adds content-length if length > 0 and the content type is not gRPC. The
 * headers are copied; there may be at most 32, with names in lower case. Date is added, except for
 * gRPC. After either side has reset the stream, these calls only release the source. */
void http_stream_headers(struct http_stream *s, unsigned status, const struct http_header *h,
                         size_t n, int64_t length);
/* Set the producer of the response body. The stream takes ownership of src. */
void http_stream_source(struct http_stream *s, struct http_source *src);
/* Send a copy of body, which may be empty, as the whole body, and end the response. */
void http_stream_send(struct http_stream *s, struct slice body);
/* Like http_stream_send, but takes ownership of the buffer's contents. */
void http_stream_give(struct http_stream *s, struct buf *body);
/* Send a successful unary gRPC response in one call: status 200, `content-type: application/grpc`,
 * the body, and the trailers grpc-status 0 and an empty grpc-message. Leaves *body empty. */
void http_stream_grpc_reply(struct http_stream *s, struct buf *body);
void http_stream_trailers(struct http_stream *s, const struct http_header *h, size_t n);
/* Call when a source that returned HTTP_PULL_WAIT has more data. */
void http_stream_resume(struct http_stream *s);
void http_stream_consumed(struct http_stream *s, size_t n);
/* Enlarge the stream's receive window from HTTP_WINDOW_FIRST to the configured size. */
void http_stream_expect(struct http_stream *s);
/* The priority of an HTTP/2 stream. URGENT streams, which are used for watches, send their DATA
 * frames first. */
enum http_class { HTTP_CLASS_NORMAL, HTTP_CLASS_URGENT };
void http_stream_class(struct http_stream *s, enum http_class c);

/* The error code for resetting a stream (RFC 9113 7). In HTTP/1, a reset closes the connection. */
enum http_reset {
    HTTP_RESET_NO_ERROR,
    HTTP_RESET_CANCEL,
    HTTP_RESET_REFUSED,
    HTTP_RESET_INTERNAL,
    HTTP_RESET_CALM
};
void http_stream_reset(struct http_stream *s, enum http_reset why);

/* ---- WebSocket (RFC 6455), over HTTP/1.1 ---- */

/* Return true if the request asks for an upgrade to a WebSocket. */
bool http_websocket_requested(const struct http_request *r);
/* Upgrade the connection to a WebSocket. Call this from on_request, and then provide a source or a
 * body but no headers. Each message from the peer is delivered as request body data, followed by a
 * line feed. Each line of the response body is sent as a message, and the end of the body closes
 * the WebSocket. on_end is never called; on_close is called when the peer closes.
 *
 * protocol is the subprotocol to accept, or empty. A message longer than message_max bytes closes
 * the WebSocket with code 1009. Returns 0, or an error status that the caller must send instead. */
MUST_USE unsigned http_stream_websocket(struct http_stream *s, struct slice protocol,
                                        uint64_t message_max);

/* Return true if a and b name the same host and port, ignoring case and a default port. */
bool http_same_authority(struct slice a, struct slice b, bool https);

/* Return the reason phrase of a status, such as "Not Found" (RFC 9110 15), or "" if unknown. */
const char *http_reason(unsigned status);

/* Charge `bytes`, plus the memory of the stream's headers, to *account until the stream closes.
 * Each call replaces the previous amount. */
void http_stream_account(struct http_stream *s, uint64_t *account, size_t bytes);
/* Set the bytes that the handler buffers for the stream (see http_budget.evicts). */
void http_stream_buffered(struct http_stream *s, size_t bytes);

struct http_conn *http_stream_conn(struct http_stream *s);
const struct http_peer *http_conn_peer(const struct http_conn *c);

/* A handler's own state for one connection. Embed this struct. */
struct http_conn_user {
    /* Called when the connection has closed, after on_close of all its streams. */
    void (*closed)(struct http_conn_user *u);
};
/* Attach a handler's state to the connection, or detach it with NULL. */
void http_conn_set_user(struct http_conn *c, struct http_conn_user *u);
struct http_conn_user *http_conn_user(const struct http_conn *c); /* initially NULL */

/* Stop reading from the connection for a time. Bytes that were already read are still processed,
 * and responses are still sent. */
void http_conn_pause_for(struct http_conn *c, uint64_t ns);
/* Like http_conn_shutdown, for a handler. */
void http_conn_dismiss(struct http_conn *c);

/* Default limits. A field of struct http_limits that is 0 gets its default from this list. */
#define HTTP_STREAMS_MAX       UINT32_MAX  /* announced as MAX_CONCURRENT_STREAMS; etcd's default */
#define HTTP_HEADER_LIST_MAX   (16u << 10) /* maximum bytes of decoded headers */
#define HTTP_CONTINUATIONS_MAX 8u
/* Maximum number of requests that a peer may reset, or otherwise waste, in one burst on a
 * connection (see h2_waste). */
#define HTTP_RESETS_MAX 10000u
/* requests per second that a peer may reset after it has used up the burst */
#define HTTP_RESETS_PER_S 1000u
/* resetting a stream older than this does not count towards the reset limit */
#define HTTP_RESET_YOUNG_MS    10u
#define HTTP_EMPTY_FRAMES_MAX  100u   /* maximum consecutive empty DATA frames on a stream */
#define HTTP_CONTROL_QUEUE_MAX 1000u  /* maximum queued SETTINGS and PING acknowledgements */
#define HTTP_SILENT_MS_MAX     60000u /* timeout for a connection's first byte */
/* Timeout from the first byte until the HTTP/2 preface or the HTTP/1 request headers are
 * complete. */
#define HTTP_PREFACE_MS_MAX 5000u
/* how long to wait for the rest of a request that has already been answered */
#define HTTP_LINGER_MS   1000u
#define HTTP_H1_HEAD_MAX (16u << 10) /* maximum bytes of request line and headers */
/* Maximum bytes sent on one stream before the connection serves its next stream. */
#define HTTP_DATA_TURN (16u << 10)
/* While a peer does not read its responses, reading from that peer pauses after this many bytes. */
#define HTTP_FED_MAX (64u << 10)
/* a stream's initial receive window, until http_stream_expect enlarges it */
#define HTTP_WINDOW_FIRST (64u << 10)
/* Default receive window: the bytes that a client may send on a stream before the handler has
 * consumed them. */
#define HTTP_WINDOW_DEFAULT (1u << 20)
/* The largest receive window of a stream; larger settings are reduced to it. A connection's window
 * is four times that of a stream. */
#define HTTP_WINDOW_MAX (1u << 28)

/* Idle time after which an HTTP/2 connection is pinged (gRPC's default). */
#define HTTP_KEEPALIVE_MS 7200000u
/* Time to wait for the reply to a keepalive PING before closing the connection. */
#define HTTP_KEEPALIVE_TIMEOUT_MS 20000u
/* Minimum interval between a peer's PINGs. The third PING that comes too soon causes a GOAWAY. */
#define HTTP_PING_MIN_MS 300000u

struct http_limits {
    uint32_t streams;
    uint32_t header_list;
    uint32_t resets;
    uint32_t silent_ms;
    uint32_t preface_ms;
    /* Timeout between HTTP/1 requests, or for HTTP/2 without streams. 0 means no timeout. */
    uint32_t idle_ms;
    uint32_t keepalive_ms;
    uint32_t keepalive_timeout_ms;
    uint32_t ping_min_ms;
    /* A stream's receive window in bytes; 0 means 1 MiB. The connection's is four times as
     * large. */
    uint32_t window;
};

/* The memory that all connections of a server use for partly read requests and partly sent
 * responses. */
struct http_budget {
    _Atomic uint64_t used; /* bytes; updated from any thread */
    uint64_t max;          /* above this, new streams get REFUSED_STREAM or 503 */
    bool evicts; /* above three quarters of max, close the connections that hold the most */
};

/* The last part of the budget, 1/HTTP_RESERVE_DIVISOR, is for small messages and health checks. */
#define HTTP_RESERVE_DIVISOR 8u
static inline uint64_t http_budget_large_max(const struct http_budget *b)
{
    return b->max - b->max / HTTP_RESERVE_DIVISOR;
}

/* State shared by all connections of a server. Initialize it with {0}. */
struct http_conns {
    struct list open;
    uint64_t weight;           /* the sum of http_conn.weight */
    bool muted;                /* while set, a connection is closed instead of sending anything */
    struct log_window limited; /* rate limit for logging connections that exceeded a limit */
};

struct http_options {
    struct env *env;
    struct http_handler *handler;
    struct http_limits limits;
    struct http_budget *budget; /* shared by the connections of a server; may be NULL */
    struct http_conns *conns;   /* shared by the connections of a server; may be NULL */
    struct http_peer peer;      /* the peer's address and identity; copied */
    /* Send no HTTP/2 SETTINGS before the first request. gRPC clients wait for them, and use their
     * other endpoints meanwhile. Other clients do not wait. */
    bool deters_grpc;
};

/* Create the HTTP protocol layer for a new connection. The layer frees itself when it is closed. */
struct layer *http_conn_new(const struct http_options *opt);
/* Shut down gracefully: send GOAWAY, or in HTTP/1 close after the current response. The connection
 * closes when its streams have ended. */
void http_conn_shutdown(struct layer *l);
void http_conns_shutdown(struct http_conns *all);

#endif
