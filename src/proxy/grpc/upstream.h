/* upstream - the gRPC proxy's connections to the cluster, and the streams on them.
 *
 * One endpoint is used at a time (etcd/client/connector.h). Before a connection carries client
 * calls, a preflight check determines whether it leads back to this proxy, and whether the server
 * trusts the proxy to identify its clients.
 *
 * The main connection carries the streams that complete on their own. Streams that may be
 * long-lived or canceled use side connections to the same endpoint. A server limits both the open
 * streams and the cancellations per connection. Each side connection stays within those limits, and
 * writes are never delayed by them.
 *
 * A stream waits until a connection is available. Its callbacks run from upstream_turn or from a
 * timer, never from another function of this header. */
#ifndef MOAT_PROXY_GRPC_UPSTREAM_H
#define MOAT_PROXY_GRPC_UPSTREAM_H

#include "core/env/liveness.h"
#include "etcd/client/connector.h"
#include "proxy/grpc/caller.h"

#define UPSTREAM_ENDPOINTS_MAX 64u   /* maximum number of endpoints taken from the member list */
#define UPSTREAM_DIAL_MS       3000u /* connect timeout, if there are several endpoints */
#define UPSTREAM_PREFLIGHT_MS  5000u
#define UPSTREAM_WAIT_MS       7000u /* how long a call waits for any endpoint to be ready */
/* delay after a new connection has failed its preflight check */
#define UPSTREAM_BACKOFF_MS 250u
#define UPSTREAM_SIDES_MAX  64u
/* Limit on open streams plus recently canceled streams, per connection for long-lived streams (side
 * connection). A member that stalls later reads all cancellations at once. With this limit, a stall
 * of half a minute does not exceed the member's limit on stream resets, HTTP_RESETS_MAX. */
#define UPSTREAM_SIDE_STREAMS_MAX 2000u
/* The count of recently canceled streams on a connection decreases by one per this interval. */
#define UPSTREAM_CANCEL_MS 4u
/* The proxy tests a new connection with a gRPC health check for a service of this name. Each proxy
 * on the path appends its own ID to the name, which reveals loops. */
#define UPSTREAM_PROBE "moat.grpc-proxy"
#define UPSTREAM_LOOP  "grpc-proxy: the endpoints lead back to this proxy"

struct upstream_options {
    struct io_loop *loop;
    const struct slice *endpoints; /* at least one */
    size_t endpoints_n;
    struct tls *tls;  /* TLS settings for the endpoints that use TLS */
    bool secure;      /* also use TLS for endpoints without a scheme */
    const char *cert; /* path of the proxy's client certificate, or "" */
    const char *name; /* common name of the client certificate, or "" */
    uint64_t keepalive_ms;
    uint64_t keepalive_timeout_ms;
    size_t recv_max;
    /* Called if the first endpoint that responds is unusable because of a configuration error. */
    void (*refused)(void *arg, const char *sentence);
    void *arg;
};

enum upstream_state { UPSTREAM_DOWN, UPSTREAM_PREFLIGHT, UPSTREAM_READY };

struct preflight {
    struct client_call *probe; /* the health check in progress, or NULL */
    struct client_call *version;
    bool trusted; /* the server trusts the proxy to identify its clients */
};

struct upstream {
    struct upstream_options opt;
    struct env *env;
    struct client_options client;
    struct connector connector;
    enum upstream_state state;
    char id[18];   /* this proxy's ID: a comma followed by random digits */
    unsigned turn; /* number of the connection attempt that `state` refers to */
    struct preflight preflight;
    struct timer limit; /* timeout of the preflight check, or the delay after a failed one */
    struct timer wait_timeout;
    struct liveness liveness;
    struct client_call *check; /* the latest health check of a quiet member, or NULL */
    unsigned silent_turn;      /* the latest connection attempt whose member went silent, or 0 */
    struct list sides;
    struct side_conn *next_side; /* the side connection being set up, or NULL */
    struct timer side_limit; /* timeout for setting up next_side, or the delay after a failure */
    struct timer side_retry; /* runs while streams wait because all side connections are full */
    struct list waiting;     /* streams that wait for the main connection, oldest first */
    struct list lasting;     /* streams that wait for a side connection */
    struct list probes;      /* streams that need not wait for the preflight check */
    struct list open;
    struct list due; /* open streams whose state has changed */
    struct err trouble;
    bool served; /* some endpoint has been ready at least once */
    bool turn_due;
};

void upstream_init(struct upstream *up, const struct upstream_options *opt);
void upstream_fini(struct upstream *up); /* All streams must have been closed. */
void upstream_turn(struct upstream *up);
/* Replace the endpoints with a copy of this non-empty list. `current` is the index of the member in
 * use, whose connections stay open, or SIZE_MAX if that member is not listed. */
void upstream_replace(struct upstream *up, const struct slice *endpoints, size_t n, size_t current);
/* Return the endpoint that is in use or being tried. */
const struct fetch_endpoint *upstream_endpoint(const struct upstream *up);

void preflight_begin(struct preflight *g, const struct upstream *up, struct client_conn *conn);
void preflight_end(struct preflight *g);
/* Returns RC_AGAIN while the check runs, RC_CLOSED if the endpoint cannot serve now, and RC_INVALID
 * if it must not be used as it is configured. */
enum rc preflight_result(struct preflight *g, const struct upstream *up,
                         const struct client_conn *conn, struct err *err);

struct upstream_stream;
struct upstream_stream_ops {
    void (*opened)(
        struct upstream_stream *l); /* Called when l->call is open and ready for sending. */
    void (*changed)(
        struct upstream_stream *l); /* Called when the call may have received messages or ended. */
    /* Called after the stream was closed because no endpoint became ready in time or the client
     * disconnected. */
    void (*failed)(struct upstream_stream *l, const struct client_status *status);
    /* Called when the proxy has switched to another endpoint. The stream stays open on the old one.
     * May be NULL. */
    void (*endpoint_changed)(struct upstream_stream *l);
};

struct upstream_stream {
    struct upstream *up;
    const struct upstream_stream_ops *ops;
    const struct wire_method *method;
    struct caller who;
    /* The client's call, or NULL. Nothing is sent once the client has disconnected. */
    const struct rpc_call *client;
    /* The stream forwards a proxy's loop detection request (UPSTREAM_PROBE). In a loop, the request
     * may come from this proxy itself. */
    bool probe;
    bool lasts;               /* the stream may be long-lived or be canceled */
    struct client_call *call; /* NULL while the stream is not open */
    struct side_conn *side;   /* the side connection in use, or NULL for the main connection */
    unsigned failures; /* consecutive failures; the code that opened the stream resets the count */
    bool active;       /* true between opening and closing the stream */
    struct list link;
    struct list due;
    struct timer pause;
    uint64_t since_ns;
};

/* Open the stream once a connection is available. Set its first seven fields, and zero the others
 * before first use. */
void upstream_stream_open(struct upstream_stream *l);
/* Close the stream and cancel its call. Does nothing if it is not active. */
void upstream_stream_close(struct upstream_stream *l);
void upstream_stream_wake(
    struct upstream_stream *l); /* Schedule a call of the stream's `changed` callback. */
/* Reopen a stream whose call has failed, on another endpoint if the current one is unavailable. The
 * stream is reopened only if no server has processed the call or `repeatable` is true. Returns
 * false if the error is final. */
bool upstream_stream_retry(struct upstream_stream *l, bool repeatable);
/* Reopen the stream on the next endpoint, because the current one is unsuitable. Returns false if
 * all endpoints have been tried. */
bool upstream_stream_next(struct upstream_stream *l);

#endif
