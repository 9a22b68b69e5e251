/* connector - connects a client to one of its endpoints, and fails over between them.
 *
 * One endpoint is used at a time: the first that responds. When the connection is lost or the
 * server reports that it is unavailable, the next endpoint is tried, in round-robin order with a
 * growing delay between rounds. No function blocks. After RC_AGAIN, call again when opt->changed
 * has been called. */
#ifndef MOAT_ETCD_CLIENT_CONNECTOR_H
#define MOAT_ETCD_CLIENT_CONNECTOR_H

#include "core/base/backoff.h"
#include "etcd/client/client.h"

struct connector {
    struct io_loop *loop;
    const struct client_options *opt; /* owned by the caller */
    struct fetch_endpoint *endpoints;
    size_t count;
    size_t at; /* index of the endpoint in use */
    struct client_conn *conn;
    struct client_call *health_check; /* health check in progress, or NULL */
    struct timer timer;               /* connect timeout, or the delay between rounds */
    struct backoff backoff;
    size_t tried;       /* endpoints tried in the current pass through the list */
    bool timed_out;     /* an endpoint has exceeded the connect timeout in that pass */
    unsigned doublings; /* how often the connect timeout has been doubled */
    /* Number of the current connection attempt. Failures of calls from an earlier attempt are
     * ignored. */
    unsigned turn;
    size_t failures; /* consecutive failures, across all endpoints */
    bool used;       /* the connection has been handed to a caller */
    bool proven;     /* a gRPC server has responded on this connection */
    /* The connect timeout has passed, but the attempt continues because there is no other
     * endpoint. */
    bool patient;
    bool troubled; /* opt->trouble was called, and no call has succeeded since */
    /* The last certificate error. It is reported in preference to other errors, such as an endpoint
     * that is down, because it is more informative. */
    struct err rejection;
    bool rejection_reported; /* like `troubled`, but for the error in `rejection` */
};

void connector_init(struct connector *k, struct io_loop *loop, const struct client_options *opt);
void connector_fini(struct connector *k);
/* Reload the endpoints from opt->endpoints. The current connection stays open and is assigned to
 * endpoint number `keep`. Pass SIZE_MAX to close it. */
void connector_reload(struct connector *k, size_t keep);

/* Return RC_OK if k->conn is ready for calls, or RC_AGAIN if not yet. If `proven` is true, the
 * connection must also be known to reach a gRPC server. Writes need this: a proxy that cannot reach
 * any server still accepts calls and answers 503, and a write, unlike a read, cannot then be
 * retried. */
MUST_USE enum rc connector_ready(struct connector *k, bool proven);
/* Call this when a caller's deadline has passed. It reports the unresponsive endpoint through
 * opt->trouble, unless a failure has already been reported. The connection attempt continues for
 * other callers. */
void connector_expire(struct connector *k);

/* Record that a call has succeeded on the current endpoint. */
void connector_call_succeeded(struct connector *k);
/* Record that a call made on connection attempt number `turn` failed with `status` and will be
 * retried. Switches to the next endpoint if the current one is unavailable or a learner.
 * `served` is true if the server had responded on the call before the failure. If several calls
 * report the same failure, the endpoint is switched only once. */
void connector_call_failed(struct connector *k, unsigned turn, bool served,
                           const struct client_status *status);

#endif
