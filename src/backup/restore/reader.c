#include "backup/restore/reader.h"

static void on_catalog(void *arg, uint64_t listed, uint64_t read, uint64_t read_bytes)
{
    if (read == 0)
        backup_reader_report(arg, "Listing the backup", "objects", listed, 0);
    else
        backup_reader_report(arg, "Verifying objects", NULL, read_bytes, 0);
}

enum rc backup_reader_open(struct backup_reader *r, struct err *err)
{
    const struct backup_catalog_options opt = {
        .store = r->store, .keys = r->keys, .progress = on_catalog, .arg = r};
    return backup_catalog_load(&opt, &r->catalog, err);
}

void backup_reader_close(struct backup_reader *r)
{
    backup_catalog_free(r->catalog);
    r->catalog = NULL;
}

enum rc backup_reader_find(struct backup_reader *r, struct backup_request request,
                           struct backup_target *out, struct err *err)
{
    return backup_target_find(r->catalog, &request, out, err);
}

void backup_reader_report(const struct backup_reader *r, const char *what, const char *unit,
                          uint64_t done, uint64_t total)
{
    if (r->progress)
        r->progress(r->arg, what, unit, done, total);
}

enum rc backup_reader_explain(const char *name, enum rc rc, const struct err *why, struct err *err)
{
    if (rc == RC_FOREIGN)
        return err_set(err, rc,
                       "cannot decrypt %s: %s; give the backup's restore.key with --key", name,
                       why->text);
    return err_set(err, RC_CORRUPT, "%s is damaged: %s", name, why->text);
}
