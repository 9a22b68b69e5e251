/* batch - the WAL entries and hard state that one sync makes durable, held in their on-disk
 * encoding. The items are already divided into records, so that they can be written without a copy.
 *
 * The event loop fills one batch while the QUEUE_WAL worker writes the other. To get an empty
 * batch, initialize it with {0} and call batch_begin. */
#ifndef MOAT_DB_WAL_BATCH_H
#define MOAT_DB_WAL_BATCH_H

#include "core/base/list.h"
#include "db/wal/format.h"
#include "db/wal/offset_index.h"

/* A batch buffer that grew beyond this size is freed when the batches are small again. */
#define BATCH_KEEP_BYTES  (2u << 20)
#define BATCH_SPARE_BYTES ((size_t)2 * WAL_PAGE_BYTES)

struct batch {
    struct buf memory;
    /* Aligned to a page within `memory`. The appender fills in the record headers, and may use
     * BATCH_SPARE_BYTES after the last record. */
    uint8_t *records;
    size_t body_bytes; /* size of the items */
    struct list link;  /* in the WAL's list of batches that wait to be written */
    bool entries;      /* the batch contains entries */
    bool hard_changed;
    uint64_t first_index; /* first entry, or the log's next index if there is none */
    uint64_t prev_term;   /* term of the entry before first_index */
    uint64_t last_index;  /* last entry that has not been overwritten since */
    struct wal_hard_state hard;
};

/* Reset the batch for a log that continues at next_index, after an entry with term prev_term, with
 * the given hard state. */
void batch_begin(struct batch *b, uint64_t next_index, uint64_t prev_term,
                 struct wal_hard_state hard);
void batch_fini(struct batch *b);

static inline bool batch_empty(const struct batch *b)
{
    return b->body_bytes == 0;
}

static inline size_t batch_body_bytes(const struct batch *b)
{
    return b->body_bytes;
}

/* Return the items' bytes from offset `pos` to the end of the record that has that offset. */
struct slice batch_body_from(const struct batch *b, size_t pos);

/* Add an entry. prev_term is the term of the entry before e; it is used if e has the lowest index
 * in the batch so far. */
void batch_put_entry(struct batch *b, const struct wal_entry *e, uint64_t prev_term);
void batch_put_hard_state(struct batch *b, struct wal_hard_state hs);

/* Add the positions of the batch's entries to the offset index. The batch was written at offset
 * `at` of segment seq. */
void batch_record_positions(const struct batch *b, struct offset_index *m, uint64_t seq,
                            uint64_t at);

#endif
