#include "server/datadir/install.h"

#include "core/base/mem.h"
#include "db/lmdb/store.h"
#include "db/state/meta.h"

enum rc install_adopt(const char *path, struct disk *disk, uint64_t cluster, uint64_t member,
                      uint64_t *index, struct err *err)
{
    static const struct storage_op mark = {.table = TABLE_META,
                                           .change = STORAGE_PUT,
                                           .key = SLICE_INIT(META_INSTALLED),
                                           .value = SLICE_INIT("installed")};
    AUTO(mem_free_at) char *lock = mem_printf("%s-lock", path);
    struct storage *storage = NULL;
    struct meta meta;
    enum rc rc = store_open(&(struct store_options){.path = path,
                                                    .cluster_id = cluster,
                                                    .member_id = member,
                                                    .verifies_all = true,
                                                    .adopts = true},
                            &storage, err);
    if (rc != RC_OK)
        return rc;
    rc = meta_load(storage, &meta, err);
    if (rc == RC_OK)
        rc = storage_commit(storage, &mark, 1);
    if (rc == RC_OK)
        rc = storage_sync(storage);
    storage_close(storage);
    (void)disk_unlink(disk, lock, NULL);
    if (rc == RC_OK && index)
        *index = meta.applied_index;
    return rc == RC_OK ? rc : err_set(err, rc, "cannot write to %s: %s", path, rc_text(rc));
}

enum rc install_replace_db(const char *path, struct disk *disk, const struct datadir *dir,
                           struct err *err)
{
    enum rc rc = disk_rename(disk, path, dir->db, err);
    return rc == RC_OK ? disk_sync_dir(disk, dir->root, err) : rc;
}
