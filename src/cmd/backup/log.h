/* log - `moat backup log`: lists the changes that a backup holds, with revisions and times. */
#ifndef MOAT_CMD_BACKUP_LOG_H
#define MOAT_CMD_BACKUP_LOG_H

#include "core/cli/cli.h"

extern const char backup_log_about[];
extern const struct flag backup_log_flags[7];
int moat_backup_log(struct cli *cli);

#endif
