/* rounds - simulates read rounds among several voters, with elections and late answers.
 *
 * Every member may believe that it leads; only one does. A write commits when a majority has
 * adopted the leader's term. The rule: a confirmed read sees every write that was committed
 * anywhere before the read was requested. Of raft this simulates only terms, and who has adopted
 * them. */
#ifndef MOAT_SIM_LIB_ROUNDS_H
#define MOAT_SIM_LIB_ROUNDS_H

#include <stdbool.h>
#include <stdint.h>

struct rounds_result {
    bool failed;
    uint64_t reads; /* confirmed */
    uint64_t refused;
    uint64_t elections;
    uint64_t trace;
};

void rounds_run(uint64_t seed, uint64_t steps, struct rounds_result *out);

#endif
