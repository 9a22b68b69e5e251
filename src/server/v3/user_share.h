/* user_share - keeps one user from taking the memory budget or the event loop from the others.
 *
 * The throttle charges what a request's bytes reveal. This module charges what depends on the data
 * and on the client: the keys that a request visits, and the memory that a user's calls, watches
 * and unread responses hold. It acts once limits or `tenants` are set. Root's memory is not
 * limited. tests/unit/server/v3/costs.c lists the charges of every method. */
#ifndef MOAT_SERVER_V3_USER_SHARE_H
#define MOAT_SERVER_V3_USER_SHARE_H

#include "db/state/work.h"
#include "etcd/rpc/rpc.h"

/* A user's share is the memory budget divided by this. */
#define SHARE_DIVISOR 8u
/* Replaces SHARE_DIVISOR while the budget's reserve is in use. */
#define SHARE_DIVISOR_SHORT 256u
/* An open stream with at most this many unread bytes is never ended for its user's memory. */
#define SHARE_UNREAD_FREE 1024u
#define SHARE_READ_VISITS 1000u /* visited keys that count as one read */

/* How much a user may hold for each purpose, in halves of a share. A client that leaves large
 * responses unread therefore stops neither the watches nor the small requests of its user. */
enum user_share_use { SHARE_LARGE = 2, SHARE_EVENTS = 3, SHARE_SMALL = 4 };

struct api;
struct user_load;

/* Memory that a method holds for a call. It may outlive the call. */
struct user_share_charge {
    size_t bytes;
    uint64_t *account;
};
/* Count bytes against the budget and the call's user. user_share_release may be repeated. */
void user_share_hold(struct api *a, const struct rpc_call *call, struct user_share_charge *c,
                     size_t bytes);
void user_share_release(struct api *a, struct user_share_charge *c);

/* Return the bytes that the call's user may still take, or SIZE_MAX if no share is enforced. */
size_t user_share_room(const struct api *a, const struct rpc_call *call, enum user_share_use use);
/* Return true if the call's user may take this many bytes. An excess is logged and counted. */
bool user_share_allows(struct api *a, const struct rpc_call *call, enum user_share_use use,
                       size_t bytes);
extern const char user_share_explanation[]; /* for the client, if user_share_allows returns false */
/* Charge reads for a watch's past events, or return false if the watch must wait. */
MUST_USE bool user_share_pay_replay(struct user_load *u, uint64_t reads);

/* The following functions fail the call if they return false. */

/* Check that the user may hold a request or response of this size. */
MUST_USE bool user_share_admit_bytes(struct api *a, struct rpc_call *call, size_t bytes);
/* Check a message before its method receives it, and count the call's memory from now on. */
MUST_USE bool user_share_admit(struct api *a, struct rpc_call *call, struct slice message);
/* Charge visited keys to the user's `reads`. */
MUST_USE bool user_share_admit_visits(struct rpc_call *call, uint64_t visits);
/* Charge the keys that a range visits, unless the caller may not read them. */
MUST_USE bool user_share_admit_range(struct api *a, struct rpc_call *call,
                                     struct pb_range_request *r);
/* Charge a transaction or a write, and reserve memory for its response (rpc_gated.reserved). */
MUST_USE bool user_share_admit_op(struct api *a, struct rpc_call *call, struct pb_request_op op);

#endif
