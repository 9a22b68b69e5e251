#include "switch/datadir/datadir.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/os/lock.h"
#include "core/text/shell_quote.h"
#include "switch/datadir/inner.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* New files have mode 0600, so the database's owner could not read those of root. */
enum rc switch_dir_check_root(const char *data_dir, struct err *err)
{
    AUTO(mem_free_at) char *path = mem_printf("%s/member/snap/db", data_dir);
    struct stat st;
    if (stat(path, &st) != 0 || st.st_uid == 0)
        return RC_OK;
    AUTO(mem_free_at) char *db = shell_word(path);
    return err_set(err, RC_PERMISSION,
                   "moat runs as root, but %s belongs to user %u, who could not use moat's files; "
                   "run moat as that user, or if etcd also runs as root: chown root %s",
                   path, st.st_uid, db);
}

/* etcd always holds the lock of the newest segment. Locks on the others would keep their disk space
 * in use after a checkpoint has deleted them. */
static enum rc lock_wal(struct switch_dir *d, struct err *err)
{
    AUTO(buf_fini) struct buf names = {0};
    const char *newest = "";
    if (switch_list(d->opt.env->disk, d->source.paths.wal, ".wal", &names, NULL) != RC_OK)
        return RC_OK;
    for (size_t at = 0; at < names.n; at += strlen((char *)names.p + at) + 1)
        if (strcmp((char *)names.p + at, newest) > 0)
            newest = (char *)names.p + at;
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", d->source.paths.wal, newest);
    d->wal_lock = open(path, O_WRONLY | O_CLOEXEC);
    return d->wal_lock < 0 ? RC_OK : lock_take(d->wal_lock, path, LOCK_OFD, LOCK_NO_WAIT, err);
}

/* A file that cannot be opened is reported when it is read. */
static enum rc take_locks(struct switch_dir *d, struct err *err)
{
    const struct switch_paths *p = &d->source.paths;
    /* The clean-up moves etcd's database last. moat's own then keeps a second server out. */
    const char *db = d->locked && switch_path_exists(p->kept_db) ? p->kept_db : p->db;
    enum rc rc = disk_open(d->opt.env->disk, db, 0, &d->db_lock, NULL);
    rc = rc == RC_OK ? lock_check(file_lock(d->db_lock), db, err) : RC_OK;
    if (rc == RC_OK)
        rc = lock_wal(d, err);
    if (rc == RC_LOCKED)
        return err_set(err, RC_LOCKED,
                       "%s is in use by another process: stop that etcd or moat first", p->member);
    return rc;
}

static enum rc read_files(struct switch_dir *d, struct err *err)
{
    struct etcd_source *s = &d->source;
    /* A process that was killed during the lock-out may not have made it durable. */
    enum rc rc = d->locked ? disk_sync_dir(s->env->disk, s->paths.snap, err)
                           : switch_check_backup(&s->paths, err);
    if (rc == RC_OK)
        rc = etcd_wal_open(s->env, s->paths.wal, &s->wal, err);
    return rc == RC_OK ? switch_cache_check(d, err) : rc;
}

enum rc switch_dir_open(const struct switch_dir_options *opt, struct switch_dir **out,
                        struct err *err)
{
    struct switch_dir *d = mem_zalloc(sizeof(*d));
    const struct switch_paths *p = &d->source.paths;
    d->opt = *opt;
    d->wal_lock = -1;
    d->source.env = opt->env;
    d->source.paths = switch_paths(opt->data_dir, opt->wal_dir, &d->source.arena);
    d->locked = switch_dir_kind(opt->data_dir, opt->wal_dir) == SWITCH_DIR_LOCKED;
    enum rc rc = take_locks(d, err);
    if (rc == RC_OK && geteuid() == 0)
        rc = switch_dir_check_root(opt->data_dir, err);
    bool finished = d->locked && switch_has_file(p->wal, ".seg") &&
                    (switch_path_exists(p->finished) || !switch_has_file(p->wal, ".wal"));
    if (rc == RC_OK)
        rc = finished ? switch_dir_clean_up(d, err) : read_files(d, err);
    if (rc == RC_OK)
        *out = finished ? NULL : d;
    if (rc != RC_OK || finished)
        switch_dir_close(d);
    return rc;
}

void switch_dir_close(struct switch_dir *d)
{
    if (!d)
        return;
    etcd_source_fini(&d->source);
    fd_close_at(&d->wal_lock);
    file_close(d->db_lock);
    free(d);
}

const char *switch_dir_database(const struct switch_dir *d)
{
    return d->locked ? d->source.paths.db : d->source.paths.cache;
}

struct etcd_wal *switch_dir_wal(struct switch_dir *d)
{
    return d->source.wal;
}

bool switch_dir_is_locked(const struct switch_dir *d)
{
    return d->locked;
}
