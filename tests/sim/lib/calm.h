/* calm - a simulated cluster in which nothing goes wrong, to see what members and distance cost.
 *
 * The members are those of cluster.h, and their entries are judged in the same way. Every message
 * takes half a round trip, whatever its size; a write to a disk takes up to 3 ms, 1.5 on average;
 * computing takes no time. Clients are beside their member. */
#ifndef MOAT_SIM_LIB_CALM_H
#define MOAT_SIM_LIB_CALM_H

#include "sim/lib/cluster.h"

struct calm_options {
    size_t members;         /* 2 to CLUSTER_MEMBERS_MAX */
    uint64_t round_trip_ns; /* between any two; above 0 */
};

/* Gets are linearizable. */
enum calm_kind {
    CALM_LEADER_PUT,
    CALM_FOLLOWER_PUT,
    CALM_LEADER_GET,
    CALM_FOLLOWER_GET,
    CALM_KINDS
};

struct calm_result {
    struct cluster_result run;
    struct calm_latency {
        uint64_t p50_ns;
        uint64_t p99_ns;
    } took[CALM_KINDS];
    double messages; /* between all members, for each put to the leader; heartbeats included */
    double bytes;
};

/* 200 puts of 256 bytes a second: first to the leader; then to a follower, with 50 gets a second
 * from each of the two. */
void calm_run(const struct calm_options *opt, struct calm_result *out);

/* 1,000 puts of that size (at most 8 KiB) to the leader, all at once. */
void calm_burst(const struct calm_options *opt, size_t value_bytes, struct calm_result *out);

#endif
