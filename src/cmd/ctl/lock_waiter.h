/* lock_waiter - waits for a lock, or to win an election: the oldest key below a prefix has it.
 *
 * Each waiter puts PREFIX/LEASE-ID with a lease that it keeps alive, then waits until every older
 * key is gone (etcd's client/v3/concurrency). */
#ifndef MOAT_CMD_CTL_LOCK_WAITER_H
#define MOAT_CMD_CTL_LOCK_WAITER_H

#include "cmd/ctl/inner.h"
#include "etcd/client/session.h"

enum lock_end {
    LOCK_WON,
    LOCK_STOPPED, /* by a signal */
    LOCK_EXPIRED, /* the lease is gone */
    LOCK_FAILED,  /* ctl->status says why */
};

struct lock_waiter {
    struct ctl *ctl;
    struct slice prefix; /* with its slash */
    struct slice key;    /* ours */
    int64_t lease;
    int64_t revision; /* at which our key was created */
    int64_t won_at;   /* revision of the answer that showed that we have won */
    struct client_session *session;
    bool claims; /* our key may exist */
};

/* Get a lease. EXIT_OK, or the code after the error was printed. */
int lock_waiter_open(struct lock_waiter *c, struct ctl *ctl, struct slice name, int64_t ttl_s);
void lock_waiter_close(struct lock_waiter *c);

/* Put our key with this value, and wait until it is the oldest. */
enum lock_end lock_waiter_enter(struct lock_waiter *c, struct slice value);

/* Wait until we are stopped or the lease is gone. */
enum lock_end lock_waiter_hold(struct lock_waiter *c);

/* Remove our key. False: ctl->status says why. */
bool lock_waiter_leave(struct lock_waiter *c);

#endif
