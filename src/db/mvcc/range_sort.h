/* range_sort - sorts the pairs of a range, and keeps only as many as are wanted (a top-N sort).
 *
 * To find the first ten of a million keys it needs the memory of a few rows: rows that cannot be
 * among them any more are dropped on the way. */
#ifndef MOAT_DB_MVCC_RANGE_SORT_H
#define MOAT_DB_MVCC_RANGE_SORT_H

#include "db/mvcc/index.h"

/* At least this many rows more than wanted are gathered before a sort. */
#define RANGE_SORT_SPARE 1000

struct range_row {
    struct revision rev;
    uint32_t size;      /* what it takes in the answer, its prefix included */
    int64_t number;     /* the sort key if it is a number … */
    struct slice bytes; /* … or bytes (a key or value), valid until range_sort_finish only */
};

/* Set want, by_bytes and descend; all else 0 at first. */
struct range_sort {
    struct range_row *v; /* the caller's to free */
    size_t n;
    size_t cap;
    uint64_t seen; /* all that were added */
    uint64_t want; /* how many rows to keep; 0: all */
    bool by_bytes;
    bool descend;
};

/* Add a row. Rows come in the order of their keys, which stays the order among equals. */
void range_sort_add(struct range_sort *p, const struct range_row *row);
/* All rows were added: sort them, and keep those that are wanted. */
void range_sort_finish(struct range_sort *p);

#endif
