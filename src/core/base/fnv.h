/* fnv - the 64-bit FNV-1a hash. Use it only where an attacker gains nothing from collisions. */
#ifndef MOAT_CORE_BASE_FNV_H
#define MOAT_CORE_BASE_FNV_H

#include "core/base/slice.h"

#define FNV_SEED 0xcbf29ce484222325u

/* Add v to the hash h. Start with h = FNV_SEED, or with the hash of the preceding data. */
static inline uint64_t fnv_add(uint64_t h, uint64_t v)
{
    return (h ^ v) * 0x100000001b3u;
}

static inline uint64_t fnv_hash(uint64_t h, struct slice s)
{
    for (size_t i = 0; i < s.n; i++)
        h = fnv_add(h, s.p[i]);
    return h;
}

#endif
