/* index - an in-memory B+tree of all keys and their revisions.
 *
 * For every subtree, the tree stores the number of live (not deleted) keys, the size of their
 * encoded KeyValues, and the number of revisions. Key counts and sizes of a range at the current
 * revision therefore take O(log n) (docs/internals/architecture.md, Storage). Values are not in the
 * index: they are in storage, keyed by revision.
 *
 * A key's history (db/mvcc/history.h) corresponds to etcd's keyIndex, and keeps create_revision and
 * version exact after compaction. In addition to the key itself, an entry takes about 60 bytes with
 * one revision, and about 120 bytes once it has been rewritten and compacted. */
#ifndef MOAT_DB_MVCC_INDEX_H
#define MOAT_DB_MVCC_INDEX_H

#include "core/base/buf.h"
#include "core/base/cc.h"
#include "core/base/rc.h"
#include "core/base/slice.h"

#define INDEX_NOW      INT64_MAX /* Pass this as a revision to read at the current revision. */
#define INDEX_SIZE_MAX ((1u << 30) - 1) /* maximum size of one encoded KeyValue */

struct history;
struct index;

/* A revision, as in etcd: `main` numbers the transaction, and `sub` numbers the changes within
 * it. */
struct revision {
    int64_t main;
    int64_t sub;
};

static inline int revision_cmp(struct revision a, struct revision b)
{
    return a.main != b.main ? (a.main > b.main) - (a.main < b.main)
                            : (a.sub > b.sub) - (a.sub < b.sub);
}

/* The greatest possible revision. */
#define REVISION_LAST ((struct revision){INDEX_NOW, INT64_MAX})

/* The result of a lookup: a key that exists at the requested revision. `key` is valid until the
 * index changes. */
struct index_hit {
    struct slice key;
    struct revision mod;
    struct revision create; /* `sub` is 0 if this revision has been compacted */
    int64_t version;
    uint32_t size; /* bytes of the encoded KeyValue, as given to index_put */
};

/* The key range [from, to). If open_end is set, `to` is empty and the range has no upper bound. A
 * single key is the range [key, key + "\0"). */
struct index_range {
    struct slice from;
    struct slice to;
    bool open_end;
};

struct index *index_new(void);
void index_free(struct index *x);

/* Record a put at rev, which must be greater than every revision recorded for the key. */
void index_put(struct index *x, struct slice key, struct revision rev, uint32_t size);
/* Record the deletion of the key at rev. Returns RC_NOT_FOUND if the key does not exist. */
MUST_USE enum rc index_tombstone(struct index *x, struct slice key, struct revision rev);

/* Record a revision that was read from storage while the index is rebuilt. The revisions of a key
 * must come in order. Compaction may have removed the first puts of the oldest generation, or all
 * puts before a tombstone. Returns RC_CORRUPT and changes nothing if the revision contradicts the
 * earlier ones. */
MUST_USE enum rc index_restore_put(struct index *x, struct slice key, struct revision rev,
                                   int64_t create_main, int64_t version, uint32_t size);
MUST_USE enum rc index_restore_tombstone(struct index *x, struct slice key, struct revision rev);
/* Add a key with its whole history, which must not be empty, and leave *h empty. Returns false and
 * changes nothing if the index has the key. This is fastest if the keys come in order. */
MUST_USE bool index_adopt(struct index *x, struct slice key, struct history *h);

/* Look up the key as of revision `at` (a main revision or INDEX_NOW). Returns RC_NOT_FOUND if the
 * key did not exist then. */
MUST_USE enum rc index_get(const struct index *x, struct slice key, int64_t at,
                           struct index_hit *hit);

/* Return the number of keys that exist in the range at revision `at`. If bytes is not NULL, store
 * the total size of their encoded KeyValues there. This takes O(log n) for INDEX_NOW, and iterates
 * over the range otherwise. */
uint64_t index_count(const struct index *x, const struct index_range *r, int64_t at,
                     uint64_t *bytes);

/* Totals for a key range, which index_weigh computes in O(log n). */
struct index_weight {
    uint64_t keys;      /* keys that exist now */
    uint64_t bytes;     /* total size of the existing keys' encoded KeyValues */
    uint64_t revisions; /* revisions not yet compacted, including those of deleted keys */
};
void index_weigh(const struct index *x, const struct index_range *r, struct index_weight *out);
/* Find the first key >= from that has any revision, even if the key is deleted. *key is valid until
 * the index changes. */
bool index_seek(const struct index *x, struct slice from, struct slice *key);

/* An iterator over the keys that exist at revision `at`, in key order. The index may change between
 * steps, and may even drop the key that was returned last; the iterator continues after that key.
 * The slices in `r` are not copied and must outlive the iterator. */
struct index_iter {
    const struct index *x;
    struct index_range r;
    int64_t at;
    uint64_t changes; /* the index's change count when leaf and slot were found */
    const void *leaf;
    unsigned slot;
    unsigned end; /* the leaf's slots before this one are in the range */
    /* The key returned last, used to find the position again after the index changes. */
    struct buf last;
    bool started;
    bool over; /* index_tombstone_next has reached the end of the range */
};

void index_iter_init(struct index_iter *it, const struct index *x, const struct index_range *r,
                     int64_t at);
bool index_iter_next(struct index_iter *it, struct index_hit *hit);
/* Store the next max keys in hits and return their number, which is less than max only at the end
 * of the range. This is faster than index_iter_next. The keys are valid until the index changes. */
unsigned index_iter_take(struct index_iter *it, struct index_hit *hits, unsigned max);
void index_iter_fini(struct index_iter *it);

/* Call fn for each key >= from, including deleted keys, in order, until fn returns false. fn must
 * not change the index. `from` is not used after the first call. No key may be pending
 * (index_defer). */
void index_walk(const struct index *x, struct slice from,
                bool (*fn)(void *arg, struct slice key, const struct history *h), void *arg);

/* ---- Deleting many keys ----
 *
 * The keys of a range get their tombstones incrementally, at a revision later than the visible one
 * (index_set_visible). Until index_commit_deletes is called, counts and reads at the current
 * revision still include these keys. No key may be added or removed meanwhile. */

/* Set the revision that INDEX_NOW stands for, which must be the newest revision or the one before
 * it. REVISION_LAST selects the newest. */
void index_set_visible(struct index *x, struct revision upto);
/* Advance the iterator by max keys, and write a tombstone for each of them that exists. The first
 * tombstone has revision rev, and each further one has the next sub-revision. Stores the deleted
 * keys in `keys` and returns their number. Sets it->over at the end of the range. */
unsigned index_tombstone_next(struct index_iter *it, struct index *x, struct revision rev,
                              struct slice *keys, unsigned max);
/* Count the keys of the range as deleted from now on. Every key of the range must already have a
 * tombstone. */
void index_commit_deletes(struct index *x, const struct index_range *r);
/* Write a tombstone for one existing key, for deletes whose keys do not form a range. Its effect on
 * the counts is added to `recounts`, which starts empty. Keys in ascending order are fastest. */
void index_stage_tombstone(struct index *x, struct slice key, struct revision rev,
                           struct buf *recounts);
/* Count the keys of index_stage_tombstone as deleted from now on. This takes one addition for each
 * tree node that contains some of them. */
void index_commit_staged(const struct buf *recounts);

/* ---- Deferred tombstones ----
 *
 * Keys can also be deleted first and get their tombstones later. Until then such a key is
 * "pending": the tree still counts it, and every function corrects for that. A count or
 * a total then takes time proportional to index_deferred_overlap. A pending key must not be
 * changed, except by index_tombstone at the deletion's revision. */

struct index_deferred {
    int64_t revision;         /* the main revision at which the keys were deleted */
    struct index_range range; /* contains all deleted keys, and possibly others */
    uint64_t left;            /* number of pending keys */
    /* Return true if the key is one of the deleted keys and has not been put again. */
    bool (*has)(const void *arg, struct slice key);
    const void *arg;
};
/* Declare d->left existing keys deleted. No other key may be pending. The slices in d must stay
 * valid until the last tombstone has been written. */
void index_defer(struct index *x, const struct index_deferred *d);
/* Return an upper bound on the keys of r that must be examined to find the pending ones, in
 * O(log n). */
uint64_t index_deferred_overlap(const struct index *x, const struct index_range *r);
bool index_is_pending(const struct index *x, struct slice key);
bool index_has_pending(const struct index *x, const struct index_range *r);
/* Like index_count at INDEX_NOW, but include the pending keys. This always takes O(log n). */
uint64_t index_count_at_most(const struct index *x, const struct index_range *r);

/* Remove revision rev of the key and return true, if a compaction at revision c may drop it. Every
 * revision at or below c may be dropped, except the newest such revision of its generation, which a
 * read at c needs. If that revision is a tombstone, it may be dropped if it is below c; etcd 3.6
 * keeps a tombstone at exactly c (etcd#19179). A revision that is not in the index may also be
 * dropped, because no read can find it. The key is removed with its last revision.
 *
 * Call this in revision order. If a revision stays in the index because its row is damaged, the
 * rest of its generation, later tombstones and following unknown revisions are not dropped
 * either. */
bool index_sweep(struct index *x, struct slice key, struct revision rev, int64_t c);

/* Find the i-th existing key of the range at the current revision, in O(log n). Returns
 * RC_NOT_FOUND if the range has too few keys. */
MUST_USE enum rc index_nth(const struct index *x, const struct index_range *r, uint64_t i,
                           struct index_hit *hit);

struct index_stats {
    uint64_t keys; /* keys with any revision, including deleted keys */
    uint64_t alive;
    uint64_t revisions;
    uint64_t heap_bytes; /* estimated heap usage */
};
void index_stats(const struct index *x, struct index_stats *out);

/* Verify the key order, the counts, the sizes and the node occupancy of the whole tree. Intended
 * for CHECKED(). */
void index_check(const struct index *x);

#endif
