/* inner - the definition of struct kv. Private to this folder. */
#ifndef MOAT_DB_MVCC_INNER_H
#define MOAT_DB_MVCC_INNER_H

#include "db/mvcc/hash.h"
#include "db/mvcc/hot_prefixes.h"
#include "db/mvcc/interval_tree.h"
#include "db/mvcc/kv.h"
#include "db/mvcc/load.h"

/* All watchers (client watches) and listeners (in-process change callbacks) of a key space
 * (db/mvcc/watch.h). */
struct watches {
    struct interval_tree listeners; /* each interval lists struct listener */
    struct list due;                /* listeners still to be called for the current change */

    struct interval_tree watchers; /* each interval lists struct watcher */
    size_t watcher_n;
    size_t slow_n;
    size_t postponed_n;
    uint64_t given;
    struct touched *touched; /* intervals that the current transaction has changed */
    size_t touched_n;
    size_t touched_cap;

    struct list unsynced; /* unsynced watchers, in the order in which they are served */
    struct list paused;   /* paused watchers */
    struct timer timer;
    struct { /* events read for the first unsynced watcher, but not delivered yet */
        struct watcher *of;
        struct revision from; /* the revision at which the batch began */
        struct buf events;
        unsigned revisions;
        int64_t last;            /* the last revision in the batch */
        struct kv_load scan;     /* loads the history that the watcher reads next */
        struct kv_load previous; /* loads the previous values of its events */
        bool waited;             /* a disk load for this batch has finished */
    } batch;
};

/* A range or a list of keys that is being deleted (delete.c). */
struct deletion {
    struct index_range range;
    struct index_iter walk; /* iterates over the keys that have no tombstone yet */
    struct revision first;  /* revision of the first tombstone */
    int64_t n;
    size_t bytes;      /* size of the tombstones in the write buffer */
    struct buf leased; /* array of pointers to the lease bindings of the deleted keys */
    /* If the deletion is prepared before its transaction (kv_plan_delete), the number of puts that
     * the transaction makes between the previous deletion and this one. */
    size_t puts;
    /* If the deletion is prepared in advance, the bytes that `range` points to. */
    struct buf bounds;
    /* deferred count updates, used with kv_plan_keys (index_stage_tombstone) */
    struct buf recounts;
};

/* The progress of the sweep, which deletes compacted revisions from storage. */
enum sweep_state {
    SWEEP_SCANNING,   /* looking for revisions to delete, or idle if there is no target */
    SWEEP_SCANNED,    /* the scan is complete, and its last deletes wait for a flush */
    SWEEP_LAST_FLUSH, /* the sweep ends with the flush in progress */
    SWEEP_DAMAGED     /* storage returned damaged data, so sweeping has stopped permanently */
};

struct kv {
    struct env *env;
    struct storage *storage;
    struct index *index;
    struct write_buffer write_buffer;
    int64_t revision;
    bool open;   /* a transaction is in progress */
    int64_t sub; /* the next change's sub-revision */

    /* Number of the oldest write buffer entries that are in storage and can be dropped. */
    size_t stored;
    /* Number of write buffer entries, after the stored ones, that are being flushed. */
    size_t flushing;
    int64_t flushing_revision;
    int64_t flushed; /* storage's view has every revision up to this one */
    bool flush_out;

    struct {
        struct deletion *v;
        size_t n;
        size_t cap;
        size_t ready; /* number of deletions whose tombstones are all written */
        size_t done;  /* number of deletions that the transaction has executed */
    } plan;           /* the planned deletions of the next transaction, if any */

    /* The bytes of the range of a deferred delete (struct index_deferred). */
    struct buf deferred_from;
    struct buf deferred_to;

    const struct kv_lease_ops *lease_ops;
    void *lease_arg;

    int64_t compacted; /* Reads below this revision are rejected. -1 means never compacted. */
    int64_t swept;     /* Compacted revisions up to this one have been deleted from storage. */
    struct list pins;  /* open ranges that have pinned their revision */
    struct list holds; /* list of struct kv_hold */
    struct {
        int64_t target; /* revision of the compaction whose rows are being deleted, or 0 */
        uint64_t begun_ns;
        struct revision next; /* the scan continues at this revision */
        enum sweep_state state;
        struct buf deletes;   /* storage keys to delete, each preceded by a length byte */
        size_t delete_n;      /* number of deletes; one that may move large values counts extra */
        size_t kept_bytes;    /* bytes of large rows kept since the last deleted large row */
        struct buf out;       /* the deletes that are being flushed */
        struct row_hash hash; /* running hash over the rows that the sweep scans */
        /* True if `hash` is valid: the scan began at the first row, and the previous compaction was
         * swept completely. */
        bool hashed;
        struct kv_load load;
        uint64_t written_ns; /* when a flush last stored new revisions; 0 if none has */
        size_t written;      /* rows that clients have written during this sweep */
        size_t scanned;      /* rows that this sweep has visited */
    } sweep;

    struct watches watches;
    struct hot_prefixes hot_prefixes;
    struct list hashing;                        /* queued hash requests, oldest first */
    struct kv_hash_value hashes[KV_HASHES_MAX]; /* Hashes of past compactions, oldest first. */
    size_t hash_n;
    struct kv_load hash_load;
    struct loader *loader; /* NULL until kv_loads_enable */
};

/* Call this when a flush has stored `rows` new revisions. */
void kv_sweep_note_writes(struct kv *kv, size_t rows);
/* Return true if the sweep's deletes must not wait for the next regular flush. */
bool kv_sweep_needs_flush(const struct kv *kv);

/* Return true if a postponed watcher (struct watcher) still needs events before this revision. */
bool watches_need_before(const struct watches *all, int64_t revision);
/* Clear the `postponed` flag of the watchers that need events before this revision, so that each is
 * canceled when it is next served. */
void watches_abandon_before(struct watches *all, int64_t revision);

/* Return true if the deletion of compacted revisions must wait, because a reader (struct kv_hold),
 * a postponed watcher or an unfinished range response still needs them. */
bool kv_sweep_is_pinned(const struct kv *kv);

/* Like kv_restore, for an index that already has the revisions up to `after`. Stores the size of
 * the revisions that it read in *bytes. */
MUST_USE enum rc kv_restore_after(struct kv *kv, const struct kv_marks *marks, int64_t after,
                                  uint64_t *bytes);

/* Keep the hash of a compaction for later HashKV requests (db/mvcc/hash.h). */
void kv_hash_remember(struct kv *kv, struct kv_hash_value value);

/* Return the revision that reads see. Once the open transaction has changed something, this is the
 * transaction's revision. */
static inline int64_t kv_open_revision(const struct kv *kv)
{
    return kv->open && kv->sub > 0 ? kv->revision + 1 : kv->revision;
}

/* While deletions are being prepared for a transaction, set the revision that the index treats as
 * current, so that tombstones that have not taken effect stay hidden. */
void kv_update_visible(struct kv *kv);
void kv_drop_plan(struct kv *kv);
/* Return the prepared deletion (kv_plan_delete) that contains sub-revision `sub` of the
 * transaction, or NULL. The changes of a deletion are in key order. */
const struct deletion *kv_deletion_of(const struct kv *kv, int64_t sub);

/* Convert a key and a non-empty range_end to a range of the index. */
static inline struct index_range kv_index_range(struct slice key, struct slice range_end)
{
    bool open_end = kv_range_is_open(range_end);
    return (struct index_range){
        .from = key, .to = open_end ? (struct slice){0} : range_end, .open_end = open_end};
}

/* Find the stored value of a revision, including its CRC, without verifying the CRC. The slice is
 * valid until the next change or flush. */
MUST_USE enum rc kv_find_stored(struct kv *kv, struct revision rev, struct slice *stored);

/* ---- load.c ---- */

/* Wait for the worker threads. Every load of a range or watcher must have ended or been canceled.
 */
void kv_loads_fini(struct kv *kv);
/* Call this before a series of calls to kv_find_cached. */
void kv_cached_begin(struct kv *kv);
/* Like kv_find_cached, for a revision that is already in storage. */
MUST_USE enum rc kv_find_flushed(struct kv *kv, struct revision rev, struct slice *stored);

/* Like kv_find_stored, but return RC_AGAIN if the value is not in memory. */
MUST_USE static inline enum rc kv_find_cached(struct kv *kv, struct revision rev,
                                              struct slice *stored)
{
    return kv->loader && rev.main <= kv->flushed ? kv_find_flushed(kv, rev, stored)
                                                 : kv_find_stored(kv, rev, stored);
}

/* Add a value of this size to the load. Returns false if the load is full now. */
bool kv_load_note(struct kv *kv, struct kv_load *l, struct revision rev, size_t size);
/* Scan table `key` like storage_scan. At a row that is not in memory, start l and return RC_AGAIN;
 * the caller continues after the last row that fn has seen, once the load has ended. */
MUST_USE enum rc kv_scan_cached(struct kv *kv, struct kv_load *l, struct slice from,
                                bool (*fn)(void *arg, struct slice key, struct slice stored),
                                void *arg);

#endif
