/* lessor - tracks lease deadlines on the leader and expires leases.
 *
 * The passage of time alone never changes replicated state. When a lease expires, the lessor
 * proposes an entry that revokes it (up to LESSOR_EXPIRE_MAX leases per entry), and the lease ends
 * when that entry is applied. A deadline is counted from when the grant was applied on this member,
 * or from the last renewal. After a restart it is counted from the restart, with the time that
 * remained at the last checkpoint. An outage can therefore make a lease last longer than its TTL,
 * but never shorter. After a leadership transfer, the former leader's deadlines apply
 * (lessor_inherit).
 *
 * A renewal needs no entry unless a committed or pending checkpoint records less than the full TTL.
 * In that case an entry that clears the checkpoint is committed first, so that a crash cannot undo
 * the renewal. Deadlines use the monotonic clock, never the wall clock. */
#ifndef MOAT_DB_STATE_LESSOR_H
#define MOAT_DB_STATE_LESSOR_H

#include "core/base/buf.h"
#include "core/env/env.h"
#include "db/state/leases.h"

#define LESSOR_EXPIRE_MAX 1000u /* maximum leases revoked by one entry */
/* Maximum keys deleted by one expiry entry. An entry with a single lease may exceed this. */
#define LESSOR_EXPIRE_KEYS_MAX 1000u
#define LESSOR_CHECKPOINT_MAX  1000u /* maximum leases in one checkpoint entry */
#define LESSOR_CHECKPOINT_S    300u  /* seconds between two checkpoints of a lease */
#define LESSOR_RETRY_MS        500u  /* delay before a failed proposal is repeated */
/* If the lease timer fires this late, the process was stalled, so keep-alive requests may be
 * waiting unread. */
#define LESSOR_LATE_MS 500u
/* After the process was stalled, no lease expires for this long, so that waiting keep-alive
 * requests can be read. */
#define LESSOR_GRACE_MS 100u

struct lessor;

/* An entry proposed by the lessor, which owns this struct. The code that submits the entry calls
 * done once, later. */
struct lessor_proposal {
    void (*done)(struct lessor_proposal *p, bool applied);
};

struct lessor_ops {
    /* Propose a request; field is its enum raft_request_field. Return true if p->done will be
     * called later (never from within this call). Return false, without calling done, if the
     * request is rejected. */
    bool (*propose)(void *arg, struct lessor_proposal *p, uint32_t field, struct slice request);
    void *arg;
    uint64_t checkpoint_ns; /* checkpoint interval; 0 means LESSOR_CHECKPOINT_S */
    uint64_t extension_ns;  /* lessor_lead extends every lease by this time */
    /* Called before leases expire. Call lessor_confirmed when every renewal that has reached this
     * member by now was passed to lessor_renew. NULL means that renewals are passed at once. */
    void (*confirm)(void *arg);
};

/* The time that a lease had left under the former leader. */
struct lease_time {
    int64_t id;
    uint64_t left_ns;
    bool extended; /* see lease_deadline.extended */
};

struct lessor {
    struct env *env;
    struct leases *leases;
    struct lessor_ops ops;
    bool leading;
    /* During a switch from etcd: each entry expires only one lease, and checkpoints are cleared but
     * never written. */
    bool in_etcd;
    struct timers terms;
    struct timer wake; /* in env's timers; fires with the earliest timer in `terms` */
    bool excused;      /* the grace period after a late timer is running */
    bool confirming;   /* ops.confirm was called at asked_ns, and has not finished */
    uint64_t asked_ns;
    uint64_t confirmed_ns; /* only the timers up to this time may be acted on */
    struct lessor_batch {
        struct lessor_proposal proposal;
        bool out;
        bool expires; /* true for an expiry entry, false for a checkpoint */
        struct buf ids;
        uint64_t as_of; /* leases granted after this index are not affected */
    } batch;            /* the one expiry or checkpoint proposal in progress */
    struct list clears; /* pending proposals that clear a checkpoint (struct clear) */
    struct {
        uint64_t renewed; /* total since startup */
        uint64_t expired;
    } counts;
};

/* A lease renewal in progress. The caller embeds this struct in zeroed memory. */
struct lessor_renewal {
    struct list link; /* in lease_deadline.renewals until done or cancelled */
    /* Called with RC_OK when the lease is valid for ttl seconds from now, or with an error:
     * RC_NOT_FOUND if the lease no longer exists, RC_NOT_LEADER if the caller must retry with the
     * new leader, RC_AGAIN if the required entry cannot be proposed now. */
    void (*done)(struct lessor_renewal *r, enum rc rc, int64_t ttl);
};

void lessor_init(struct lessor *l, struct env *env, struct leases *leases);
/* Stop tracking lease deadlines, as lessor_follow does, and abandon the proposals in progress. Call
 * this before the leases are freed. */
void lessor_fini(struct lessor *l);

/* Start tracking deadlines because this member has become the leader. Every lease gets its full
 * TTL, or the time remaining at its checkpoint, plus ops->extension_ns, because clients need time
 * to find the new leader. */
void lessor_lead(struct lessor *l, const struct lessor_ops *ops);

/* Shorten a deadline that lessor_lead has set to the time that the former leader knew. Nothing
 * happens if the lease was renewed since, or was granted after the index as_of. A lease with less
 * than grace_ns left gets that much, but only once between two renewals. */
void lessor_inherit(struct lessor *l, uint64_t as_of, struct lease_time time, uint64_t grace_ns);

/* Report the result of ops->confirm; may be called from within that callback. After a failure, the
 * lessor calls ops->confirm again later. */
void lessor_confirmed(struct lessor *l, bool succeeded);

/* Stop tracking deadlines because this member is no longer the leader. Pending renewals fail with
 * RC_NOT_LEADER. */
void lessor_follow(struct lessor *l);

/* Notify the lessor that an entry has granted or revoked a lease. A revoked lease must still be
 * intact; the caller frees it afterwards. */
void lessor_granted(struct lessor *l, struct lease *lease);
void lessor_revoked(struct lessor *l, struct lease *lease);

/* Renew a lease. Unless the renewal is cancelled, r->done is called once, possibly from within this
 * call. A lease past its deadline can still be renewed until its revocation has been proposed. */
void lessor_renew(struct lessor *l, int64_t id, struct lessor_renewal *r);
void lessor_cancel(struct lessor_renewal *r);

/* Return the time until the lease's deadline, or 0 if the deadline has passed. */
uint64_t lessor_left_ns(const struct lessor *l, const struct lease *lease);

#endif
