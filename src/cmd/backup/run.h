/* run - `moat backup run`: the writer, which uploads the cluster's history as it happens. */
#ifndef MOAT_CMD_BACKUP_RUN_H
#define MOAT_CMD_BACKUP_RUN_H

#include "core/cli/cli.h"

extern const char backup_run_about[];
extern const struct flag backup_run_flags[8];
int moat_backup_run(struct cli *cli);

#endif
