/* impl - the insides of a store, for this folder's files only. */
#ifndef MOAT_DB_LMDB_IMPL_H
#define MOAT_DB_LMDB_IMPL_H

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
/* With its first row in TABLE_V2 a file gets this one, so that programs which would ignore that
 * table refuse it. */
#define STORE_FORMAT_V2 3u
/* From 4 on, the format is the cluster level: the first u32 of this row of TABLE_META. */
#define STORE_KEY_LEVEL     "level"
#define STORE_FORMAT_NEWEST 4u

struct log;

/* Three threads use this struct. The loop owns view and cache; the thread that commits owns tally,
 * room and pages; the other fields are set by open, or atomic. */
struct store {
    struct storage storage; /* the contract's handle, first */
    struct log *log;
    struct faults *faults;
    char *path;
    int fd; /* our own descriptor, beside LMDB's: holds the lock; used for room and size */
    MDB_env *env;
    int guard; /* from readers_open; closed with env */
    MDB_dbi tables[TABLE_COUNT];
    MDB_dbi identity;
    uint64_t cluster_id; /* whose file it is */
    uint64_t member_id;
    uint32_t page_bytes;
    struct map map;

    MDB_txn *view;
    enum rc view_rc; /* RC_OK: view can be read */
    struct value_cache cache;
    uint64_t view_txn; /* the commit that view shows */
    void (*on_row)(void *arg);
    void *on_row_arg;

    MDB_txn *tally; /* reads the page counts after a commit; reset otherwise */
    struct room room;
    uint64_t end;                /* the file's size as LMDB counts it: up to its last page */
    uint64_t free_bytes;         /* in free pages before `end` that still have disk blocks */
    uint64_t pages[TABLE_COUNT]; /* of the tables' trees, without overflow pages */
    struct holes {
        uint8_t *marks; /* a bit for each free page … */
        uint64_t txn;   /* … as of this commit */
        uint64_t at;    /* the page to continue at */
    } holes;

    _Atomic(bool) dead; /* a write failed: nothing more may be written */
    /* Env cannot commit any more, but a reopened one can: store_refresh reopens it. */
    _Atomic(bool) ended;
    mtx_t lock;     /* taken when another thread than the loop uses env or map, and when the loop
                       changes them */
    unsigned views; /* open in workers; under the lock */
    _Atomic(bool) room_tight;
    _Atomic(bool) room_low;
    _Atomic(uint64_t) room_bytes;
    _Atomic(uint64_t) rewrite_txn; /* the last commit that did more to table `key` than append */
    _Atomic(uint64_t) size;        /* size of the file */
    _Atomic(uint64_t) file_bytes;  /* disk blocks that it takes */
    _Atomic(uint64_t) used_bytes;
};

struct storage_view {
    struct store *store;
    MDB_txn *txn;
};

/* The one place where LMDB's codes (and the errno values it passes on) become ours. */
enum rc store_rc(int code);

static inline struct slice slice_of_val(const MDB_val *v)
{
    return slice_of(v->mv_data, v->mv_size);
}

/* LMDB takes what it only reads as void *. */
static inline MDB_val val_of(struct slice s)
{
    union {
        const void *ours;
        void *theirs;
    } p = {.ours = s.p};
    return (MDB_val){s.n, p.theirs};
}

/* tables.c: the tables' names. */
extern const char *const store_tables[TABLE_COUNT];

/* batch.c: apply ops in an open transaction, and estimate by how many bytes the file may grow. */
enum rc batch_apply(struct store *s, MDB_txn *txn, const struct storage_op *ops, size_t n);
bool batch_rewrites(const struct storage_op *ops, size_t n); /* more than appends to table key? */
uint64_t batch_need(const struct store *s, const struct storage_op *ops, size_t n);

/* open.c: give the file this format, unless it has a newer one. */
enum rc store_raise_format(struct store *s, MDB_txn *txn, uint32_t needed);

/* open.c: close env and everything that was opened with it. */
void store_close_env(struct store *s);

/* open.c: reopen env and everything that depends on it. On the loop, while nothing is committed and
 * no worker reads. */
MUST_USE enum rc store_reopen(struct store *s, struct err *err);

/* holes.c: give disk blocks of some free pages back to the file system; true while there are
 * more. */
bool holes_make(struct store *s);
void holes_fini(struct holes *h);

/* holes.c: set a bit for each page that is free in txn, and was freed by a commit before `kept`. */
enum rc holes_mark(MDB_txn *txn, uint64_t kept, uint64_t pages, uint8_t *marks);
bool holes_is_marked(const uint8_t *marks, uint64_t page);

/* store.c: count pages after a commit. */
enum rc store_count(struct store *s);

/* store.c: publish how much space there is, for storage_stats. */
void store_note_room(struct store *s);

/* store.c: note that the view has moved. */
enum rc store_note_view(struct store *s);

/* store.c: the contract's table of calls. */
extern const struct storage_ops store_ops;

#endif
