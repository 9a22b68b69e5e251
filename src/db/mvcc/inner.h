/* inner - struct kv, for the files of this folder only. */
#ifndef MOAT_DB_MVCC_INNER_H
#define MOAT_DB_MVCC_INNER_H

#include "db/mvcc/hash.h"
#include "db/mvcc/hot_prefixes.h"
#include "db/mvcc/interval_tree.h"
#include "db/mvcc/kv.h"

/* Listeners and watchers (watch.h). */
struct watches {
    struct interval_tree listeners; /* with struct listener as members */
    struct list due;                /* listeners to be called for the change at hand */

    struct interval_tree watchers; /* with struct watcher as members */
    size_t watcher_n;
    size_t slow_n;
    uint64_t given;
    struct touched *touched; /* intervals with changes of the transaction at hand */
    size_t touched_n;
    size_t touched_cap;

    struct list turns;   /* struct watcher that are behind, the next one first */
    struct list stopped; /* struct watcher */
    struct timer timer;
    struct { /* events read for the first of `turns` and not given to it yet */
        struct watcher *of;
        struct revision from; /* where it began */
        struct buf events;
        unsigned revisions;
        int64_t last; /* of them */
    } batch;
};

/* A range that is being deleted (delete.c). */
struct deletion {
    struct index_range range;
    struct index_iter walk; /* over the keys that still lack their tombstones */
    struct revision first;  /* of these tombstones */
    int64_t n;
    size_t bytes;      /* that these tombstones take in the ring */
    struct buf leased; /* pointers: what binds keys to leases */
    size_t puts;       /* if it was planned: those between the deletion before and this one … */
    struct buf bounds; /* … and what range borrows */
};

struct kv {
    struct env *env;
    struct storage *storage;
    struct index *index;
    struct ring ring;
    int64_t revision;
    bool open;   /* a transaction is in progress */
    int64_t sub; /* the next change's sub-revision */

    size_t stored; /* how many of the ring's oldest entries are in storage and can be dropped, … */
    size_t flushing; /* … and how many behind them are in the flush in progress */
    int64_t flushing_revision;
    int64_t flushed; /* storage's view has every revision up to this one */
    bool flush_out;

    struct {
        struct deletion *v;
        size_t n;
        size_t cap;
        size_t ready; /* deletions whose tombstones are all written */
        size_t done;  /* deletions that the transaction has reached */
    } plan;           /* the planned deletions of the next transaction, if any */

    const struct kv_lease_ops *lease_ops;
    void *lease_arg;

    int64_t compacted; /* reads below are refused; -1: never compacted */
    int64_t swept;     /* sweep finished and flushed up to here */
    struct list pins;  /* pinned ranges */
    struct list holds; /* struct kv_hold */
    struct {
        int64_t target; /* the compaction being swept; 0: none */
        uint64_t begun_ns;
        uint8_t cursor[REVISION_TOMBSTONE_LEN]; /* scan from here */
        bool scanned;       /* the scan is complete; deletes may still wait for a flush */
        bool damaged;       /* storage returned damaged data: no sweep goes on */
        struct buf deletes; /* keys found: each a length byte, then the key */
        size_t delete_n;
        struct buf out;       /* the deletes in the flush in progress */
        bool last;            /* the sweep ends with that flush */
        struct row_hash hash; /* the hash of what the sweep keeps and removes */
        bool hashed; /* … valid: hashed from the beginning, and the previous compaction was swept
                        completely */
    } sweep;

    struct watches watches;
    struct heat heat;
    struct list hashing;                        /* struct kv_hash, oldest first */
    struct kv_hash_value hashes[KV_HASHES_MAX]; /* of past compactions, oldest first */
    size_t hash_n;
};

/* Must the sweep wait for a hold or a pinned range? */
bool kv_sweep_is_pinned(const struct kv *kv);

/* Keep the hash of a compaction (db/mvcc/hash.h). */
void kv_hash_remember(struct kv *kv, struct kv_hash_value value);

/* The revision a change or a read inside a transaction belongs to. */
static inline int64_t kv_open_revision(const struct kv *kv)
{
    return kv->open && kv->sub > 0 ? kv->revision + 1 : kv->revision;
}

/* While there is a plan: make the index show only what has taken effect. */
void kv_show(struct kv *kv);
void kv_drop_plan(struct kv *kv);
/* The planned deletion that this change of the transaction belongs to, or NULL. Changes of a
 * deletion are in the order of their keys. */
const struct deletion *kv_deletion_of(const struct kv *kv, int64_t sub);

/* The index's range of a key and a range_end that is not empty. */
static inline struct index_range kv_index_range(struct slice key, struct slice range_end)
{
    bool open_end = kv_range_is_open(range_end);
    return (struct index_range){
        .from = key, .to = open_end ? (struct slice){0} : range_end, .open_end = open_end};
}

/* Find a revision's stored value with its CRC, without checking it. It stays valid as that of
 * kv_get. */
MUST_USE enum rc kv_find_stored(struct kv *kv, struct revision rev, struct slice *stored);

#endif
