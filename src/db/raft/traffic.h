/* traffic - counts the messages that carry log entries. The counts are used only for statistics. */
#ifndef MOAT_DB_RAFT_TRAFFIC_H
#define MOAT_DB_RAFT_TRAFFIC_H

#include <stddef.h>
#include <stdint.h>

/* Maximum number of followers with traffic statistics. When the table is full, the follower that
 * has gone longest without a message is evicted. */
#define TRAFFIC_FOLLOWERS_MAX 64u

struct consensus;

/* Message counts for one direction. Initialize with {0}. */
struct traffic_flow {
    uint64_t messages; /* total since startup */
    uint64_t second;   /* time of the last message, in whole seconds */
    struct traffic_rate {
        uint64_t messages;
        uint64_t bytes;
    } in_it, before_it;
};

struct traffic_follower {
    uint64_t id;
    uint64_t sent;
    /* Messages, including heartbeats, that were dropped because there was no connection. */
    uint64_t lost;
    uint64_t sent_ns;
    /* Acknowledgement latency is measured for one message at a time. */
    uint64_t timed_index; /* last entry of the timed message; 0 if there is none */
    uint64_t timed_ns;
    uint64_t samples;
    uint64_t last_ns, least_ns, most_ns;
    double mean_ns;
    double squares; /* sum of squared deviations from the mean (Welford, 1962) */
};

struct traffic {
    struct traffic_flow sent;
    struct traffic_flow received;
    struct traffic_follower followers[TRAFFIC_FOLLOWERS_MAX];
};

const struct traffic *consensus_traffic(const struct consensus *q);

/* Record that a message with entries was sent, dropped, acknowledged or received. index is the
 * message's last entry. */
void traffic_sent(struct traffic *t, uint64_t to, uint64_t index, size_t bytes, uint64_t now_ns);
void traffic_lost(struct traffic *t, uint64_t to, uint64_t now_ns);
void traffic_confirmed(struct traffic *t, uint64_t from, uint64_t index, uint64_t now_ns);
void traffic_received(struct traffic *t, size_t bytes, uint64_t now_ns);

/* Return the messages and bytes of the last complete second. */
struct traffic_rate traffic_rate(const struct traffic_flow *f, uint64_t now_ns);
/* Return the statistics of a follower; all zeros if nothing was ever addressed to it. */
struct traffic_follower traffic_follower(const struct traffic *t, uint64_t id);
/* Return the standard deviation of the follower's acknowledgement latency. */
double traffic_deviation_ns(const struct traffic_follower *f);

#endif
