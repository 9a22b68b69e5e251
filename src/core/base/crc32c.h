/* crc32c - the Castagnoli checksum (RFC 3720 B.4), using CPU instructions where available. */
#ifndef MOAT_CORE_BASE_CRC32C_H
#define MOAT_CORE_BASE_CRC32C_H

#include "core/base/slice.h"

/* Update crc with the bytes of s; start with crc 0. crc32c(crc32c(0, a), b) == crc32c(0, ab). */
uint32_t crc32c(uint32_t crc, struct slice s);

/* The portable implementation, for CPUs without the instruction. A test compares it with crc32c. */
uint32_t crc32c_portable(uint32_t crc, struct slice s);

#endif
