/* impl - the definition of struct store. Private to this folder. */
#ifndef MOAT_DB_LMDB_IMPL_H
#define MOAT_DB_LMDB_IMPL_H

#include "core/base/must.h"
#include "db/lmdb/map.h"
#include "db/lmdb/reserve.h"
#include "db/lmdb/row.h"
#include "db/lmdb/tables.h"
#include "db/lmdb/value_cache.h"
#include "db/mvcc/storage.h"

#include <lmdb.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <threads.h>

#define STORE_FORMAT 2u
/* The file format version that a database gets when the first row is written to TABLE_V2. Older
 * versions of moat, which would ignore that table, then reject the file. */
#define STORE_FORMAT_V2 3u
/* The key of the TABLE_META row whose first u32 is the cluster's feature level. From format 4 on,
 * the file format is at least that level. */
#define STORE_KEY_LEVEL     "level"
#define STORE_FORMAT_NEWEST 5u

struct log;

/* The tables of one commit, and the memory map through which they are read. */
struct commit {
    struct tables tables;
    struct btree file;
};

/* An open database, shared between threads. The event loop owns `view`, `cache`, `keys` and
 * `residency`. The thread that commits owns `count_txn` and `reserve`. The other fields
 * have a lock, are atomic or are set when the store is opened. */
struct store {
    struct storage storage; /* the generic interface; must be the first field */
    struct log *log;
    struct faults *faults;
    _Atomic(char *) path;
    /* The path before store_renamed. It is kept because a check on another thread may still use
     * it. */
    char *former_path;
    bool read_ahead_deferred;
    bool bulk_load;
    bool read_only;
    /* A descriptor separate from LMDB's, used to lock the file, reserve space and read the size. */
    int fd;
    MDB_env *env;
    int guard; /* descriptor from readers_open, closed together with env */
    MDB_dbi tables[TABLE_COUNT];
    MDB_dbi identity;
    uint64_t cluster_id; /* the cluster that owns the file */
    uint64_t member_id;
    uint32_t page_bytes;
    struct map map;

    MDB_txn *view;
    enum rc view_rc; /* RC_OK if `view` is usable */
    struct value_cache cache;
    struct btree keys; /* table `key` as seen by `view` */
    struct residency residency;
    struct commit view_commit; /* the commit that `view` reads */
    void (*on_row)(void *arg);
    void *on_row_arg;

    /* A read transaction that is used to read the page counts after a commit. It is reset at other
     * times. */
    MDB_txn *count_txn;
    struct reserve reserve;
    uint64_t end;        /* file size according to LMDB: the end of its last page */
    uint64_t free_bytes; /* size of the free pages that still occupy disk blocks */
    struct holes {
        uint8_t *marks; /* bitmap of free pages */
        uint64_t txn;   /* the commit that the bitmap describes */
        uint64_t at;    /* the page at which hole punching continues */
    } holes;

    mtx_t commit_lock;      /* held during a commit, and to change `base` and `free_list_crc` */
    struct commit base;     /* the commit on which the next commit builds */
    uint32_t free_list_crc; /* from commit_sum_free_list */
    mtx_t last_lock;
    struct commit last; /* the commit that new views read; protected by last_lock */

    _Atomic(bool) dead; /* a write has failed, so no further writes are allowed */
    /* LMDB has made the environment unusable after a failed header write. Commits fail until
     * store_refresh reopens the environment. */
    _Atomic(bool) ended;
    /* Protects env and map. Worker threads hold it to use them, and the event loop holds it to
     * change them. */
    mtx_t lock;
    unsigned views; /* number of views open in workers; protected by `lock` */
    _Atomic(bool) room_tight;
    _Atomic(bool) room_low;
    _Atomic(unsigned) reserve_shift;
    _Atomic(uint64_t) room_bytes;
    _Atomic(uint64_t)
        rewrite_txn;        /* The last commit that changed table `key` other than by appending. */
    _Atomic(uint64_t) size; /* size of the file */
    _Atomic(uint64_t) file_bytes; /* disk space that the file occupies */
    _Atomic(uint64_t) used_bytes;
};

struct storage_view {
    struct store *store;
    MDB_txn *txn;
    struct commit commit;
    size_t ahead_bytes; /* how far scans read ahead */
    bool skip_values;   /* do not read large values ahead */
};

/* Convert an LMDB result code, or an errno value that LMDB passes on, to an enum rc. */
enum rc store_rc(int code);

static inline struct slice slice_of_val(const MDB_val *v)
{
    return slice_of(v->mv_data, v->mv_size);
}

/* Convert a slice to an MDB_val. This drops const, because LMDB uses void * even for data that it
 * only reads. */
static inline MDB_val val_of(struct slice s)
{
    union {
        const void *ours;
        void *theirs;
    } p = {.ours = s.p};
    return (MDB_val){s.n, p.theirs};
}

static inline void store_lock(mtx_t *lock)
{
    must(mtx_lock(lock) == thrd_success);
}

static inline void store_unlock(mtx_t *lock)
{
    must(mtx_unlock(lock) == thrd_success);
}

/* Return true if long-running readers must close their views, so that commits can reuse pages. */
static inline bool store_lacks_room(const struct store *s)
{
    return atomic_load(&s->room_tight) || atomic_load(&s->ended);
}

static inline struct btree commit_tree(const struct commit *c, unsigned tree)
{
    return tables_tree(&c->tables, &c->file, tree);
}

/* Renew the read transaction *txn, or begin one if it is NULL, and get its commit (commit.c). */
MUST_USE enum rc commit_hold(struct store *s, MDB_txn **txn, struct commit *out);
/* Validate the pages that LMDB reads for every commit. Fails if any damage is known. */
MUST_USE enum rc commit_check(struct store *s);
/* Validate the pages that LMDB reads for these operations, and call map_retire for the pages that
 * LMDB will free. Call commit_check first. */
MUST_USE enum rc commit_check_ops(struct store *s, const struct storage_op *ops, size_t n);
/* Validate the part of the free list that the next commit uses, and compute its checksum. */
MUST_USE enum rc commit_sum_free_list(const struct commit *last, uint32_t *crc);
/* Report as damage that the file no longer matches the last commit that the store wrote. */
enum rc commit_report_change(struct store *s);

/* Apply ops in an open transaction (batch.c). batch_need estimates how many bytes that may add to
 * the file. */
enum rc batch_apply(struct store *s, MDB_txn *txn, const struct storage_op *ops, size_t n);
/* Return the file's format after these operations. */
uint32_t batch_format(const struct store *s, const struct storage_op *ops, size_t n);
/* Return true if ops change table `key` other than by appending. */
bool batch_rewrites(const struct storage_op *ops, size_t n);
uint64_t batch_need(const struct store *s, const struct storage_op *ops, size_t n);

/* Write rows of TABLE_OWN (open.c). */
enum rc store_put_format(struct store *s, MDB_txn *txn, uint32_t format);
enum rc store_put_digests(struct store *s, MDB_txn *txn, const struct digests *d);

/* Close the LMDB environment and everything that was opened with it (open.c). */
void store_close_env(struct store *s);
void store_read_ahead(struct storage *base, enum read_ahead what);

/* Reopen the LMDB environment and everything that depends on it (open.c). Call this on the event
 * loop, while no commit is running and no worker is reading. */
MUST_USE enum rc store_reopen(struct store *s, struct err *err);

/* Return the disk blocks of some free pages to the file system (punch_holes.c). Returns true if
 * more remain. */
bool holes_punch(struct store *s);
void holes_fini(struct holes *h);

/* Set a bit in the bitmap `marks` for each page that is free in c and was freed by a commit with
 * an ID below `kept` (punch_holes.c). */
enum rc holes_mark(const struct commit *c, uint64_t kept, uint8_t *marks);

/* Update the page counts after a commit (store.c). */
enum rc store_count(struct store *s);

/* Publish the available disk space for storage_stats (store.c). */
void store_note_room(struct store *s);

/* Advance the event loop's read transaction, which must be reset, to the last commit (store.c). */
enum rc store_renew_view(struct store *s);

/* The storage operations begin_cached, get_cached and scan_cached (cached.c). */
void cached_begin(struct storage *base, uint64_t now_ns);
enum rc cached_get(struct storage *base, struct slice key, struct slice *value);
enum rc cached_scan(struct storage *base, struct slice from,
                    bool (*fn)(void *arg, struct slice key, struct slice value), void *arg);

/* The LMDB implementation of the storage interface (store.c). */
extern const struct storage_ops store_ops;

#endif
