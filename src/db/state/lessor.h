/* lessor - ends leases in time: keeps their deadlines, on the leader.
 *
 * Time alone never changes replicated state. When a lease expires, the lessor proposes an entry
 * that revokes it (up to LESSOR_EXPIRE_MAX leases in one), and only applying that entry does so. A
 * deadline counts from the moment when the grant was applied here, or from the last renewal. After
 * a start it counts from the start, with the time that was left at the last checkpoint. So an
 * outage can make a lease last longer than promised, never shorter.
 *
 * A renewal needs no entry, unless a checkpoint says, or is about to say, that less than the whole
 * time is left. Then an entry that clears the checkpoint comes first, so that a crash cannot undo
 * the renewal. Deadlines use the monotonic clock; the wall clock does not matter. */
#ifndef MOAT_DB_STATE_LESSOR_H
#define MOAT_DB_STATE_LESSOR_H

#include "core/base/buf.h"
#include "core/env/env.h"
#include "db/state/leases.h"

#define LESSOR_EXPIRE_MAX 1000u /* leases revoked by one entry … */
/* … and the keys that go with them, except for one lease's */
#define LESSOR_EXPIRE_KEYS_MAX 1000u
#define LESSOR_CHECKPOINT_MAX  1000u /* leases in one checkpoint */
#define LESSOR_CHECKPOINT_S    300u  /* seconds between two checkpoints of a lease */
#define LESSOR_RETRY_MS        500u /* until an entry that was refused or dropped is proposed again */
/* A timer this late means that the process stood still: keep-alives are waiting unread … */
#define LESSOR_LATE_MS  500u
#define LESSOR_GRACE_MS 100u /* … and get this long to be read before any lease ends */

struct lessor;

/* A proposed entry. The lessor owns it; whoever proposes it calls done once, later. */
struct lessor_proposal {
    void (*done)(struct lessor_proposal *p, bool applied);
};

struct lessor_ops {
    /* Propose a request (enum raft_request_field). True: p->done is called later, not within this
     * call. False: refused, and done is not called. */
    bool (*propose)(void *arg, struct lessor_proposal *p, uint32_t field, struct slice request);
    void *arg;
    uint64_t checkpoint_ns; /* 0: LESSOR_CHECKPOINT_S */
    uint64_t extension_ns;  /* lessor_lead adds this to every lease */
};

struct lessor {
    struct env *env;
    struct leases *leases;
    struct lessor_ops ops;
    bool leading;
    struct timers terms;
    struct timer wake; /* in env's timers: due when the first of `terms` is */
    bool excused;      /* the timer may be late once */
    struct lessor_batch {
        struct lessor_proposal proposal;
        bool out;
        bool expires; /* it revokes leases; else it is a checkpoint */
        struct buf ids;
        uint64_t as_of; /* leases granted by a later entry are not meant */
    } batch;            /* one at a time: leases that are due meanwhile wait for the next */
    struct list clears; /* struct clear */
    struct {
        uint64_t renewed; /* since the start */
        uint64_t expired;
    } counts;
};

/* A renewal in progress. Embed it; zeroed memory. */
struct lessor_renewal {
    struct list link; /* in its lease's term; unlinked once done or cancelled */
    /* RC_OK: the lease has ttl seconds from now. RC_NOT_FOUND: it is gone. RC_NOT_LEADER: ask
     * again. RC_AGAIN: the entry it needs cannot be proposed now. */
    void (*done)(struct lessor_renewal *r, enum rc rc, int64_t ttl);
};

void lessor_init(struct lessor *l, struct env *env, struct leases *leases);
/* As lessor_follow, and forget proposals in progress. The leases must still exist. */
void lessor_fini(struct lessor *l);

/* This member leads from now on. Every lease has its whole time, or what its checkpoint left of
 * it, plus ops->extension_ns, because clients need time to find the new leader. */
void lessor_lead(struct lessor *l, const struct lessor_ops *ops);

/* This member no longer leads: deadlines are off, and waiting renewals get RC_NOT_LEADER. */
void lessor_follow(struct lessor *l);

/* An entry has granted, or revoked, a lease. A revoked lease is still complete, and freed
 * afterwards. */
void lessor_granted(struct lessor *l, struct lease *lease);
void lessor_revoked(struct lessor *l, struct lease *lease);

/* Renew a lease. r->done runs once, perhaps within this call, unless cancelled. A lease whose time
 * is up can still be renewed until its end was proposed. */
void lessor_renew(struct lessor *l, int64_t id, struct lessor_renewal *r);
void lessor_cancel(struct lessor_renewal *r);

/* Time until the deadline; 0 when it has passed. */
uint64_t lessor_left_ns(const struct lessor *l, const struct lease *lease);

#endif
