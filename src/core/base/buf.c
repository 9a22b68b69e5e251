#include "core/base/buf.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/recycle.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define BUF_CAP_MIN 64 /* bytes */

/* glibc's memcpy may use the instruction `rep movsb` for more than COPY_PIECE bytes. On AMD's Zen
 * 3, that instruction is 20 times slower if the destination's offset in its page is 1 to
 * SLOW_DISTANCE bytes above the source's. Buffers whose sizes are powers of two often lie at just
 * such a distance. Debian 12's glibc lacks the fix (glibc bug 30994, which includes Zen 4). */
#define COPY_PIECE    2048u
#define SLOW_DISTANCE 31u
#define PAGE_BYTES    4096u

void buf_fini(struct buf *b)
{
    if (b->p) /* most that are there for a rare case stay empty */
        recycle_free(b->p);
    *b = (struct buf){0};
}

/* Apart, so that what has room needs no call. */
static NOINLINE void grow(struct buf *b, size_t more)
{
    must(more <= SIZE_MAX / 2 - b->n);
    size_t cap = b->cap ? b->cap : BUF_CAP_MIN;
    while (cap < b->n + more)
        cap *= 2;
    b->p = b->p ? mem_realloc(b->p, cap) : recycle_alloc(cap);
    b->cap = cap;
}

void buf_reserve(struct buf *b, size_t more)
{
    if (b->cap - b->n < more)
        grow(b, more);
}

uint8_t *buf_extend(struct buf *b, size_t n)
{
    buf_reserve(b, n ? n : 1); /* so that there is a place, also for nothing */
    uint8_t *at = b->p + b->n;
    b->n += n;
    return at;
}

static NOINLINE void append_large(struct buf *b, const uint8_t *from, size_t n)
{
    uint8_t *to = buf_extend(b, n);
    size_t distance = ((uintptr_t)to - (uintptr_t)from) % PAGE_BYTES;
    size_t piece = distance > 0 && distance <= SLOW_DISTANCE ? COPY_PIECE : n;
    for (size_t at = 0; at < n; at += piece)
        memcpy(to + at, from + at, n - at < piece ? n - at : piece);
}

void buf_append(struct buf *b, const void *p, size_t n)
{
    if (n > COPY_PIECE)
        append_large(b, p, n);
    else if (n)
        memcpy(buf_extend(b, n), p, n);
}

void buf_append_slice(struct buf *b, struct slice s)
{
    buf_append(b, s.p, s.n);
}

void buf_append_u8(struct buf *b, uint8_t v)
{
    *buf_extend(b, 1) = v;
}

void buf_printf(struct buf *b, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    va_list again;
    va_copy(again, args);
    char none[1];
    int n = vsnprintf(none, sizeof(none), fmt, args);
    va_end(args);
    must(n >= 0);
    buf_reserve(b, (size_t)n + 1);
    vsnprintf((char *)b->p + b->n, (size_t)n + 1, fmt, again);
    va_end(again);
    b->n += (size_t)n;
}

void buf_consume(struct buf *b, size_t n)
{
    must(n <= b->n);
    if (n == 0)
        return;
    memmove(b->p, b->p + n, b->n - n);
    b->n -= n;
}
