/* client - an etcd v3 client: endpoints, login, calls.
 *
 * Calls go to the first endpoint that answers (etcd/client/connector.h). Reads, and calls that no
 * server has processed, are repeated on other endpoints until their deadline; a write that may have
 * happened is not (etcd's client/v3/retry.go). A token that the server no longer accepts is renewed
 * once per call.
 *
 * Functions that return RC_AGAIN never block, so a server's loop can use them, too. The others
 * block until they are done, for commands. */
#ifndef MOAT_ETCD_CLIENT_CLIENT_H
#define MOAT_ETCD_CLIENT_CLIENT_H

#include "core/base/arena.h"
#include "etcd/client/conn.h"
#include "net/io/blocking.h"
#include "wire/method.h"

#define CLIENT_SEND_MAX_DEFAULT (2u << 20)  /* bytes of a request, as etcd's client */
#define CLIENT_RECV_MAX_DEFAULT 2147483647u /* bytes of one message, as etcd's client */
/* As grpc: servers close connections that ping more often. */
#define CLIENT_KEEPALIVE_MS_MIN 10000u
#define CLIENT_ATTEMPTS_MAX     100u  /* for one call, as in etcd's client */
#define CLIENT_RETRY_MS         25u   /* between attempts */
#define CLIENT_RETRY_MS_MAX     1000u /* … which doubles, up to this */

struct client_options {
    const struct slice *endpoints; /* at least one */
    size_t endpoints_n;
    struct slice user; /* empty: no login */
    struct slice password;
    struct slice token; /* an existing token; user is then ignored */
    struct tls *tls; /* from client_tls_new; the client takes it over; NULL: no endpoint has TLS */
    bool secure;     /* use TLS also for endpoints without a scheme */
    uint64_t dial_timeout_ms; /* of a login */
    uint64_t keepalive_ms;    /* 0: never ping; at least CLIENT_KEEPALIVE_MS_MIN */
    uint64_t keepalive_timeout_ms;
    size_t send_max; /* 0: the default */
    size_t recv_max;
    /* Called when every endpoint has failed and all are tried again, or when a call's time is over
     * before one has answered; not again until one answers. May be NULL. */
    void (*trouble)(void *arg, const char *sentence);
    /* As in etcd/client/conn.h; NULL if the caller blocks. */
    void (*changed)(void *arg);
    void *arg;
};

struct client;

/* Settings for endpoints with TLS; of opt it uses the files, skip_verify, and protocols if
 * there are any (net/fetch/get.h speaks "http/1.1"). New connections read
 * the files again, because certificates are renewed while a watch or a lock lives. NULL: err has
 * the reason. */
struct tls *client_tls_new(const struct tls_options *opt, struct err *err);

/* Nothing is connected yet. Copies what it needs. */
struct client *client_new(struct blocking_loop *loop, const struct client_options *opt);
void client_free(struct client *c); /* its calls must be freed before; NULL is fine */
struct blocking_loop *client_loop_of(struct client *c);
void client_changed(struct client *c); /* calls opt.changed, after a timer of its user has fired */

/* Log in, if there is a user. Disabled authentication is not an error. */
MUST_USE enum rc client_login(struct client *c, struct client_status *status);
/* The same without blocking: RC_AGAIN until it is done. */
MUST_USE enum rc client_login_next(struct client *c, struct client_status *status);
/* Renew a stale token. `since` is client_logins at the beginning of the failed call: if a login has
 * ended since then, its token is used. So one login is enough for all calls. */
MUST_USE enum rc client_renew_next(struct client *c, unsigned since, struct client_status *status);
unsigned client_logins(const struct client *c);

struct client_request {
    enum wire_method_id method;
    const void *message; /* of the method's type */
    uint64_t deadline_ns;
};

/* Make a unary call; response is of the method's type and leads into arena. Not RC_OK: *status says
 * why. */
MUST_USE enum rc client_unary(struct client *c, const struct client_request *request,
                              struct arena *arena, void *response, struct client_status *status);

/* The same without a wait. Copies the request. */
struct client_unary *client_unary_begin(struct client *c, const struct client_request *request);
/* RC_AGAIN: not done; call again when something has changed. */
MUST_USE enum rc client_unary_next(struct client_unary *u, struct arena *arena, void *response,
                                   struct client_status *status);
void client_unary_free(struct client_unary *u); /* cancels it if it is not over; NULL is fine */

/* Is there a connection for calls of m? RC_AGAIN: not yet; call again when something has changed.
 * Afterwards client_open and client_start do not block. */
MUST_USE enum rc client_ready(struct client *c, enum wire_method_id m);

/* Begin a streaming call. NULL: see *status. */
struct client_call *client_open(struct client *c, enum wire_method_id m, uint64_t deadline_ns,
                                bool require_leader, struct client_status *status);
/* Encode and send a request of m. */
void client_send(struct client_call *call, enum wire_method_id m, const void *request);

/* Begin a unary call without blocking; use client_call_next and client_call_status. */
struct client_call *client_start(struct client *c, const struct client_request *request,
                                 struct client_status *status);

/* A stream was lost: switch to the next endpoint if this one cannot serve. Returns when to open the
 * stream again, which is later the longer no server has answered. */
uint64_t client_call_lost(struct client *c, const struct client_call *call);

/* Wait for the call's next message, until the deadline: RC_OK, RC_END (see its status), RC_TIMEOUT
 * or RC_CANCELED (the loop's stop_fd). */
MUST_USE enum rc client_await(struct client *c, struct client_call *call, uint64_t deadline_ns,
                              struct buf *out);

#endif
