/* convert - converts an etcd data directory into a moat data directory, in place.
 *
 * The database is imported next to the original, and one atomic exchange of the two `member`
 * directories completes the conversion. The original is kept in DATA/etcd-backup, a data directory
 * that etcd can still use. With --wal-dir, etcd's WAL is kept in WAL/etcd-backup. */
#ifndef MOAT_SERVER_DATADIR_CONVERT_H
#define MOAT_SERVER_DATADIR_CONVERT_H

#include "server/datadir/restore.h"

#define CONVERT_BACKUP "etcd-backup"

/* Return true if `snapshot` is the path of etcd's database inside data_dir, so that a restore means
 * an in-place conversion. */
bool convert_applies(const char *data_dir, const char *snapshot);

/* Convert the data directory. Call it instead of restore_snapshot if convert_applies returns true.
 * A failure leaves etcd's data in place. */
MUST_USE enum rc convert_run(const struct conf *conf, const struct restore_options *opt,
                             struct import_result *out, struct err *err);

#endif
