/* recycle - keeps small freed blocks for the next request.
 *
 * A request allocates about ten blocks, and the requests of one batch free theirs together. glibc
 * caches only seven blocks of each size; it merges the others and splits them again later, which
 * took an eighth of the CPU time of a put.
 *
 * The blocks are ordinary blocks of malloc. A block from recycle_alloc may be passed to realloc or
 * free, and any block of malloc to recycle_free, on any thread. A thread that uses no cache calls
 * malloc and free directly. */
#ifndef MOAT_CORE_BASE_RECYCLE_H
#define MOAT_CORE_BASE_RECYCLE_H

#include "core/base/cc.h"

#include <stddef.h>
#include <stdint.h>

#define RECYCLE_BLOCK_MAX 1032u      /* bytes of the largest block that is kept for reuse */
#define RECYCLE_BYTES_MAX (4u << 20) /* bytes of freed blocks that one thread keeps for reuse */

#define RECYCLE_SIZE_STEP 16u /* glibc's blocks hold 24, 40, 56, … bytes */

/* The addresses are stored outside the blocks, so a write to a freed block cannot redirect a later
 * allocation. */
struct recycle_stack {
    void **blocks;
    uint32_t n;
    uint32_t cap;
};

struct recycle_cache {
    struct recycle_stack by_size[RECYCLE_BLOCK_MAX / RECYCLE_SIZE_STEP + 1];
    size_t bytes;
};

/* Make the calling thread use this cache, or none if it is NULL. Returns the previous cache. */
struct recycle_cache *recycle_use(struct recycle_cache *c);

/* Free all blocks of the calling thread's cache, which stays in use. */
void recycle_flush(void);

/* Free all blocks of a cache. It is then empty, and may be used again. */
void recycle_cache_fini(struct recycle_cache *c);

/* Like mem_alloc: never returns NULL, and does not zero the block. */
MUST_USE void *recycle_alloc(size_t n);

/* Like free. Terminates the process if the block is in the cache already. */
void recycle_free(void *p);

#endif
