/* calm - simulates a cluster without faults, to measure the cost of more members and of network
 * distance.
 *
 * The members and the checks are those of cluster.h. Every message takes half a round trip,
 * whatever its size. A disk write takes up to 3 ms, 1.5 ms on average. Computation takes no time,
 * and there is no latency between a client and its member. */
#ifndef MOAT_SIM_LIB_CALM_H
#define MOAT_SIM_LIB_CALM_H

#include "sim/lib/cluster.h"

struct calm_options {
    size_t members;         /* 2 to CLUSTER_MEMBERS_MAX */
    uint64_t round_trip_ns; /* between any two members; must be greater than 0 */
};

/* The kinds of request whose latency is measured. All gets are linearizable. */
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
    double messages; /* messages between all members per put to the leader, including heartbeats */
    double bytes;
};

/* Send 200 puts of 256 bytes per second, first to the leader and then to a follower. During the
 * second phase, also send 50 gets per second to each of the two. */
void calm_run(const struct calm_options *opt, struct calm_result *out);

/* Send 1,000 puts to the leader at once, each with a value of value_bytes (at most 8 KiB). */
void calm_burst(const struct calm_options *opt, size_t value_bytes, struct calm_result *out);

#endif
