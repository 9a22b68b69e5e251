/* writer - writes a bbolt file from its first byte to its last, from rows that come in order.
 *
 * Pages are filled completely and written in sequence. But the file begins with two meta pages that
 * name the root and the number of pages. So the same rows are passed twice: first to count them,
 * which ignores the values, then to write them. Memory is one page for each level of the tree. */
#ifndef MOAT_DB_BBOLT_WRITER_H
#define MOAT_DB_BBOLT_WRITER_H

#include "core/base/buf.h"
#include "core/base/rc.h"
#include "db/bbolt/format.h"

/* What the meta pages say. */
struct bbolt_shape {
    uint64_t root; /* numbers of pages */
    uint64_t freelist;
    uint64_t pages; /* of the whole file */
};

struct bbolt_writer;

/* To count rows. */
struct bbolt_writer *bbolt_counter_new(void);
/* Write the rows that were counted. Whole pages are appended to *out, which may be emptied between
 * calls. */
struct bbolt_writer *bbolt_writer_new(struct buf *out, const struct bbolt_shape *shape);
void bbolt_writer_free(struct bbolt_writer *w);

/* Buckets in order of their names, each with its rows in order of their keys: a row that is not
 * greater than the one before, or larger than bbolt takes, is RC_INVALID. The first failure sticks,
 * so it is enough to check once at the end. */
void bbolt_bucket_begin(struct bbolt_writer *w, struct slice name);
void bbolt_put(struct bbolt_writer *w, struct slice key, struct slice value);
void bbolt_bucket_end(struct bbolt_writer *w);

enum rc bbolt_writer_rc(const struct bbolt_writer *w);
/* Write the root and the freelist. RC_INVALID: the rows differ from those that were counted. */
MUST_USE enum rc bbolt_writer_finish(struct bbolt_writer *w, struct bbolt_shape *shape);

static inline uint64_t bbolt_shape_bytes(const struct bbolt_shape *shape)
{
    return shape->pages * BBOLT_PAGE_BYTES;
}

#endif
