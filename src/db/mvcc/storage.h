/* storage - the interface to the database: ordered key-value tables that are changed in atomic
 * batches.
 *
 * src/db/lmdb implements it on LMDB, and map_storage.h in memory for the simulator; a differential
 * test compares the two. The event loop reads through one view, which advances only in
 * storage_refresh. The QUEUE_STORE worker commits one batch at a time. A power loss may undo the
 * last commit as a whole (LMDB's MDB_NOMETASYNC), so the WAL is kept back to the commit before it
 * (docs/internals/architecture.md, Storage). */
#ifndef MOAT_DB_MVCC_STORAGE_H
#define MOAT_DB_MVCC_STORAGE_H

#include "core/base/err.h"
#include "core/base/must.h"
#include "core/base/slice.h"

#include <stdatomic.h>

enum table {
    /* The key space, keyed by revision as in etcd: 17 bytes, big-endian, plus 't' for a
     * tombstone. */
    TABLE_KEY,
    TABLE_META, /* applied index and term, Raft configuration, current and compacted revisions */
    TABLE_LEASE,
    TABLE_AUTH_USER,
    TABLE_AUTH_ROLE,
    TABLE_ALARM,
    TABLE_MEMBER,
    TABLE_V2,
    TABLE_COUNT
};

#define STORAGE_KEY_MAX 511 /* maximum key size in bytes, LMDB's limit */

enum storage_change {
    STORAGE_APPEND, /* fast insert of a key greater than all others in the table */
    STORAGE_PUT,    /* insert or replace */
    STORAGE_DELETE  /* a missing key is not an error */
};

struct storage_op {
    enum table table;
    enum storage_change change;
    struct slice key;
    struct slice value;
    /* Used only inside db/lmdb. If set, the value is the concatenation of these parts, whose total
     * size is value.n. */
    const struct slice *parts;
};

/* What the storage should read ahead from the disk. */
enum read_ahead {
    READ_AHEAD_NONE,
    READ_AHEAD_NEARBY, /* the neighbors of each page that is read, for a scan of recent revisions */
    READ_AHEAD_ALL     /* what a scan of all revisions needs */
};

struct storage;
struct storage_check;
struct storage_view;

struct storage_stats {
    uint64_t file_bytes; /* size on disk, excluding reserved space: etcd's dbSize */
    /* Size of the pages in use: etcd's dbSizeInUse. The quota applies to this value. */
    uint64_t used_bytes;
    uint64_t map_bytes;  /* maximum size of the file */
    uint64_t room_bytes; /* bytes that can still be written, given the free disk space */
    /* A small database reserves only 1/2^n of the full amount of disk space. Limit the writes in
     * flight by the same factor. */
    unsigned reserve_shift;
    /* The disk is full and only the reserved space is left. Keep few writes in flight. */
    bool room_tight;
    /* The reserved disk space is almost used up. Reject new writes and raise the NOSPACE alarm now.
     * The remaining reserve is for the writes that were already accepted. */
    bool room_low;
};

struct storage_ops {
    /* Apply the n operations in order, in one transaction. This blocks, so do not call it on the
     * event loop. RC_NO_SPACE changes nothing and may be retried; any other failure is permanent.
     * The caller keeps ownership of keys and values. */
    enum rc (*commit)(struct storage *s, const struct storage_op *ops, size_t n);
    /* Advance the event loop's view to the last commit. Slices returned earlier become invalid. */
    void (*refresh)(struct storage *s);
    /* Read a value from the event loop's view. The value is valid until refresh. May return
     * RC_NOT_FOUND or RC_CORRUPT. */
    enum rc (*get)(struct storage *s, enum table t, struct slice key, struct slice *value);
    /* Call fn for each key >= from, in order, until fn returns false. The slices are valid until
     * refresh. fn must not call the storage. */
    enum rc (*scan)(struct storage *s, enum table t, struct slice from,
                    bool (*fn)(void *arg, struct slice key, struct slice value), void *arg);
    /* get_cached and scan_cached work like get and scan on TABLE_KEY, but return RC_AGAIN instead
     * of waiting for the disk. They use cached information about the page cache, which expires, so
     * call begin_cached with the monotonic time before each series of these reads. */
    void (*begin_cached)(struct storage *s, uint64_t now_ns);
    enum rc (*get_cached)(struct storage *s, struct slice key, struct slice *value);
    enum rc (*scan_cached)(struct storage *s, struct slice from,
                           bool (*fn)(void *arg, struct slice key, struct slice value), void *arg);
    /* Open a view of the last commit, for a short read on a worker thread. Close it soon, because
     * pages freed while it is open cannot be reused. view_get and view_scan work like get and scan,
     * and their slices are valid until view_close. view_scan reads ahead in TABLE_KEY. */
    struct storage_view *(*view_open)(struct storage *s);
    enum rc (*view_get)(struct storage_view *v, enum table t, struct slice key,
                        struct slice *value);
    enum rc (*view_scan)(struct storage_view *v, enum table t, struct slice from,
                         bool (*fn)(void *arg, struct slice key, struct slice value), void *arg);
    /* Announce that scans of this view need only the sizes of values, so that the values are not
     * read ahead. */
    void (*view_skip_values)(struct storage_view *v);
    /* Make scans of this view read at most about this many bytes ahead. */
    void (*view_limit_read_ahead)(struct storage_view *v, size_t bytes);
    /* Bring the rows of TABLE_KEY with these keys into memory. Missing keys are ignored. */
    void (*view_load)(struct storage_view *v, const struct slice *keys, size_t n);
    void (*view_close)(struct storage_view *v);
    /* Verify the last commit: its structure and every row. Each check_step reads about `bytes`
     * bytes, without adding them to the page cache, and returns RC_AGAIN until all is verified.
     * RC_CORRUPT means that damage was found and reported (storage_report_damage). After any other
     * error, try again later. A check keeps pages from being reused, as a view does. These calls
     * block; any thread may make them, one at a time. */
    enum rc (*check_open)(struct storage *s, struct storage_check **out);
    enum rc (*check_step)(struct storage_check *c, size_t bytes);
    void (*check_close)(struct storage_check *c);
    /* Make the last commit survive a power loss. Blocks. */
    enum rc (*sync)(struct storage *s);
    /* Return some free pages to the file system, working for about a millisecond. Returns true if
     * more remain. Call this on the thread that commits. Pages that the last commit freed, or that
     * a view may still read, are returned later. */
    bool (*shrink)(struct storage *s);
    /* Set the read-ahead mode for a scan at startup. Pass READ_AHEAD_NONE after the scan. May be
     * NULL. */
    void (*read_ahead)(struct storage *s, enum read_ahead what);
    /* Get the statistics as of the last commit. May be called from any thread. */
    void (*stats)(struct storage *s, struct storage_stats *out);
    /* Close the storage. No commit may be running and no view may be open. */
    void (*close)(struct storage *s);
};

struct storage {
    const struct storage_ops *ops;
    _Atomic(bool) damage_claimed; /* a thread has begun to write `damage` */
    _Atomic(bool) damaged;        /* `damage` is complete */
    struct err damage;
};

/* Record that a verification of stored data has failed. Every such failure must be reported here,
 * because the member then stops using the database and repairs it. The text says what is wrong and
 * where, without the file's name and without advice. The first report is kept. Any thread may call
 * this function. Returns RC_CORRUPT. */
enum rc storage_report_damage(struct storage *s, const char *fmt, ...) PRINTF(2, 3);

/* Return the text of the first report, or NULL if no damage is known. */
static inline const char *storage_damage(const struct storage *s)
{
    must(s);
    return atomic_load(&s->damaged) ? s->damage.text : NULL;
}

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

static inline void storage_read_ahead(struct storage *s, enum read_ahead what)
{
    if (s->ops->read_ahead)
        s->ops->read_ahead(s, what);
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
