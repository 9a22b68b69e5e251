/* conditions - reads the state of the members' disks and links, and the last move of the leader,
 * from the metrics in a survey. Each member also describes the peers that it hears, so the result
 * covers members that the survey has not reached. */
#ifndef MOAT_DOCTOR_CLUSTER_CONDITIONS_H
#define MOAT_DOCTOR_CLUSTER_CONDITIONS_H

#include "doctor/cluster/states.h"
#include "doctor/cluster/survey.h"

/* Members that have run for less time may still be connecting to each other. */
#define CONDITIONS_SETTLE_S 10

struct disk_facts {
    enum seen_disk state;
    double sync_s;
};

struct link_facts {
    enum seen_link state;
    size_t from; /* for SEEN_LINK_ONE_WAY, the member whose messages are lost */
    size_t to;
    double round_trip_s; /* 0 if unknown; the mean since the start if the state is unknown */
    double high_s;       /* the 95th percentile */
    bool between_sites;  /* no link is expected, and the state is SEEN_LINK_UNKNOWN */
};

struct move_facts {
    const char *why; /* completes "the leader moved from A to B, because"; NULL if it has not */
    bool for_disk;   /* the cause was the disk of `from` */
    size_t from;
    size_t to;
    size_t peer; /* if the cause was a link, its other end, whose name must follow `why` */
    uint64_t age_s;
};

/* Members are indexes into the survey's members; n stands for none. */
struct conditions {
    size_t n;
    struct disk_facts *disks;
    int64_t *priorities;
    struct link_facts *links;
    struct move_facts move;
};

/* The result is allocated in arena. Samples about members that are not listed are ignored, and so
 * are the bad links of a member that has just started. */
struct conditions conditions_read(const struct survey_result *r, struct arena *arena);
struct link_facts *conditions_link(const struct conditions *c, size_t a, size_t b);
/* Return the state as the metrics name it, or "unknown". */
const char *conditions_link_state_name(const struct link_facts *link);

#endif
