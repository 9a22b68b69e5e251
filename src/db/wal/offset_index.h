/* offset_index - a sparse index of the log: where in the segments the entries lie.
 *
 * A mark gives the position of one entry. The entries after it, up to the next mark's, follow one
 * after another in the stream of items from there. There is a mark where a segment's entries begin,
 * where the log was truncated and continued, and after every OFFSET_INDEX_EVERY bytes; so a reader
 * never meets replaced entries. Invariant: indexes ascend. */
#ifndef MOAT_DB_WAL_OFFSET_INDEX_H
#define MOAT_DB_WAL_OFFSET_INDEX_H

#include <stddef.h>
#include <stdint.h>

#define OFFSET_INDEX_EVERY (64u << 10) /* bytes of a segment */

struct wal_position {
    uint64_t index; /* of the entry whose item begins here */
    uint64_t seq;   /* segment */
    uint64_t at;    /* offset of the record in which the item begins */
    uint32_t skip;  /* offset of the item in that record's body */
};

struct offset_index {
    struct wal_position *v;
    size_t n;
    size_t cap;
    uint64_t next_index; /* behind the last entry that was added; 0: none yet */
};

void offset_index_fini(struct offset_index *m);

/* Note the position of an entry: drop the marks of entries that it replaces, and add one if it is
 * due. */
void offset_index_add(struct offset_index *m, const struct wal_position *at);

/* Drop the marks in segments before seq. */
void offset_index_trim(struct offset_index *m, uint64_t seq);

/* The last mark <= index, or NULL; *end is the index up to which its entries go. */
const struct wal_position *offset_index_find(const struct offset_index *m, uint64_t index,
                                             uint64_t *end);

#endif
