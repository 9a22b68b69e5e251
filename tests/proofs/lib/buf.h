/* buf - a model of core/base/buf.h, wr.h and secret.h, in which a buffer's contents are arbitrary.
 *
 * A buffer may have no spare byte, and is freed and replaced when it grows. An access beyond the
 * reserved room therefore fails. The use of a stale pointer is found only in simple cases.
 *
 * primitives/buf.c proves that the real functions do what the model assumes. */
#ifndef PROOFS_LIB_BUF_H
#define PROOFS_LIB_BUF_H

#include "lib/buf_state.h"
/* The models must come first. */
#include "core/base/secret.h"
#include "core/base/wr.h"

void buf_fini(struct buf *b)
{
    CHECK(is_buf(b));
    free(b->p);
    *b = (struct buf){0};
}

/* Always using a new object keeps the number of objects that b->p can point to at one. If the real
 * buffer would not move, the old object stays valid. */
void buf_reserve(struct buf *b, size_t more)
{
    CHECK(is_buf(b) && more <= SIZE_MAX / 2 - b->n);
    if (b->cap - b->n < more) {
        free(b->p);
        b->cap = any_up_to(OBJECT_MAX);
        ASSUME(b->cap >= b->n + more);
    }
    uint8_t *p = any_bytes(b->cap);
    b->p = b->cap > 0 ? p : NULL;
}

uint8_t *buf_extend(struct buf *b, size_t n)
{
    buf_reserve(b, n ? n : 1);
    b->n += n;
    return b->p + (b->n - n);
}

static void buf_append_anything(struct buf *b, size_t n)
{
    buf_reserve(b, n);
    b->n += n;
}

void buf_append(struct buf *b, const void *p, size_t n)
{
    buf_append_anything(b, n);
    CHECK(can_read(p, n));
}

void buf_append_slice(struct buf *b, struct slice s)
{
    buf_append(b, s.p, s.n);
}

#define BUF_NUMBER(name, type)                                                                     \
    void name(struct buf *b, type v)                                                               \
    {                                                                                              \
        buf_append_anything(b, sizeof(v));                                                         \
    }

BUF_NUMBER(buf_append_u8, uint8_t)
BUF_NUMBER(buf_append_u16, uint16_t)
BUF_NUMBER(buf_append_u32, uint32_t)
BUF_NUMBER(buf_append_u64, uint64_t)
BUF_NUMBER(buf_append_u32_big, uint32_t)
BUF_NUMBER(buf_append_u64_big, uint64_t)

void buf_append_varint(struct buf *b, uint64_t v)
{
    buf_reserve(b, VARINT_MAX);
    b->n += varint_len(v);
}

void buf_printf(struct buf *b, const char *fmt, ...)
{
    CHECK_FORMAT(fmt);
    size_t n = any_up_to(INT32_MAX);
    buf_reserve(b, n + 1);
    b->n += n;
}

void buf_consume(struct buf *b, size_t n)
{
    buf_reserve(b, 0);
    CHECK(n <= b->n);
    b->n -= n;
}

void secret_buf_reserve(struct buf *b, size_t more)
{
    buf_reserve(b, more);
}

void secret_buf_fini(struct buf *b)
{
    buf_fini(b);
}

/* The model does not write, because moat wipes only what it does not use again. */
void secret_wipe(void *p, size_t n)
{
    CHECK(can_write(p, n));
}

bool secret_eq(struct slice a, struct slice b)
{
    CHECK(is_slice(a) && is_slice(b));
    return a.n == b.n && any_bool();
}

#endif
