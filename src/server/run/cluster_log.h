/* cluster_log - logs cluster events: leader elections, lost leaders, leadership transfers and
 * membership changes.
 *
 * Every member logs what it observes. Events that etcd also logs keep etcd's names and fields. */
#ifndef MOAT_SERVER_RUN_CLUSTER_LOG_H
#define MOAT_SERVER_RUN_CLUSTER_LOG_H

#include "db/member/member.h"
#include "db/state/members.h"

struct cluster_log { /* zeroed before the first cluster_log_follow */
    struct log *log;
    struct member *member;
    struct member_observer observer;
    /* The cluster state as last logged. */
    uint64_t term;
    uint64_t leader;      /* 0 if there is no leader */
    uint64_t last_leader; /* most recent known leader; 0 if there was none since startup */
    uint64_t led_term;    /* the term in which last_leader was the leader */
    bool led_etcd_log;    /* last_leader was elected before the takeover from etcd */
    /* Why last_leader was lost; NULL if it was not lost or the reason is unknown. */
    const char *why_lost;
    uint64_t transferee; /* target of this member's leadership transfer; 0 if there is none */
    uint64_t changes;    /* last seen value of members.changes */
    struct logged_member {
        uint64_t id;
        char *urls;
        bool learner;
    } members[MEMBERS_MAX];
    size_t members_n;
};

/* Start logging the events of a newly opened member. Call it again when the member is reopened
 * after a snapshot from the leader was installed; the differences between the two states are then
 * logged. */
void cluster_log_follow(struct cluster_log *c, struct member *member, struct log *log);
/* Log new events. Call it at the end of each iteration of the event loop. */
void cluster_log_turn(struct cluster_log *c);
void cluster_log_fini(struct cluster_log *c);

#endif
