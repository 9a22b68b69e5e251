/* forget - `moat backup forget`: makes the members drop the report of a backup that is retired. */
#ifndef MOAT_CMD_BACKUP_FORGET_H
#define MOAT_CMD_BACKUP_FORGET_H

#include "core/cli/cli.h"

extern const char backup_forget_about[];
int moat_backup_forget(struct cli *cli);

#endif
