/* traffic - counts the messages that carry entries, for statistics. Nothing is decided by it. */
#ifndef MOAT_DB_RAFT_TRAFFIC_H
#define MOAT_DB_RAFT_TRAFFIC_H

#include <stddef.h>
#include <stdint.h>

#define TRAFFIC_FOLLOWERS_MAX 64u /* beyond it the one that was sent nothing for longest goes */

struct consensus;

/* Messages in one direction. {0} is none. */
struct traffic_flow {
    uint64_t messages; /* since the start */
    uint64_t second;   /* of the clock, in which the last one went */
    struct traffic_rate {
        uint64_t messages;
        uint64_t bytes;
    } in_it, before_it;
};

struct traffic_follower {
    uint64_t id;
    uint64_t sent;
    uint64_t lost; /* for lack of a connection; heartbeats, too */
    uint64_t sent_ns;
    /* The time until entries are confirmed is taken for one message after another. */
    uint64_t timed_index; /* its last entry; 0: none is timed */
    uint64_t timed_ns;
    uint64_t samples;
    uint64_t last_ns, least_ns, most_ns;
    double mean_ns;
    double squares; /* the sum of the squares of the distances from the mean (Welford, 1962) */
};

struct traffic {
    struct traffic_flow sent;
    struct traffic_flow received;
    struct traffic_follower followers[TRAFFIC_FOLLOWERS_MAX];
};

const struct traffic *consensus_traffic(const struct consensus *q);

/* Entries up to index were sent; they could not be; the follower has confirmed them. */
void traffic_sent(struct traffic *t, uint64_t to, uint64_t index, size_t bytes, uint64_t now_ns);
void traffic_lost(struct traffic *t, uint64_t to, uint64_t now_ns);
void traffic_confirmed(struct traffic *t, uint64_t from, uint64_t index, uint64_t now_ns);
void traffic_received(struct traffic *t, size_t bytes, uint64_t now_ns);

/* What went in the last whole second. */
struct traffic_rate traffic_rate(const struct traffic_flow *f, uint64_t now_ns);
/* All zeros for a member that nothing was meant for. */
struct traffic_follower traffic_follower(const struct traffic *t, uint64_t id);
double traffic_deviation_ns(const struct traffic_follower *f); /* the standard one */

#endif
