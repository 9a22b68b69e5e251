/* probe - the linearizable read behind /health and /readyz.
 *
 * All requests that arrive while a read is in progress share it, so probes cost at most one round
 * of consensus at a time. The read begins only once the member serves clients
 * (db/member/serving.h), because a client's read would wait for that, too. */
#ifndef MOAT_SERVER_V3_PROBE_H
#define MOAT_SERVER_V3_PROBE_H

#include "server/v3/api.h"

#define PROBE_WAIT_MS_MAX 5000u /* of each request */

struct probes {
    struct list waiting; /* oldest first */
    struct timer limit;  /* of the oldest */
    struct member_read read;
    bool reading;
};

/* Answers the request. `read` is the outcome of the read: ETCD_OK, ETCD_TIMEOUT or ETCD_STOPPED. */
typedef void probe_answer_fn(void *arg, struct rpc_http_request *req, enum etcd_error read);

void probes_init(struct api *a);
void probes_turn(struct api *a);
void probes_stop(struct api *a); /* answer all that wait */

/* answer runs once, perhaps within the call, unless the client goes first. Sets req->user. */
void probe_begin(struct api *a, struct rpc_http_request *req, probe_answer_fn *answer, void *arg);
/* rpc_route.closed */
void probe_closed(void *arg, struct rpc_http_request *req);

#endif
