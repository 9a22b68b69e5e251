/* reader - reads a bbolt file that is mapped into memory. It accepts any bytes: a file that is not
 * bbolt's, or is damaged, is refused, and nothing is read beyond its end. */
#ifndef MOAT_DB_BBOLT_READER_H
#define MOAT_DB_BBOLT_READER_H

#include "core/base/cc.h"
#include "core/base/rc.h"
#include "core/base/slice.h"

struct bbolt {
    struct slice file; /* borrowed */
    uint32_t page_bytes;
    uint64_t pages; /* in the file; bytes after them do not belong to it */
    uint64_t root;
};

/* RC_MALFORMED: no bbolt file (neither meta page is one). RC_VERSION: of another format.
 * RC_CORRUPT: cut short. */
MUST_USE enum rc bbolt_open(struct slice file, struct bbolt *out);

/* Size of the file itself; a snapshot has a SHA-256 after it. */
static inline uint64_t bbolt_size(const struct bbolt *b)
{
    return b->pages * b->page_bytes;
}

/* A bucket's own tree; only for this file's life. */
struct bbolt_bucket {
    struct slice name;
    uint64_t root; /* its page, or 0: inline holds the only one */
    struct slice inlined;
};

/* Call fn for the buckets, or a bucket's rows, in order, until it returns false. Names and keys
 * must ascend strictly, and each page must be where it belongs; else the file is RC_CORRUPT. Rows
 * of a nested bucket are RC_UNSUPPORTED (etcd has none). */
MUST_USE enum rc bbolt_buckets(const struct bbolt *b,
                               bool (*fn)(void *arg, const struct bbolt_bucket *bucket), void *arg);
MUST_USE enum rc bbolt_rows(const struct bbolt *b, const struct bbolt_bucket *bucket,
                            bool (*fn)(void *arg, struct slice key, struct slice value), void *arg);

/* RC_NOT_FOUND. */
MUST_USE enum rc bbolt_find(const struct bbolt *b, struct slice name, struct bbolt_bucket *out);

#endif
