/* status - `moat backup status`: what a backup can restore, and what is wrong with it. */
#ifndef MOAT_CMD_BACKUP_STATUS_H
#define MOAT_CMD_BACKUP_STATUS_H

#include "core/cli/cli.h"

extern const char backup_status_about[];
extern const struct flag backup_status_flags[4];
int moat_backup_status(struct cli *cli);

#endif
