/* append - writes a batch's records to a segment (docs/internals/formats/wal.md).
 *
 * All writes are whole pages from aligned memory, so that they can bypass the page cache. A batch
 * is usually padded to the end of its last page, so that the next batch need not write that page
 * again. */
#ifndef MOAT_DB_WAL_APPEND_H
#define MOAT_DB_WAL_APPEND_H

#include "db/wal/batch.h"

/* Batches smaller than this normally share pages, because padding would multiply the size of the
 * log. */
#define APPEND_PAD_BYTES 512u

/* The end of a segment's records. Initialize it with {0}, and call appender_open. */
struct appender {
    struct env *env;
    struct file *file;
    struct wal_header header;
    uint64_t end;                 /* offset of the next batch */
    uint64_t witness_at;          /* offset of the last witness record, or 0 */
    uint8_t page[WAL_PAGE_BYTES]; /* the bytes between the last page boundary and `end` */
    struct buf memory;
};

/* Continue the segment at `end`. If `end` is 0, write the segment's header first. The appender
 * writes to `f`, and reads the last page from `readable`; both are the same file on disk. */
MUST_USE enum rc appender_open(struct appender *a, struct env *env, struct file *f,
                               struct file *readable, const struct wal_header *h, uint64_t end);
void appender_fini(struct appender *a);
/* Return true if the segment has room at offset `at` for `span` bytes, plus a witness record (see
 * put_witness in append.c). */
bool append_fits(const struct wal_header *h, uint64_t at, uint64_t span);
/* Write a batch, which must fit, and advance a->end. The caller must sync the file. After a
 * failure, the call may be repeated: it may change the batch's record headers and spare bytes, but
 * never its items. */
MUST_USE enum rc appender_write(struct appender *a, const struct batch *b, uint64_t number);

#endif
