#include "server/datadir/convert.h"

#include "core/base/mem.h"
#include "core/os/disk.h"
#include "core/os/lock.h"
#include "server/datadir/layout.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define DB "member/snap/db"

/* The paths that a restore creates in a data directory. A directory is listed after its
 * contents. */
static const char *const made[] = {
    "moat", "member/moat", "member/snap/wal", DB, "member/snap", "member/wal", "member", "",
};

bool convert_applies(const char *data_dir, const char *snapshot)
{
    AUTO(mem_free_at) char *db = mem_printf("%s/" DB, data_dir);
    return os_disk_is_same_file(db, snapshot) && layout_is_convertible(data_dir);
}

static enum rc fail(struct err *err, const char *action, const char *path)
{
    int code = errno;
    return err_set(err, rc_of_errno(code),
                   "cannot %s %s: %s. Import into another --data-dir instead", action, path,
                   strerrordesc_np(code));
}

/* If root runs the command, give the new files the owner of the original directory, so that the
 * server can open them. */
static enum rc copy_owner(const char *original, const char *work, struct err *err)
{
    struct stat st;
    if (geteuid() != 0 || stat(original, &st) != 0)
        return RC_OK;
    for (size_t i = 0; i < ARRAY_LEN(made); i++) {
        AUTO(mem_free_at) char *path = mem_printf("%s/%s", work, made[i]);
        if (lchown(path, st.st_uid, st.st_gid) != 0 && errno != ENOENT)
            return fail(err, "change the owner of", path);
    }
    return RC_OK;
}

static void discard(const char *work)
{
    for (size_t i = 0; i < ARRAY_LEN(made); i++) {
        AUTO(mem_free_at) char *path = mem_printf("%s/%s", work, made[i]);
        (void)remove(path);
    }
}

static enum rc import_and_exchange(const struct conf *conf, const struct restore_options *opt,
                                   char *work, struct import_result *out, struct err *err)
{
    AUTO(mem_free_at) char *original = mem_printf("%s/member", conf->data_dir);
    AUTO(mem_free_at) char *converted = mem_printf("%s/member", work);
    char no_wal_dir[] = ""; /* a restore does not write a WAL */
    struct conf beside = *conf;
    struct restore_options as_etcd = *opt;
    beside.data_dir = work;
    beside.wal_dir = no_wal_dir;
    as_etcd.as_etcd = true;
    as_etcd.etcd_wal_dir = conf->wal_dir;
    enum rc rc = restore_snapshot(&beside, &as_etcd, out, err);
    if (rc == RC_OK)
        rc = copy_owner(original, work, err);
    if (rc == RC_OK && renameat2(AT_FDCWD, converted, AT_FDCWD, original, RENAME_EXCHANGE) != 0)
        rc = fail(err, "replace", original);
    if (rc != RC_OK)
        discard(work);
    return rc;
}

static void note_etcds_log(void *arg, const char *name)
{
    const char *dot = strrchr(name, '.');
    if (dot && strcmp(dot, ".wal") == 0)
        buf_append(arg, name, strlen(name) + 1);
}

/* Move etcd's WAL files into a subdirectory of --wal-dir. They stay inside --wal-dir because it is
 * usually a separate volume. */
static enum rc move_log_aside(struct disk *disk, const char *wal_dir, struct err *err)
{
    AUTO(mem_free_at) char *backup = mem_printf("%s/" CONVERT_BACKUP, wal_dir);
    AUTO(buf_fini) struct buf names = {0};
    if (disk_list(disk, wal_dir, note_etcds_log, &names, NULL) != RC_OK || names.n == 0)
        return RC_OK;
    enum rc rc = disk_mkdir(disk, backup, err);
    for (size_t at = 0; rc == RC_OK && at < names.n; at += strlen((char *)names.p + at) + 1) {
        AUTO(mem_free_at) char *from = mem_printf("%s/%s", wal_dir, (char *)names.p + at);
        AUTO(mem_free_at) char *to = mem_printf("%s/%s", backup, (char *)names.p + at);
        rc = disk_rename(disk, from, to, err);
    }
    return rc;
}

static enum rc check_unused(const char *dir, struct err *err)
{
    AUTO(mem_free_at) char *backup = mem_printf("%s/" CONVERT_BACKUP, dir);
    if (!*dir || access(backup, F_OK) != 0)
        return RC_OK;
    return err_set(
        err, RC_EXISTS,
        "%s is left from an earlier conversion of this etcd data directory: move it away", backup);
}

static enum rc finish(struct disk *disk, const char *data_dir, const char *work, struct err *err)
{
    AUTO(mem_free_at) char *link = mem_printf("%s/moat", work);
    (void)disk_unlink(disk, link, NULL);
    enum rc rc = disk_sync_dir(disk, work, err);
    if (rc == RC_OK)
        rc = disk_sync_dir(disk, data_dir, err);
    return rc == RC_OK ? layout_complete(disk, data_dir, true, err) : rc;
}

enum rc convert_run(const struct conf *conf, const struct restore_options *opt,
                    struct import_result *out, struct err *err)
{
    AUTO(mem_free_at) char *work = mem_printf("%s/" CONVERT_BACKUP, conf->data_dir);
    struct disk disk;
    struct file *db = NULL;
    os_disk_init(&disk);
    /* NFS grants an exclusive lock only on a descriptor that is open for writing. */
    enum rc rc = disk_open(&disk, opt->path, 0, &db, NULL);
    if (rc != RC_OK)
        rc = disk_open(&disk, opt->path, DISK_READ, &db, err);
    /* Lock etcd's database. This detects a running etcd, and keeps etcd from starting. */
    if (rc == RC_OK)
        rc = lock_check(file_lock(db), opt->path, err);
    if (rc == RC_LOCKED)
        rc = err_set(err, RC_LOCKED, "etcd is running on %s: stop it first", conf->data_dir);
    if (rc == RC_OK)
        rc = check_unused(conf->data_dir, err);
    if (rc == RC_OK)
        rc = check_unused(conf->wal_dir, err);
    if (rc == RC_OK)
        rc = disk_mkdir(&disk, work, err);
    if (rc == RC_OK)
        rc = import_and_exchange(conf, opt, work, out, err);
    if (rc == RC_OK)
        rc = finish(&disk, conf->data_dir, work, err);
    if (rc == RC_OK && *conf->wal_dir)
        rc = move_log_aside(&disk, conf->wal_dir, err);
    file_close(db);
    return rc;
}
