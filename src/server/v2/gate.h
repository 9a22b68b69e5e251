/* gate - what every request below /v2/ passes before it is served.
 *
 * In this order: is the v2 API on at this listener, is there such a path, does it take the method,
 * may the page that sent it cause changes, may the member serve it yet (server/v3/readiness.h),
 * does v3's authentication let it pass. A method may be written in any case, since etcd's own guide
 * writes -Xput. */
#ifndef MOAT_SERVER_V2_GATE_H
#define MOAT_SERVER_V2_GATE_H

#include "server/v2/call.h"

/* Serve a request. The route must use v2_gate_closed and v2_gate_drained as its callbacks. */
void v2_gate_serve(struct v2_api *v2, struct rpc_http_request *req);
void v2_gate_closed(void *arg, struct rpc_http_request *req);
void v2_gate_drained(void *arg, struct rpc_http_request *req);

/* Rights are judged by what this member has applied. One that is new, or was cut off, may not know
 * yet that authentication is on, or who the users are. So while v2_api.caught_up is false, call
 * this first: once the member has caught up, the call passes the gate anew. Else `fail` must end
 * it. */
void v2_gate_catch_up(struct v2_call *call,
                      void (*fail)(struct v2_call *call, enum etcd_error e, const char *explain));

#define V2_GATE_RETURNS_MAX 32u /* of one call */
#define V2_GATE_RESTLESS                                                                           \
    "nothing was changed: users or roles kept changing during the request; try again"

/* The call's write was not made, since rights had changed (db/state/v2.h). It is let in and served
 * anew, with `earlier` set. False: its client has gone, or it came back too often; the caller ends
 * it. */
MUST_USE bool v2_gate_again(struct v2_call *call, void *earlier);

#endif
