/* placement - decides which voter should lead. The functions are pure.
 *
 * One filter removes the voters that cannot take over now. One comparison ranks the others and the
 * leader, and the first difference decides:
 * 1. what the voter's disk and its quorum's disks can store;
 * 2. the number of voters, and then of learners, that it reaches in both directions;
 * 3. whether its own disk has room;
 * 4. its priority;
 * 5. the latency of a write, averaged over the voters.
 *
 * The leader is ranked by what is usual, and every other voter by its recent worst, so that equal
 * members never outrank the leader. Raft permits any leadership transfer, so a wrong decision costs
 * only time. */
#ifndef MOAT_DB_MEMBER_PLACEMENT_H
#define MOAT_DB_MEMBER_PLACEMENT_H

#include "db/member/condition.h"

/* A latency is better only if it is at most half as long, and shorter by this much. */
#define PLACEMENT_GAIN_US  10000u
#define PLACEMENT_LOSSY_US 50000u /* a link is lossy if its round trips vary by this much */
#define PLACEMENT_LATE_US  50000u /* a member that waits this long for a processor is slow */
/* How long another voter must rank higher by the voters reached, or by a later criterion. */
#define PLACEMENT_REACH_MS      2000u
#define PLACEMENT_PREFERENCE_MS 10000u
/* After this many moves in a row, the leader moves only away from a bad disk or a failed link. */
#define PLACEMENT_STREAK_MAX 5u
#define PLACEMENT_STREAK_MS  3600000u /* this time without a move ends a streak */

struct placement_voter {
    uint64_t id;
    const struct condition *condition; /* NULL if the voter is silent or `older` */
    uint64_t stored;                   /* the last entry that is known to be on its disk */
    bool older;                        /* it runs a release that sends no reports */
    bool unreported; /* its messages arrive, but it does not report to this leader yet */
    bool connected;  /* the leader can send to it */
    bool lags;       /* it lacks entries that were committed some time ago */
    bool removed;    /* it is about to lose its vote */
};

/* What the leader knows. voters[0] is the leader, whose condition is not NULL and holds the delays
 * that clients usually suffer: in rtt_high_us of each link, and in late_us. */
struct placement_view {
    struct placement_voter voters[MEMBERS_MAX + 1];
    size_t n;
    uint64_t wal_hung_us; /* for how long the leader's WAL has hung, or 0 */
    bool leaving;         /* the leader needs a successor in any case */
    bool pinned;          /* an operator has chosen the leader, so only criteria 1 to 3 apply */
};

struct leader_choice {
    enum move_reason reason; /* MOVE_NONE if the leader should stay */
    uint64_t to;
    uint64_t peer;        /* see leader_move */
    uint32_t patience_ms; /* for how long this choice must hold before the leader moves */
};

struct leader_choice placement_choose_leader(const struct placement_view *view);

/* Return the time that must have passed since the last move of a streak of this length. */
uint32_t placement_pause_ms(enum move_reason reason, unsigned streak);

#endif
