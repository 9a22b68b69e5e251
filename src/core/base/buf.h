/* buf - a growable byte buffer that owns its memory.
 *
 * {0} is an empty buffer. Appending never fails (core/base/mem.h). Invariant: n <= cap. */
#ifndef MOAT_CORE_BASE_BUF_H
#define MOAT_CORE_BASE_BUF_H

#include "core/base/cc.h"
#include "core/base/slice.h"

struct buf {
    uint8_t *p;
    size_t n;
    size_t cap;
};

void buf_fini(struct buf *b); /* frees the memory and leaves b empty */
/* makes room for `more` bytes after the contents */
void buf_reserve(struct buf *b, size_t more);
/* appends n uninitialized bytes and returns them */
uint8_t *buf_extend(struct buf *b, size_t n);
void buf_append(struct buf *b, const void *p, size_t n);
void buf_append_slice(struct buf *b, struct slice s);
void buf_append_u8(struct buf *b, uint8_t v);
void buf_printf(struct buf *b, const char *fmt, ...) PRINTF(2, 3); /* no terminating zero */
void buf_consume(struct buf *b, size_t n);                         /* drop the first n bytes */

/* Append a C string. This is inline so that the length of a literal is computed at compile time. */
static inline void buf_append_str(struct buf *b, const char *s)
{
    buf_append(b, s, strlen(s));
}

static inline void buf_clear(struct buf *b)
{
    b->n = 0;
}

static inline struct slice buf_slice(const struct buf *b)
{
    return (struct slice){b->p, b->n};
}

#endif
