/* drill - `moat backup drill`: proves that the newest revision can be restored, and stores the
 * result in the backup. */
#ifndef MOAT_CMD_BACKUP_DRILL_H
#define MOAT_CMD_BACKUP_DRILL_H

#include "core/cli/cli.h"

extern const char backup_drill_about[];
extern const struct flag backup_drill_flags[4];
int moat_backup_drill(struct cli *cli);

#endif
