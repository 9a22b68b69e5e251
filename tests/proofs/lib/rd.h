/* rd - a model of core/base/rd.h, whose reads return arbitrary values and new objects.
 *
 * primitives/rd.c proves that the real functions do what the model assumes. */
#ifndef PROOFS_LIB_RD_H
#define PROOFS_LIB_RD_H

#include "lib/slice.h"
/* The models must come first. */
#include "core/base/rd.h"

static struct rd any_rd(void)
{
    return (struct rd){any_slice(), any_bool()};
}

/* For INDUCTION. */
static void havoc_rd(struct rd *r)
{
    CHECK(is_slice(r->in));
    *r = any_rd();
}

static bool rd_advance(struct rd *r, size_t n)
{
    CHECK(is_slice(r->in));
    r->failed = r->failed || r->in.n < n;
    r->in = any_slice_of(r->failed ? r->in.n : r->in.n - n);
    return !r->failed;
}

struct slice rd_bytes(struct rd *r, size_t n)
{
    return any_slice_of(rd_advance(r, n) ? n : 0);
}

#define RD_NUMBER(name, type)                                                                      \
    type name(struct rd *r)                                                                        \
    {                                                                                              \
        return rd_advance(r, sizeof(type)) ? ANY(type) : 0;                                        \
    }

RD_NUMBER(rd_u8, uint8_t)
RD_NUMBER(rd_u16, uint16_t)
RD_NUMBER(rd_u32, uint32_t)
RD_NUMBER(rd_u64, uint64_t)
RD_NUMBER(rd_u32_big, uint32_t)
RD_NUMBER(rd_u64_big, uint64_t)

uint64_t rd_varint(struct rd *r)
{
    size_t n = any_up_to(10);
    rd_advance(r, n);
    r->failed = r->failed || n == 0 || any_bool();
    return r->failed ? 0 : ANY(uint64_t);
}

enum rc rd_done(const struct rd *r)
{
    return !r->failed && r->in.n == 0 ? RC_OK : RC_MALFORMED;
}

#endif
