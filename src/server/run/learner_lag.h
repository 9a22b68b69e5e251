/* learner_lag - measures how many seconds of writes a learner may lack, for /metrics.
 *
 * The lag is the time since the learner was last known to have every committed entry, so it also
 * grows while an idle cluster cannot reach the learner. Both the learner and the leader report it,
 * because a broken link between two sites may hide either of them from the monitoring system. */
#ifndef MOAT_SERVER_RUN_LEARNER_LAG_H
#define MOAT_SERVER_RUN_LEARNER_LAG_H

#include "db/member/member.h"
#include "db/state/members.h"

#define LEARNER_LAG_INTERVAL_MS 1000u /* time between two measurements */

struct learner_progress {
    uint64_t id;
    uint64_t confirmed_ns; /* the learner has everything that was committed at this time */
    uint64_t probe_ns;     /* when the measurement in progress began */
    uint64_t probe_index;  /* on the leader: the commit index at probe_ns */
};

struct learner_lag { /* initialize with {0}; all fields are private */
    struct env *env;
    struct member *member;
    uint64_t self;
    uint64_t next_ns;
    /* A learner measures its own lag with a linearizable read. */
    struct learner_progress own;
    struct read_waiter read;
    bool reading;
    /* The leader measures the lag of each learner by its acknowledgements. */
    struct learner_progress others[MEMBERS_MAX];
    size_t others_n;
};

/* Begin to measure. After learner_lag_stop, the member's own lag continues from its old value, so
 * installing a snapshot does not reset it. */
void learner_lag_start(struct learner_lag *l, struct env *env, struct member *member,
                       uint64_t self);
void learner_lag_stop(struct learner_lag *l);
/* Call this in every iteration of the event loop. Raft's heartbeats keep the loop turning. */
void learner_lag_turn(struct learner_lag *l);
/* Append moat_learner_lag_seconds, if this member is a learner or the leader of one. */
void learner_lag_metrics(const struct learner_lag *l, struct buf *out);

#endif
