/* link - one connection of the probe to an etcd server, and the meaning of the server's replies.
 *
 * Unlike etcd/client/client.h, a link never reconnects and never logs in by itself, so the probe
 * knows which identity made each attempt. Only an error of authorization counts as a denial. A call
 * that is refused by a rate limit is repeated until it times out. After a timeout or a lost
 * connection, all further calls fail at once with the same reason. */
#ifndef MOAT_ACCESS_PROBE_LINK_H
#define MOAT_ACCESS_PROBE_LINK_H

#include "core/base/arena.h"
#include "etcd/client/conn.h"
#include "net/io/blocking.h"
#include "wire/method.h"

#define PROBE_RESPONSE_MAX (16u << 20) /* bytes of one gRPC message or HTTP body */
#define PROBE_RETRY_MS_MIN 20u         /* the first delay after "too many requests" */
#define PROBE_RETRY_MS_MAX 500u

enum probe_outcome {
    OUTCOME_ALLOWED,
    OUTCOME_DENIED,
    OUTCOME_UNSERVED, /* the server does not have the method or the path */
    OUTCOME_UNKNOWN,
};

struct probe_answer {
    enum probe_outcome outcome;
    enum etcd_error error; /* ETCD_OK, or ETCD_ERROR_COUNT if the failure is not etcd's */
    const char *why;       /* the text of the failure, or NULL; in the link's arena */
};

/* The caller sets the fields up to `arena`, and zeroes the others. */
struct probe_link {
    struct blocking_loop *loop;
    const struct fetch_endpoint *to;
    struct tls_options tls; /* used if the endpoint has TLS */
    uint64_t timeout_ms;    /* for connecting, and for each call */
    struct arena *arena;    /* for responses and texts */
    struct buf token;
    /* Mark calls as the JSON gateway does, so that the server ignores the certificate's name. */
    bool nameless;
    const char *broken; /* why calls fail at once, or NULL */
    struct tls *context;
    struct client_conn *conn;
};

/* Returns RC_PERMISSION if the server demands a client certificate and the link has none. */
MUST_USE enum rc probe_link_open(struct probe_link *l, struct err *err);
void probe_link_close(struct probe_link *l); /* may be called twice, and without an open link */

/* Make a call and wait for its first message. `response` has the method's response type, and may be
 * NULL. A stream is canceled after its first message. */
struct probe_answer probe_link_call(struct probe_link *l, enum wire_method_id m,
                                    const void *request, void *response);

/* Make an HTTP/1.1 request on a new connection, without a token: a POST of `json`, or a GET if it
 * is NULL. Redirects are not followed. The body, followed by a NUL, is in the link's arena. */
struct probe_answer probe_link_fetch(struct probe_link *l, const char *path, const char *json,
                                     const char **body);

#endif
