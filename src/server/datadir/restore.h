/* restore - creates a data directory from a snapshot in etcd's format.
 *
 * It implements `moat import --snapshot` and `etcdutl snapshot restore`. The directory gets a
 * database but no WAL; the server creates the WAL. The restore is atomic, because the new database
 * gets its final name last. */
#ifndef MOAT_SERVER_DATADIR_RESTORE_H
#define MOAT_SERVER_DATADIR_RESTORE_H

#include "db/snapshot/import.h"
#include "db/snapshot/status.h"
#include "etcd/conf/conf.h"

/* A recovery that may lose writes raises the revision by this amount, which etcd's documentation
 * suggests. */
#define RESTORE_BUMP UINT64_C(1000000000)

struct restore_options {
    const char *path;             /* a snapshot file, or the database of a stopped moat server */
    const struct bbolt *snapshot; /* if set, a verified snapshot that is used instead of path */
    bool skip_hash_check;         /* accept a file that does not end with a SHA-256 */
    bool as_etcd; /* a new data directory gets etcd's layout (server/datadir/layout.h) */
    /* Allow path to be etcd's database inside the data directory, which is then converted
     * (server/datadir/convert.h). */
    bool may_convert;
    bool salvage; /* path may be a damaged moat database */
    /* The WAL of the moat database at path; NULL if it is in its usual place. */
    const char *from_wal_dir;
    struct buf *warnings;     /* if set, lines about lost or doubtful data are appended */
    const char *etcd_wal_dir; /* etcd's --wal-dir in a conversion, and otherwise NULL */
    struct import_options import;
};

/* A memory-mapped bbolt file. */
struct restore_file {
    struct slice map;
    struct bbolt bbolt;
    bool has_hash; /* the file ends with a correct SHA-256 */
};

/* Map a bbolt file and validate it. If check_hash is true, a SHA-256 at the end of the file must be
 * correct. */
MUST_USE enum rc restore_open(const char *path, bool check_hash, struct restore_file *out,
                              struct err *err);
void restore_close(struct restore_file *f);

/* Make the checks of conf and its data directory with which restore_snapshot begins. Nothing is
 * changed. */
MUST_USE enum rc restore_check(const struct conf *conf, struct err *err);

/* Restore a snapshot into conf's data directory, which must not contain moat data. The member and
 * cluster IDs come from conf; if conf sets none, they are set at the first start. */
MUST_USE enum rc restore_snapshot(const struct conf *conf, const struct restore_options *opt,
                                  struct import_result *out, struct err *err);

/* Open the database that restore_snapshot has created. No server may be using it. */
MUST_USE enum rc restore_storage(const struct conf *conf, struct env *env, struct storage **out,
                                 struct err *err);

/* Compute etcd's HashKV at a revision (0 means the latest) of a snapshot or of the database of a
 * stopped moat. The WAL of a stopped moat may hold later revisions, which are ignored. Returns
 * ETCD_COMPACTED or ETCD_FUTURE_REV if the revision is not available, or ETCD_CORRUPT with a
 * message in err. */
MUST_USE enum etcd_error restore_hash_kv(const char *path, int64_t revision,
                                         struct kv_hash_value *out, struct err *err);

#endif
