/* writer - writes a bbolt file sequentially from sorted rows.
 *
 * Pages are filled completely and written in order. The file begins with two meta pages that
 * contain the root page and the page count, so the caller passes the same rows twice: first to
 * count them, which does not read the values, and then to write them. The writer needs one page of
 * memory per tree level. */
#ifndef MOAT_DB_BBOLT_WRITER_H
#define MOAT_DB_BBOLT_WRITER_H

#include "core/base/buf.h"
#include "core/base/rc.h"
#include "db/bbolt/format.h"

/* The layout of the file, as recorded in its meta pages. */
struct bbolt_shape {
    uint64_t root; /* page number of the root */
    uint64_t freelist;
    uint64_t pages; /* number of pages in the file */
};

struct bbolt_writer;

/* Create a writer for the first pass, which only counts the rows. */
struct bbolt_writer *bbolt_counter_new(void);
/* Create a writer for the second pass, which writes the file. `shape` is the file layout that the
 * counting pass computed. The writer appends whole pages to *out, which the caller may empty
 * between calls. */
struct bbolt_writer *bbolt_writer_new(struct buf *out, const struct bbolt_shape *shape);
void bbolt_writer_free(struct bbolt_writer *w);

/* Add buckets in name order, and the rows of each bucket in key order. A row that is out of order
 * or too large for bbolt causes RC_INVALID. The first error is remembered, so it is enough to check
 * once at the end. */
void bbolt_bucket_begin(struct bbolt_writer *w, struct slice name);
void bbolt_put(struct bbolt_writer *w, struct slice key, struct slice value);
void bbolt_bucket_end(struct bbolt_writer *w);

enum rc bbolt_writer_rc(const struct bbolt_writer *w);
/* Write the root and the freelist. Returns RC_INVALID if the rows differ from those of the counting
 * pass. */
MUST_USE enum rc bbolt_writer_finish(struct bbolt_writer *w, struct bbolt_shape *shape);

static inline uint64_t bbolt_shape_bytes(const struct bbolt_shape *shape)
{
    return shape->pages * BBOLT_PAGE_BYTES;
}

#endif
