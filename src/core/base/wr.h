/* wr - loads and stores fixed-width integers and varints, and appends them to a buf.
 *
 * Integers are little-endian unless the function name ends in _big. All supported hosts are
 * little-endian, so those loads and stores are plain copies. */
#ifndef MOAT_CORE_BASE_WR_H
#define MOAT_CORE_BASE_WR_H

#include "core/base/buf.h"

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "loads and stores are plain copies");

#define VARINT_MAX 10 /* bytes of the longest varint */

static inline uint32_t load_u32(const uint8_t *p)
{
    uint32_t v;
    memcpy(&v, p, sizeof(v));
    return v;
}

static inline uint64_t load_u64(const uint8_t *p)
{
    uint64_t v;
    memcpy(&v, p, sizeof(v));
    return v;
}

static inline uint64_t load_u64_big(const uint8_t *p)
{
    return __builtin_bswap64(load_u64(p));
}

static inline void store_u32(uint8_t *p, uint32_t v)
{
    memcpy(p, &v, sizeof(v));
}

static inline void store_u64(uint8_t *p, uint64_t v)
{
    memcpy(p, &v, sizeof(v));
}

static inline void store_u32_big(uint8_t *p, uint32_t v)
{
    store_u32(p, __builtin_bswap32(v));
}

static inline void store_u64_big(uint8_t *p, uint64_t v)
{
    store_u64(p, __builtin_bswap64(v));
}

/* Return the number of bytes that store_varint writes for v. */
static inline size_t varint_len(uint64_t v)
{
    return (size_t)(70 - __builtin_clzll(v | 1)) / 7;
}

/* Write v as a protobuf varint and return its end. p must have room for VARINT_MAX bytes. */
static inline uint8_t *store_varint(uint8_t *p, uint64_t v)
{
    while (v >= 0x80) {
        *p++ = (uint8_t)(v | 0x80);
        v >>= 7;
    }
    *p++ = (uint8_t)v;
    return p;
}

void buf_append_u16(struct buf *b, uint16_t v);
void buf_append_u32(struct buf *b, uint32_t v);
void buf_append_u64(struct buf *b, uint64_t v);
void buf_append_u32_big(struct buf *b, uint32_t v);
void buf_append_u64_big(struct buf *b, uint64_t v);
void buf_append_varint(struct buf *b, uint64_t v);
void buf_append_sized(struct buf *b, struct slice s); /* the length as a varint, then the bytes */

#endif
