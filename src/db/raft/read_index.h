/* read_index - linearizable reads without a log entry (raft thesis 6.4).
 *
 * A round records the commit index and asks every voter whether our term is still its own. When a
 * majority has confirmed that, and everything up to the recorded index is applied, the reads of
 * this round see every write that was acknowledged before they arrived. Rounds are numbered, and a
 * number is never used again, not even after a change of leader or a pause: an answer to an old
 * question must not count for a new one (etcd#20418). A round starts only after the previous one
 * was answered, so all reads that arrive in between share one.
 *
 * A member that does not lead asks the leader: a round is one question then, and the leader answers
 * with the index that its own round has confirmed. */
#ifndef MOAT_DB_RAFT_READ_INDEX_H
#define MOAT_DB_RAFT_READ_INDEX_H

#include "core/base/list.h"
#include "core/base/rc.h"

#include <stdint.h>

#define READ_INDEX_VOTERS_MAX 64

struct read_waiter {
    struct list link;
    void (*ready)(struct read_waiter *w, enum rc rc);
    bool elsewhere; /* read on another member: ready as soon as the index is confirmed */
    uint64_t index; /* once it is: up to it everything must be applied */
};

struct read_index {
    uint64_t self;
    uint64_t number; /* of the round in progress, or of the last one */
    uint64_t term;
    uint64_t index;  /* the commit index when the round began */
    bool out;        /* a round is in progress */
    uint64_t leader; /* whom it asks; 0: we lead, and ask the voters */
    uint64_t acked[READ_INDEX_VOTERS_MAX];
    size_t acked_n;
    struct list asking;   /* reads of the round in progress */
    struct list queued;   /* reads for the next round */
    struct list applying; /* confirmed: wait until their index is applied */
    void *arg;
    /* Send the question to every other voter. */
    void (*ask)(void *arg, uint64_t number, uint64_t term);
    /* Ask the leader. */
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

/* Go on as leader of `term`, with these indexes: start a round if reads wait and none is in
 * progress, count answers, complete reads. */
void read_index_step(struct read_index *ri, uint64_t term, uint64_t committed, uint64_t applied,
                     struct read_voters voters);

/* A voter answers question `number`: its term is `term`. */
void read_index_answer(struct read_index *ri, uint64_t from, uint64_t number, uint64_t term);

/* Go on as a follower of this leader: ask it if reads wait, and complete them. */
void read_index_follow(struct read_index *ri, uint64_t leader, uint64_t applied);

/* The leader answers: up to this index everything must be applied. */
void read_index_leader_answer(struct read_index *ri, uint64_t from, uint64_t number,
                              uint64_t index);

/* Nobody leads, or an answer may have been lost: waiting reads are asked again, or
 * cancelled before. */
void read_index_restart(struct read_index *ri);

/* Send the question of the round in progress again: it, or an answer, may have met a connection
 * that the other end did not have yet. Who has answered is not counted twice. */
void read_index_repeat(struct read_index *ri);

/* At the end: every waiting read fails with RC_NOT_LEADER. */
void read_index_fail(struct read_index *ri);

#endif
