/* rng - a seeded, reproducible pseudo-random generator (xoshiro256**). Do not use it for
 * secrets. */
#ifndef MOAT_CORE_BASE_RNG_H
#define MOAT_CORE_BASE_RNG_H

#include <stdbool.h>
#include <stdint.h>

struct rng {
    uint64_t s[4];
};

void rng_seed(struct rng *r, uint64_t seed);
uint64_t rng_u64(struct rng *r);
uint64_t rng_below(struct rng *r, uint64_t bound);             /* from 0 to bound - 1; bound > 0 */
uint64_t rng_between(struct rng *r, uint64_t lo, uint64_t hi); /* from lo to hi, inclusive */
bool rng_chance(struct rng *r, uint64_t per_million);

#endif
