#include "cmd/backup/inventory.h"

static void on_progress(void *arg, uint64_t listed, uint64_t read, uint64_t read_bytes)
{
    struct backup_inventory *i = arg;
    (void)read;
    progress_set(&i->progress, i->reading ? read_bytes : listed);
}

enum rc backup_inventory_list(struct backup_inventory *i, struct err *err)
{
    const struct backup_config *c = &i->session.config;
    struct backup_catalog_options opt = {
        i->session.store,         &c->keys, on_progress, i, c->accept_gaps_before_ms,
        c->accept_compaction_gaps};
    backup_catalog_free(i->catalog);
    i->catalog = NULL;
    i->reading = false;
    progress_begin(&i->progress, "Listing the backup", "objects", 0);
    enum rc rc = backup_catalog_load(&opt, &i->catalog, err);
    i->reading = true;
    progress_begin(&i->progress, "Verifying the backup", NULL, 0);
    return rc;
}

void backup_inventory_close(struct backup_inventory *i)
{
    progress_clear();
    backup_catalog_free(i->catalog);
    i->catalog = NULL;
    backup_close(&i->session);
}
