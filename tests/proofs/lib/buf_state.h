/* buf_state - the invariant of struct buf, and arbitrary buffers that satisfy it. */
#ifndef PROOFS_LIB_BUF_STATE_H
#define PROOFS_LIB_BUF_STATE_H

#include "lib/slice.h"
/* The models must come first. */
#include "core/base/buf.h"

static bool is_buf(const struct buf *b)
{
    if (b->cap == 0)
        return b->n == 0 && !b->p;
    return b->n <= b->cap && can_write(b->p, b->cap) && __CPROVER_DYNAMIC_OBJECT(b->p) &&
           __CPROVER_POINTER_OFFSET(b->p) == 0;
}

static struct buf any_buf(void)
{
    size_t cap = any_up_to(OBJECT_MAX);
    uint8_t *p = any_bytes(cap);
    return (struct buf){cap > 0 ? p : NULL, any_up_to(cap), cap};
}

/* For INDUCTION: check that *b is valid, and replace it with any other valid buffer. */
static void havoc_buf(struct buf *b)
{
    CHECK(is_buf(b));
    *b = any_buf();
}

#endif
