/* read_index - linearizable reads without a log entry (ReadIndex; Raft thesis, 6.4).
 *
 * The leader serves reads in rounds. A round records the commit index and asks every voter to
 * confirm the leader's term. When a quorum has confirmed it and the recorded index is applied, the
 * round's reads see every write that was acknowledged before they arrived. Round numbers are never
 * reused, even after a leader change or a pause, because a response to an old round must not count
 * for a new one (etcd#20418). A round starts only after the previous one has finished, so all reads
 * that arrive in between share one round.
 *
 * On a follower, a round is one request to the leader, which responds with the index that its own
 * round has confirmed. */
#ifndef MOAT_DB_RAFT_READ_INDEX_H
#define MOAT_DB_RAFT_READ_INDEX_H

#include "core/base/list.h"
#include "core/base/rc.h"

#include <stdint.h>

#define READ_INDEX_VOTERS_MAX 64

struct read_waiter {
    struct list link;
    void (*ready)(struct read_waiter *w, enum rc rc);
    /* The read was requested by another member, so it completes as soon as the read index is
     * confirmed, without waiting for this member to apply it. */
    bool elsewhere;
    uint64_t index; /* the confirmed index, which must be applied before the read */
};

struct read_index {
    uint64_t self;
    uint64_t number; /* number of the current or last round */
    uint64_t term;
    uint64_t index;  /* the commit index when the round began */
    bool out;        /* a round is in progress */
    uint64_t leader; /* the leader being asked; 0 if this member is the leader */
    uint64_t acked[READ_INDEX_VOTERS_MAX];
    size_t acked_n;
    struct list asking;   /* reads in the current round */
    struct list queued;   /* reads for the next round */
    struct list applying; /* confirmed reads whose index is not yet applied */
    void *arg;
    /* Ask every other voter to confirm the term for round `number`. */
    void (*ask)(void *arg, uint64_t number, uint64_t term);
    /* Request a read index from the leader for round `number`. */
    void (*ask_leader)(void *arg, uint64_t leader, uint64_t number);
};

struct read_voters {
    const uint64_t *ids;
    size_t n;
};

void read_index_init(struct read_index *ri, uint64_t self, void *arg,
                     void (*ask)(void *arg, uint64_t number, uint64_t term));

/* Queue a read; read_index_step starts it. */
void read_index_add(struct read_index *ri, struct read_waiter *w);

/* Make progress as the leader of `term`: start a round if reads are queued and no round is in
 * progress, count the responses, and complete reads. */
void read_index_step(struct read_index *ri, uint64_t term, uint64_t committed, uint64_t applied,
                     struct read_voters voters);

/* Record a voter's response to round `number`. `term` is the voter's current term. */
void read_index_answer(struct read_index *ri, uint64_t from, uint64_t number, uint64_t term);

/* Make progress as a follower: request a read index from the leader if reads are queued, and
 * complete reads. */
void read_index_follow(struct read_index *ri, uint64_t leader, uint64_t applied);

/* Record the leader's response to round `number`. The round's reads complete when index is
 * applied. */
void read_index_leader_answer(struct read_index *ri, uint64_t from, uint64_t number,
                              uint64_t index);

/* Queue all pending reads for a new round. Call this when there is no leader or a response may have
 * been lost. */
void read_index_restart(struct read_index *ri);

/* Resend the request of the current round. The request or a response may have been lost because the
 * other member had not yet opened its connection. Duplicate responses are counted only once. */
void read_index_repeat(struct read_index *ri);

/* Fail every pending read with RC_NOT_LEADER. Call this at shutdown. */
void read_index_fail(struct read_index *ri);

#endif
