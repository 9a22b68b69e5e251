/* restore - creates a data directory from a snapshot of etcd's.
 *
 * For `moat import --snapshot` and `etcdutl snapshot restore`. The directory gets the state but no
 * log: the server begins one. All or nothing: the new database gets its final name last. */
#ifndef MOAT_SERVER_DATADIR_RESTORE_H
#define MOAT_SERVER_DATADIR_RESTORE_H

#include "db/snapshot/import.h"
#include "db/snapshot/status.h"
#include "etcd/conf/conf.h"

struct restore_options {
    const char *path;     /* a snapshot, or the database of a stopped moat */
    bool skip_hash_check; /* accept a file without the SHA-256 at its end */
    bool as_etcd;         /* a new data directory gets etcd's layout (server/datadir/layout.h) */
    bool may_convert;     /* path may be etcd's database in the data directory
                             (server/datadir/convert.h) */
    struct import_options import;
};

/* A file of bbolt's, mapped. */
struct restore_file {
    struct slice map;
    struct bbolt bbolt;
    bool has_hash; /* it ends with a SHA-256, which is correct */
};

/* Map a file and check it. check_hash: a SHA-256 at its end must be correct. */
MUST_USE enum rc restore_open(const char *path, bool check_hash, struct restore_file *out,
                              struct err *err);
void restore_close(struct restore_file *f);

/* Restore into conf's data directory, which must not have data of moat's, for the member and
 * cluster that conf names; if it names none, for those of the first start. */
MUST_USE enum rc restore_snapshot(const struct conf *conf, const struct restore_options *opt,
                                  struct import_result *out, struct err *err);

/* Open the storage that restore_snapshot has made; no server may use it. */
MUST_USE enum rc restore_storage(const struct conf *conf, struct env *env, struct storage **out,
                                 struct err *err);

/* etcd's HashKV at a revision (0: the last one) of a snapshot, or of the database of a stopped
 * moat, whose log may hold later revisions. ETCD_COMPACTED, ETCD_FUTURE_REV; ETCD_CORRUPT with a
 * sentence. */
MUST_USE enum etcd_error restore_hash_kv(const char *path, int64_t revision,
                                         struct kv_hash_value *out, struct err *err);

#endif
