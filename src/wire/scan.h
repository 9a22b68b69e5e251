/* scan - iterates over the fields of an encoded protobuf message.
 *
 * All decoders in this folder use it, so they agree on what is malformed. The rules are those of
 * Go's protowire: field numbers range from 1 to 2^29-1, a varint has at most ten bytes and fits in
 * 64 bits, and groups are properly nested. The caller interprets the fields. */
#ifndef MOAT_WIRE_SCAN_H
#define MOAT_WIRE_SCAN_H

#include "core/base/cc.h"
#include "core/base/rc.h"
#include "core/base/slice.h"

#define SCAN_GROUPS_MAX 100        /* maximum nesting of groups, which no client uses */
#define SCAN_NUMBER_MAX 536870911u /* 2^29 - 1 */

/* Protobuf's wire types. */
enum scan_type {
    SCAN_VARINT = 0,
    SCAN_FIXED64 = 1,
    SCAN_BYTES = 2,
    SCAN_GROUP = 3,
    SCAN_GROUP_END = 4,
    SCAN_FIXED32 = 5
};

#define SCAN_TAG(number, type) ((uint32_t)(number) << 3 | (type))

struct scan_field {
    uint32_t tag;       /* SCAN_TAG(number, type) */
    uint64_t value;     /* set for SCAN_VARINT */
    struct slice bytes; /* set for SCAN_BYTES */
};

/* Read a varint from the front of `in`. Returns false if it is truncated or exceeds 64 bits; the
 * position of `in` is then undefined. */
MUST_USE bool scan_varint_long(struct slice *in, uint64_t *v);

MUST_USE static inline bool scan_varint(struct slice *in, uint64_t *v)
{
    if (in->n > 0 && in->p[0] < 0x80) {
        *v = in->p[0];
        *in = slice_skip(*in, 1);
        return true;
    }
    return scan_varint_long(in, v);
}

/* Skip the value of a field whose wire type is neither varint nor bytes. */
MUST_USE enum rc scan_skip(struct slice *in, uint32_t tag);

/* Read the next field. The values of groups and fixed-width fields are skipped. Returns RC_END
 * after the last field, RC_MALFORMED for invalid input, or RC_LIMIT if groups are nested too
 * deeply. */
MUST_USE static inline enum rc scan_next(struct slice *in, struct scan_field *f)
{
    if (in->n == 0)
        return RC_END;
    uint64_t tag;
    if (!scan_varint(in, &tag) || tag < SCAN_TAG(1, 0) || tag > SCAN_TAG(SCAN_NUMBER_MAX, 7))
        return RC_MALFORMED;
    f->tag = (uint32_t)tag;
    if ((tag & 7) == SCAN_VARINT)
        return scan_varint(in, &f->value) ? RC_OK : RC_MALFORMED;
    if ((tag & 7) != SCAN_BYTES)
        return scan_skip(in, f->tag);
    uint64_t n;
    if (!scan_varint(in, &n) || n > in->n)
        return RC_MALFORMED;
    f->bytes = (struct slice){in->p, (size_t)n};
    *in = slice_skip(*in, (size_t)n);
    return RC_OK;
}

#endif
