/* undo - `moat backup restore --prefix P --to-cluster`: shows which keys were deleted or
 * overwritten since a revision, and puts them back. */
#ifndef MOAT_CMD_BACKUP_UNDO_H
#define MOAT_CMD_BACKUP_UNDO_H

#include "backup/restore/image.h"
#include "cmd/backup/common.h"

/* Uses the flags --prefix, --yes, --dry-run, --values and --grant-leases. Returns the exit
 * status. */
int backup_restore_to_cluster(struct backup_session *s, struct backup_image *image);

#endif
