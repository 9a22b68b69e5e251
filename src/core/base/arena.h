/* arena - an allocator for the memory of one request, which is freed all at once.
 *
 * {0} is an empty arena. It grows in blocks, and nothing is freed before arena_fini. The caller can
 * provide the first block with arena_init, so that a small request needs no heap allocation. */
#ifndef MOAT_CORE_BASE_ARENA_H
#define MOAT_CORE_BASE_ARENA_H

#include "core/base/cc.h"
#include "core/base/slice.h"

struct arena_block;

struct arena {
    uint8_t *at;
    size_t left;
    struct arena_block *blocks;
    size_t total; /* bytes that the arena has allocated from the heap */
};

void arena_init(struct arena *a, void *first, size_t n);
void arena_fini(struct arena *a);
/* Overwrite all heap blocks of the arena, which may have held secrets. */
void arena_wipe(struct arena *a);
MUST_USE void *arena_alloc(struct arena *a, size_t n); /* aligned for any type; not zeroed */
MUST_USE void *arena_zalloc(struct arena *a, size_t n);
MUST_USE struct slice arena_copy(struct arena *a, struct slice s);
/* Copy s into the arena and add a terminating NUL. */
MUST_USE char *arena_string(struct arena *a, struct slice s);
MUST_USE char *arena_printf(struct arena *a, const char *fmt, ...) PRINTF(2, 3);
/* Return an array of slices that refer to the strings, which are not copied. */
MUST_USE struct slice *arena_slices(struct arena *a, const char *const *strings, size_t n);

#endif
