/* index - every key and its revisions, in a counted B+tree in memory.
 *
 * Each node keeps, for every subtree, how many keys are alive now, how many bytes their encoded
 * KeyValues take, and how many revisions there are; so `count`, `limit … more` and "what fills the
 * quota" at the current revision are O(log n) (docs/internals/architecture.md, Storage). Values are
 * not in the index; storage has them, by revision.
 *
 * A key's history is etcd's keyIndex: generations, each from a creation to a tombstone. Of the
 * generation that compaction has eaten into, the creation revision and the number of dropped
 * revisions are kept, so create_revision and version stay exact. Memory: about 60 bytes beside the
 * key for a key with one revision, 120 once it was rewritten and compacted. */
#ifndef MOAT_DB_MVCC_INDEX_H
#define MOAT_DB_MVCC_INDEX_H

#include "core/base/buf.h"
#include "core/base/cc.h"
#include "core/base/rc.h"
#include "core/base/slice.h"

#define INDEX_NOW      INT64_MAX        /* as a revision to look at: the current one */
#define INDEX_SIZE_MAX ((1u << 30) - 1) /* bytes of one encoded KeyValue */

struct index;

/* etcd's revision: the transaction's number and the operation's within it. */
struct revision {
    int64_t main;
    int64_t sub;
};

static inline int revision_cmp(struct revision a, struct revision b)
{
    return a.main != b.main ? (a.main > b.main) - (a.main < b.main)
                            : (a.sub > b.sub) - (a.sub < b.sub);
}

#define REVISION_LAST ((struct revision){INDEX_NOW, INT64_MAX}) /* none is behind it */

/* A key that is alive at the revision asked for. key is valid until the index changes. */
struct index_hit {
    struct slice key;
    struct revision mod;
    struct revision create; /* sub is 0 once that revision is compacted */
    int64_t version;
    uint32_t size; /* bytes of the encoded KeyValue, as given to index_put */
};

/* Keys from `from` up to but without `to`; to.n == 0 with open_end: all from `from` on. A single
 * key is [key, key + "\0"). */
struct index_range {
    struct slice from;
    struct slice to;
    bool open_end;
};

struct index *index_new(void);
void index_free(struct index *x);

/* Record a put at rev, greater than every revision recorded for the key. */
void index_put(struct index *x, struct slice key, struct revision rev, uint32_t size);
/* End the key's generation at rev. RC_NOT_FOUND if the key is not alive. */
MUST_USE enum rc index_tombstone(struct index *x, struct slice key, struct revision rev);

/* For restoring: the revisions of a key come in order, with their stored creation revision and
 * version. The first ones of the oldest generation may have been compacted, and a tombstone's
 * generation may be gone. RC_CORRUPT, and no change, if a revision contradicts those before it. */
MUST_USE enum rc index_restore_put(struct index *x, struct slice key, struct revision rev,
                                   int64_t create_main, int64_t version, uint32_t size);
MUST_USE enum rc index_restore_tombstone(struct index *x, struct slice key, struct revision rev);

/* The key as of revision `at` (INDEX_NOW or a main revision): RC_NOT_FOUND when not alive then. */
MUST_USE enum rc index_get(const struct index *x, struct slice key, int64_t at,
                           struct index_hit *hit);

/* Keys alive in the range, and the bytes of their encoded KeyValues (NULL: not wanted).
 * O(log n) for INDEX_NOW, else a walk. */
uint64_t index_count(const struct index *x, const struct index_range *r, int64_t at,
                     uint64_t *bytes);

/* The content of a range, found in O(log n). */
struct index_weight {
    uint64_t keys;      /* alive now, … */
    uint64_t bytes;     /* … of their encoded KeyValues */
    uint64_t revisions; /* of all its keys, deleted ones included, that compaction has left */
};
void index_weigh(const struct index *x, const struct index_range *r, struct index_weight *out);
/* The first key at or behind from that has any revision, alive or not; valid until the index
 * changes. */
bool index_seek(const struct index *x, struct slice from, struct slice *key);

/* Walk the keys alive at `at` in key order. The index may change between calls of next, also
 * drop the key last returned: the walk goes on behind it. `r` is copied by reference: its slices
 * must outlive the iterator. */
struct index_iter {
    const struct index *x;
    struct index_range r;
    int64_t at;
    uint64_t changes; /* of the index, when leaf and slot were found */
    const void *leaf;
    unsigned slot;
    unsigned end;    /* of the leaf's slots, those before it are in the range */
    struct buf last; /* the key last returned, to find the way again */
    bool started;
    bool over; /* index_end has come to the end */
};

void index_iter_init(struct index_iter *it, const struct index *x, const struct index_range *r,
                     int64_t at);
bool index_iter_next(struct index_iter *it, struct index_hit *hit);
/* The next `max` at once, which is cheaper; fewer only at the end. Their keys are valid until the
 * index changes. */
unsigned index_iter_take(struct index_iter *it, struct index_hit *hits, unsigned max);
void index_iter_fini(struct index_iter *it);

/* ---- Deleting many keys ----
 *
 * The keys of a range get their tombstones piece by piece, ahead of the revision that index_show
 * sets as the present: until index_settle, reads of the present and all counts still see them as
 * alive. Meanwhile no key may be added or removed. */

/* Set the revision that INDEX_NOW means: the newest or the one before it. REVISION_LAST: the
 * newest. */
void index_show(struct index *x, struct revision upto);
/* Look at the next max keys of the walk, and write tombstones for those alive: the first at rev,
 * each other one sub-revision later. Returns how many, and their keys; it->over: the walk is
 * complete. */
unsigned index_end(struct index_iter *it, struct index *x, struct revision rev, struct slice *keys,
                   unsigned max);
/* All keys of the range have their tombstones: count them as deleted from now on. */
void index_settle(struct index *x, const struct index_range *r);

/* May a compaction at revision c drop this revision of the key? Yes for every revision at or below
 * c, except the newest one of its generation, which a read at c needs. If that one is a tombstone,
 * it is dropped when below c; etcd 3.6 keeps a tombstone at exactly c (etcd#19179). Also yes for a
 * revision that the index does not have, since no read finds it. */
bool index_may_drop(const struct index *x, struct slice key, struct revision rev, int64_t c);
/* Forget one revision: the oldest that its generation still has, as a sweep goes in order of
 * revisions. The key goes with its last revision. An unknown revision is ignored. */
void index_drop(struct index *x, struct slice key, struct revision rev);

/* The i-th alive key of the range at the current revision, O(log n); RC_NOT_FOUND past the end. */
MUST_USE enum rc index_nth(const struct index *x, const struct index_range *r, uint64_t i,
                           struct index_hit *hit);

struct index_stats {
    uint64_t keys; /* with any revision, alive or not */
    uint64_t alive;
    uint64_t revisions;
    uint64_t heap_bytes; /* estimate */
};
void index_stats(const struct index *x, struct index_stats *out);

/* Invariants: order, counts, bytes, fill of the nodes. For CHECKED(); walks everything. */
void index_check(const struct index *x);

#endif
