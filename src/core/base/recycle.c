#include "core/base/recycle.h"

#include "core/base/mem.h"
#include "core/base/must.h"

#include <malloc.h>
#include <stdlib.h>
#include <string.h>

/* Freed blocks are cached in one stack per size. The blocks in stack i have SIZE_BASE + i *
 * RECYCLE_SIZE_STEP bytes. */
#define SIZE_BASE     8u
#define CACHE_LINE    64u
#define STACK_CAP_MIN 16u /* initial capacity of a stack, in blocks */

_Static_assert(RECYCLE_BLOCK_MAX % RECYCLE_SIZE_STEP == SIZE_BASE, "the size of the last stack");
_Static_assert(SIZE_BASE >= sizeof(uintptr_t), "every cached block has room for its mark");

/* The calling thread's cache. Like any allocator state, it is global instead of being passed as a
 * parameter. */
static _Thread_local struct recycle_cache *current;

static size_t size_of_stack(size_t i)
{
    return SIZE_BASE + i * RECYCLE_SIZE_STEP;
}

/* Return the marker that is written at the start of each free block in the stack `s`. The marker
 * makes double-free detection cheap: recycle_free searches the stack for a block only if that block
 * already starts with the marker. */
static uintptr_t mark_of(const struct recycle_stack *s)
{
    return ~(uintptr_t)s;
}

static NOINLINE void check_not_cached(const struct recycle_stack *s, const void *p)
{
    for (uint32_t i = 0; i < s->n; i++)
        must(s->blocks[i] != p);
}

static NOINLINE void grow(struct recycle_stack *s)
{
    s->cap = s->cap ? s->cap * 2 : STACK_CAP_MIN;
    s->blocks = mem_realloc(s->blocks, s->cap * sizeof(*s->blocks));
}

struct recycle_cache *recycle_use(struct recycle_cache *c)
{
    struct recycle_cache *previous = current;
    current = c;
    return previous;
}

void recycle_flush(void)
{
    if (current)
        recycle_cache_fini(current);
}

void recycle_cache_fini(struct recycle_cache *c)
{
    for (size_t i = 0; i < ARRAY_LEN(c->by_size); i++) {
        struct recycle_stack *s = &c->by_size[i];
        while (s->n > 0)
            free(s->blocks[--s->n]);
        free(s->blocks);
    }
    *c = (struct recycle_cache){0};
}

void *recycle_alloc(size_t n)
{
    struct recycle_cache *c = current;
    if (!c || n > RECYCLE_BLOCK_MAX)
        return mem_alloc(n);
    size_t i = (n + RECYCLE_SIZE_STEP - 1 - SIZE_BASE) / RECYCLE_SIZE_STEP;
    struct recycle_stack *s = &c->by_size[i];
    if (s->n == 0)
        return mem_alloc(size_of_stack(i));
    void *p = s->blocks[--s->n];
    c->bytes -= size_of_stack(i);
    memset(p, 0, sizeof(uintptr_t));
    if (s->n > 0) /* prefetch the block that the next allocation will return */
        for (size_t at = 0; at < size_of_stack(i); at += CACHE_LINE)
            __builtin_prefetch((const uint8_t *)s->blocks[s->n - 1] + at, 1);
    return p;
}

void recycle_free(void *p)
{
    struct recycle_cache *c = current;
    size_t n = c && p ? malloc_usable_size(p) : 0;
    if (n < SIZE_BASE || n > RECYCLE_BLOCK_MAX) {
        free(p);
        return;
    }
    size_t i = (n - SIZE_BASE) / RECYCLE_SIZE_STEP;
    struct recycle_stack *s = &c->by_size[i];
    const uintptr_t mark = mark_of(s);
    if (memcmp(p, &mark, sizeof(mark)) == 0)
        check_not_cached(s, p);
    if (c->bytes + size_of_stack(i) > RECYCLE_BYTES_MAX) {
        free(p);
        return;
    }
    if (s->n == s->cap)
        grow(s);
    memcpy(p, &mark, sizeof(mark));
    s->blocks[s->n++] = p;
    c->bytes += size_of_stack(i);
}
