/* read_index - linearizable reads without a log entry (ReadIndex; Raft thesis, 6.4).
 *
 * The leader serves reads in rounds. A round records the commit index and asks every voter to
 * confirm the leader's term. When a quorum has confirmed it and the recorded index is applied, the
 * round's reads see every write that was acknowledged before they arrived. Round numbers are never
 * reused, even after a leader change or a pause, because a response to an old round must not count
 * for a new one (etcd#20418). A response does count for all earlier rounds, because their reads had
 * arrived before its request was sent.
 *
 * Reads that arrive during a round share the next one. That round starts when all earlier rounds
 * have finished, or when the caller allows it to overlap them (read_index_overlap).
 *
 * On a follower, a round is one request to the leader, which responds with a read index once a
 * quorum has confirmed its term. The request itself counts as one confirmation (reads.c). */
#ifndef MOAT_DB_RAFT_READ_INDEX_H
#define MOAT_DB_RAFT_READ_INDEX_H

#include "core/base/list.h"
#include "core/base/rc.h"

#include <stdint.h>

#define READ_INDEX_VOTERS_MAX 64
#define READ_INDEX_ROUNDS_MAX 256u /* maximum rounds in progress */

struct read_waiter {
    struct list link;
    void (*ready)(struct read_waiter *w, enum rc rc);
    /* The read was requested by another member, so it completes as soon as the read index is
     * confirmed, without waiting for this member to apply it. */
    bool elsewhere;
    uint64_t round;
    uint64_t index; /* the read index, which must be applied before the read */
};

struct read_index {
    uint64_t self;
    uint64_t number;   /* number of the newest round */
    uint64_t finished; /* the rounds after this number are in progress */
    bool may_overlap;  /* the next round need not wait for those in progress */
    /* These two fields are the same for all rounds in progress. */
    uint64_t term;
    uint64_t leader; /* the leader being asked; 0 if this member is the leader */
    struct read_ack {
        uint64_t from;
        uint64_t number; /* the newest round that this member has confirmed */
    } acks[READ_INDEX_VOTERS_MAX];
    size_t ack_n;
    struct list asking;   /* reads of the rounds in progress, oldest first */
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

/* The first round gets the number after `number`. */
void read_index_init(struct read_index *ri, uint64_t self, uint64_t number, void *arg,
                     void (*ask)(void *arg, uint64_t number, uint64_t term));

/* Queue a read; read_index_step starts it. */
void read_index_add(struct read_index *ri, struct read_waiter *w);

/* Return true if queued reads wait only because other rounds are in progress. */
bool read_index_is_delaying(const struct read_index *ri);
/* Let the next round start although other rounds are in progress. */
void read_index_overlap(struct read_index *ri);

/* Make progress as the leader of `term`: count the responses, start a round for the queued reads,
 * and complete reads. */
void read_index_step(struct read_index *ri, uint64_t term, uint64_t committed, uint64_t applied,
                     struct read_voters voters);

/* Record a voter's response to round `number`. `term` is the voter's current term. */
void read_index_answer(struct read_index *ri, uint64_t from, uint64_t number, uint64_t term);

/* Make progress as a follower: request a read index from the leader if reads are queued, and
 * complete reads. */
void read_index_follow(struct read_index *ri, uint64_t leader, uint64_t applied);

/* Record the leader's response to round `number`. The reads of this and all earlier rounds complete
 * when index is applied. */
void read_index_leader_answer(struct read_index *ri, uint64_t from, uint64_t number,
                              uint64_t index);

/* Queue all pending reads for a new round, in their order. Call this when there is no leader or a
 * response may have been lost. */
void read_index_restart(struct read_index *ri);

/* Resend the request of the newest round. The request or a response may have been lost because the
 * other member had not yet opened its connection. Duplicate responses are counted only once. */
void read_index_repeat(struct read_index *ri);

/* Fail every pending read with RC_NOT_LEADER. Call this at shutdown. */
void read_index_fail(struct read_index *ri);

#endif
