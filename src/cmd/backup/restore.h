/* restore - `moat backup restore`: restores a revision as a snapshot file or as data directories,
 * or puts keys back into a running cluster. */
#ifndef MOAT_CMD_BACKUP_RESTORE_H
#define MOAT_CMD_BACKUP_RESTORE_H

#include "core/cli/cli.h"

extern const char backup_restore_about[];
extern const struct flag backup_restore_flags[23];
int moat_backup_restore(struct cli *cli);

#endif
