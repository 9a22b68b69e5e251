/* inventory - lists a backup for `status` and `prune`, which decrypt nothing, and shows progress.
 */
#ifndef MOAT_CMD_BACKUP_INVENTORY_H
#define MOAT_CMD_BACKUP_INVENTORY_H

#include "backup/catalog/catalog.h"
#include "cmd/backup/common.h"
#include "core/cli/progress.h"

struct backup_inventory { /* {0} is valid for backup_inventory_close; must not be moved */
    struct backup_session session;
    struct backup_catalog *catalog;
    struct progress progress;
    bool reading; /* the listing has ended */
};

/* List the backup after backup_open on i->session. An earlier catalog is freed. */
MUST_USE enum rc backup_inventory_list(struct backup_inventory *i, struct err *err);
void backup_inventory_close(struct backup_inventory *i);

#endif
