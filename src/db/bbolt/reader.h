/* reader - reads a bbolt file that is mapped into memory. The input is untrusted: a damaged file or
 * a file of another format is rejected, and nothing is read beyond its end. */
#ifndef MOAT_DB_BBOLT_READER_H
#define MOAT_DB_BBOLT_READER_H

#include "core/base/cc.h"
#include "core/base/rc.h"
#include "core/base/slice.h"

struct bbolt {
    struct slice file; /* the mapped file, owned by the caller */
    uint32_t page_bytes;
    uint64_t pages; /* number of pages; any bytes after them are not part of the database */
    uint64_t root;
    uint64_t txid; /* the number of the last transaction */
};

/* Open a mapped file. Returns RC_MALFORMED if neither meta page is valid, RC_VERSION for another
 * format version, or RC_CORRUPT if the file is truncated. */
MUST_USE enum rc bbolt_open(struct slice file, struct bbolt *out);

/* Return the size of the database, excluding the SHA-256 that follows it in a snapshot. */
static inline uint64_t bbolt_size(const struct bbolt *b)
{
    return b->pages * b->page_bytes;
}

/* A reference to a bucket. It is valid as long as the file is mapped. */
struct bbolt_bucket {
    struct slice name;
    uint64_t root; /* root page, or 0 if the bucket's only page is in `inlined` */
    struct slice inlined;
};

/* Call fn for each bucket (bbolt_buckets) or each row of a bucket (bbolt_rows), in order, until fn
 * returns false. Returns RC_CORRUPT if names or keys are not strictly ascending or a page is
 * misplaced. Returns RC_UNSUPPORTED for a nested bucket, which etcd does not use. */
MUST_USE enum rc bbolt_buckets(const struct bbolt *b,
                               bool (*fn)(void *arg, const struct bbolt_bucket *bucket), void *arg);
MUST_USE enum rc bbolt_rows(const struct bbolt *b, const struct bbolt_bucket *bucket,
                            bool (*fn)(void *arg, struct slice key, struct slice value), void *arg);

/* Find a bucket by name. Returns RC_NOT_FOUND if there is none. */
MUST_USE enum rc bbolt_find(const struct bbolt *b, struct slice name, struct bbolt_bucket *out);

#endif
