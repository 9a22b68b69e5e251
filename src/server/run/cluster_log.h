/* cluster_log - logs what happens to the cluster: elections, lost leaders, transfers of leadership,
 * and changes of the members.
 *
 * Every member logs what it sees. Events that etcd has keep etcd's names and fields. */
#ifndef MOAT_SERVER_RUN_CLUSTER_LOG_H
#define MOAT_SERVER_RUN_CLUSTER_LOG_H

#include "db/member/member.h"
#include "db/state/members.h"

struct cluster_log { /* {0} before the first cluster_log_follow */
    struct log *log;
    struct member *member;
    struct member_observer observer;
    /* What the log has said so far. */
    uint64_t term;
    uint64_t leader;      /* 0: none */
    uint64_t last_leader; /* the latest one that was known; 0: none since the start */
    uint64_t led_term;    /* of last_leader */
    const char *why_lost; /* why last_leader was lost; NULL: it was not, or that is not known */
    uint64_t transferee;  /* 0: this member is not transferring its leadership */
    uint64_t changes;     /* members.changes */
    struct logged_member {
        uint64_t id;
        char *urls;
        bool learner;
    } members[MEMBERS_MAX];
    size_t members_n;
};

/* Begin with a member that was just opened. When that member is replaced, because the leader has
 * sent its state, call this again: the differences between the two states are logged. */
void cluster_log_follow(struct cluster_log *c, struct member *member, struct log *log);
/* Call at the end of each turn of the loop. */
void cluster_log_turn(struct cluster_log *c);
void cluster_log_fini(struct cluster_log *c);

#endif
