/* datadir - etcd's data directory during the switch.
 *
 * etcd's files are authoritative, and moat's database is a cache, until the lock-out puts that
 * database in the place of etcd's. A crash at any point leaves a directory that can be opened. */
#ifndef MOAT_SWITCH_DATADIR_DATADIR_H
#define MOAT_SWITCH_DATADIR_DATADIR_H

#include "db/mvcc/storage.h"
#include "switch/wal/wal.h"

/* The key in TABLE_META that identifies the imported database. It remains after the takeover. */
#define META_ETCD_STAMP "etcdStamp"

enum switch_dir_kind {
    SWITCH_DIR_NONE,  /* empty, or with moat's own data */
    SWITCH_DIR_ETCD,  /* etcd can start on it */
    SWITCH_DIR_LOCKED /* only moat can, and the clean-up is not complete */
};

struct switch_dir_options {
    struct env *env;
    const char *data_dir;
    const char *wal_dir; /* "" means member/wal */
    uint64_t quota_bytes;
    bool holds; /* the operator holds the takeover */
    void *arg;
    void (*yield)(void *arg); /* called often during an import; may be NULL */
};

struct switch_dir;

enum switch_dir_kind switch_dir_kind(const char *data_dir, const char *wal_dir);
/* Return the path of an etcd data directory that is directly above or below this one, or NULL. The
 * caller frees it. */
char *switch_dir_find_nearby(struct disk *disk, const char *data_dir);
/* Return the path of etcd-backup, which the caller frees. */
char *switch_dir_backup(const char *data_dir);
/* Check that a server that runs as root may use the directory. */
enum rc switch_dir_check_root(const char *data_dir, struct err *err);

/* Take etcd's locks, read its files, and check that this member can be switched. Changes nothing
 * that etcd could still start on. If a clean-up was interrupted, finish it and set *out to NULL. */
MUST_USE enum rc switch_dir_open(const struct switch_dir_options *opt, struct switch_dir **out,
                                 struct err *err);
void switch_dir_close(struct switch_dir *d);

/* Build moat's database, unless it is current. It has the member's IDs, the member list, the
 * cluster version, and an applied index and term from which the WAL continues. Call this once. */
MUST_USE enum rc switch_dir_prepare(struct switch_dir *d, struct err *err);
/* Return the current path of moat's database. */
const char *switch_dir_database(const struct switch_dir *d);
/* Return the WAL, which belongs to d. */
struct etcd_wal *switch_dir_wal(struct switch_dir *d);
bool switch_dir_is_locked(const struct switch_dir *d);
/* Delete a damaged database; then close d and open it again. Only before the lock-out. */
MUST_USE enum rc switch_dir_discard(struct switch_dir *d, struct err *err);

/* Keep etcd's database under another name, and move moat's open, synced database to its place. The
 * time does not depend on the size of the data. May be repeated after a failure. */
MUST_USE enum rc switch_dir_lock_out(struct switch_dir *d, struct storage *storage,
                                     struct err *err);
/* Close the WAL, and move etcd's remaining files to etcd-backup. */
MUST_USE enum rc switch_dir_clean_up(struct switch_dir *d, struct err *err);

#endif
