/* The allocator that nghttp2 uses. nghttp2 allocates five small blocks for each request, so freed
 * blocks are kept for reuse. */
#include "core/base/recycle.h"
#include "net/http/h2.h"

#include <stdlib.h>

static void *on_malloc(size_t n, void *user)
{
    (void)user;
    return recycle_alloc(n);
}

static void on_free(void *p, void *user)
{
    (void)user;
    recycle_free(p);
}

static void *on_calloc(size_t count, size_t size, void *user)
{
    (void)user;
    return calloc(count, size);
}

static void *on_realloc(void *p, size_t n, void *user)
{
    (void)user;
    return realloc(p, n);
}

nghttp2_mem h2_memory(void)
{
    return (nghttp2_mem){
        .malloc = on_malloc, .free = on_free, .calloc = on_calloc, .realloc = on_realloc};
}
