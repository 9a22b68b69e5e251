/* buf_real - the real core/base/buf.c, for the proofs of the primitives. */
#ifndef PROOFS_LIB_BUF_REAL_H
#define PROOFS_LIB_BUF_REAL_H

#include "lib/buf_state.h"

#define LOOP_grow_1         INDUCTION(cap > 0, HAVOC(cap))
#define LOOP_append_large_1 INDUCTION(at <= 2 * OBJECT_MAX, HAVOC(at), __CPROVER_havoc_object(to))

#include "core/base/buf.c"

void *recycle_alloc(size_t n)
{
    return any_bytes(n);
}

void recycle_free(void *p)
{
    free(p);
}

void *mem_realloc(void *p, size_t n)
{
    free(p);
    return any_bytes(n);
}

/* primitives/buf.c proves this in prove_reserve. */
void stub_grow(struct buf *b, size_t more)
{
    CHECK(is_buf(b) && more <= SIZE_MAX / 2 - b->n);
    size_t n = b->n;
    free(b->p);
    *b = any_buf();
    ASSUME(b->n == n && b->cap >= n + more);
}

#endif
