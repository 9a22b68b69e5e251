#include "setup/import/backup.h"

#include "core/base/mem.h"
#include "core/os/disk.h"
#include "db/wal/wal.h"
#include "server/datadir/datadir.h"
#include "server/datadir/recover.h"
#include "setup/connect/connection.h"
#include "setup/import/import_live.h"

#include <inttypes.h>
#include <unistd.h>

#define COPY_STEP (1u << 20)

struct copying {
    const struct backup_make_options *what;
    struct env *env;
    struct disk *disk;
    struct datadir from;
    char *work; /* temporary data directory of the copy, until the copy is complete */
    struct datadir to;
    struct err *err;
};

static void note_name(void *arg, const char *name)
{
    if (strcmp(name, "lost+found") != 0)
        buf_append(arg, name, strlen(name) + 1);
}

static enum rc make_work(const struct copying *c)
{
    enum rc rc = os_disk_make_path(c->disk, c->to.home, c->err);
    if (rc == RC_OK && c->to.layout == LAYOUT_ETCD)
        rc = layout_complete(c->disk, c->work, !c->to.wal_apart, c->err);
    return rc;
}

/* ---- Copying from a stopped server ---- */

static enum rc copy_file(const struct copying *c, const char *from, const char *to)
{
    AUTO(mem_free_at) uint8_t *bytes = mem_alloc(COPY_STEP);
    struct file *in = NULL;
    struct file *out = NULL;
    size_t got = COPY_STEP;
    enum rc rc = disk_open(c->disk, from, DISK_READ, &in, c->err);
    if (rc == RC_OK)
        rc = disk_open(c->disk, to, DISK_CREATE | DISK_EXCLUSIVE, &out, c->err);
    for (uint64_t at = 0; rc == RC_OK && got == COPY_STEP; at += got) {
        rc = file_pread(in, bytes, COPY_STEP, at, &got);
        if (rc == RC_OK)
            rc = file_pwrite(out, bytes, got, at);
    }
    if (rc == RC_OK)
        rc = file_sync(out);
    file_close(in);
    file_close(out);
    return rc == RC_OK ? rc
                       : err_set(c->err, rc, "cannot copy %s to %s: %s", from, to, rc_text(rc));
}

static enum rc copy_log(const struct copying *c)
{
    AUTO(buf_fini) struct buf names = {0};
    enum rc rc = disk_list(c->disk, c->from.wal, note_name, &names, c->err);
    if (rc == RC_OK)
        rc = os_disk_make_path(c->disk, c->to.wal, c->err);
    for (size_t at = 0; rc == RC_OK && at < names.n; at += strlen((char *)names.p + at) + 1) {
        AUTO(mem_free_at) char *from = mem_printf("%s/%s", c->from.wal, (char *)names.p + at);
        AUTO(mem_free_at) char *to = mem_printf("%s/%s", c->to.wal, (char *)names.p + at);
        rc = copy_file(c, from, to);
    }
    return rc == RC_OK ? disk_sync_dir(c->disk, c->to.wal, c->err) : rc;
}

static enum rc copy_stopped(const struct copying *c)
{
    const struct recover_place place = {c->work, c->what->backup_wal_dir};
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_recover_report report;
    enum rc rc = make_work(c);
    if (rc == RC_OK)
        rc = copy_file(c, c->from.db, c->to.db);
    if (rc == RC_OK)
        rc = copy_log(c);
    if (rc == RC_OK)
        rc = disk_sync_dir(c->disk, c->to.root, c->err);
    if (rc == RC_OK)
        rc = recover_report(&place, &arena, &report, c->err);
    return rc == RC_OK ? recover_take(&place, &report, c->err) : rc;
}

/* ---- Copying from a running server ---- */

/* Verify by cluster ID that --endpoints leads to the cluster that owns the data directory. The user
 * must give --endpoints explicitly. A default endpoint could reach an unrelated server and still
 * pass this check, because all servers with default flags have the same cluster ID. */
static enum rc check_server(const struct copying *c, const struct import_live_options *live)
{
    struct pb_status_response status = {0};
    AUTO(connect_close) struct connection remote = {.on_lost = import_report_lost};
    struct err why = {0};
    uint64_t cluster = 0;
    uint64_t member = 0;
    if (!live->from)
        return err_set(c->err, RC_LOCKED,
                       "a server is running on %s: stop it, or give its URL with --endpoints",
                       c->what->data_dir);
    enum rc rc = connect_open_urls(&remote, live->from, &live->who, &why);
    if (rc == RC_OK) {
        rc = calls_run(&remote.calls, METHOD_STATUS, &(struct pb_status_request){0}, &status);
        rc = connect_explain(&remote, rc, &why);
    }
    if (rc == RC_OK && (wal_owner(c->env, c->from.wal, &cluster, &member) != RC_OK ||
                        !status.header || status.header->cluster_id != cluster))
        rc = err_set(&why, RC_FOREIGN, "%s belongs to a different cluster", live->from);
    if (rc == RC_OK)
        return RC_OK;
    return err_set(c->err, rc,
                   "a server is running on %s: stop it, or give its URL with --endpoints (%s)",
                   c->what->data_dir, why.text);
}

static enum rc copy_running(const struct copying *c)
{
    const struct import_live_options live = {.from = c->what->endpoints,
                                             .who =
                                                 connect_settings_of(c->what->user, c->what->tls),
                                             .until_caught_up = true};
    AUTO(mem_free_at) char *data = mem_printf("--data-dir=%s", c->work);
    AUTO(mem_free_at)
    char *token = /* the new cluster's ID is derived from this token */
        mem_printf("--initial-cluster-token=backup-%" PRIx64, rng_u64(c->env->rng));
    AUTO(conf_fini) struct conf conf = {0};
    enum conf_action action;
    struct import_result result;
    char *none[] = {NULL};
    enum rc rc = check_server(c, &live);
    if (rc == RC_OK)
        rc = make_work(c);
    /* Use an empty environment: the server's variables, such as ETCD_WAL_DIR, must not apply to the
     * copy. */
    if (rc == RC_OK)
        rc = conf_load(2, (char *[]){data, token}, none, &conf, &action, c->err);
    if (rc == RC_OK)
        rc = import_live(&conf, &live, &result, c->err);
    return rc;
}

/* ---- Steps common to both cases ---- */

static enum rc check_unused(const struct copying *c, const char *dir)
{
    AUTO(buf_fini) struct buf names = {0};
    if (disk_list(c->disk, dir, note_name, &names, NULL) != RC_OK || names.n == 0)
        return RC_OK;
    return err_set(c->err, RC_EXISTS, "%s is not empty: remove it, or choose another directory",
                   dir);
}

static enum rc find_places(struct copying *c)
{
    AUTO(mem_free_at) char *moat = mem_printf("%s/moat", c->what->backup_dir);
    AUTO(mem_free_at) char *member = mem_printf("%s/member", c->what->backup_dir);
    enum rc rc = datadir_find(c->what->data_dir, c->what->wal_dir, &c->from, c->err);
    if (rc == RC_OK && c->from.fresh)
        rc =
            err_set(c->err, RC_NOT_FOUND,
                    "%s does not exist: set --data-dir to the server's data directory", c->from.db);
    if (rc == RC_OK && !datadir_has_log(&c->from, c->disk))
        rc = err_set(c->err, RC_NOT_FOUND,
                     "%s contains no write-ahead log: set --wal-dir to the server's WAL directory",
                     c->from.wal);
    if (rc == RC_OK)
        rc = datadir_find_as(c->work, c->what->backup_wal_dir, c->from.layout == LAYOUT_ETCD,
                             &c->to, c->err);
    if (rc == RC_OK)
        rc = check_unused(c, moat);
    if (rc == RC_OK)
        rc = check_unused(c, member);
    if (rc == RC_OK)
        rc = check_unused(c, c->work);
    return rc == RC_OK ? check_unused(c, c->to.wal) : rc;
}

/* Copy the data. Locking the database keeps a server from starting while the files are read. If the
 * lock is already held, a server is running. */
static enum rc copy(const struct copying *c)
{
    struct file *db = NULL;
    enum rc rc = disk_open(c->disk, c->from.db, DISK_READ, &db, c->err);
    if (rc != RC_OK)
        return rc;
    rc = file_lock(db);
    if (rc == RC_LOCKED)
        rc = copy_running(c);
    else if (rc == RC_OK)
        rc = copy_stopped(c);
    else
        err_set(c->err, rc, "cannot lock %s: %s", c->from.db, rc_text(rc));
    file_close(db);
    return rc;
}

/* Move the finished copy from the work directory to the backup directory. The copy has the same
 * directory layout as the original. */
static enum rc publish(const struct copying *c)
{
    const char *dir = c->what->backup_dir;
    AUTO(mem_free_at) char *final = mem_printf("%s%s", dir, strrchr(c->to.home, '/'));
    AUTO(mem_free_at) char *link = mem_printf("%s/moat", c->work);
    enum rc rc = disk_rename(c->disk, c->to.home, final, c->err);
    if (rc != RC_OK || c->to.layout != LAYOUT_ETCD)
        return rc;
    (void)disk_unlink(c->disk, link, NULL);
    return layout_complete(c->disk, dir, !c->to.wal_apart, c->err);
}

enum rc backup_make(const struct backup_make_options *what, struct err *err)
{
    AUTO(mem_free_at) char *work = mem_printf("%s/backup.part", what->backup_dir);
    struct copying c = {.what = what, .work = work, .err = err};
    struct io_loop *loop = NULL;
    enum rc rc = io_loop_new(&(struct io_loop_options){.command = true}, &loop, err);
    if (rc != RC_OK)
        return rc;
    c.env = io_loop_env(loop);
    c.disk = c.env->disk;
    rc = find_places(&c);
    if (rc == RC_OK)
        rc = copy(&c);
    if (rc == RC_OK)
        rc = publish(&c);
    (void)rmdir(work); /* fails harmlessly if the directory is not empty */
    if (rc == RC_OK)
        rc = disk_sync_dir(c.disk, what->backup_dir, err);
    datadir_fini(&c.from);
    datadir_fini(&c.to);
    io_loop_free(loop);
    return rc;
}
