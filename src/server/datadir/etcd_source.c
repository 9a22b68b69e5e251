#include "server/datadir/etcd_source.h"

#include "core/base/mem.h"
#include "core/os/disk.h"
#include "core/os/lock.h"
#include "server/datadir/layout.h"
#include "switch/datadir/inspect.h"

#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>

#define ACCEPT_LOSS "To accept the loss, copy the file db to another directory and use the copy"

static void warn(const struct restore_options *opt, const char *text)
{
    if (opt->warnings)
        buf_printf(opt->warnings, "warning: %s\n", text);
}

/* Return DIR if path is DIR/member/snap/db, and otherwise NULL. */
static char *data_dir_of(const char *path)
{
    AUTO(mem_free_at) char *copy = mem_printf("%s", path);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): glibc changes only the copy */
    const char *dir = dirname(dirname(dirname(copy)));
    AUTO(mem_free_at) char *db = mem_printf("%s/member/snap/db", dir);
    return os_disk_is_same_file(db, path) ? mem_printf("%s", dir) : NULL;
}

static enum rc check_dir(struct env *env, const struct restore_options *opt, const char *dir,
                         struct err *err)
{
    AUTO(switch_inspection_fini) struct switch_inspection found = {0};
    struct err why = {0};
    enum rc rc = switch_inspect(env, dir, opt->etcd_wal_dir ? opt->etcd_wal_dir : "", &found, &why);
    if (rc == RC_NOT_FOUND)
        return err_set(err, rc,
                       "the import may lose writes, because etcd's WAL is not in %s. If etcd ran "
                       "with --wal-dir, make member/wal a link to that directory. " ACCEPT_LOSS,
                       dir);
    if (rc != RC_OK)
        return err_set(err, RC_CORRUPT,
                       "the import may lose writes that are only in etcd's WAL: %s. " ACCEPT_LOSS,
                       why.text);
    if (found.has_v2_keys || found.has_v2_users)
        return err_set(err, RC_INVALID,
                       "the import would lose the v2 %s in %s. Start etcd, and use `moat import "
                       "--from URL`, then `moat import --v2 --from URL`, which copies v2 keys but "
                       "no v2 users. " ACCEPT_LOSS,
                       found.has_v2_keys ? "keys" : "users", dir);
    bool behind = found.later_writes > 0 || !os_disk_is_same_file(found.database, opt->path);
    if (behind && layout_was_swapped(dir))
        return err_set(err, RC_INVALID,
                       "the import may lose writes, because the member in %s was swapped from "
                       "etcd, and moat does not update member/snap/db. Start the member, and "
                       "import the file from `etcdctl snapshot save`. " ACCEPT_LOSS,
                       dir);
    if (behind)
        return err_set(err, RC_INVALID,
                       "the import may lose writes, because etcd's WAL is ahead of the database in "
                       "%s. Start `moat server --switch-from-etcd` with etcd's flags instead, or "
                       "start etcd and import the file from `etcdctl snapshot save`. " ACCEPT_LOSS,
                       dir);
    if (found.member_n > 1)
        warn(opt, "other members of this etcd cluster may have later writes; compare the revisions "
                  "that `moat etcdutl hashkv member/snap/db` prints on each member");
    return RC_OK;
}

static bool note_storage_version(void *found, struct slice key, struct slice value)
{
    (void)value;
    *(bool *)found |= slice_is(key, "storageVersion");
    return true;
}

/* Return true if the database is from an etcd before 3.6, which may have v2 data. Only etcd 3.6 and
 * later record a storage version, and they have no v2 API. */
static bool predates_3_6(const struct bbolt *file)
{
    struct bbolt_bucket meta;
    bool found = false;
    return bbolt_find(file, SLICE_LIT("meta"), &meta) == RC_OK &&
           bbolt_rows(file, &meta, note_storage_version, &found) == RC_OK && !found;
}

enum rc etcd_source_check(struct env *env, const struct restore_options *opt,
                          const struct restore_file *file, int *lock, struct err *err)
{
    if (!file->has_hash) {
        AUTO(mem_free_at) char *resolved = realpath(opt->path, NULL);
        AUTO(mem_free_at) char *dir = data_dir_of(opt->path);
        if (!dir && resolved)
            dir = data_dir_of(resolved);
        /* an in-place conversion (convert.c) has locked the file already */
        if (dir && !opt->etcd_wal_dir)
            *lock = open(opt->path, O_RDONLY | O_CLOEXEC);
        enum rc rc =
            *lock < 0 ? RC_OK : lock_take(*lock, opt->path, LOCK_SHARED, LOCK_NO_WAIT, err);
        if (rc == RC_LOCKED)
            return err_set(err, RC_LOCKED,
                           "the import may lose writes, because a server is running on %s. Stop "
                           "it, or import the file from `etcdctl snapshot save`. " ACCEPT_LOSS,
                           dir);
        if (dir)
            return rc == RC_OK ? check_dir(env, opt, dir, err) : rc;
        warn(opt, "a copy of etcd's database lacks any writes that were only in etcd's WAL, and "
                  "all writes since a swap to moat");
    }
    if (predates_3_6(&file->bbolt))
        warn(opt, "if etcd has v2 keys, they were not imported; copy them with `moat import --v2`");
    return RC_OK;
}

bool etcd_source_was_swapped(const char *path)
{
    AUTO(mem_free_at) char *resolved = realpath(path, NULL);
    AUTO(mem_free_at) char *dir = resolved ? data_dir_of(resolved) : NULL;
    return dir && layout_was_swapped(dir);
}
