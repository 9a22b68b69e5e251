/* range - produces the response to a RangeRequest, encoding it while it is sent.
 *
 * kv_range_open determines the selected pairs, their number and their size. It uses the index's
 * counts, or scans the range if the request has filters or an old revision. kv_range_read then
 * encodes only as many bytes as the caller asks for, so a large response needs memory only for the
 * part being sent. The key space may change between reads if the revision is pinned (kv_range_pin).
 * Order, filters, limit, count and more follow etcd 3.7 (server/etcdserver/txn/range.go). */
#ifndef MOAT_DB_MVCC_RANGE_H
#define MOAT_DB_MVCC_RANGE_H

#include "db/mvcc/kv.h"
#include "db/mvcc/load.h"
#include "db/mvcc/range_sort.h"

/* Number of key-value pairs that a range read looks up in advance, so that their CPU cache misses
 * overlap. */
#define RANGE_AHEAD 16

struct range_next {
    struct revision rev;
    uint32_t size;
    struct slice stored; /* the value with its CRC; valid until storage is refreshed; empty if not
                            in memory */
};

/* The source of the bytes of the key-value pair that a range read is currently encoding. */
enum range_source {
    RANGE_STORED,   /* the stored value, whose CRC has not been verified yet */
    RANGE_VERIFIED, /* the stored value, whose CRC has been verified */
    RANGE_BUILT     /* the `built` buffer */
};

struct kv_range {
    struct kv *kv;
    /* Optional; the caller may set this after kv_range_open. Reading then stops at a value that is
     * not in memory, adds the next values to this load, and returns RC_AGAIN, possibly after
     * appending some bytes. Start the load, and read again when it has finished. */
    struct kv_load *load;
    struct list pin;
    bool pinned;
    bool keys_only;
    /* Include the lease ID in a keys_only response. etcd does so when the request sorts by
     * value. */
    bool keep_lease;
    bool more;
    int64_t revision; /* the store's current revision, for the response header */
    int64_t at;       /* the revision being read */
    int64_t count;    /* number of keys in the range, ignoring limit and filters */
    uint64_t left;    /* pairs still to be read */
    size_t body_len;  /* encoded size of the response without its header */

    struct buf bounds; /* the request's key and range_end */
    struct index_range range;
    bool point;
    bool walking;
    struct index_iter walk;
    int64_t min_mod, max_mod, min_create, max_create; /* revision filters; 0 means no filter */
    struct range_row *sorted; /* sorted result, or NULL to iterate over the index */
    size_t sorted_n;
    size_t next_sorted;
    struct index_hit only; /* the result of a single-key request */

    struct range_next ahead[RANGE_AHEAD]; /* pairs that were looked up in advance */
    unsigned ahead_next;                  /* first unread element of `ahead` */
    unsigned ahead_end;                   /* number of valid elements in `ahead` */

    struct revision current; /* revision of the pair being read */
    /* size of the current pair in the response, including its tag and length */
    uint32_t current_size;
    /* The stored value of the pair being read, if this call of kv_range_read has looked it up. */
    struct slice stored;
    enum range_source source;
    /* The encoding of the pair being read, if it differs from the stored value. After the last
     * pair, this holds the `more` and `count` fields. */
    struct buf built;
    size_t offset; /* bytes already read of the current pair and its prefix */
    enum { RANGE_PAIR, RANGE_NEXT, RANGE_TAIL, RANGE_DONE } state;
};

/* Validate req and compute the size of the response. The request may be freed afterwards. If this
 * returns ETCD_OK, call kv_range_close later. */
MUST_USE enum etcd_error kv_range_open(struct kv *kv, const struct pb_range_request *req,
                                       struct kv_range *r);

/* Append at most max bytes of the response body to out. Returns RC_OK if more follows, RC_END after
 * the last part, or RC_CORRUPT if storage does not match the index. */
MUST_USE enum rc kv_range_read(struct kv_range *r, struct buf *out, size_t max);

/* Like kv_range_read, but append whole pairs until there are at least `want` bytes, and omit the
 * `more` and `count` fields (see codec_range_tail). Returns RC_END after the last pair. Do not use
 * both functions on one range. */
MUST_USE enum rc kv_range_read_pairs(struct kv_range *r, struct buf *out, size_t want);

/* Keep the range's revision readable until kv_range_close. Use this if the response is not read at
 * once. */
void kv_range_pin(struct kv_range *r);
/* Return the heap bytes that the range holds until it is closed. */
size_t kv_range_held(const struct kv_range *r);
void kv_range_close(struct kv_range *r);

#endif
