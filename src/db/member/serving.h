/* serving - decides whether a member may serve clients.
 *
 * A member checks permissions against its own state. While that state is being rebuilt from the
 * log, it may lack the entry that enabled authentication or the entry that made this member a
 * learner. After each start, the member therefore performs one linearizable read, and clients wait
 * for it.
 *
 * A member publishes its client URLs after its first start. That entry follows every write that was
 * acknowledged earlier, so a state that contains the entry proves, even after a restart, that the
 * member has joined. SECURITY.md states the rules for operators. */
#ifndef MOAT_DB_MEMBER_SERVING_H
#define MOAT_DB_MEMBER_SERVING_H

#include "db/member/member.h"

/* A restarted member serves local reads after this many election timeouts without a leader. */
#define SERVING_LEADERLESS_MAX 2u

enum member_service {
    MEMBER_SERVES_NOTHING,
    /* The member joined before this start but finds no leader to catch up with. It serves reads
     * from its local state, so that data can be rescued from a cluster that has lost its quorum. */
    MEMBER_SERVES_LOCAL_READS,
    /* The member has joined and has applied every write that was acknowledged before this start. */
    MEMBER_SERVES_ALL
};

/* Return what the member may serve now. The result changes to MEMBER_SERVES_ALL in member_open, or
 * in a member_turn that returns true. After that, only a conflict with another member (conflict.h),
 * damage (repair.h) or a stalled disk (monitor.h) interrupts the service. */
enum member_service member_service(const struct member *m);
/* Return true if the member can pass renewals of leases to the leader, although it may lag or be
 * stalled. */
bool member_forwards_renewals(const struct member *m);
/* Serve no more than `most`. The reason is borrowed, and may be NULL. */
void member_restrict(struct member *m, enum member_service most, const char *reason);
/* Return that reason while the member is restricted or has no leader, the reason for a stall, or
 * NULL. */
const char *member_restriction(const struct member *m);

/* Return true if the state contains this member's addition to the cluster and every write that was
 * acknowledged before it. */
bool member_has_joined(const struct member *m);

/* Return true if the member list contains this member's current name and client URLs. Also returns
 * true for a member that has always been alone and therefore publishes nothing. */
bool member_is_published(const struct member *m);

/* Call w->ready with RC_OK once this member has applied every write that was acknowledged before
 * this call. Unlike member_read, this never times out. consensus_read_cancel cancels it. */
void member_await_writes(struct member *m, struct read_waiter *w);

#endif
