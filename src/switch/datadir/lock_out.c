/* lock_out - replaces etcd's database with moat's, and later moves etcd's files to etcd-backup.
 *
 * etcd opens member/snap/db before any other file, so one rename keeps it out. Each step can be
 * repeated after a crash. The work directory marks an unfinished switch, and is removed last. */
#include "switch/datadir/inner.h"

#include "core/base/mem.h"
#include "core/os/disk.h"
#include "db/lmdb/store.h"
#include "db/state/entry.h"

#include <errno.h>
#include <unistd.h>

/* Move the files with this suffix to another directory, or delete them if `to` is NULL. */
static enum rc move_files(struct disk *disk, const char *from, const char *suffix, const char *to,
                          struct err *err)
{
    AUTO(buf_fini) struct buf names = {0};
    enum rc rc = switch_list(disk, from, suffix, &names, err);
    for (size_t at = 0; rc == RC_OK && at < names.n; at += strlen((char *)names.p + at) + 1) {
        AUTO(mem_free_at) char *path = mem_printf("%s/%s", from, (char *)names.p + at);
        AUTO(mem_free_at) char *target = to ? mem_printf("%s/%s", to, (char *)names.p + at) : NULL;
        rc = to ? disk_rename(disk, path, target, err) : disk_unlink(disk, path, err);
    }
    if (rc == RC_OK && to)
        rc = disk_sync_dir(disk, to, err);
    return rc == RC_OK && to ? disk_sync_dir(disk, from, err) : rc;
}

enum rc switch_remove_work_dir(struct switch_dir *d, struct err *err)
{
    const char *work = d->source.paths.work;
    if (!switch_path_exists(work))
        return RC_OK;
    enum rc rc = move_files(d->opt.env->disk, work, "", NULL, err);
    if (rc == RC_OK && rmdir(work) != 0)
        return err_set(err, RC_IO, "cannot remove %s: %s", work, rc_text(rc_of_errno(errno)));
    return rc;
}

enum rc switch_keep_database(struct switch_dir *d, struct err *err)
{
    const struct switch_paths *p = &d->source.paths;
    (void)disk_unlink(d->opt.env->disk, p->kept_db, NULL);
    enum rc rc = disk_link(d->opt.env->disk, p->db, p->kept_db, NULL);
    if (rc == RC_OK)
        return rc;
    return err_set(err, rc,
                   "cannot create a hard link to %s in %s: %s; move the data directory to one file "
                   "system with hard links, or use `moat import`",
                   p->db, p->work, rc_text(rc));
}

static enum rc replace_database(struct switch_dir *d, struct storage *storage, struct err *err)
{
    struct disk *disk = d->opt.env->disk;
    const struct switch_paths *p = &d->source.paths;
    enum rc rc = switch_check_backup(p, err);
    if (rc == RC_OK)
        rc = switch_keep_database(d, err);
    if (rc == RC_OK)
        rc = disk_sync_dir(disk, p->work, err);
    if (rc == RC_OK)
        rc = disk_sync_dir(disk, p->member, err);
    if (rc == RC_OK)
        rc = disk_rename(disk, p->cache, p->db, err);
    d->locked = rc == RC_OK;
    if (d->locked)
        store_renamed(storage, p->db);
    return rc;
}

enum rc switch_dir_lock_out(struct switch_dir *d, struct storage *storage, struct err *err)
{
    enum rc rc = d->locked ? RC_OK : replace_database(d, storage, err);
    return rc == RC_OK ? disk_sync_dir(d->opt.env->disk, d->source.paths.snap, err) : rc;
}

/* The takeover entry would crash an etcd that starts on the backup, so an empty entry replaces it.
 * Only empty entries follow it. The commit index never exceeds the log, even after a crash. */
static enum rc erase_takeover(struct etcd_source *s, struct err *err)
{
    struct raftpb_entry e = {0};
    enum rc rc = s->wal ? RC_OK : etcd_wal_open(s->env, s->paths.wal, &s->wal, err);
    if (rc == RC_OK)
        rc = etcd_wal_begin_writing(s->wal, &(struct etcd_wal_writer){0}, err);
    if (rc != RC_OK)
        return rc;
    for (uint64_t i = etcd_wal_last_index(s->wal); rc == RC_OK && e.data.n == 0; i--)
        rc = etcd_wal_entry(s->wal, i, &s->arena, &e);
    if (rc != RC_OK || e.type != RAFTPB_ENTRY_NORMAL || entry_raises_to(e.data) == 0)
        return RC_OK;
    struct raftpb_hard_state hard = etcd_wal_hard_state(s->wal);
    hard.commit = e.index;
    etcd_wal_set_hard_state(s->wal, hard);
    rc = etcd_wal_sync(s->wal);
    if (rc == RC_OK) {
        etcd_wal_append(s->wal, &(struct raftpb_entry){.term = e.term, .index = e.index});
        rc = etcd_wal_sync(s->wal);
    }
    return rc == RC_OK ? rc : err_set(err, rc, "cannot write to %s: %s", s->paths.wal, rc_text(rc));
}

enum rc switch_dir_clean_up(struct switch_dir *d, struct err *err)
{
    struct etcd_source *s = &d->source;
    struct disk *disk = s->env->disk;
    const struct switch_paths *p = &s->paths;
    const struct {
        const char *from, *suffix, *to;
    } moves[] = {
        {p->wal, ".tmp", NULL},
        {p->wal, ".wal", p->backup_wal},
        {p->snap, ".snap", p->backup_snap},
        {p->snap, ".snap.db", p->backup_snap},
    };
    struct file *mark = NULL;
    enum rc rc = os_disk_make_path(disk, p->backup_snap, err);
    if (rc == RC_OK)
        rc = disk_open(disk, p->finished, DISK_CREATE, &mark, err);
    file_close(mark);
    if (rc == RC_OK)
        rc = disk_sync_dir(disk, p->work, err);
    if (rc == RC_OK && !switch_path_exists(p->backup_wal))
        rc = erase_takeover(s, err);
    etcd_wal_close(s->wal);
    s->wal = NULL;
    if (rc == RC_OK)
        rc = os_disk_make_path(disk, p->backup_wal, err);
    for (size_t i = 0; rc == RC_OK && i < ARRAY_LEN(moves); i++)
        rc = move_files(disk, moves[i].from, moves[i].suffix, moves[i].to, err);
    if (rc == RC_OK && switch_path_exists(p->kept_db))
        rc = disk_rename(disk, p->kept_db, arena_printf(&s->arena, "%s/db", p->backup_snap), err);
    if (rc == RC_OK)
        rc = disk_sync_dir(disk, p->backup_snap, err);
    if (rc == RC_OK)
        rc = switch_remove_work_dir(d, err);
    return rc == RC_OK ? disk_sync_dir(disk, p->member, err) : rc;
}
