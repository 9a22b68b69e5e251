/* storage - interface to the stored state: ordered tables of bytes, changed in whole batches.
 *
 * Implementations: src/db/lmdb (LMDB), and the ordered map beside this file, which the simulator
 * uses; a differential test compares the two. The loop reads through one view, which moves only in
 * storage_refresh. QUEUE_STORE commits one batch at a time. A commit is durable, except that a
 * power loss may undo the *last* one as a whole (LMDB's MDB_NOMETASYNC): so the WAL is kept back to
 * the commit before it (docs/internals/architecture.md, Storage). */
#ifndef MOAT_DB_MVCC_STORAGE_H
#define MOAT_DB_MVCC_STORAGE_H

#include "core/base/err.h"
#include "core/base/slice.h"

enum table {
    TABLE_KEY,  /* 17-byte revision keys (18 with a 't' for a tombstone), etcd's own, big-endian */
    TABLE_META, /* applied index and term, configuration, consistent revision, compaction marks */
    TABLE_LEASE,
    TABLE_AUTH_USER,
    TABLE_AUTH_ROLE,
    TABLE_ALARM,
    TABLE_MEMBER,
    TABLE_V2,
    TABLE_COUNT
};

#define STORAGE_KEY_MAX 511 /* bytes, LMDB's limit */

enum storage_change {
    STORAGE_APPEND, /* put a key greater than all in the table: the fast way */
    STORAGE_PUT,    /* insert or replace */
    STORAGE_DELETE  /* absent is fine */
};

struct storage_op {
    enum table table;
    enum storage_change change;
    struct slice key;
    struct slice value;
};

struct storage;
struct storage_view;

struct storage_stats {
    uint64_t file_bytes; /* what it takes on disk, without the reserve: etcd's dbSize */
    uint64_t used_bytes; /* pages in use: etcd's dbSizeInUse, and what the quota counts */
    uint64_t map_bytes;  /* the most the file may grow to */
    uint64_t room_bytes; /* what it can still take, as far as the disk says */
    bool room_tight;     /* the disk is full, only the reserve is left: keep little in flight */
    /* And the reserve is about to be used up: refuse new writes and raise NOSPACE now. What was
     * accepted already still fits, as far as the reserve goes. */
    bool room_low;
};

struct storage_ops {
    /* Apply all n ops in order, in one transaction. Blocks; not on the loop. RC_NO_SPACE changes
     * nothing and may be tried again; any other failure is final. Keys and values borrow. */
    enum rc (*commit)(struct storage *s, const struct storage_op *ops, size_t n);
    /* Move the loop's view to the last commit. Slices got before become invalid. */
    void (*refresh)(struct storage *s);
    /* Read from the loop's view. The value is valid until refresh. RC_NOT_FOUND, RC_CORRUPT. */
    enum rc (*get)(struct storage *s, enum table t, struct slice key, struct slice *value);
    /* Visit keys >= from in order until fn returns false. Slices valid as in get. fn must not call
     * the storage. */
    enum rc (*scan)(struct storage *s, enum table t, struct slice from,
                    bool (*fn)(void *arg, struct slice key, struct slice value), void *arg);
    /* Open a view of the last commit, for a short read by a worker. Close it soon: while it is
     * open, pages freed since cannot be reused. view_get and view_scan are as above, valid until
     * view_close. */
    struct storage_view *(*view_open)(struct storage *s);
    enum rc (*view_get)(struct storage_view *v, enum table t, struct slice key,
                        struct slice *value);
    enum rc (*view_scan)(struct storage_view *v, enum table t, struct slice from,
                         bool (*fn)(void *arg, struct slice key, struct slice value), void *arg);
    void (*view_close)(struct storage_view *v);
    /* Make the last commit safe from a power loss, too. Blocks. */
    enum rc (*sync)(struct storage *s);
    /* Give some free pages back to the file system, for about a millisecond; true while there are
     * more. Call it on the thread that commits. Pages that the last commit freed, or that a view
     * may read, follow later. */
    bool (*shrink)(struct storage *s);
    void (*stats)(struct storage *s, struct storage_stats *out); /* any thread; as of last commit */
    void (*close)(struct storage *s); /* no commit running, no view open */
};

struct storage {
    const struct storage_ops *ops;
};

static inline enum rc storage_commit(struct storage *s, const struct storage_op *ops, size_t n)
{
    return s->ops->commit(s, ops, n);
}

static inline void storage_refresh(struct storage *s)
{
    s->ops->refresh(s);
}

static inline enum rc storage_get(struct storage *s, enum table t, struct slice key,
                                  struct slice *value)
{
    return s->ops->get(s, t, key, value);
}

static inline enum rc storage_scan(struct storage *s, enum table t, struct slice from,
                                   bool (*fn)(void *arg, struct slice key, struct slice value),
                                   void *arg)
{
    return s->ops->scan(s, t, from, fn, arg);
}

static inline enum rc storage_sync(struct storage *s)
{
    return s->ops->sync(s);
}

static inline bool storage_shrink(struct storage *s)
{
    return s->ops->shrink(s);
}

static inline void storage_stats(struct storage *s, struct storage_stats *out)
{
    s->ops->stats(s, out);
}

static inline void storage_close(struct storage *s)
{
    if (s)
        s->ops->close(s);
}

#endif
