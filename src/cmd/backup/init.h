/* init - `moat backup init`: tests a bucket or directory, and creates a backup's keys there. */
#ifndef MOAT_CMD_BACKUP_INIT_H
#define MOAT_CMD_BACKUP_INIT_H

#include "core/cli/cli.h"

extern const char backup_init_about[];
extern const struct flag backup_init_flags[8];
int moat_backup_init(struct cli *cli);

#endif
