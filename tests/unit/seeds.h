/* The number of seeds of a property test, which depends on the test tier. */
#ifndef MOAT_TESTS_UNIT_SEEDS_H
#define MOAT_TESTS_UNIT_SEEDS_H

#include <stdint.h>
#include <stdlib.h>

/* Return $MOAT_SEED_PERCENT percent of full, but at least 1. Without the variable, return full. */
static inline uint64_t seed_count(uint64_t full)
{
    const char *percent = getenv("MOAT_SEED_PERCENT");
    uint64_t count = percent ? full * strtoull(percent, NULL, 10) / 100 : full;
    return count > 0 ? count : 1;
}

#endif
