#include "db/mvcc/range_sort.h"

#include "core/base/mem.h"

#include <stdlib.h>
#include <string.h>

/* Return true if a may come before b. As in etcd, rows with equal sort keys stay in key order, for
 * both ascending and descending sorts. */
static bool may_precede(const struct range_sort *p, const struct range_row *a,
                        const struct range_row *b)
{
    int c = p->by_bytes ? slice_cmp(a->bytes, b->bytes)
                        : (a->number > b->number) - (a->number < b->number);
    return p->descend ? c >= 0 : c <= 0;
}

/* A stable merge sort. Only the first half is moved aside, so `spare` needs room for n / 2 rows. */
static void merge_sort(const struct range_sort *p, struct range_row *v, size_t n,
                       struct range_row *spare)
{
    size_t half = n / 2;
    if (n < 2)
        return;
    merge_sort(p, v, half, spare);
    merge_sort(p, v + half, n - half, spare);
    if (may_precede(p, &v[half - 1], &v[half]))
        return;
    memcpy(spare, v, half * sizeof(*v));
    for (size_t a = 0, b = half, to = 0; a < half; to++)
        v[to] = b == n || may_precede(p, &spare[a], &v[b]) ? spare[a++] : v[b++];
}

static void sort(struct range_sort *p)
{
    struct range_row *spare = mem_alloc((p->n / 2 + 1) * sizeof(*spare));
    merge_sort(p, p->v, p->n, spare);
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
