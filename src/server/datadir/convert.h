/* convert - turns a data directory of etcd's into one of moat's, in place.
 *
 * The database is imported beside the original, and one atomic exchange of the two `member`
 * directories completes the conversion. The original is kept in DATA/etcd-backup, which is a data
 * directory that etcd can still use. With --wal-dir, etcd's log is kept in WAL/etcd-backup. */
#ifndef MOAT_SERVER_DATADIR_CONVERT_H
#define MOAT_SERVER_DATADIR_CONVERT_H

#include "server/datadir/restore.h"

#define CONVERT_BACKUP "etcd-backup"

/* If the data directory can be converted, append the instructions: lines for people, with the
 * command. */
void convert_advise(const struct conf *conf, struct buf *out);

/* Is `snapshot` the database of etcd's in data_dir itself? */
bool convert_is_meant(const char *data_dir, const char *snapshot);

/* As restore_snapshot, if convert_is_meant. A failure leaves etcd's data in place. */
MUST_USE enum rc convert_run(const struct conf *conf, const struct restore_options *opt,
                             struct import_result *out, struct err *err);

#endif
