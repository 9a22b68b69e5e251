/* prune - `moat backup prune`: deletes what no restore within --keep needs. */
#ifndef MOAT_CMD_BACKUP_PRUNE_H
#define MOAT_CMD_BACKUP_PRUNE_H

#include "core/cli/cli.h"

extern const char backup_prune_about[];
extern const struct flag backup_prune_flags[3];
int moat_backup_prune(struct cli *cli);

#endif
