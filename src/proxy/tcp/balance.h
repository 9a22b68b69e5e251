/* balance - chooses the server for a connection, by the rules for SRV records (RFC 2782).
 *
 * Only the candidates with the lowest priority value are considered. Among them, each is chosen in
 * proportion to its weight. Servers with weight 0 are used in round-robin order; if others have a
 * weight, they get one connection in a hundred. */
#ifndef MOAT_PROXY_TCP_BALANCE_H
#define MOAT_PROXY_TCP_BALANCE_H

#include "core/base/rng.h"

#include <stddef.h>

#define BALANCE_MAX 64u /* maximum number of servers, so that a set fits in 64 bits */

struct balance {
    struct {
        uint32_t priority;
        uint16_t weight;
    } v[BALANCE_MAX];
    size_t n;
    size_t last; /* the last server chosen in round-robin order */
};

/* Choose a server from `candidates`, a non-empty bit set, and return its index. */
size_t balance_pick(struct balance *b, uint64_t candidates, struct rng *rng);

#endif
