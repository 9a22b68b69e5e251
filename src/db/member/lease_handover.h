/* lease_handover - carries the leases' remaining times across a leadership transfer. Private to
 * this folder.
 *
 * A new leader first gives every lease its full TTL, which is always safe. After a transfer, it
 * then fetches the remaining times from the former leader, and shortens the deadlines to match. If
 * that fails, the full TTLs stay.
 *
 * No lease can expire early, for three reasons:
 * - The former leader takes the times when it steps down, so they include all of its renewals.
 * - They are used only in the very next term, so no other leader has renewed a lease in between.
 * - They are durations, which the successor counts from their arrival, so no clocks are compared.
 */
#ifndef MOAT_DB_MEMBER_LEASE_HANDOVER_H
#define MOAT_DB_MEMBER_LEASE_HANDOVER_H

#include "db/member/member.h"

/* If the next leader asks later than this many election timeouts after the transfer began, the
 * cluster was without a leader, and clients need the full TTLs. */
#define LEASE_HANDOVER_TIMEOUTS 5u

struct lease_handover {
    uint64_t led_term; /* the last term in which this member, as leader, managed lease deadlines */
    struct {
        struct buf deadlines;
        uint64_t term;
        uint64_t as_of;
        uint64_t until_ns;
    } kept; /* lease deadlines saved for the next leader */
    struct {
        uint64_t term; /* the term in which this member is the leader */
        uint64_t from; /* the former leader; 0 if nothing remains to be fetched */
        uint64_t position;
        uint64_t again_ns;
        uint64_t until_ns;
    } fetch; /* state of fetching the remaining times from the former leader */
};

void lease_handover_lead(struct member *m);   /* call after lessor_lead */
void lease_handover_follow(struct member *m); /* call before lessor_follow */
void lease_handover_tick(struct member *m);
MUST_USE enum rc lease_handover_receive(struct member *m, uint64_t from, unsigned kind,
                                        struct slice body);
/* Return true if this member is a new leader that is still waiting for the leases' remaining times
 * from the former leader. */
bool lease_handover_is_pending(const struct member *m);

#endif
