/* pool - the HTTP/1.1 client: connects to one endpoint, sends requests and reuses connections.
 *
 * A connection carries one request at a time, so a slow reader or a long poll delays no other
 * request. Every request ends with an outcome that says whether the server may have received it. */
#ifndef MOAT_NET_FETCH_POOL_H
#define MOAT_NET_FETCH_POOL_H

#include "net/fetch/endpoint.h"
#include "net/http/client.h"
#include "net/io/loop.h"
#include "net/tls/tls.h"

#define FETCH_POOL_IDLE_MAX     1024u  /* maximum number of idle connections in a pool */
#define FETCH_POOL_IDLE_MS      90000u /* the v2 proxy closes an idle connection after this time */
#define FETCH_POOL_HANDSHAKE_MS 10000u /* the v2 proxy's time limit for a TLS handshake */

enum fetch_pool_mode {
    /* For the v2 proxy. If the server has closed a reused connection, the request is sent again on
     * a new connection, provided that it was not sent yet or is repeatable. Changed TLS files are
     * reloaded before each handshake. Cancelling a request discards the unsent bytes. */
    FETCH_POOL_FORWARD,
    /* For moat's own requests. No request is sent again, handshakes and idle connections have no
     * time limit, and a missing port defaults to 80 or 443. */
    FETCH_POOL_CLIENT,
};

struct fetch_pool_options {
    struct io_loop *loop;
    struct tls *tls;   /* required for a TLS endpoint; must outlive the pool */
    uint32_t dial_ms;  /* time limit for connecting; 0 means no limit */
    uint32_t write_ms; /* time limit for sending without progress; 0 means no limit */
    /* time limit for receiving the next byte, unless reading is paused; 0 means no limit */
    uint32_t read_ms;
    enum fetch_pool_mode mode;
    const char *server_name; /* name to verify in the certificate, copied; NULL means the host */
};

enum fetch_pool_outcome {
    FETCH_POOL_DONE,
    FETCH_POOL_UNSENT, /* no byte of the request was sent */
    FETCH_POOL_LOST,   /* the server may have executed the request, and may have partly responded */
};

/* The steps of a connection. The handshake includes the CONNECT request to a proxy. */
enum fetch_pool_step { FETCH_POOL_DIAL, FETCH_POOL_HANDSHAKE, FETCH_POOL_HTTP };

struct fetch_pool;
struct fetch_pool_call;

/* The result of an HTTP request. The fields after `of` are set only if the request failed. */
struct fetch_pool_result {
    enum fetch_pool_outcome outcome;
    const struct fetch_pool *of;
    bool server_failed; /* the cause is the server, not a stale connection or a local limit */
    enum fetch_pool_step step; /* the step that failed */
    enum rc rc;
    const char *why;
    const char *tls_error; /* what ended an established TLS connection, or NULL */
};

/* The callbacks for an HTTP request. Each callback except on_sent may cancel the request. The
 * arguments are valid only during the callback. Only on_sent can be called from within a fetch_pool
 * function. */
struct fetch_pool_call_ops {
    void (*on_response)(struct fetch_pool_call *call, const struct http_response *r);
    /* Receives a piece of the body. Reading pauses while about HTTP_WINDOW_FIRST bytes have not
     * been acknowledged with fetch_pool_consumed. */
    void (*on_data)(struct fetch_pool_call *call, struct slice piece);
    /* The last callback for a request. It may free the call or send it again. */
    void (*on_over)(struct fetch_pool_call *call, const struct fetch_pool_result *end);
    /* Optional. Called when the request has been queued on an established connection. This callback
     * must not cancel the request. */
    void (*on_sent)(struct fetch_pool_call *call);
};

/* A request, embedded in the caller's struct. Everything that it points to must stay valid until
 * the request ends or is cancelled. */
struct fetch_pool_call {
    const struct fetch_pool_call_ops *ops;
    /* The HTTP request. If its authority (Host) is empty, the endpoint's host and port are used. A
     * request with a body needs a content-length header. */
    struct http_request request;
    struct slice body;
    bool repeatable;                    /* the request changes nothing on the server */
    const struct fetch_endpoint *proxy; /* HTTP proxy for a new connection, or NULL */
    struct slice proxy_authorization;   /* Proxy-Authorization value for CONNECT, or empty */
    struct fetch_pool_conn *conn; /* set by the pool; NULL unless the request is in progress */
};

/* Create a pool for an endpoint, given as a URL or already parsed. The arguments are copied. */
struct fetch_pool *fetch_pool_new(const struct fetch_pool_options *opt, const char *url);
struct fetch_pool *fetch_pool_new_at(const struct fetch_pool_options *opt,
                                     const struct fetch_endpoint *at);
/* Close the idle connections, and free the pool after its last request has ended. Accepts NULL. */
void fetch_pool_release(struct fetch_pool *pool);
const char *fetch_pool_url(const struct fetch_pool *pool);
bool fetch_pool_is_tls(const struct fetch_pool *pool);
bool fetch_pool_is_busy(const struct fetch_pool *pool); /* some connection is not idle */
/* Return true if the pool has an idle connection that accepts another request. */
bool fetch_pool_has_idle(const struct fetch_pool *pool);

/* Send the request on the most recently used idle connection, or else on a new connection. */
void fetch_pool_send(struct fetch_pool *pool, struct fetch_pool_call *call);
/* Acknowledge n bytes of the response body. Does nothing if the request is not in progress. */
void fetch_pool_consumed(struct fetch_pool_call *call, size_t n);
/* Cancel the request, if it is in progress, and close its connection. No callback follows. */
void fetch_pool_cancel(struct fetch_pool_call *call);
/* Cancel a request in progress, and call its on_over at once. The pool must not be released. */
void fetch_pool_time_out(struct fetch_pool_call *call, const char *why);

#endif
