/* range - the answer to a RangeRequest, sized first and encoded as it is sent.
 *
 * kv_range_open finds out which pairs are selected, their number and their size, from the index's
 * counts, or by a walk if there are filters or an old revision. kv_range_read then encodes only as
 * many bytes as asked for. So a large answer needs memory only for the part in flight. Between
 * reads the key space may change: the revision is pinned (kv_range_pin). Order, filters, limit,
 * count and more are etcd 3.7's (server/etcdserver/txn/range.go). */
#ifndef MOAT_DB_MVCC_RANGE_H
#define MOAT_DB_MVCC_RANGE_H

#include "db/mvcc/kv.h"
#include "db/mvcc/range_sort.h"

/* Pairs are looked up ahead of the one being read, so that several cache misses overlap. */
#define RANGE_AHEAD 16

struct range_next {
    struct revision rev;
    uint32_t size;
    struct slice stored; /* with its CRC; valid until the storage's view changes */
};

struct kv_range {
    struct kv *kv;
    struct list pin;
    bool pinned;
    bool keys_only;
    /* With keys_only, sorting by value keeps the lease in the answer, as in etcd. */
    bool keep_lease;
    bool more;
    int64_t revision; /* for the header: the store's current one */
    int64_t at;       /* the revision looked at */
    int64_t count;    /* of all keys in the range, without limit and filters */
    uint64_t left;    /* pairs still to be read */
    size_t body_len;  /* bytes of kvs, more and count together: everything but the header */

    struct buf bounds; /* the request's key and range_end */
    struct index_range range;
    bool point;
    bool walking;
    struct index_iter walk;
    int64_t min_mod, max_mod, min_create, max_create; /* 0: none */
    struct range_row *sorted;                         /* NULL: walk the index */
    size_t sorted_n;
    size_t next_sorted;
    struct index_hit only; /* a single key, in key order */

    struct range_next ahead[RANGE_AHEAD]; /* pairs found by the walk, of which those … */
    unsigned ahead_next;                  /* … from here … */
    unsigned ahead_end;                   /* … up to here are to be read */

    struct revision current; /* of the pair being read … */
    uint32_t current_size;   /* … what it takes in the answer, its prefix included … */
    struct slice stored;     /* … where it was found in this call of kv_range_read, or none … */
    bool checked;            /* … and whether its CRC was seen to be right … */
    struct buf built; /* … or its bytes, where they are not the stored ones; later the tail */
    bool use_built;
    size_t offset; /* bytes of prefix and pair already read */
    enum { RANGE_PAIR, RANGE_NEXT, RANGE_TAIL, RANGE_DONE } state;
};

/* Check req, and compute the size of the answer. The request's slices may be freed afterwards.
 * After ETCD_OK call kv_range_close. */
MUST_USE enum etcd_error kv_range_open(struct kv *kv, const struct pb_range_request *req,
                                       struct kv_range *r);

/* Append at most max bytes of the body. RC_OK: there is more. RC_END: this was the last part.
 * RC_CORRUPT: storage does not have what the index says. */
MUST_USE enum rc kv_range_read(struct kv_range *r, struct buf *out, size_t max);

/* The same, but append whole pairs until there are at least `want` bytes, and leave out what
 * follows them (codec_range_tail of more and count). RC_END: there are no further pairs. Do not mix
 * it with kv_range_read. */
MUST_USE enum rc kv_range_read_pairs(struct kv_range *r, struct buf *out, size_t want);

/* Keep the revision readable until close: for answers that are not read at once. */
void kv_range_pin(struct kv_range *r);
size_t kv_range_held(const struct kv_range *r); /* bytes of heap in use until close */
void kv_range_close(struct kv_range *r);

#endif
