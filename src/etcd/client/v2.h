/* v2 - a client of etcd's v2 HTTP API: endpoints, login, calls.
 *
 * A call goes to the endpoint that answered last. If that cannot be reached, stays silent or says
 * 5xx, the others are tried in turn, once each. A request other than GET goes on only while no
 * server can have seen it. (etcd's client repeats most of them, and so may set a key twice.)
 * Redirections are followed; the password is not sent to another server on one.
 *
 * Keys are in etcd/client/v2_keys.h, members in etcd/client/v2_members.h. Error texts are those of
 * etcd's Go client. client_v2_begin and client_v2_next never block, so a server's loop can use
 * them, too. */
#ifndef MOAT_ETCD_CLIENT_V2_H
#define MOAT_ETCD_CLIENT_V2_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "net/io/blocking.h"
#include "net/tls/tls.h"

#define CLIENT_V2_ANSWER_MAX    (1u << 30) /* bytes of a body: a whole store may come in one */
#define CLIENT_V2_REDIRECTS_MAX 10u        /* for one endpoint, as in etcd's client */

#define CLIENT_V2_FORM "application/x-www-form-urlencoded"
#define CLIENT_V2_JSON "application/json"

struct client_v2_request {
    const char *method;
    struct slice target;      /* path and query, escaped; an endpoint's own path comes before it */
    const char *content_type; /* NULL: there is no body */
    struct slice body;
    /* The answer may take any time, and comes in lines. The call ends with RC_END, and without a
     * try elsewhere, if a server that took the request has no more lines. */
    bool waits;
    uint64_t deadline_ns; /* for all of it; may be BLOCKING_FOREVER */
};

struct client_v2_options {
    struct slice user; /* empty: no login */
    struct slice password;
    /* From client_tls_new with the protocol "http/1.1"; it stays the caller's. NULL: no endpoint
     * has TLS. */
    struct tls *tls;
    const char *server_name;  /* what certificates must be for; NULL: each endpoint's host */
    uint64_t head_timeout_ms; /* for an endpoint to begin its answer; 0: none */
    size_t response_max;      /* 0: CLIENT_V2_ANSWER_MAX */
    /* Use connections again, for many calls without a pause. A write fails if it meets one that
     * the server is just closing. */
    bool keeps_connections;
    struct client_v2_proxy {
        struct slice url;  /* of an HTTP proxy, without TLS; empty: there is none */
        struct slice user; /* empty: no login */
        struct slice password;
    } proxy;
    /* Called before each request is sent, with its whole URL. May be NULL. */
    void (*trace)(void *arg, const struct client_v2_request *request, const char *url);
    /* A call has news: ask client_v2_next. NULL if the caller blocks. */
    void (*changed)(void *arg);
    void *arg;
};

struct client_v2_answer { /* borrowed from its call; from client_v2_do: in the arena */
    unsigned status;
    uint64_t index; /* X-Etcd-Index; 0: none */
    struct slice body;
};

/* Why a call has failed. {0} is empty; each failure replaces the one before. */
struct client_v2_failure {
    struct buf text;   /* with a zero behind its n bytes */
    struct buf detail; /* if all endpoints have failed: a line for each */
    struct err last;   /* what the last of them did; or a message that text leaves out */
    size_t tried;      /* how many they were */
    bool unreachable;  /* no connection was made to any, or the time ran out */
    bool unsure;       /* a change may have been made all the same */
    unsigned code;     /* errorCode of a refusal about keys, such as 100; else 0 */
};
void client_v2_failure_fini(struct client_v2_failure *f);
/* Empty f, set its text, and return rc. */
enum rc client_v2_fail(struct client_v2_failure *f, enum rc rc, const char *fmt, ...) PRINTF(3, 4);

struct client_v2;

/* It has no endpoints yet. Copies what it needs. */
struct client_v2 *client_v2_new(struct blocking_loop *loop, const struct client_v2_options *opt);
void client_v2_free(struct client_v2 *c); /* its calls must be freed before; NULL is fine */
struct blocking_loop *client_v2_loop(struct client_v2 *c);
void client_v2_changed(struct client_v2 *c); /* calls opt.changed, after a timer of its user */
void client_v2_set_tls(struct client_v2 *c, struct tls *tls); /* opt.tls, once it is needed */

/* Replace the endpoints (net/fetch/endpoint.h; here a path counts), while there is no call. The one
 * in use stays in use if it is among them. */
void client_v2_set_endpoints(struct client_v2 *c, const struct slice *urls, size_t n);
/* The i-th in the order in which they would be tried now; NULL after the last. */
const char *client_v2_endpoint(const struct client_v2 *c, size_t i);
/* For people: what a moat server has explained beside its last answer, or that this was a web page;
 * else "". */
const char *client_v2_explanation(const struct client_v2 *c);

/* Make a call, and wait for it. RC_OK: a server has answered, with a status below 500. Else see *f:
 * RC_TIMEOUT, RC_CLOSED, RC_LIMIT, or RC_CANCELED (the loop's stop_fd). */
MUST_USE enum rc client_v2_do(struct client_v2 *c, const struct client_v2_request *request,
                              struct arena *arena, struct client_v2_answer *out,
                              struct client_v2_failure *f);

/* The same without a wait. Copies target and body; method and content_type outlive the call. */
struct client_v2_call *client_v2_begin(struct client_v2 *c,
                                       const struct client_v2_request *request);
/* RC_AGAIN: call again when something has changed. Of a request that waits, each RC_OK with the
 * status 200 is a line, good until the next call; with RC_END out has the index. */
MUST_USE enum rc client_v2_next(struct client_v2_call *call, struct client_v2_answer *out,
                                struct client_v2_failure *f);
/* The same, with a wait in place of RC_AGAIN. */
MUST_USE enum rc client_v2_await(struct client_v2_call *call, struct client_v2_answer *out,
                                 struct client_v2_failure *f);
void client_v2_call_free(struct client_v2_call *call); /* cancels it; NULL is fine */

/* Append a path as it stands in a URL: with a slash in front, without "." and "..", escaped. A
 * slash at its end stays. */
void client_v2_append_path(struct slice path, struct buf *out);
/* The same, not escaped. */
void client_v2_clean_path(struct slice path, struct buf *out);
/* Append name=value to a query or a form, with & before it unless out is empty or ends in ?. */
void client_v2_append_field(const char *name, struct slice value, struct buf *out);

#endif
