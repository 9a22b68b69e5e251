/* postpone - makes a read wait until a lease that has ended has all its tombstones.
 *
 * Until then, a range over many of the lease's keys would block the event loop
 * (db/state/lease_deferred.h). */
#ifndef MOAT_SERVER_V3_POSTPONE_H
#define MOAT_SERVER_V3_POSTPONE_H

#include "server/v3/inner.h"

struct postponed {
    struct list link; /* in api.postponed; list_remove cancels the wait */
    /* Called once, with RC_OK when no keys are pending, or with RC_CLOSED at shutdown. */
    void (*done)(struct postponed *p, enum rc rc);
};

void postpone(struct api *a, struct postponed *p);
/* Call fn when no keys are pending, or fail the call at shutdown. request must live as long as the
 * call. */
void postpone_call(struct api *a, struct rpc_call *call,
                   void (*fn)(struct api *a, struct rpc_call *call, void *request), void *request);
/* If keys are pending, return true, and call `serve` with the same arguments when none are. */
bool postpone_request(struct api *a, struct rpc_call *call,
                      void (*serve)(void *api, struct rpc_call *call, struct slice message),
                      struct slice message);
void postponed_turn(struct api *a);
void postponed_stop(struct api *a);

#endif
