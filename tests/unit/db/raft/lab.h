/* lab - consensus on a log on a simulated disk, with a state machine that only records what it
 * applies. */
#ifndef MOAT_TESTS_QUORUM_LAB_H
#define MOAT_TESTS_QUORUM_LAB_H

#include "db/raft/consensus.h"
#include "db/raft/message.h"
#include "sim/lib/disk.h"
#include "sim/lib/workers.h"

#define LAB_MEMBER   0x3eu
#define LAB_SEEN_MAX 8192

struct lab_entry {
    uint64_t index;
    uint64_t term;
    enum wal_entry_kind kind;
    char text[24]; /* the body's beginning */
    void *ctx;
};

struct lab {
    struct env env;
    struct clock clock;
    uint64_t now_ns;
    struct timers timers;
    struct rng rng;
    struct sim_disk *disk;
    struct sim_workers workers;
    struct wal *wal;
    struct consensus *consensus;
    struct wal_recovered found;
    struct err err;

    struct consensus_snapshot snap; /* what storage holds, for the next start */
    struct buf conf;

    struct lab_entry seen[LAB_SEEN_MAX]; /* applied in this life */
    size_t seen_n;
    void *dropped[LAB_SEEN_MAX];
    size_t dropped_n;
    unsigned fatals;
    char fatal[ERR_TEXT_MAX];
    unsigned wal_errors;
    unsigned wakes;
    char refused[ERR_TEXT_MAX]; /* why the last message was */
    unsigned conflicts[2];      /* by enum consensus_conflict */
    uint64_t lacks;             /* an entry that only the leader's snapshot has; 0: none */
    void (*on_drop)(struct lab *l, void *ctx); /* may be NULL */
    void (*on_apply)(struct lab *l);           /* the last of seen; may be NULL */
    unsigned slow;                             /* how many more turns the entry "slow" takes */
    unsigned went_on;                          /* … and was */
    bool alone;                                /* the next start is with --force-new-cluster */
};

void lab_init(struct lab *l);
void lab_fini(struct lab *l);
enum rc lab_start(struct lab *l);
void lab_started(struct lab *l); /* the same; it must work */
void lab_stop(struct lab *l);
void lab_power_loss(struct lab *l);

void lab_propose(struct lab *l, const char *text, void *ctx);
void lab_run(struct lab *l); /* runs turns until nothing is left to write */
void lab_pass_ms(struct lab *l, uint64_t ms);

/* Storage has everything that was applied: the next start begins there. */
void lab_snapshot(struct lab *l);
/* The next start finds these members (LAB_MEMBER is 1 of n) in storage, as of this entry. */
void lab_members(struct lab *l, unsigned n, uint64_t index, uint64_t term);
void lab_learns(struct lab *l); /* … and LAB_MEMBER as a learner */

/* ---- Among others ---- */

/* One of three, with an empty log behind entry 10; everything before is in storage. */
struct lab *lab_one_of_three(struct lab *l);
/* Just enough of the other members vote for this one, starting with the first. */
void lab_lead(struct lab *l);

/* Messages from another member: 1 or 2. What is refused sets `refused`. */
void lab_receive(struct lab *l, unsigned from, struct raft_message *m);
void lab_receive_bytes(struct lab *l, unsigned from, struct buf *message); /* frees it */
void lab_receive_pair(struct lab *l, unsigned from, enum message_kind kind,
                      struct message_pair pair);
/* A leader of this term, member 2, has one entry for us behind the one at prev. */
void lab_append(struct lab *l, uint64_t term, uint64_t prev, uint64_t prev_term, uint64_t commit,
                const char *text);
/* A follower has everything up to this entry. */
void lab_confirm(struct lab *l, unsigned from, uint64_t index);

/* What this member says to another one. */
struct lab_word {
    unsigned kind;
    size_t bytes;
    struct raft_message m; /* of the core's; entries borrow */
    struct message_pair pair;
};
struct lab_talk {
    struct buf bytes;
    struct lab_word v[64];
    size_t n;
    uint64_t entries; /* in all of them */
};
/* Take what it has to say now, each time `max` bytes. */
void lab_hear(struct lab *l, unsigned to, size_t max, struct lab_talk *out);
void lab_forget(struct lab_talk *t);

#endif
