/* backup - `etcdctl backup` of API 2: a copy of a data directory that starts as a new cluster.
 *
 * Of a stopped server the files are copied, and the copy goes the way of `moat recover take`: all
 * that its log has counts, it is the only member, and its cluster has a new ID. A running server is
 * asked for a snapshot instead, as by `moat import --from`. The original is only read. */
#ifndef MOAT_CMD_DATA_BACKUP_H
#define MOAT_CMD_DATA_BACKUP_H

#include "cmd/ctl2/ctl2.h"

/* The copy has the name under which a server finds it only once it is complete. */
MUST_USE enum rc backup_make(const struct ctl2_backup *what, struct err *err);

#endif
