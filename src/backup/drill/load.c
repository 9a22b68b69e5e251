#include "backup/drill/load.h"

#include "core/base/mem.h"
#include "db/lmdb/store.h"
#include "net/io/loop.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

static enum rc open_nameless(const char *dir, struct storage **out, struct err *err)
{
    AUTO(mem_free_at) char *private = mem_printf("%s/moat-drill-XXXXXX", dir);
    if (!mkdtemp(private)) {
        enum rc rc = rc_of_errno(errno);
        return err_set(err, rc, "cannot create a directory in %s: %s; use another --scratch-dir",
                       dir, rc_text(rc));
    }
    AUTO(mem_free_at) char *path = mem_printf("%s/db", private);
    AUTO(mem_free_at) char *lock = mem_printf("%s-lock", path);
    enum rc rc = store_open(&(struct store_options){.path = path, .bulk_load = true}, out, err);
    (void)unlink(path);
    (void)unlink(lock);
    (void)rmdir(private);
    return rc;
}

enum rc drill_load(const struct bbolt *file, const char *dir, const struct import_options *opt,
                   struct import_result *out, struct err *err)
{
    struct log quiet = {.level = LOG_FATAL};
    struct io_loop *loop = NULL;
    struct storage *storage = NULL;
    struct err why = {0};
    enum rc rc = io_loop_new(&(struct io_loop_options){.log = &quiet}, &loop, &why);
    if (rc == RC_OK)
        rc = open_nameless(dir, &storage, &why);
    if (rc == RC_OK)
        rc = snapshot_import(file, opt, io_loop_env(loop), storage, out, &why);
    storage_close(storage);
    io_loop_free(loop);
    if (rc == RC_NO_SPACE)
        return err_set(err, rc,
                       "cannot load the restored snapshot: no space left in %s; use --scratch-dir "
                       "with a larger file system",
                       dir);
    return rc == RC_OK ? rc : err_set(err, rc, "cannot load the restored snapshot: %s", why.text);
}
