/* restore - `moat backup restore`: restores a revision as a snapshot file or as data directories,
 * or puts keys back into a running cluster. */
#ifndef MOAT_CMD_BACKUP_RESTORE_H
#define MOAT_CMD_BACKUP_RESTORE_H

#include "backup/rebuild/rebuild.h"
#include "core/cli/cli.h"

extern const char backup_restore_about[];
extern const struct flag backup_restore_flags[23];
int moat_backup_restore(struct cli *cli);

/* For `moat init --restore`, which has the same flags for selecting a revision. The first function
 * returns 0 or an exit status, and the others are the callbacks of struct rebuild_options. */
MUST_USE int backup_restore_check_request(const struct cli *cli);
MUST_USE enum rc backup_restore_open(const struct cli *cli, struct rebuild_backup *out,
                                     struct err *err);
void backup_restore_close(void *handle);

#endif
