/* balance - chooses the server for a connection, by the rules of SRV records (RFC 2782).
 *
 * Only the lowest priority that has a candidate counts. Within it each is chosen as often as its
 * weight says; those without a weight take turns, and beside weights they get one in a hundred. */
#ifndef MOAT_PROXY_TCP_BALANCE_H
#define MOAT_PROXY_TCP_BALANCE_H

#include "core/base/rng.h"

#include <stddef.h>

#define BALANCE_MAX 64u /* servers; a set of them is a bit for each */

struct balance {
    struct {
        uint32_t priority;
        uint16_t weight;
    } v[BALANCE_MAX];
    size_t n;
    size_t last; /* of those that take turns */
};

/* One of the candidates, of which there is at least one. */
size_t balance_pick(struct balance *b, uint64_t candidates, struct rng *rng);

#endif
