/* backup - the v2 command `etcdctl backup`, which makes a copy of a data directory that starts as a
 * new cluster. The original is not changed.
 *
 * If the server is stopped, its files are copied and then treated as by `moat recover take`: every
 * entry in the log counts as committed, the copy is the only member, and the cluster gets a new ID.
 * If the server is running, a snapshot is fetched from it instead, as by `moat import --from`. */
#ifndef MOAT_CMD_DATA_BACKUP_H
#define MOAT_CMD_DATA_BACKUP_H

#include "cmd/ctl2/ctl2.h"

/* Make the backup. It is built under a temporary name, so a server never finds an incomplete
 * copy. */
MUST_USE enum rc backup_make(const struct ctl2_backup *what, struct err *err);

#endif
