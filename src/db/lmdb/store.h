/* store - the database on disk. Implements db/mvcc/storage.h on LMDB, in one file
 * (docs/internals/formats/store.md).
 *
 * Each commit writes a whole batch, and all commits but the last are durable (MDB_NOMETASYNC).
 * Reads return slices of the memory map without copying. The file "<path>-lock" keeps LMDB's tools
 * out while the store is open.
 *
 * Any failure of commit or sync other than RC_NO_SPACE is permanent, because the contents of the
 * disk are unknown after a failed write or fdatasync (docs/internals/architecture.md, Storage).
 * Later commits and syncs return RC_IO at once, but reads still work. Once damage is known, commits
 * return RC_CORRUPT. view_open returns NULL if STORE_VIEWS_MAX views are open. After a failed
 * refresh, get and scan return its error until a refresh succeeds. close syncs the last commit,
 * unless the store has failed. */
#ifndef MOAT_DB_LMDB_STORE_H
#define MOAT_DB_LMDB_STORE_H

#include "core/base/cc.h"
#include "core/env/fault.h"
#include "db/mvcc/storage.h"

struct log;

#define STORE_MAP_BYTES (256ull << 30) /* default size of the memory map */
/* Smallest acceptable size of the memory map if no quota is given. */
#define STORE_MAP_FLOOR (4ull << 30)

/* Disk space reserved beyond the end of the file. When the disk is full, this leaves space for the
 * entries that are already committed, for the NOSPACE alarm and for a compaction. */
#define STORE_ROOM_BYTES       (64u << 20)
#define STORE_ROOM_FIRST_BYTES (16u << 20) /* the smaller reserve for a small database */
#define STORE_ROOM_REQUESTS                                                                        \
    8u /* a small database reserves space for this many maximum-size requests */

/* Maximum number of open views (LMDB read transactions), including the event loop's view. */
#define STORE_VIEWS_MAX 510

struct store_options {
    /* The database file. If it is missing, it is created and its directory is synced. */
    const char *path;
    /* Size of the memory map; 0 means STORE_MAP_BYTES. At least twice the quota is requested. If
     * the system refuses, the size is halved repeatedly, down to twice the quota. storage_stats
     * reports the result. */
    uint64_t map_bytes;
    uint64_t quota_bytes;   /* 0 if unknown; the map is then at least STORE_MAP_FLOOR */
    uint64_t room_bytes;    /* disk space to reserve at most; 0 means STORE_ROOM_BYTES */
    uint64_t request_bytes; /* size of the largest request; may be 0 */
    /* The cluster ID to record in a new database file, or in a restored file that no server has
     * used yet. Any other file keeps the cluster ID that it has. */
    uint64_t cluster_id;
    /* The member ID to record in the database file, under the same conditions as cluster_id.
     * Offline tools pass 0 to record no member. */
    uint64_t member_id;
    /* If set, commits do not sync the file, and a power loss before storage_sync can damage the
     * whole file. The caller must discard the file unless storage_sync follows the last commit. */
    bool bulk_load;
    /* Do not read the file ahead when opening it, because the caller may not scan it.
     * storage_read_ahead can do so later. */
    bool defers_read_ahead;
    /* Do not create or change any file, so this works on a read-only file system. Several processes
     * can read at once. Commits and syncs return RC_IO. */
    bool read_only;
    bool verifies_all;     /* verify all of table `key` too, which reads the whole file */
    bool adopts;           /* record these IDs even if the file belonged to another member */
    struct log *log;       /* may be NULL */
    struct faults *faults; /* may be NULL */
};

/* Open or create the database. Blocks. On failure, err has a message. The main errors are:
 * - RC_LOCKED: another process has the file open;
 * - RC_FOREIGN: not a moat database, for example etcd's bbolt file;
 * - RC_VERSION: the format is too new;
 * - RC_CORRUPT: the file is truncated or damaged;
 * - RC_UNSUPPORTED: the file system does not support locks, or LMDB is not version 0.9;
 * - RC_LIMIT: not enough address space;
 * - RC_NO_SPACE, RC_PERMISSION, RC_IO. */
MUST_USE enum rc store_open(const struct store_options *opt, struct storage **out, struct err *err);

/* Get the IDs of the cluster and member that own the file. They are 0 if no server has used it
 * yet. */
void store_owner(const struct storage *storage, uint64_t *cluster_id, uint64_t *member_id);

/* Notify the store that its open file has been renamed to `path`, and rename the "-lock" file to
 * match. Call this at most once. */
void store_renamed(struct storage *storage, const char *path);

/* Remove the file's pages from this process's resident set (VmRSS). `storage` must come from
 * store_open. The pages stay in the page cache, so the next access maps 16 of them again without
 * disk I/O. Every page that was read counts towards VmRSS, so call this after the scan at startup
 * and then every few seconds. It may be called from any thread at any time, and takes 7 to 25
 * microseconds per resident MiB. */
void store_trim_resident(struct storage *storage);

/* Defragment the file by rewriting it without its free pages. Returns RC_LOCKED if the file is
 * open. If the disk has no space for a copy, free pages are returned to the file system as in
 * storage_shrink. Blocks. */
MUST_USE enum rc store_compact(const char *path, struct err *err);

/* Make storage_scan call fn before each row, so that the thread can do other work during a long
 * scan. Neither fn nor other threads may use the storage meanwhile. Pass NULL to remove the
 * callback. */
void store_on_row(struct storage *storage, void (*fn)(void *arg), void *arg);

/* Install a process-wide SIGBUS handler; call this once at startup. SIGBUS is raised if a page
 * cannot be read (truncated file, bad sector, no free block). The handler prints a message that
 * names the file and exits with status 1. */
void store_catch_sigbus(void);

#endif
