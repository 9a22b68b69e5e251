/* placement - decides which voter should be the leader. The functions are pure.
 *
 * Voters that cannot take over now are excluded. The others and the leader are compared by the
 * following criteria, and the first difference decides:
 *   1. which writes the voter's disk and its quorum's disks can store;
 *   2. the number of voters, and then of learners, that it reaches in both directions;
 *   3. whether its own disk has free space;
 *   4. its priority;
 *   5. the latency of a write, averaged over the voters.
 *
 * The leader is ranked by its usual delays, and every other voter by its worst recent delays, so
 * that an equally good member never outranks the leader. Raft permits any leadership transfer, so a
 * wrong decision costs only time. */
#ifndef MOAT_DB_MEMBER_PLACEMENT_H
#define MOAT_DB_MEMBER_PLACEMENT_H

#include "db/member/condition.h"

/* One latency counts as better than another only if it is at most half as long, and shorter by at
 * least this much. */
#define PLACEMENT_GAIN_US  10000u
#define PLACEMENT_LOSSY_US 50000u /* a link is lossy if its round trips vary by this much */
#define PLACEMENT_LATE_US  50000u /* a member that waits this long for a processor is slow */
/* How long another voter must rank higher before a transfer: the first value if it reaches more
 * voters, the second if it wins by a less important criterion. */
#define PLACEMENT_REACH_MS      2000u
#define PLACEMENT_PREFERENCE_MS 10000u
/* After this many consecutive transfers, leadership is transferred only because of a bad disk or a
 * failed link. */
#define PLACEMENT_STREAK_MAX 5u
/* the count of consecutive transfers is reset after this long without one */
#define PLACEMENT_STREAK_MS 3600000u

struct placement_voter {
    uint64_t id;
    const struct condition *condition; /* NULL if the voter is silent or `older` */
    uint64_t stored;                   /* the last entry known to be on the voter's disk */
    bool older;                        /* the voter's release sends no condition reports */
    bool unreported; /* the voter's messages arrive, but no condition report has yet */
    bool connected;  /* the leader can send to the voter */
    bool lags;       /* the voter lacks entries that were committed some time ago */
    bool removed;    /* the voter is about to be removed */
    bool recent;     /* the voter has just connected, so the reports may not show all its links */
};

/* The leader's view of the voters. voters[0] is the leader. Its condition is not NULL, and its
 * late_us and each link's rtt_high_us hold the delays that clients usually experience. */
struct placement_view {
    struct placement_voter voters[MEMBERS_MAX + 1];
    size_t n;
    uint32_t late_us; /* the leader's worst recent scheduling delay, as the others report theirs */
    uint64_t wal_hung_us; /* for how long the leader's WAL has hung, or 0 */
    bool wal_may_be_slow; /* the write has not yet hung for longer than a slow disk may take */
    bool leaving;         /* the leader is leaving, so a successor must be chosen */
    bool pinned;          /* an operator has chosen the leader, so only criteria 1 to 3 apply */
    bool elected;         /* the leader has won an ordinary election; no transfer has chosen it */
    /* The members to which the leader's link is not expected to come up soon. */
    uint64_t missing[MEMBERS_MAX];
    size_t missing_n;
};

struct leader_choice {
    enum move_reason reason; /* MOVE_NONE if the leader should stay */
    uint64_t to;
    uint64_t peer;        /* see leader_move */
    uint32_t patience_ms; /* for how long this choice must hold before the leader moves */
};

struct leader_choice placement_choose_leader(const struct placement_view *view);

/* Return the minimum time since the last transfer before another may start, after `streak`
 * consecutive transfers. */
uint32_t placement_pause_ms(enum move_reason reason, unsigned streak);

#endif
