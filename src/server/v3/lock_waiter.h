/* lock_waiter - waits for a lock, or to win an election: both are a queue of keys below a prefix.
 *
 * A waiter puts the key PREFIX/LEASE (the lease in hex), bound to the lease. It has won once no key
 * below the prefix is older than its own; until then it watches only the key before its own. Before
 * it reports success it reads its own key again: if the session has ended meanwhile, nothing was
 * won. Source: etcd's client/v3/concurrency. */
#ifndef MOAT_SERVER_V3_LOCK_WAITER_H
#define MOAT_SERVER_V3_LOCK_WAITER_H

#include "db/mvcc/watch.h"
#include "server/v3/internal_call.h"

#define LOCK_SESSION_TTL 60 /* seconds: TTL of the lease that is made when a request names none */

struct lock_waiter {
    struct api *api;
    const struct rpc_call *client;
    struct slice name; /* borrowed from the client's call, like value */
    struct slice value;
    int64_t lease;
    bool proclaim; /* set the key's value even if the session has the key already */
    /* Called once, unless lock_waiter_end comes first. error NULL: won. explain may be NULL. */
    void (*done)(struct lock_waiter *c, const char *error, const char *explain);

    /* The outcome. */
    struct buf key;
    int64_t revision;                  /* of the key's creation */
    struct pb_response_header joined;  /* header of the transaction that put the key */
    struct pb_response_header checked; /* header of the last read of the key */

    struct internal_call internal_call;
    void (*step)(struct lock_waiter *c, struct slice message);
    struct buf prefix;
    struct buf prefix_end;
    size_t charged;         /* bytes counted in the budget */
    struct listener before; /* watches the key before ours */
    struct listener own;
};

/* The first six fields and done are set, the rest is zero. client, name and value must stay valid
 * until lock_waiter_end. */
void lock_waiter_begin(struct lock_waiter *c);
/* The client is gone: delete the key, too. lock_waiter_end must follow. */
void lock_waiter_withdraw(struct lock_waiter *c);
void lock_waiter_end(struct lock_waiter *c);

/* The prefix of the queue's keys, NAME/, and the first key behind them. */
void lock_waiter_prefix(struct slice name, struct buf *prefix, struct buf *end);
/* A request for the oldest key of the queue, whose session holds the lock. */
struct pb_range_request lock_waiter_first(const struct buf *prefix, const struct buf *end);

#endif
