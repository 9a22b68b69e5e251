/* cursor - reads the records of a WAL segment in order, and the items in them.
 *
 * A record is returned only if its checksums are correct and it continues the previous record. */
#ifndef MOAT_DB_WAL_CURSOR_H
#define MOAT_DB_WAL_CURSOR_H

#include "core/env/env.h"
#include "db/wal/format.h"
#include "db/wal/offset_index.h"

struct cursor {
    struct env *env;
    struct file *file;
    const struct wal_header *header;
    uint64_t at;  /* offset of the next record */
    uint64_t end; /* offset at which the records end */

    bool begun;           /* the fields `batch` and `part` are valid */
    uint64_t batch;       /* expected batch number of the next record */
    uint32_t part;        /* expected position of the next record within its batch */
    uint64_t record_at;   /* offset of the last record read */
    uint32_t record_len;  /* body length of the last record read */
    struct slice left;    /* the unread part of the last record's body */
    struct buf window;    /* buffered bytes of the file */
    uint64_t window_from; /* file offset of `window` */
    struct buf data;      /* data of an item that spans records */
};

/* Initialize a cursor that reads the records in [at, end). If reading starts at the segment's first
 * record, that record's batch number is also checked. */
void cursor_init(struct cursor *c, struct env *env, struct file *f, const struct wal_header *h);
void cursor_fini(struct cursor *c);

/* Return n bytes from offset `at`, or fewer at the end of the file. The bytes are valid until the
 * next call. */
MUST_USE enum rc cursor_fetch(struct cursor *c, uint64_t at, size_t n, struct slice *out);

/* Read the next record's body into c->left. Returns RC_END at c->end. Returns RC_CORRUPT, without
 * advancing c->at, if there is no valid record or it does not continue the previous one. */
MUST_USE enum rc cursor_record(struct cursor *c, struct wal_head *head);

/* Read the next item, whose data is valid until the next call. If `where` is not NULL, it receives
 * the item's position. Returns RC_END or RC_CORRUPT as cursor_record does. */
MUST_USE enum rc cursor_item(struct cursor *c, struct wal_item *out, struct wal_position *where);

/* Move the cursor to the item at the given position. */
MUST_USE enum rc cursor_seek(struct cursor *c, const struct wal_position *m);

#endif
