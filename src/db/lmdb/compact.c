/* Defragments the database: writes a copy without free pages and replaces the file with it. */
#include "core/base/mem.h"
#include "db/lmdb/impl.h"
#include "db/lmdb/store.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static enum rc sync_path(const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    enum rc rc = fd >= 0 && fsync(fd) == 0 ? RC_OK : rc_of_errno(errno);
    if (fd >= 0)
        close(fd);
    return rc;
}

/* Rename `part` to `path` durably: sync the file before the rename, and the directory after it. */
static enum rc replace_file(const char *part, const char *path)
{
    char *dir = mem_strdup(path);
    char *slash = strrchr(dir, '/');
    if (slash)
        *slash = '\0';
    enum rc rc = sync_path(part);
    if (rc == RC_OK && rename(part, path) < 0)
        rc = rc_of_errno(errno);
    if (rc == RC_OK)
        rc = sync_path(slash ? dir : ".");
    free(dir);
    return rc;
}

static enum rc write_copy(struct store *s, const char *path)
{
    char *part = mem_printf("%s.part", path);
    (void)unlink(part);
    int fd = open(part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    enum rc rc =
        fd >= 0 ? store_rc(mdb_env_copyfd2(s->env, fd, MDB_CP_COMPACT)) : rc_of_errno(errno);
    if (fd >= 0)
        close(fd);
    if (rc == RC_OK)
        rc = replace_file(part, path);
    if (rc != RC_OK)
        (void)unlink(part);
    free(part);
    return rc;
}

enum rc store_compact(const char *path, struct err *err)
{
    struct storage *storage = NULL;
    if (access(path, R_OK | W_OK) < 0)
        return err_set(err, rc_of_errno(errno), "stat %s: %s", path, rc_text(rc_of_errno(errno)));
    enum rc rc =
        store_open(&(struct store_options){.path = path, .verifies_all = true}, &storage, err);
    if (rc != RC_OK)
        return rc;
    struct store *s = CONTAINER_OF(storage, struct store, storage);
    /* Release the disk space that is reserved for future commits, so that the copy can use it. No
     * commit follows. */
    (void)reserve_release(&s->reserve);
    rc = write_copy(s, path);
    if (rc == RC_NO_SPACE) {
        while (holes_punch(s))
            continue;
        rc = RC_OK;
    }
    storage_close(storage);
    return rc == RC_OK ? RC_OK : err_set(err, rc, "cannot rewrite %s: %s", path, rc_text(rc));
}
