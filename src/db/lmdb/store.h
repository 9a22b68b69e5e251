/* store - the stored state on disk: implements db/mvcc/storage.h on LMDB, in one file.
 *
 * Commits are whole batches, durable except for the last one (MDB_NOMETASYNC). Reads return slices
 * of the memory map, without a copy. Format: docs/internals/formats/store.md. The file
 * "<path>-lock" keeps LMDB's tools out while the store is open.
 *
 * In addition to the contract: any failure of commit or sync except RC_NO_SPACE is final. From then
 * on every commit and sync gives RC_IO at once, since after a failed write or fdatasync nobody
 * knows what the disk holds (docs/internals/architecture.md, Storage). Reading still works.
 * view_open gives NULL when STORE_VIEWS_MAX views are open. After a failed refresh, get and scan
 * return its error until a refresh succeeds. close syncs the last commit, unless the store has
 * failed. */
#ifndef MOAT_DB_LMDB_STORE_H
#define MOAT_DB_LMDB_STORE_H

#include "core/base/cc.h"
#include "core/env/fault.h"
#include "db/mvcc/storage.h"

struct log;

#define STORE_MAP_BYTES (256ull << 30) /* address space to ask for */
#define STORE_MAP_FLOOR (4ull << 30)   /* and the least to run with when no quota is given */

/* Disk space reserved beyond the end of the file. So when the disk is full there is still room for
 * what is committed already, for the alarm, and for the compaction that helps. */
#define STORE_ROOM_BYTES (64u << 20)

/* One commit should not hold more. Larger ones work, but LMDB 0.9.24 leaks memory when a
 * transaction dirties more than 128k pages (ITS#9155). */
#define STORE_BATCH_OPS_MAX   20000
#define STORE_BATCH_BYTES_MAX (64u << 20)

/* Views open at once, the loop's among them. */
#define STORE_VIEWS_MAX 510

struct store_options {
    const char *path; /* the file; created, with its directory synced, if absent */
    /* Address space to map; 0: STORE_MAP_BYTES. At least twice the quota is asked for; if the
     * system refuses that much, it is halved, down to twice the quota. storage_stats reports the
     * result. */
    uint64_t map_bytes;
    uint64_t quota_bytes;  /* 0: not known, STORE_MAP_FLOOR is then the least map */
    uint64_t room_bytes;   /* 0: STORE_ROOM_BYTES */
    uint64_t cluster_id;   /* the owner of a new file, or of a restored one that nobody has served
                              yet; … */
    uint64_t member_id;    /* … 0 (used by tools): no owner. Any other file keeps its owner */
    bool adopts;           /* the file was another member's, and becomes this one's */
    struct log *log;       /* may be NULL */
    struct faults *faults; /* may be NULL */
};

/* Open or create. Blocking. With a sentence in err: RC_LOCKED (another process has it), RC_FOREIGN
 * (not ours: etcd's bbolt file, some other file), RC_VERSION (a newer format), RC_CORRUPT (cut
 * short, or header pages damaged), RC_UNSUPPORTED (its file system has no locks), RC_LIMIT (no
 * address space), RC_NO_SPACE, RC_PERMISSION, RC_IO … */
MUST_USE enum rc store_open(const struct store_options *opt, struct storage **out, struct err *err);

/* Whose file it is; 0: nobody has served it yet. */
void store_owner(const struct storage *storage, uint64_t *cluster_id, uint64_t *member_id);

/* The next two take a storage that store_open made. */

/* Are all pages of the value (from get or scan) in memory? If not, reading it waits for the disk.
 * One system call for each 16 MiB of value, 1 to 2 µs. */
bool store_resident(const struct storage *storage, struct slice value);

/* Remove the file's pages from this process's VmRSS. They stay in the page cache: the next access
 * maps 16 of them again, without the disk. Any thread, any time; 7 to 25 µs for each MiB resident.
 * Every page that was read counts, most of all after the scan at start. So call it after such a
 * scan, and every few seconds. */
void store_trim_resident(struct storage *storage);

/* Rewrite the file without its free pages, in place; nobody may have it open (RC_LOCKED). If the
 * disk has no room for a copy, free pages are given back as storage_shrink does. Blocks. */
MUST_USE enum rc store_compact(const char *path, struct err *err);

/* Let storage_scan call fn before each row, so that its thread can see to other things during a
 * long one. fn must not use the storage, nor may other threads meanwhile. NULL: no more. */
void store_on_row(struct storage *storage, void (*fn)(void *arg), void *arg);

/* Process-wide, once, at start. A page that the disk cannot provide (truncated file, bad sector, no
 * free block) raises SIGBUS: exit with status 1 and one sentence that names the file. */
void store_catch_sigbus(void);

#endif
