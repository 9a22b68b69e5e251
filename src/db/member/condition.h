/* condition - the state of a member's disk and links, as that member reports it to the others
 * (docs/internals/formats/peer.md, Condition).
 *
 * The reports are used to choose the best leader (placement.h) and to inform the operator. Safety
 * never depends on them. */
#ifndef MOAT_DB_MEMBER_CONDITION_H
#define MOAT_DB_MEMBER_CONDITION_H

#include "core/base/buf.h"
#include "core/base/rc.h"
#include "db/state/members.h"

#define CONDITION_PROTOCOL 3u /* the first peer protocol version that has reports */

/* A write counts as hung only if it takes this many times as long as a typical sync. On a disk that
 * is merely slow, a write may wait for the syncs of several other files. */
#define CONDITION_HUNG_SYNCS 8u

/* The range of --leader-priority. The default is 0, and a higher priority is preferred. */
#define CONDITION_PRIORITY_MIN (-1000)
#define CONDITION_PRIORITY_MAX 1000

/* The values of these enums are sent to peers. */
enum disk_state { DISK_OK, DISK_SLOW, DISK_FULL, DISK_HUNG, DISK_DAMAGED, DISK_STATE_COUNT };

enum link_state {
    LINK_UP,      /* messages arrive in both directions */
    LINK_ONE_WAY, /* the peer's messages arrive, but the peer receives none from this member */
    LINK_DOWN,    /* no messages arrive from the peer */
    LINK_STATE_COUNT
};

enum move_reason {
    MOVE_NONE,
    MOVE_OPERATOR, /* an operator ran move-leader */
    MOVE_LEAVING,  /* the leader stops, is repaired, or is about to be removed */
    MOVE_DISK_FULL,
    MOVE_DISK_HUNG,
    MOVE_LINK_DOWN, /* the new leader reaches more voters */
    MOVE_PRIORITY,
    MOVE_DISK_SLOW,
    MOVE_LINK_SLOW,
    MOVE_CPU_SLOW, /* the leader lacks CPU time; since peer protocol 4 */
    MOVE_REASON_COUNT
};

struct condition_link {
    uint64_t peer;
    enum link_state state;
    uint32_t rtt_us; /* the median of the recent round trips; 0 if there are none */
    /* The 95th percentile of the recent round trips, excluding delays that busy processors can
     * explain. It is capped at rtt_us while the link is loaded, so a value far above rtt_us
     * indicates packet loss. */
    uint32_t rtt_high_us;
    /* The worst round trip to expect if one end of the link were the leader. It includes rare
     * delays and the result of a load test (load_test.h). */
    uint32_t rtt_peak_us;
    /* The state is LINK_DOWN because both ends are outbound members at different sites, which is
     * no fault. Since peer protocol 4. */
    bool between_sites;
};

/* A leadership transfer. */
struct leader_move {
    enum move_reason reason;
    uint64_t term; /* the term of the new leader */
    uint64_t from;
    uint64_t to;
    uint64_t peer; /* for MOVE_LINK_DOWN and MOVE_LINK_SLOW, the bad link joins `from` and `peer` */
    uint32_t age_ms;
    uint8_t streak; /* number of consecutive automatic transfers, not counting those due to disks */
};

struct condition {
    enum disk_state disk;
    bool tight;       /* the disk is nearly full */
    bool unready;     /* the member is starting or stopping, or its database does not keep up */
    int32_t priority; /* --leader-priority */
    uint32_t sync_us; /* the typical duration of the recent WAL syncs; 0 if there are none */
    uint32_t late_us; /* how late the member's timers fire, which shows a busy processor */
    size_t link_n;
    /* Sorted by peer. Peers that run an earlier release are not listed. */
    struct condition_link links[MEMBERS_MAX];
};

/* The part of a report that measures the round trip. The two clocks need not agree. */
struct condition_ping {
    uint64_t sent_ns; /* the sender's clock */
    uint64_t echo_ns; /* sent_ns of the receiver's oldest unanswered report, or 0 */
    uint32_t held_us; /* the time since that report arrived */
    bool loaded; /* the receiver has sent so much that its traffic may have delayed that report */
};

struct condition_report {
    struct condition_ping ping;
    struct leader_move move; /* the latest transfer that the sender knows of */
    struct condition condition;
};

void condition_encode(const struct condition_report *report, struct buf *out);
/* Returns RC_MALFORMED for any input that condition_encode cannot produce. */
MUST_USE enum rc condition_decode(struct slice in, struct condition_report *out);

/* Return the link to a peer, or NULL if the peer is not listed. */
const struct condition_link *condition_link_to(const struct condition *c, uint64_t peer);

static inline bool move_reason_is_disk(enum move_reason reason)
{
    return reason == MOVE_DISK_FULL || reason == MOVE_DISK_HUNG || reason == MOVE_DISK_SLOW;
}

/* Stable names for logs, metrics and JSON, such as "full", "one_way" and "link_down". */
const char *disk_state_name(enum disk_state state);
const char *link_state_name(enum link_state state);
const char *move_reason_name(enum move_reason reason);

#endif
