/* monitor_inner - the state that handover.c, moves.c and the files named monitor*.c share. Private
 * to this folder. */
#ifndef MOAT_DB_MEMBER_MONITOR_INNER_H
#define MOAT_DB_MEMBER_MONITOR_INNER_H

#include "db/member/load_test.h"
#include "db/member/monitor.h"
#include "db/member/placement.h"
#include "db/member/round_trip.h"

/* Interval of the monitor's timer. Durations that must not include a pause of this process are
 * counted in these ticks. */
#define MONITOR_TICK_MS 100u
#define MONITOR_TICK_NS ((uint64_t)MONITOR_TICK_MS * NS_PER_MS)
/* A link counts as down after one election timeout without messages, or after this time if that is
 * longer. */
#define MONITOR_SILENT_MS 1000u
/* After a member has started, its links can take this long to appear in the reports. */
#define MONITOR_SETTLE_MS 2000u
/* a link is loaded if the peer sends this much in one tick */
#define MONITOR_LOAD_BYTES   (5u << 10)
#define MONITOR_SLOW_SYNC_MS 100u
#define MONITOR_SYNC_AGE_MS  60000u /* older syncs are ignored when rating the disk */
/* A database commit counts as hung after half of the request timeout. That leaves a waiting write
 * the other half to succeed on the next leader. */
#define MONITOR_STORAGE_HUNG_MS (MEMBER_WAIT_MS_MAX / 2)
#define MONITOR_STALLED_MS      3000u
#define MONITOR_STALLED_FULL_MS 1000u

struct monitor_link {
    struct condition_link own; /* what this member reports about the link */
    struct condition report;   /* the peer's last report */
    bool reported;
    bool warned;           /* peer.link_down was the last event that was logged */
    bool has_caught_up;    /* the peer has caught up with this leader since the link came up */
    uint64_t heard_ticks;  /* the link is down when this many more ticks pass in silence */
    bool has_worked;       /* the link has been up since this process started */
    uint32_t up_ms;        /* for how long the link has been up */
    uint32_t missing_ms;   /* for how long it has been down while others reached the peer */
    size_t received_bytes; /* bytes received since the peer's last report */
    size_t sent_bytes;     /* bytes sent since the last review_link */
    uint64_t flooded_ns;   /* the traffic from the peer counts as heavy until this time */
    uint64_t loaded_ns; /* until this time, the recent round trips are affected by heavy traffic */
    struct round_trip round_trip;
    uint32_t usual_us; /* the result of round_trip_high_us in the last review_link */
    struct load_test load_test;
    uint64_t test_asked_ns; /* when this leader last asked the peer for a load test, or 0 */
};

struct handover {
    struct leader_move latest; /* the last transfer that any leader has attempted */
    uint64_t latest_ns;        /* the time at which latest.age_ms was correct */
    struct leader_move made;   /* the last transfer that is known to have succeeded */
    uint64_t made_ns;
    uint64_t counts[MOVE_REASON_COUNT];
    bool leaving;
    uint8_t streak;     /* consecutive automatic transfers; see leader_move */
    uint64_t streak_ns; /* when the last of those transfers began */
    /* The remaining fields are used only while this member is the leader. */
    uint64_t pinned_term;
    uint64_t retry_ns;
    /* a requested transfer that waits until lease times are fetched */
    struct leader_choice postponed;
    uint32_t reach_ms;     /* how long another voter has been connected to more voters */
    uint32_t outranked_ms; /* how long another voter has ranked higher than this leader */
    uint64_t ranked_ns;    /* when the voters were last ranked */
    /* Since when committed entries have been waiting for the WAL write in progress, or 0. */
    uint64_t lagging_since_ns;
    bool excused; /* the last tick was late, so the disk was not checked */
};

struct monitor {
    struct timer tick;
    uint64_t ticks;
    struct monitor_link *links[MEMBERS_MAX]; /* sorted by peer */
    size_t link_n;
    struct samples lateness; /* how late each recent tick fired */
    uint32_t late_us;
    uint64_t busiest_bytes; /* the highest recent send rate to one peer, in bytes per second */
    uint64_t committed[2];  /* the commit index at the last two link reviews, oldest first */
    enum disk_state logged_disk;
    /* after a slow database commit, report `unready` until this time */
    uint64_t struggles_until_ns;
    uint64_t applied;    /* the applied index at the last tick */
    uint32_t stalled_ms; /* how long the disk has prevented applying entries */
    bool stalled;
    /* this member is the leader, and the voters with disk space are not a quorum */
    bool quorum_full;
    struct handover handover;
};

/* ---- monitor.c ---- */
void monitor_turn(struct member *m); /* call in each event loop iteration */
void monitor_fini(struct member *m);
MUST_USE enum rc monitor_receive(struct member *m, uint64_t from, struct slice body);
void monitor_report(struct member *m); /* send this member's condition to all peers */

/* ---- monitor_disk.c ---- */
void monitor_disk_describe(const struct member *m, struct condition *out);
void monitor_disk_tick(struct member *m);
/* Return for how long the database commit in progress has been running, or 0. */
uint64_t monitor_disk_committing_ns(const struct member *m);

/* ---- monitor_links.c ---- */
struct monitor_link *monitor_link_to(const struct member *m, uint64_t id); /* may return NULL */
/* Return the link to a member that has sent a report, or NULL if the report must be ignored. */
struct monitor_link *monitor_link_for_report(struct member *m, uint64_t from);
/* Return true if the link has been down for so long that it is unlikely to come up soon. */
bool monitor_is_missing(const struct monitor_link *l);
/* Return true if a connected member reports a working link to member `id`. */
bool monitor_others_reach(const struct member *m, uint64_t id);
/* Return a peer's last report, or NULL if the peer is silent. */
const struct condition *monitor_report_of(const struct member *m, uint64_t id);
/* Return true if the peer runs a release that sends no condition reports. */
bool monitor_is_older(const struct member *m, uint64_t id);
/* On the leader, return true if a member lacks entries that were committed a second ago. */
bool monitor_lags(const struct member *m, uint64_t id);
/* Record that data has arrived from a peer, which shows that the link works. */
void monitor_heard(struct member *m, uint64_t from);
/* Record the size of a message from a peer, or of the part that has arrived so far. */
void monitor_count_traffic(struct member *m, uint64_t from, size_t bytes, bool complete);
void monitor_links_tick(struct member *m);

/* ---- monitor_load.c ---- */
/* On the leader, return the delay that a link usually adds to client requests. */
uint32_t monitor_suffered_us(const struct member *m, const struct monitor_link *l);
/* On the leader, ask a follower to test its links, unless it has done so recently. Returns true if
 * the results have had time to arrive, or if no test is possible. */
bool monitor_test_links_of(struct member *m, uint64_t id);
MUST_USE enum rc monitor_receive_load_test(struct member *m, uint64_t from, struct slice body);

/* ---- handover.c ---- */
void handover_tick(struct member *m, bool late);
/* Decide now whether to transfer leadership, without waiting for the next tick. */
void handover_consider(struct member *m);

/* ---- moves.c ---- */
/* Record an attempted leadership transfer. */
void moves_record(struct member *m, const struct leader_move *move);
/* Record a leadership transfer that a peer has reported. */
void moves_learn(struct member *m, uint64_t from, const struct leader_move *move);
/* Check whether the latest transfer has succeeded. Call this regularly, so that no success is
 * missed. */
void moves_note_success(struct member *m);
struct leader_move moves_latest(const struct member *m);
/* Return leader_move.streak for a transfer that begins now. */
uint8_t moves_streak_after(const struct member *m, enum move_reason reason);
/* Return true if the recent transfers forbid another one for this reason. */
bool moves_are_paused(const struct member *m, enum move_reason reason);

#endif
