/* monitor_inner - the state that monitor.c, monitor_disk.c, monitor_links.c and handover.c share.
 * Private to this folder. */
#ifndef MOAT_DB_MEMBER_MONITOR_INNER_H
#define MOAT_DB_MEMBER_MONITOR_INNER_H

#include "db/member/monitor.h"
#include "db/member/round_trip.h"

/* Durations are counted in ticks where a pause of this process must not count. */
#define MONITOR_TICK_MS 100u
#define MONITOR_TICK_NS ((uint64_t)MONITOR_TICK_MS * NS_PER_MS)
/* A link is down after one election timeout of silence, but not before this time. */
#define MONITOR_SILENT_MS    1000u
#define MONITOR_LOAD_BYTES   (5u << 10) /* a peer that sends this much in a tick loads its link */
#define MONITOR_SLOW_SYNC_MS 100u
#define MONITOR_SYNC_AGE_MS  60000u /* older syncs say nothing about the disk */
/* A write that waits for the database keeps the other half of its time for the next leader. */
#define MONITOR_STORAGE_HUNG_MS (MEMBER_WAIT_MS_MAX / 2)
#define MONITOR_STALLED_MS      3000u
#define MONITOR_STALLED_FULL_MS 1000u

/* A follower that was away catches up in rounds. In each round, it receives the entries that the
 * leader had at the start of that round. */
struct catch_up {
    uint64_t goal;           /* the last index of the current round */
    uint64_t ticks;          /* the duration of the current round */
    uint64_t previous_ticks; /* the duration of the previous round, or 0 */
    bool falls_behind;       /* the rounds are getting longer */
    bool done;
};

struct monitor_link {
    struct condition_link own; /* what this member reports about the link */
    struct condition report;   /* the peer's last report */
    bool reported;
    struct catch_up catch_up;
    bool warned;          /* peer.link_down was the last event that was logged */
    uint64_t heard_ticks; /* the link is down when this many more ticks pass in silence */
    size_t bytes;         /* received since the peer's last report */
    struct round_trip round_trip;
};

struct handover {
    struct leader_move latest; /* the last transfer that any leader has attempted */
    uint64_t latest_ns;        /* the time at which latest.age_ms was correct */
    struct leader_move made;   /* the last transfer that is known to have succeeded */
    uint64_t made_ns;
    uint64_t counts[MOVE_REASON_COUNT];
    bool leaving;
    /* The remaining fields are used only while this member is the leader. */
    uint64_t pinned_term;
    uint64_t retry_ns;
    uint32_t reach_ms;         /* for how long another voter has reached more voters */
    uint32_t outranked_ms;     /* for how long another voter has ranked higher for any reason */
    uint64_t lagging_since_ns; /* since when the WAL write in progress lacks committed entries */
    bool excused;              /* the last tick was late, so the disk was not checked */
};

struct monitor {
    struct timer tick;
    uint64_t ticks;
    struct monitor_link *links[MEMBERS_MAX]; /* sorted by peer */
    size_t link_n;
    struct samples lateness; /* of the ticks */
    uint32_t late_us;
    uint64_t committed[2]; /* the commit index at the last two reviews, oldest first */
    enum disk_state logged_disk;
    uint64_t struggles_until_ns; /* a database commit has recently taken long */
    uint64_t applied;            /* at the last tick */
    uint32_t stalled_ms;         /* for how long the disk has kept this member from applying */
    bool stalled;
    bool quorum_full; /* this member leads, and the voters with disk space form no quorum */
    struct handover handover;
};

/* monitor.c */
void monitor_turn(struct member *m); /* call in each event loop iteration */
void monitor_fini(struct member *m);
MUST_USE enum rc monitor_receive(struct member *m, uint64_t from, struct slice body);
void monitor_report(struct member *m); /* send this member's condition to all peers */

/* monitor_disk.c */
void monitor_disk_describe(const struct member *m, struct condition *out);
void monitor_disk_tick(struct member *m);
/* Return for how long the database commit in progress has been running, or 0. */
uint64_t monitor_disk_committing_ns(const struct member *m);

/* monitor_links.c */
struct monitor_link *monitor_link_to(const struct member *m, uint64_t id); /* may return NULL */
/* Return a peer's last report, or NULL if the peer is silent. */
const struct condition *monitor_report_of(const struct member *m, uint64_t id);
bool monitor_is_older(const struct member *m, uint64_t id); /* its release sends no reports */
/* On the leader, return true if a member lacks entries that were committed a second ago. */
bool monitor_lags(const struct member *m, uint64_t id);
/* Record that traffic from a peer shows a working link. */
void monitor_heard(struct member *m, uint64_t from);
/* Record the size of a message from a peer, or of the part that has arrived so far. */
void monitor_count_traffic(struct member *m, uint64_t from, size_t bytes, bool complete);
void monitor_links_tick(struct member *m);

/* handover.c */
void handover_tick(struct member *m, bool late);
void handover_consider(struct member *m); /* decide now, without waiting for the next tick */
/* Return the latest attempted transfer, or learn of one from a peer. */
struct leader_move handover_latest(const struct member *m);
void handover_learn(struct member *m, uint64_t from, const struct leader_move *move);

#endif
