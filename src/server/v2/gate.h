/* gate - routes every request below /v2/ and runs the checks that come before its handler.
 *
 * The checks are, in order: the v2 API is enabled on this listener; the path exists; the path
 * accepts the method; the request's Origin may make changes; the member is ready
 * (server/v3/readiness.h); and v3 authentication does not block the v2 API. Method names are
 * case-insensitive, because etcd's own guide writes -Xput. */
#ifndef MOAT_SERVER_V2_GATE_H
#define MOAT_SERVER_V2_GATE_H

#include "server/v2/call.h"

/* Serve a request. The route must use v2_gate_closed and v2_gate_drained as its callbacks. */
void v2_gate_serve(struct v2_api *v2, struct rpc_http_request *req);
void v2_gate_closed(void *arg, struct rpc_http_request *req);
void v2_gate_drained(void *arg, struct rpc_http_request *req);

/* Wait until the member has caught up, then authenticate and serve the call again. If the wait
 * fails, `fail` is called and must end the call.
 *
 * While v2_api.caught_up is false, call this function before checking permissions. Permissions are
 * checked against the state that this member has applied, and a member that is new or was
 * disconnected may not know yet that authentication is on, or who the users are. */
void v2_gate_catch_up(struct v2_call *call,
                      void (*fail)(struct v2_call *call, enum etcd_error e, const char *explain));

#define V2_GATE_RETRIES_MAX 32u /* maximum number of retries of one call */
#define V2_GATE_RETRIES_EXHAUSTED                                                                  \
    "nothing was changed: users or roles kept changing during the request; try again"

/* Retry a call whose write was not applied because permissions had changed (db/state/v2.h). The
 * call is authenticated and served again, with call->earlier set. Returns false if the client has
 * disconnected or the call was retried too often; the caller must then end the call. */
MUST_USE bool v2_gate_retry(struct v2_call *call, void *earlier);

#endif
