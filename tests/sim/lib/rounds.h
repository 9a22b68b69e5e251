/* rounds - simulates the rounds in which a leader confirms linearizable reads, with several voting
 * members, elections and late responses.
 *
 * Any member may believe that it is the leader, but only one is. A write commits once a quorum has
 * adopted the leader's term. The invariant is that a confirmed read sees every write committed
 * anywhere before the read was requested. Only Raft's terms, and which members have adopted them,
 * are simulated. */
#ifndef MOAT_SIM_LIB_ROUNDS_H
#define MOAT_SIM_LIB_ROUNDS_H

#include <stdbool.h>
#include <stdint.h>

struct rounds_result {
    bool failed;
    uint64_t reads; /* confirmed reads */
    uint64_t refused;
    uint64_t elections;
    uint64_t trace;
};

void rounds_run(uint64_t seed, uint64_t steps, struct rounds_result *out);

#endif
