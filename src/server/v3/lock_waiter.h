/* lock_waiter - waits to acquire a lock or to win an election. Both are a queue of keys below a
 * prefix.
 *
 * A waiter puts the key PREFIX/LEASE (the lease ID in hex) and attaches it to the lease. The waiter
 * wins when no key below the prefix is older than its own; until then it watches only the preceding
 * key. Before it reports success, it reads its own key again, because the session may have expired
 * in the meantime. Source: etcd's client/v3/concurrency. */
#ifndef MOAT_SERVER_V3_LOCK_WAITER_H
#define MOAT_SERVER_V3_LOCK_WAITER_H

#include "db/mvcc/watch.h"
#include "server/v3/internal_call.h"
#include "server/v3/user_share.h"

/* TTL in seconds of the lease that is created if a request names no lease. */
#define LOCK_SESSION_TTL 60

struct lock_waiter {
    struct api *api;
    struct rpc_call *client; /* its field `user` points to the waiter */
    struct slice name;       /* `name` and `value` point into the client's call */
    struct slice value;
    int64_t lease;
    bool proclaim; /* set the key's value even if this lease's key already exists */
    /* Called once with the result, unless lock_waiter_end is called first. error is NULL if the
     * waiter has won. explain may be NULL. */
    void (*done)(struct lock_waiter *c, const char *error, const char *explain);

    /* Results, valid when done is called. */
    struct buf key;
    int64_t revision;                  /* revision at which the key was created */
    struct pb_response_header joined;  /* header of the transaction that put the key */
    struct pb_response_header checked; /* header of the last read of the key */

    struct internal_call internal_call;
    void (*step)(struct lock_waiter *c, struct slice message);
    struct buf prefix;
    struct buf prefix_end;
    struct user_share_charge charged;
    struct listener before; /* watches the preceding key in the queue */
    struct listener own;
};

/* Start waiting for the lock or election. Set the first six fields of c and c->done, and zero the
 * rest. c->client, c->name and c->value must stay valid until lock_waiter_end. */
void lock_waiter_begin(struct lock_waiter *c);
/* Delete the waiter's key because its client has disconnected. Call lock_waiter_end afterwards. */
void lock_waiter_withdraw(struct lock_waiter *c);
void lock_waiter_end(struct lock_waiter *c);

/* Compute the key range that holds the waiters of a lock or election: the prefix NAME/ and the
 * first key after that prefix. */
void lock_waiter_prefix(struct slice name, struct buf *prefix, struct buf *end);
/* Return a range request for the oldest key in the queue, which belongs to the holder of the
 * lock. */
struct pb_range_request lock_waiter_first(const struct buf *prefix, const struct buf *end);

#endif
