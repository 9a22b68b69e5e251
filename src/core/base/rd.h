/* rd - a cursor for parsing binary data, which remembers its first failure.
 *
 * Read all fields, then check once with rd_done(). After a failure, every read returns zero or an
 * empty slice. Integers are little-endian unless the function name ends in _big. Returned slices
 * point into the input. */
#ifndef MOAT_CORE_BASE_RD_H
#define MOAT_CORE_BASE_RD_H

#include "core/base/cc.h"
#include "core/base/rc.h"
#include "core/base/slice.h"

struct rd {
    struct slice in; /* the unread input */
    bool failed;
};

uint8_t rd_u8(struct rd *r);
uint16_t rd_u16(struct rd *r);
uint32_t rd_u32(struct rd *r);
uint64_t rd_u64(struct rd *r);
uint32_t rd_u32_big(struct rd *r);
uint64_t rd_u64_big(struct rd *r);
uint64_t rd_varint(struct rd *r); /* protobuf base 128, at most 10 bytes */
struct slice rd_bytes(struct rd *r, size_t n);

/* Return RC_OK if all reads succeeded and no input is left, and RC_MALFORMED otherwise. */
MUST_USE enum rc rd_done(const struct rd *r);

#endif
