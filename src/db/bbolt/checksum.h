/* checksum - the checksum of a bbolt meta page: 64-bit FNV-1a. */
#ifndef MOAT_DB_BBOLT_CHECKSUM_H
#define MOAT_DB_BBOLT_CHECKSUM_H

#include "core/base/fnv.h"

static inline uint64_t bbolt_checksum(struct slice s)
{
    return fnv_hash(FNV_SEED, s);
}

#endif
