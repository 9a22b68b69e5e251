#include "db/mvcc/range_sort.h"

#include "core/base/mem.h"

#include <stdlib.h>
#include <string.h>

static int by_number(const struct range_row *a, const struct range_row *b)
{
    return (a->number > b->number) - (a->number < b->number);
}

static int by_bytes(const struct range_row *a, const struct range_row *b)
{
    return slice_cmp(a->bytes, b->bytes);
}

/* A stable merge sort: equal rows stay in the order of their keys, ascending or descending, as in
 * etcd. */
static void sort(struct range_sort *p)
{
    int (*cmp)(const struct range_row *, const struct range_row *) =
        p->by_bytes ? by_bytes : by_number;
    size_t n = p->n;
    struct range_row *from = p->v;
    struct range_row *spare = mem_calloc(n ? n : 1, sizeof(*spare));
    struct range_row *to = spare;
    for (size_t run = 1; run < n; run *= 2) {
        for (size_t lo = 0; lo < n; lo += 2 * run) {
            size_t mid = lo + run < n ? lo + run : n;
            size_t hi = lo + 2 * run < n ? lo + 2 * run : n;
            size_t a = lo;
            size_t b = mid;
            for (size_t k = lo; k < hi; k++) {
                int c = a < mid && b < hi ? cmp(&from[a], &from[b]) : 0;
                bool left = b >= hi || (a < mid && (p->descend ? c >= 0 : c <= 0));
                to[k] = left ? from[a++] : from[b++];
            }
        }
        struct range_row *swap = from;
        from = to;
        to = swap;
    }
    if (from != p->v)
        memcpy(p->v, from, n * sizeof(*p->v));
    free(spare);
}

static void cut(struct range_sort *p)
{
    sort(p);
    if (p->want > 0 && p->n > p->want)
        p->n = (size_t)p->want;
}

void range_sort_add(struct range_sort *p, const struct range_row *row)
{
    uint64_t spare = p->want > RANGE_SORT_SPARE ? p->want : RANGE_SORT_SPARE;
    p->seen++;
    if (p->want > 0 && p->n >= p->want && p->n - p->want >= spare)
        cut(p);
    if (p->n == p->cap) {
        p->cap = p->cap ? p->cap * 2 : 16;
        p->v = mem_realloc(p->v, p->cap * sizeof(*p->v));
    }
    p->v[p->n++] = *row;
}

void range_sort_finish(struct range_sort *p)
{
    cut(p);
    if (p->n > 0 && p->n < p->cap) {
        p->v = mem_realloc(p->v, p->n * sizeof(*p->v));
        p->cap = p->n;
    }
}
