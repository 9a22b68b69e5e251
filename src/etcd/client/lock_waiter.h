/* lock_waiter - waits to acquire a lock or to win an election. The client that created the oldest
 * key under a prefix is the winner.
 *
 * Each waiter puts the key PREFIX/LEASE-ID with a lease that it keeps alive, then waits until all
 * older keys are deleted. This is the protocol of etcd's client/v3/concurrency. */
#ifndef MOAT_ETCD_CLIENT_LOCK_WAITER_H
#define MOAT_ETCD_CLIENT_LOCK_WAITER_H

#include "etcd/client/calls.h"
#include "etcd/client/session.h"

enum lock_end {
    LOCK_WON,
    LOCK_STOPPED, /* interrupted by a signal */
    LOCK_EXPIRED, /* the lease expired or was revoked */
    LOCK_FAILED,  /* calls->status has the error */
};

struct lock_waiter {
    struct calls *calls;
    uint64_t stop_timeout_ms; /* timeout for deleting the key after a signal */
    struct slice prefix;      /* includes the trailing slash */
    struct slice key;         /* this waiter's key */
    int64_t lease;
    int64_t revision; /* revision at which this waiter's key was created */
    int64_t won_at;   /* the store's revision when this waiter learned that it had won */
    struct client_session *session;
    bool claims; /* this waiter's key may exist on the server */
};

/* Grant the waiter's lease and keep it alive. Set the struct's first two fields and zero the others
 * before the call. Returns false on failure. */
MUST_USE bool lock_waiter_open(struct lock_waiter *c, struct slice name, int64_t ttl_s);
void lock_waiter_close(struct lock_waiter *c);

/* Put the waiter's key with the given value, and wait until it is the oldest key under the
 * prefix. */
enum lock_end lock_waiter_enter(struct lock_waiter *c, struct slice value);

/* Hold the lock until a signal arrives or the lease expires. */
enum lock_end lock_waiter_hold(struct lock_waiter *c);

/* Delete the waiter's key. Returns false on failure, with the error in calls->status. */
bool lock_waiter_leave(struct lock_waiter *c);

#endif
