/* probe - the linearizable read that /health and /readyz perform.
 *
 * All requests that arrive while a read is in progress share that read, so health checks cost at
 * most one round of consensus at a time. The read starts only when the member serves clients
 * (db/member/serving.h), because a client's read would also wait for that. */
#ifndef MOAT_SERVER_V3_PROBE_H
#define MOAT_SERVER_V3_PROBE_H

#include "server/v3/api.h"

#define PROBE_WAIT_MS_MAX 5000u /* maximum time that a health check waits for the read */

struct probes {
    struct list waiting; /* waiting requests, oldest first */
    struct timer limit;  /* fires at the deadline of the oldest request */
    struct member_read read;
    bool reading;
};

/* Callback that answers a health check. `read` is the result of the linearizable read: ETCD_OK,
 * ETCD_TIMEOUT or ETCD_STOPPED. */
typedef void probe_answer_fn(void *arg, struct rpc_http_request *req, enum etcd_error read);

void probes_init(struct api *a);
void probes_turn(struct api *a);
void probes_stop(struct api *a); /* answer all waiting requests with ETCD_STOPPED */

/* Wait for a linearizable read, then call answer with arg. answer runs once, possibly before this
 * function returns, unless the client disconnects first. Sets req->user. */
void probe_begin(struct api *a, struct rpc_http_request *req, probe_answer_fn *answer, void *arg);
/* Forget a waiting request whose client has disconnected. This is the callback for
 * rpc_route.closed. */
void probe_closed(void *arg, struct rpc_http_request *req);

#endif
