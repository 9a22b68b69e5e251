/* postpone - delays a read until all keys of an expired or revoked lease have been deleted.
 *
 * The keys of a large lease get their tombstones gradually (db/state/lease_deferred.h). While such
 * deletions are pending, a range over many of those keys would block the event loop. */
#ifndef MOAT_SERVER_V3_POSTPONE_H
#define MOAT_SERVER_V3_POSTPONE_H

#include "server/v3/inner.h"

struct postponed {
    struct list link; /* in api.postponed; list_remove cancels the wait */
    /* Called once: with RC_OK when no deletions are pending, or with RC_CLOSED at shutdown. */
    void (*done)(struct postponed *p, enum rc rc);
};

void postpone(struct api *a, struct postponed *p);
/* Call fn when no deletions are pending, or fail the call at shutdown. `request` must live as long
 * as the call. */
void postpone_call(struct api *a, struct rpc_call *call,
                   void (*fn)(struct api *a, struct rpc_call *call, void *request), void *request);
/* If deletions are pending, return true and call `serve` later with the same arguments. Otherwise
 * return false. */
bool postpone_request(struct api *a, struct rpc_call *call,
                      void (*serve)(void *api, struct rpc_call *call, struct slice message),
                      struct slice message);
void postponed_turn(struct api *a);
void postponed_stop(struct api *a);

#endif
