/* arena - a model of core/base/arena.h, in which each allocation is an object of its own.
 *
 * primitives/arena.c proves that the real allocations are as large, and do not overlap. */
#ifndef PROOFS_LIB_ARENA_H
#define PROOFS_LIB_ARENA_H

#include "lib/slice.h"
/* The models must come first. */
#include "core/base/arena.h"

/* The real allocator asserts this limit, too. */
#define ARENA_ALLOCATE(n, zeroed) (CHECK((n) <= SIZE_MAX / 4), ALLOCATE(n, zeroed))
#define arena_alloc(a, n)         ARENA_ALLOCATE(n, false)
#define arena_zalloc(a, n)        ARENA_ALLOCATE(n, true)

struct slice arena_copy(struct arena *a, struct slice s)
{
    CHECK(is_slice(s));
    return slice_of(any_bytes(s.n), s.n);
}

char *arena_string(struct arena *a, struct slice s)
{
    CHECK(is_slice(s));
    char *copy = (char *)any_bytes(s.n + 1);
    ASSUME(copy[s.n] == '\0');
    return copy;
}

char *arena_printf(struct arena *a, const char *fmt, ...)
{
    CHECK_FORMAT(fmt);
    return any_string(OBJECT_MAX);
}

#endif
