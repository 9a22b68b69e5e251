/* compare - comparison functions, for example for qsort and bsearch. */
#ifndef MOAT_CORE_BASE_COMPARE_H
#define MOAT_CORE_BASE_COMPARE_H

#include "core/base/slice.h"

static inline int compare_u64(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

static inline int compare_slices(const void *a, const void *b)
{
    return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

static inline uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t max_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Compare the ends of two key ranges. An empty end is unbounded, and so is the greatest. */
static inline int key_bound_compare(struct slice x, struct slice y)
{
    if (x.n == 0 || y.n == 0)
        return (x.n == 0) - (y.n == 0);
    return slice_cmp(x, y);
}

#endif
