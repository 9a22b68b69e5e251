/* impl - the definition of struct store. Private to this folder. */
#ifndef MOAT_DB_LMDB_IMPL_H
#define MOAT_DB_LMDB_IMPL_H

#include "db/lmdb/btree.h"
#include "db/lmdb/map.h"
#include "db/lmdb/reserve.h"
#include "db/lmdb/row.h"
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
 * the file format equals that level. */
#define STORE_KEY_LEVEL     "level"
#define STORE_FORMAT_NEWEST 5u

struct log;

/* An open database, shared between threads. The event loop owns `view`, `cache`, `keys` and
 * `residency`. The thread that commits owns `count_txn`, `reserve` and `pages`. The other fields
 * are atomic or are set when the store is opened. */
struct store {
    struct storage storage; /* the generic interface; must be the first field */
    struct log *log;
    struct faults *faults;
    char *path;
    bool read_ahead_deferred;
    bool bulk_load;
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
    struct btree keys; /* table `key` as `view` shows it */
    struct residency residency;
    uint64_t view_txn; /* ID of the commit that `view` shows */
    void (*on_row)(void *arg);
    void *on_row_arg;

    MDB_txn *count_txn; /* Reads the page counts after a commit, and is reset at other times. */
    struct reserve reserve;
    uint64_t end;                /* file size according to LMDB: the end of its last page */
    uint64_t free_bytes;         /* size of the free pages that still occupy disk blocks */
    uint64_t pages[TABLE_COUNT]; /* pages in each table's tree, excluding overflow pages */
    struct holes {
        uint8_t *marks; /* bitmap of free pages */
        uint64_t txn;   /* the commit that the bitmap describes */
        uint64_t at;    /* the page at which hole punching continues */
    } holes;

    _Atomic(bool) dead; /* a write has failed, so no further writes are allowed */
    /* The LMDB environment cannot commit until it is reopened, which store_refresh does. */
    _Atomic(bool) ended;
    /* Protects env and map. Worker threads hold it to use them, and the event loop holds it to
     * change them. */
    mtx_t lock;
    unsigned views; /* number of views open in workers; protected by `lock` */
    _Atomic(bool) room_tight;
    _Atomic(bool) room_low;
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

/* The names of the tables in LMDB (tables.c). */
extern const char *const store_tables[TABLE_COUNT];

/* Apply ops in an open transaction (batch.c). batch_need estimates how many bytes that may add to
 * the file. */
enum rc batch_apply(struct store *s, MDB_txn *txn, const struct storage_op *ops, size_t n);
/* Return true if ops change table `key` other than by appending. */
bool batch_rewrites(const struct storage_op *ops, size_t n);
uint64_t batch_need(const struct store *s, const struct storage_op *ops, size_t n);

/* Raise the database file's format version to `needed`, unless the version is already higher
 * (open.c). */
enum rc store_raise_format(struct store *s, MDB_txn *txn, uint32_t needed);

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

/* Set a bit in the bitmap `marks` for each page that is free in txn and was freed by a commit with
 * an ID below `kept` (punch_holes.c). */
enum rc holes_mark(MDB_txn *txn, uint64_t kept, uint64_t pages, uint8_t *marks);
bool holes_is_marked(const uint8_t *marks, uint64_t page);

/* Update the page counts after a commit (store.c). */
enum rc store_count(struct store *s);

/* Publish the available disk space for storage_stats (store.c). */
void store_note_room(struct store *s);

/* Update the store's fields that depend on the event loop's read transaction, after that
 * transaction has advanced to a newer commit (store.c). */
enum rc store_note_view(struct store *s);

/* The storage operations begin_cached, get_cached and scan_cached (cached.c). */
void cached_begin(struct storage *base, uint64_t now_ns);
enum rc cached_get(struct storage *base, struct slice key, struct slice *value);
enum rc cached_scan(struct storage *base, struct slice from,
                    bool (*fn)(void *arg, struct slice key, struct slice value), void *arg);

/* The LMDB implementation of the storage interface (store.c). */
extern const struct storage_ops store_ops;

#endif
