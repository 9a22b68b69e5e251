/* odds - the named options of the cluster simulation. odds.def lists them. */
#ifndef MOAT_SIM_LIB_ODDS_H
#define MOAT_SIM_LIB_ODDS_H

#include "core/env/env.h"

#include <stdio.h>

struct odds {
#define ODDS(name, value, meaning) uint32_t name;
#include "sim/lib/odds.def"
#undef ODDS
};

extern const struct odds odds_defaults;

/* Apply a setting of the form NAME=VALUE. */
MUST_USE enum rc odds_set(struct odds *o, const char *setting, struct err *err);
/* Print every option with its value and its meaning. */
void odds_print(const struct odds *o, FILE *out);

/* Return an index into weights, in proportion to its weight, or n if all weights are 0. */
size_t odds_choose(struct rng *rng, const uint32_t *weights, size_t n);

/* Return a random number of nanoseconds below `ms` milliseconds. */
static inline uint64_t odds_within_ms(struct rng *rng, uint32_t ms)
{
    return rng_below(rng, (uint64_t)ms * NS_PER_MS);
}

#endif
