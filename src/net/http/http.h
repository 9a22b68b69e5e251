/* http - HTTP/1.1 and HTTP/2 on one connection's bytes, as a layer (core/env/layer.h).
 *
 * The first bytes decide between the two: HTTP/2's preface (prior knowledge) or an HTTP/1 request
 * line. Both present a request as a struct http_stream: headers, a body that arrives in pieces, and
 * a response with headers, a body that is pulled in pieces, and trailers. So handlers are written
 * once. There is no I/O in here: bytes come in by feed and go out by emit, and deadlines are env
 * timers.
 *
 * Everything a peer sends meets a named limit here (struct http_limits, docs/internals/limits.md).
 * RFC 9110, 9112 (HTTP/1.1), 9113 (HTTP/2), 7541 (HPACK). */
#ifndef MOAT_NET_HTTP_HTTP_H
#define MOAT_NET_HTTP_HTTP_H

#include "core/base/blob.h"
#include "core/base/list.h"
#include "core/env/env.h"
#include "core/env/layer.h"
#include "core/env/log_limit.h"

struct http_stream;
struct http_conn;

struct http_header {
    struct slice name;  /* lower case */
    struct slice value; /* of a request: no control byte but the tab, no space around it */
};

struct http_request {
    struct slice method;
    /* Path and query as sent; never empty. Of HTTP/1: begins with '/' or is '*'. Of HTTP/2: any
     * bytes that a value may have, as gRPC names its methods ("malformed" is for rpc to say). */
    struct slice path;
    struct slice authority; /* :authority or Host as sent: a host, a whole URL, or empty */
    const struct http_header *headers; /* without pseudo headers */
    size_t header_count;
    unsigned version; /* 1 or 2 */
};

/* The value of the first header of that name, or an empty slice with p == NULL. */
struct slice http_request_header(const struct http_request *r, const char *name);

/* The peer, as far as the layers below know it; unknown parts are empty. */
struct http_peer {
    struct slice address; /* "127.0.0.1:54321", for logs */
    struct slice name;    /* the common name of its certificate, if it has shown one; verified */
    bool tls;             /* what it sends and gets is encrypted */
    bool local;           /* it came to a listener on loopback, or on a Unix socket */
    const struct x509_st *certificate; /* that it has shown, verified; for the call; NULL: none */
};

/* What a response body is pulled from. */
struct http_source;
enum http_pull { HTTP_PULL_MORE, HTTP_PULL_WAIT, HTTP_PULL_END, HTTP_PULL_FAIL };
struct http_source_ops {
    /* Append at most max bytes of body to out. MORE: call again; WAIT: nothing now, continue after
     * http_stream_resume; END: the body is complete (trailers follow if set); FAIL: reset the
     * stream. */
    enum http_pull (*pull)(struct http_source *src, struct buf *out, size_t max);
    /* The stream no longer needs the source: it has ended, was reset, or the connection is gone.
     * Called once. */
    void (*release)(struct http_source *src);
    /* The number of available bytes that HTTP/1 must send as one chunk, for clients that take a
     * chunk for a message. NULL, or 0: any chunks will do. */
    size_t (*whole)(const struct http_source *src);
    /* If the body goes on with bytes of a blob, give the next ones, at most max, and a share of the
     * blob: they are sent from there. NULL, or returning NULL: pull. */
    struct blob *(*share)(struct http_source *src, struct slice *bytes, size_t max);
};
struct http_source {
    const struct http_source_ops *ops;
    /* The stream whose body it is, for http_stream_resume; set by whoever takes the source over.
     * NULL: it is pulled at once, to its end. */
    struct http_stream *stream;
};

/* The handler above, such as rpc. Its functions are called on the loop thread, from within feed,
 * emit, close and timers. Each may call any http_stream function on any open stream; none of those
 * calls back. */
struct http_handler;
struct http_handler_ops {
    /* Headers are complete; request borrows until on_close. Return a context that the later calls
     * get. Responding from here is allowed. */
    void *(*on_request)(struct http_handler *h, struct http_stream *s,
                        const struct http_request *request);
    /* A piece of the request body. Its bytes occupy the stream's receive window (no other stream's)
     * until http_stream_consumed returns them: do that at once, or when there is memory for
     * more. */
    void (*on_data)(struct http_handler *h, void *ctx, struct slice piece);
    /* The request body is complete (once, also for a request without a body). */
    void (*on_end)(struct http_handler *h, void *ctx);
    /* The stream is over: its response is out (why RC_OK), the peer reset it (RC_CANCELED), or we
     * did, or the connection is gone (RC_CLOSED). RC_OK may come before on_end, when the response
     * was complete before the request. Last call: the stream must not be used afterwards. */
    void (*on_close)(struct http_handler *h, void *ctx, enum rc why);
    const struct http_client_ops *client; /* with net/http/client.h; else NULL */
};
struct http_handler {
    const struct http_handler_ops *ops;
};

/* Respond. Headers once; then a source, or http_stream_send for a small body, at once or later: the
 * headers do not wait for it beyond this turn. Neither is needed when length is 0. To HEAD, and
 * with 204 and 304, no body is sent, whatever is given. Trailers may be set until the body's end
 * and are sent behind it. In HTTP/1 a body is sent with content-length when length is known (>= 0),
 * else chunked; in HTTP/2 content-length is added when length > 0 and the type is not gRPC's.
 * Status and headers are copied; names in lower case, at most 32. Date is added (not to gRPC).
 * After a reset, by whomever, these calls do nothing until on_close; a source is released. */
void http_stream_headers(struct http_stream *s, unsigned status, const struct http_header *h,
                         size_t n, int64_t length);
void http_stream_source(struct http_stream *s, struct http_source *src); /* takes it over */
/* The whole body at once, copied; may be empty. Ends the response. */
void http_stream_send(struct http_stream *s, struct slice body);
void http_stream_give(struct http_stream *s, struct buf *body); /* the same, taken over */
/* gRPC's hot answer in one call: status 200, `content-type: application/grpc`, body taken over
 * from *body (emptied), trailers grpc-status 0 and an empty grpc-message. */
void http_stream_grpc_reply(struct http_stream *s, struct buf *body);
void http_stream_trailers(struct http_stream *s, const struct http_header *h, size_t n);
void http_stream_resume(struct http_stream *s); /* a source that said WAIT has something */
void http_stream_consumed(struct http_stream *s, size_t n);
/* Allow the client to send much more of the body at once than HTTP_WINDOW_FIRST, the initial
 * window. */
void http_stream_expect(struct http_stream *s);
/* Priority: streams of class URGENT (watch) send their DATA first. */
enum http_class { HTTP_CLASS_NORMAL, HTTP_CLASS_URGENT };
void http_stream_class(struct http_stream *s, enum http_class c);

/* Why we reset a stream; with HTTP/1 this closes the connection. RFC 9113 7. */
enum http_reset {
    HTTP_RESET_NO_ERROR,
    HTTP_RESET_CANCEL,
    HTTP_RESET_REFUSED,
    HTTP_RESET_INTERNAL,
    HTTP_RESET_CALM
};
void http_stream_reset(struct http_stream *s, enum http_reset why);

/* ---- WebSocket (RFC 6455), over HTTP/1.1 ---- */

/* Does the request ask for a WebSocket? */
bool http_websocket_requested(const struct http_request *r);
/* Turn the connection into a WebSocket; call it from on_request. The response then has no headers,
 * only a source or a body. The peer's messages become the request's body, each followed by a line
 * feed. Each line of the response's body becomes a message, and the body's end closes the
 * WebSocket. The request never ends; when the peer closes, on_close is called. protocol is the
 * subprotocol to agree on, or empty. A message of more than message_max bytes closes with 1009.
 * Returns 0, or the status of the refusal to send instead. */
MUST_USE unsigned http_stream_websocket(struct http_stream *s, struct slice protocol,
                                        uint64_t message_max);

/* Do both name the same host and port? Case does not matter, nor a port that is the scheme's
 * default. */
bool http_same_authority(struct slice a, struct slice b, bool https);

const char *http_reason(unsigned status); /* RFC 9110 15: "Not Found"; "" when unknown */

struct http_conn *http_stream_conn(struct http_stream *s);
const struct http_peer *http_conn_peer(const struct http_conn *c);

/* Limits; 0 in a field of the options means the default beside it. */
#define HTTP_STREAMS_MAX       UINT32_MAX  /* MAX_CONCURRENT_STREAMS announced: etcd's default */
#define HTTP_HEADER_LIST_MAX   (16u << 10) /* bytes, decoded */
#define HTTP_CONTINUATIONS_MAX 8u
#define HTTP_RESETS_MAX        10000u /* requests that the peer resets or wastes (h2_waste) … */
#define HTTP_RESETS_PER_S      1000u  /* … this many are forgotten each second */
#define HTTP_RESET_YOUNG_MS    10u    /* older ones are not counted */
#define HTTP_EMPTY_FRAMES_MAX  100u   /* empty DATA frames in a row of a stream that does not end */
#define HTTP_CONTROL_QUEUE_MAX 1000u  /* SETTINGS and PING acknowledgements waiting to be sent */
#define HTTP_SILENT_MS_MAX     60000u /* until the first byte comes */
/* … and then until the preface, or a request's head, is complete */
#define HTTP_PREFACE_MS_MAX 5000u
#define HTTP_LINGER_MS      1000u       /* for the rest of a request that has its answer */
#define HTTP_H1_HEAD_MAX    (16u << 10) /* bytes of request line and headers */
#define HTTP_DATA_TURN      (16u << 10) /* bytes of one stream before the next one's turn */
#define HTTP_FED_MAX        (64u << 10) /* bytes accepted from a peer that does not read its answers */
#define HTTP_WINDOW_FIRST   (64u << 10) /* the same, before http_stream_expect */
/* Bytes a client may send on a stream before they are consumed. */
#define HTTP_WINDOW_DEFAULT (1u << 20)
/* Larger values are reduced: the connection's window is four times this. */
#define HTTP_WINDOW_MAX (1u << 28)

#define HTTP_KEEPALIVE_MS         7200000u /* a quiet HTTP/2 connection is pinged (gRPC's default) */
#define HTTP_KEEPALIVE_TIMEOUT_MS 20000u   /* … and ended, if nothing comes back */
#define HTTP_PING_MIN_MS          300000u  /* between PINGs of a peer; the third too soon: GOAWAY */

struct http_limits {
    uint32_t streams;
    uint32_t header_list;
    uint32_t resets;
    uint32_t silent_ms;
    uint32_t preface_ms;
    uint32_t idle_ms; /* HTTP/1 between requests, HTTP/2 without streams; 0: for ever */
    uint32_t keepalive_ms;
    uint32_t keepalive_timeout_ms;
    uint32_t ping_min_ms;
    uint32_t window; /* receive window of a stream, bytes; 0: 1 MiB; a connection has 4 times it */
};

/* Memory used by connections (requests half read, responses half sent), for one server. */
struct http_budget {
    _Atomic uint64_t used; /* by whichever thread */
    uint64_t max;          /* beyond it new streams are refused (REFUSED_STREAM, or 503) */
};

/* What the connections of a server have in common. {0} begins. */
struct http_conns {
    struct list open;
    struct log_window limited; /* for the log: connections that a limit has ended */
};

struct http_options {
    struct env *env;
    struct http_handler *handler;
    struct http_limits limits;
    struct http_budget *budget; /* shared by the connections of a server; may be NULL */
    struct http_conns *conns;   /* likewise */
    struct http_peer peer;      /* copied */
};

/* A new connection's layer; freed by its close. */
struct layer *http_conn_new(const struct http_options *opt);
/* Say GOAWAY (or, HTTP/1, close after this response); the connection ends when its streams have. */
void http_conn_shutdown(struct layer *l);
void http_conns_shutdown(struct http_conns *all);

#endif
