/* range_sort - sorts the pairs of a range and keeps only the first N (a top-N sort).
 *
 * Rows that can no longer be among the first N are dropped along the way, so finding the first ten
 * of a million keys needs little memory. */
#ifndef MOAT_DB_MVCC_RANGE_SORT_H
#define MOAT_DB_MVCC_RANGE_SORT_H

#include "db/mvcc/index.h"

/* Minimum number of rows beyond the requested limit that are collected before the rows are sorted
 * and the surplus is dropped. */
#define RANGE_SORT_SPARE 1000

struct range_row {
    struct revision rev;
    uint32_t size; /* size in the response, including the field prefix */
    union {
        int64_t number; /* the sort key, when sorting by a number */
        /* The sort key, when sorting by key or value. Valid only until range_sort_finish. */
        struct slice bytes;
    };
};

_Static_assert(sizeof(struct range_row) <= 40,
               "docs/reference/limits.md states the memory per key");

/* The state of a sort. Set want, by_bytes and descend, and zero the other fields. */
struct range_sort {
    struct range_row *v; /* the rows; the caller frees this array */
    size_t n;
    size_t cap;
    uint64_t seen; /* number of rows added */
    uint64_t want; /* number of rows to keep; 0 keeps all */
    bool by_bytes;
    bool descend;
};

/* Add a row. Rows must be added in key order, and rows with equal sort keys stay in that order. */
void range_sort_add(struct range_sort *p, const struct range_row *row);
/* Sort the rows after the last one has been added, and keep the first `want` of them. */
void range_sort_finish(struct range_sort *p);

#endif
