/* v2 - a client of etcd's v2 HTTP API: endpoints, authentication and calls.
 *
 * A call goes to the endpoint that responded last. If that endpoint is unreachable, times out or
 * returns 5xx, each of the others is tried once. A request other than GET is retried only if no
 * server can have received it. (etcd's client retries most such requests, and so may set a key
 * twice.) Redirects are followed, but the password is not sent to a different server.
 *
 * Operations on keys are in etcd/client/v2_keys.h, and on members in etcd/client/v2_members.h.
 * Error messages match etcd's Go client. client_v2_begin and client_v2_next never block, so they
 * can be used on a server's event loop. */
#ifndef MOAT_ETCD_CLIENT_V2_H
#define MOAT_ETCD_CLIENT_V2_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "net/io/blocking.h"
#include "net/tls/tls.h"

/* Maximum size of a response body, which may contain the whole store. */
#define CLIENT_V2_ANSWER_MAX    (1u << 30)
#define CLIENT_V2_REDIRECTS_MAX 10u /* redirects per endpoint, as in etcd's client */

#define CLIENT_V2_FORM "application/x-www-form-urlencoded"
#define CLIENT_V2_JSON "application/json"

struct client_v2_request {
    const char *method;
    struct slice target;      /* escaped path and query, appended to the endpoint's own path */
    const char *content_type; /* NULL if there is no body */
    struct slice body;
    /* The request is a watch: the response may take any time and is read line by line. When a
     * server that accepted the request ends the response, the call ends with RC_END and is not
     * retried. */
    bool waits;
    uint64_t deadline_ns; /* deadline of the whole call; may be BLOCKING_FOREVER */
};

struct client_v2_options {
    struct slice user; /* if empty, no credentials are sent */
    struct slice password;
    /* TLS settings from client_tls_new with the protocol "http/1.1", or NULL if no endpoint uses
     * TLS. The caller keeps ownership. */
    struct tls *tls;
    /* The name that server certificates must be valid for. NULL means each endpoint's host. */
    const char *server_name;
    uint64_t head_timeout_ms; /* time allowed for the response headers; 0 means no limit */
    size_t response_max;      /* maximum body size; 0 means CLIENT_V2_ANSWER_MAX */
    /* Reuse connections, for many calls in quick succession. A write then fails if the server is
     * just closing the connection. */
    bool keeps_connections;
    struct client_v2_proxy {
        struct slice url;  /* URL of a plaintext HTTP proxy, or empty for none */
        struct slice user; /* if empty, no credentials are sent to the proxy */
        struct slice password;
    } proxy;
    /* Called with the full URL before each request is sent. May be NULL. */
    void (*trace)(void *arg, const struct client_v2_request *request, const char *url);
    /* Called when the state of a call changes; then call client_v2_next. NULL if the caller uses
     * the blocking functions. */
    void (*changed)(void *arg);
    void *arg;
};

struct client_v2_answer { /* body points into the call, or into client_v2_do's arena */
    unsigned status;
    uint64_t index; /* the X-Etcd-Index header, or 0 if absent */
    struct slice body;
};

/* The reason why a call failed. Zero the struct before first use. Each failure overwrites the
 * previous one. */
struct client_v2_failure {
    struct buf text;   /* the error message, NUL-terminated */
    struct buf detail; /* one line per endpoint, if all of them failed */
    struct err last;   /* the last endpoint's error, or a detail that `text` omits */
    size_t tried;      /* number of endpoints tried */
    bool unreachable;  /* no endpoint accepted a connection, or the call timed out */
    bool unsure;       /* the write may have been executed despite the failure */
    unsigned code;     /* errorCode from the keys API, such as 100; otherwise 0 */
};
void client_v2_failure_fini(struct client_v2_failure *f);
/* Clear f, set its message, and return rc. */
enum rc client_v2_fail(struct client_v2_failure *f, enum rc rc, const char *fmt, ...) PRINTF(3, 4);

struct client_v2;

/* Create a client that has no endpoints yet. The options are copied. */
struct client_v2 *client_v2_new(struct blocking_loop *loop, const struct client_v2_options *opt);
/* Free the client after all its calls have been freed. Accepts NULL. */
void client_v2_free(struct client_v2 *c);
struct blocking_loop *client_v2_loop(struct client_v2 *c);
/* Call opt.changed. Code built on the client uses this when one of its own timers fires. */
void client_v2_changed(struct client_v2 *c);
/* Set opt.tls after the client has been created. */
void client_v2_set_tls(struct client_v2 *c, struct tls *tls);

/* Replace the endpoints (net/fetch/endpoint.h); a path in a URL is kept. No call may be in
 * progress. The current endpoint stays in use if it is in the new list. */
void client_v2_set_endpoints(struct client_v2 *c, const struct slice *urls, size_t n);
/* Return the i-th endpoint in the order in which they would be tried now, or NULL after the
 * last. */
const char *client_v2_endpoint(const struct client_v2 *c, size_t i);
/* Return a hint for the user about the last response: a moat server's explanation, or a note that
 * the response was a web page. Returns "" if there is none. */
const char *client_v2_explanation(const struct client_v2 *c);

/* Make a call and wait for the response. Returns RC_OK if a server responded with a status below
 * 500. Otherwise sets *f and returns RC_TIMEOUT, RC_CLOSED, RC_LIMIT, or RC_CANCELED if the loop's
 * stop_fd is readable. */
MUST_USE enum rc client_v2_do(struct client_v2 *c, const struct client_v2_request *request,
                              struct arena *arena, struct client_v2_answer *out,
                              struct client_v2_failure *f);

/* Begin a call without blocking. target and body are copied; method and content_type must outlive
 * the call. */
struct client_v2_call *client_v2_begin(struct client_v2 *c,
                                       const struct client_v2_request *request);
/* Get the result of a call. After RC_AGAIN, call again when opt.changed has been called. If the
 * request has `waits` set, each RC_OK with status 200 returns one line, which is valid until the
 * next call of this function; at RC_END, out->index is set. */
MUST_USE enum rc client_v2_next(struct client_v2_call *call, struct client_v2_answer *out,
                                struct client_v2_failure *f);
/* Like client_v2_next, but blocks instead of returning RC_AGAIN. */
MUST_USE enum rc client_v2_await(struct client_v2_call *call, struct client_v2_answer *out,
                                 struct client_v2_failure *f);
/* Cancel and free the call. Accepts NULL. */
void client_v2_call_free(struct client_v2_call *call);

/* Append a path for use in a URL: with a leading slash, with "." and ".." resolved, and
 * percent-encoded. A trailing slash is kept. */
void client_v2_append_path(struct slice path, struct buf *out);
/* Like client_v2_append_path, but without percent-encoding. */
void client_v2_clean_path(struct slice path, struct buf *out);
/* Append name=value to a query or a form, preceded by "&" unless out is empty or ends in "?". */
void client_v2_append_field(const char *name, struct slice value, struct buf *out);

#endif
