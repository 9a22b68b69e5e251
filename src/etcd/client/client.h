/* client - an etcd v3 client: endpoints, authentication and calls.
 *
 * Calls go to the first endpoint that responds (etcd/client/connector.h). Reads, and calls that no
 * server has processed, are retried on other endpoints until their deadline. A write that may have
 * been executed is not retried (etcd's client/v3/retry.go). A token that the server no longer
 * accepts is renewed once per call.
 *
 * Functions that return RC_AGAIN never block, so they can be used on a server's event loop. The
 * other functions block until they are done, and are meant for commands. */
#ifndef MOAT_ETCD_CLIENT_CLIENT_H
#define MOAT_ETCD_CLIENT_CLIENT_H

#include "core/base/arena.h"
#include "etcd/client/conn.h"
#include "net/io/blocking.h"
#include "wire/method.h"

/* Default maximum size of a request, as in etcd's client. */
#define CLIENT_SEND_MAX_DEFAULT (2u << 20)
/* Default maximum size of a received message, as in etcd's client. */
#define CLIENT_RECV_MAX_DEFAULT 2147483647u
/* Minimum keepalive interval, as in gRPC. Servers close connections that ping more often. */
#define CLIENT_KEEPALIVE_MS_MIN 10000u
#define CLIENT_ATTEMPTS_MAX     100u  /* attempts per call, as in etcd's client */
#define CLIENT_RETRY_MS         25u   /* initial delay between attempts */
#define CLIENT_RETRY_MS_MAX     1000u /* the delay between attempts doubles up to this limit */

struct client_options {
    const struct slice *endpoints; /* at least one */
    size_t endpoints_n;
    struct slice user; /* if empty, the client does not log in */
    struct slice password;
    struct slice token; /* an existing token; if set, `user` is ignored */
    /* TLS settings from client_tls_new, or NULL if no endpoint uses TLS. The client takes
     * ownership. */
    struct tls *tls;
    bool secure;              /* use TLS also for endpoints without a scheme */
    uint64_t dial_timeout_ms; /* timeout for logging in */
    uint64_t keepalive_ms; /* Ping interval, at least CLIENT_KEEPALIVE_MS_MIN. 0 disables pings. */
    uint64_t keepalive_timeout_ms;
    size_t send_max; /* maximum request size; 0 selects the default */
    size_t recv_max;
    /* Called with an error message when all endpoints have failed and are about to be retried, or
     * when a call times out before any has responded. It is not called again until an endpoint has
     * responded, except once for a rejected certificate. May be NULL. */
    void (*trouble)(void *arg, const char *sentence);
    /* Called when the state of the connection or of a call changes. NULL if the caller uses the
     * blocking functions. */
    void (*changed)(void *arg);
    void *arg;
    /* Called before each reconnection, to get a newer list of endpoints. Returns their number, or 0
     * to keep the list. The arena is empty. May be NULL. */
    size_t (*list_endpoints)(void *arg, struct arena *arena, const struct slice **out);
    bool direct; /* do not use the loop's SSH route */
};

struct client;

/* Return true if a client with these options needs opt->tls. */
bool client_needs_tls(const struct client_options *opt);

/* Create the TLS settings for a client. From opt, only the file names, `skip_verify` and
 * `protocols` (if set) are used; net/fetch/get.h needs the protocol "http/1.1". Each new connection
 * rereads the files, because certificates may be renewed during a long watch or lock. Returns NULL
 * and sets err on failure. */
struct tls *client_tls_new(const struct tls_options *opt, struct err *err);

/* Create a client without connecting yet. The options are copied. */
struct client *client_new(struct blocking_loop *loop, const struct client_options *opt);
/* Free the client after all its calls have been freed. Accepts NULL. */
void client_free(struct client *c);
struct blocking_loop *client_loop_of(struct client *c);
size_t client_endpoint_count(const struct client *c);
/* Call opt.changed. Code built on the client uses this when one of its own timers fires. */
void client_changed(struct client *c);

/* Log in if a user is configured. It is not an error if authentication is disabled on the
 * server. */
MUST_USE enum rc client_login(struct client *c, struct client_status *status);
/* Like client_login, but does not block. Returns RC_AGAIN until the login has finished. */
MUST_USE enum rc client_login_next(struct client *c, struct client_status *status);
/* Renew an auth token that the server rejected. `since` is the value of client_logins when the
 * failed call began. If a login has finished since then, that login's token is used, so that
 * concurrent calls do not each log in. */
MUST_USE enum rc client_renew_next(struct client *c, unsigned since, struct client_status *status);
unsigned client_logins(const struct client *c);

struct client_request {
    enum wire_method_id method;
    const void *message; /* a message of the method's request type */
    uint64_t deadline_ns;
};

/* Make a unary call and wait for the result. `response` has the method's response type, and its
 * contents are allocated in arena. On failure, *status has the reason. */
MUST_USE enum rc client_unary(struct client *c, const struct client_request *request,
                              struct arena *arena, void *response, struct client_status *status);

/* Begin a unary call without blocking. The request is copied. */
struct client_unary *client_unary_begin(struct client *c, const struct client_request *request);
/* Get the result of a unary call. Returns RC_AGAIN if it has not finished; call again after
 * opt.changed. */
MUST_USE enum rc client_unary_next(struct client_unary *u, struct arena *arena, void *response,
                                   struct client_status *status);
/* Free the call, canceling it if it has not finished. Accepts NULL. */
void client_unary_free(struct client_unary *u);

/* Return RC_OK if there is a connection for calls of method m; client_open and client_start then do
 * not block. After RC_AGAIN, call again when opt.changed has been called. */
MUST_USE enum rc client_ready(struct client *c, enum wire_method_id m);
/* Like client_ready, but wait until the deadline. On failure, *status has the reason. */
MUST_USE enum rc client_connect(struct client *c, enum wire_method_id m, uint64_t deadline_ns,
                                struct client_status *status);
/* Return the time at which opt.dial_timeout_ms ends if it begins now. */
uint64_t client_dial_deadline(const struct client *c);

/* Begin a streaming call. Returns NULL and sets *status on failure. */
struct client_call *client_open(struct client *c, enum wire_method_id m, uint64_t deadline_ns,
                                bool require_leader, struct client_status *status);
/* Encode a request of method m and send it on the call. */
void client_send(struct client_call *call, enum wire_method_id m, const void *request);

/* Begin a unary call without waiting for the response. Get the result with client_call_next and
 * client_call_status. */
struct client_call *client_start(struct client *c, const struct client_request *request,
                                 struct client_status *status);

/* Report that a stream was lost, and switch to the next endpoint if the current one is unavailable.
 * Returns the time at which to reopen the stream. The delay grows while no server responds. */
uint64_t client_call_lost(struct client *c, const struct client_call *call);

/* Wait for the call's next message. Returns RC_OK, RC_END if the call has ended (see
 * client_call_status), RC_TIMEOUT at the deadline, or RC_CANCELED if the loop's stop_fd is
 * readable. */
MUST_USE enum rc client_await(struct client *c, struct client_call *call, uint64_t deadline_ns,
                              struct buf *out);

#endif
