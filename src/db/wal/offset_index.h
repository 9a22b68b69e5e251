/* offset_index - a sparse index from log index to position in the WAL segments.
 *
 * Each position locates one entry. The following entries, up to the next position, are consecutive
 * in the item stream from there. A position is recorded for the first entry of a segment, where the
 * log continues after a truncation, and every OFFSET_INDEX_EVERY bytes. A reader therefore never
 * encounters overwritten entries. Invariant: positions are sorted by log index. */
#ifndef MOAT_DB_WAL_OFFSET_INDEX_H
#define MOAT_DB_WAL_OFFSET_INDEX_H

#include <stddef.h>
#include <stdint.h>

#define OFFSET_INDEX_EVERY (64u << 10) /* bytes between two positions in a segment */

struct wal_position {
    uint64_t index; /* log index of the entry */
    uint64_t seq;   /* sequence number of the segment */
    uint64_t at;    /* offset of the record in which the item begins */
    uint32_t skip;  /* offset of the item in that record's body */
};

struct offset_index {
    struct wal_position *v;
    size_t n;
    size_t cap;
    uint64_t next_index; /* index after the last entry added; 0 if empty */
};

void offset_index_fini(struct offset_index *m);

/* Add an entry's file position to the offset index. Positions of the entries that it overwrites are
 * removed. The index is sparse, so the new position is stored only if it is needed. */
void offset_index_add(struct offset_index *m, const struct wal_position *at);

/* Remove the positions in segments before seq. */
void offset_index_trim(struct offset_index *m, uint64_t seq);

/* Return the last stored position at or before the log index, or NULL. *end receives the log index
 * at which the consecutive entries that start at that position end. */
const struct wal_position *offset_index_find(const struct offset_index *m, uint64_t index,
                                             uint64_t *end);

#endif
