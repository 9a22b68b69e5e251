/* message - a table-driven protobuf encoder and decoder.
 *
 * src/wire/etcd.def lists the number, type and name of each field of each message. The C structs
 * (wire/etcd.h), the decoder, the encoder and the JSON conversion all use that list.
 *
 * In a struct, bytes and string fields are slices that point into the input. A sub-message is a
 * pointer, which is NULL if absent. A repeated field `kvs` is an array with the length `kvs_n`. At
 * most one member of a oneof is set, and `<oneof>_case` holds its field number, or 0. Enums are
 * int32_t and may hold unknown values. Unknown fields are skipped. Source: protobuf's encoding
 * guide; etcd's rpc.proto and kv.proto. */
#ifndef MOAT_WIRE_MESSAGE_H
#define MOAT_WIRE_MESSAGE_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "core/base/rc.h"
#include "core/base/slice.h"

/* Maximum nesting depth of messages. Each nested transaction adds two levels, and etcd allows 128
 * nested transactions if each is the only operation (--max-txn-ops). */
#define WIRE_DEPTH_MAX 300

/* WIRE_MEMORY_BASE and WIRE_MEMORY_PER_BYTE limit the arena memory that wire_decode uses. The
 * factor is large because a two-byte operation decodes to a 40-byte struct. Only a message that
 * repeats the same sub-message field many times can reach the limit. */
#define WIRE_MEMORY_BASE     4096 /* bytes */
#define WIRE_MEMORY_PER_BYTE 64   /* additional bytes per byte of input */

static inline size_t wire_memory_max(size_t input)
{
    return WIRE_MEMORY_BASE + input * WIRE_MEMORY_PER_BYTE;
}

struct wire_message; /* A message's field table, such as wire_put_request in wire/etcd.h. */

struct wire_limits {
    unsigned depth_max; /* nesting depth, including the outermost message; at most WIRE_DEPTH_MAX */
    size_t memory_max;  /* bytes allocated from the arena, whose heap use may be four times that */
};

const char *wire_name(const struct wire_message *m); /* "etcdserverpb.PutRequest" */
size_t wire_size(const struct wire_message *m);      /* size of the message's C struct */

/* Decode `in` into *out, which has m's struct type and is zeroed first. The result points into `in`
 * and the arena. Returns RC_MALFORMED, RC_INVALID for a string that is not UTF-8, or RC_LIMIT if
 * nesting exceeds WIRE_DEPTH_MAX. Depth is checked before recursing, and the elements of a repeated
 * field are counted before their array is allocated. After a failure, *out is undefined.
 *
 * The rules are those of Go's protobuf (etcd 3.5 and later). Strings must be UTF-8. A known field
 * with the wrong wire type is treated as unknown. Repeated scalars may be packed or not. The last
 * member of a oneof wins. A sub-message that appears again is merged into the first: scalars are
 * replaced, and repeated fields are appended. */
MUST_USE enum rc wire_decode(const struct wire_message *m, struct slice in, struct arena *arena,
                             void *out);

/* Like wire_decode, but returns RC_LIMIT beyond the caller's limits. Use it where a request's size
 * does not bound its cost: a Txn of 1.5 MB can hold 700,000 operations. */
MUST_USE enum rc wire_decode_limited(const struct wire_message *m, struct slice in,
                                     const struct wire_limits *limits, struct arena *arena,
                                     void *out);

size_t wire_encoded_len(const struct wire_message *m, const void *msg);
/* Append the message as etcd 3.7 encodes it: fields in order of number, oneof members last, and
 * zero values omitted. A oneof member that is set is written even if it is zero. */
void wire_encode(const struct wire_message *m, const void *msg, struct buf *out);

#endif
