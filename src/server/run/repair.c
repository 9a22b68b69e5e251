#include "server/run/repair.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/env/metrics.h"
#include "core/text/shell_quote.h"
#include "db/member/serving.h"
#include "db/state/meta.h"
#include "server/datadir/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

/* ---- The damaged file ---- */

/* Return the size of a database without its holes, or 0 if the file is missing. */
static uint64_t data_bytes(const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0)
        return 0;
    return min_u64((uint64_t)st.st_size, max_u64((uint64_t)st.st_blocks, 1) * 512);
}

static const char *damaged_path(const struct datadir *d)
{
    return data_bytes(d->db) > 0 ? d->db : d->damaged;
}

static enum rc check_room(const struct datadir *d, struct err *err)
{
    struct err why = {0};
    uint64_t bytes = data_bytes(damaged_path(d));
    if (volume_check_database(d->root, bytes, &why) == RC_OK)
        return RC_OK;
    if (bytes == 0)
        return err_set(err, why.rc, "%s; free some disk space", why.text);
    return err_set(err, why.rc, "%s; free some disk space, or move %s to another disk", why.text,
                   damaged_path(d));
}

/* Fail if the database was already repaired recently. Each repair keeps the damaged database under
 * another name, and that file's mtime is the time of the repair. If the file is old, rename it, so
 * that this repair can use the name. */
static enum rc check_recurrence(const struct repair *r, struct err *err)
{
    const struct datadir *d = r->dir;
    struct stat st;
    if (stat(d->damaged, &st) != 0)
        return RC_OK;
    int64_t now_s = (int64_t)(r->env->clock->wall_ns(r->env->clock) / NS_PER_S);
    if (now_s - st.st_mtime < REPAIR_RECURRENCE_S)
        return err_set(err, RC_CORRUPT,
                       "%s is damaged again within a day of its last repair, so its disk (device "
                       "%u:%u) or this machine's memory may be failing. Check the kernel log and "
                       "replace the disk. To allow another repair, move %s away",
                       d->db, major(st.st_dev), minor(st.st_dev), d->damaged);
    AUTO(mem_free_at) char *older = mem_printf("%s.%lld", d->damaged, (long long)st.st_mtime);
    return disk_rename(r->env->disk, d->damaged, older, err);
}

static enum rc set_aside(const struct repair *r, struct err *err)
{
    const struct datadir *d = r->dir;
    if (data_bytes(d->db) == 0)
        return RC_OK;
    enum rc rc = check_recurrence(r, err);
    if (rc == RC_OK)
        rc = disk_rename(r->env->disk, d->db, d->damaged, err);
    if (rc != RC_OK)
        return rc;
    (void)utimensat(AT_FDCWD, d->damaged, NULL, 0); /* check_recurrence reads this mtime */
    return disk_sync_dir(r->env->disk, d->root, err);
}

static enum rc mark_outdated(struct repair *r, struct err *err)
{
    struct file *file = NULL;
    enum rc rc = disk_open(r->env->disk, r->dir->repairing, DISK_CREATE, &file, err);
    file_close(file);
    r->outdated = true;
    r->caught_up_index = 0;
    return rc == RC_OK ? disk_sync_dir(r->env->disk, r->dir->root, err) : rc;
}

/* Free the disk space that the damaged database has preallocated beyond its end. The new database
 * needs that space. */
static void release_reserve(const char *path)
{
    struct stat st;
    if (stat(path, &st) == 0)
        (void)!truncate(path, st.st_size);
}

static void on_measure(struct timer *t)
{
    struct repair *r = CONTAINER_OF(t, struct repair, measure);
    uint64_t bytes = data_bytes(r->dir->damaged);
    env_gauge(r->env, db_set_aside_bytes, bytes);
    if (bytes > 0)
        env_after(r->env, t, NS_PER_S);
}

/* ---- When there is no intact copy ---- */

/* Log the commands that restore the data. They are separate fields of the log line, because long
 * paths would not fit into a struct err. */
static void log_restore_commands(const struct repair *r, const char *why)
{
    const struct datadir *d = r->dir;
    size_t n = strlen(d->data);
    while (n > 1 && d->data[n - 1] == '/')
        n--;
    AUTO(mem_free_at) char *beside = mem_printf("%.*s.restored", (int)n, d->data);
    AUTO(mem_free_at) char *to = shell_word(beside);
    AUTO(mem_free_at) char *file = shell_word(damaged_path(d));
    AUTO(mem_free_at)
    char *backup = mem_printf("moat backup restore --key RESTORE_KEY --data-dir %s", to);
    AUTO(mem_free_at)
    char *snapshot = mem_printf("moat etcdutl snapshot restore SNAPSHOT --data-dir %s", to);
    AUTO(mem_free_at) char *wal = shell_word(d->wal);
    bool names_wal = d->wal_apart && datadir_has_log(d, r->env->disk);
    AUTO(mem_free_at)
    char *salvage = mem_printf("moat etcdutl snapshot restore %s --salvage%s%s --data-dir %s", file,
                               names_wal ? " --from-wal-dir " : "", names_wal ? wal : "", to);
    log_error(r->env->log, "storage.no_intact_copy", "why", STR(why), "restore-backup", STR(backup),
              "restore-snapshot", STR(snapshot), "salvage",
              STR(data_bytes(damaged_path(d)) > 0 ? salvage : "there is no file to salvage"));
}

static enum rc fail_without_source(const struct repair *r, const char *why, struct err *err)
{
    log_restore_commands(r, why);
    bool exists = data_bytes(r->dir->db) > 0;
    return err_set(err, RC_CORRUPT,
                   "%s is %s and cannot be repaired, because %s. %s, or restore a snapshot or a "
                   "backup into an empty data directory. The log line storage.no_intact_copy has "
                   "the commands",
                   r->dir->db, exists ? "damaged" : "missing", why,
                   exists ? "Keep the intact data with `snapshot restore --salvage`"
                          : "Put the file back");
}

/* ---- Fetching a database from peers ---- */

static void complain_after(struct repair *r, uint64_t seconds)
{
    r->complain_ns = env_now_ns(r->env) + seconds * NS_PER_S;
}

static bool is_rebuild_due(const struct repair *r)
{
    return env_now_ns(r->env) >= r->rebuild_ns && member_can_rebuild(r->transport->member) &&
           !peers_is_receiving(r->transport->peers) && check_room(r->dir, NULL) == RC_OK;
}

static void on_poll(struct timer *t)
{
    struct repair *r = CONTAINER_OF(t, struct repair, poll);
    struct member *m = r->transport->member;
    struct err no_room = {0};
    if (is_rebuild_due(r)) {
        log_warn(r->env->log, "storage.repairing", "source", STR("wal"), "why",
                 STR("no other member has sent an intact database"));
        events_add(r->transport->events, LIFE_REBUILD);
        return;
    }
    env_after(r->env, t, REPAIR_POLL_MS * (uint64_t)NS_PER_MS);
    if (peers_is_fetching(r->transport->peers)) {
        complain_after(r, REPAIR_WAIT_S);
        return;
    }
    uint64_t peer = check_room(r->dir, &no_room) == RC_OK ? member_repair_next_peer(m) : 0;
    if (peer != 0)
        peers_fetch(r->transport->peers, peer, member_repair_index(m));
    if (peer != 0 || env_now_ns(r->env) < r->complain_ns)
        return;
    complain_after(r, REPAIR_REMIND_S);
    if (no_room.rc != RC_OK)
        log_error(r->env->log, "storage.no_room_for_repair", "why", STR(no_room.text));
    else
        log_restore_commands(
            r, "no member with an intact database has connected. Start the other members; if they "
               "are healthy and this continues, replace this member. If every member's database "
               "is damaged, stop all members and restore a backup, or salvage one database");
}

/* ---- Repair steps ---- */

void repair_init(struct repair *r, struct env *env, const struct datadir *dir,
                 const struct peer_transport *transport)
{
    *r = (struct repair){.env = env, .dir = dir, .transport = transport};
    r->outdated = access(dir->repairing, F_OK) == 0;
    r->poll.fire = on_poll;
    r->measure.fire = on_measure;
    on_measure(&r->measure);
}

void repair_fini(struct repair *r)
{
    repair_stop_fetching(r);
    if (r->env)
        timer_stop(r->env->timers, &r->measure);
}

void repair_begin(struct repair *r, struct storage *storage, const char *what)
{
    struct meta meta;
    struct slice row;
    /* Record the applied index, to check later that the WAL is complete. Skip this for a database
     * that was just installed from a snapshot, which may be ahead of its WAL. */
    bool known = storage && meta_load(storage, &meta, NULL) == RC_OK &&
                 storage_get(storage, TABLE_META, SLICE_LIT(META_INSTALLED), &row) == RC_NOT_FOUND;
    r->damaged_index = known ? meta.applied_index : 0;
    r->active = true;
    r->begun_ns = env_now_ns(r->env);
    env_count(r->env, db_damage, 1);
    env_gauge(r->env, db_damaged, 1);
    log_error(r->env->log, "storage.damaged", "file", STR(r->dir->db), "what", STR(what), "effect",
              STR("this member serves no requests until its database is repaired"));
}

enum rc repair_prepare(struct repair *r, const struct member *m, enum repair_source *out,
                       struct err *err)
{
    const struct datadir *d = r->dir;
    /* Delete the saved copy of the key index. If the repair fails and the damaged database stays in
     * place, the next start must then read and verify all rows, instead of serving damaged data. */
    (void)disk_unlink(r->env->disk, d->index, NULL);
    release_reserve(d->db);
    if (!m || consensus_last_index(member_consensus(m)) < r->damaged_index)
        return fail_without_source(
            r, "the WAL has lost entries (in a cluster, replace this member)", err);
    enum repair_source source = member_repair_source(m);
    if (source == REPAIR_IMPOSSIBLE)
        return fail_without_source(r,
                                   "the WAL does not have all entries, and no other member is "
                                   "known (in a cluster, replace this member)",
                                   err);
    /* A restored database has data before its WAL has any entry, so a rebuild would drop it. */
    if (source == REPAIR_FROM_WAL && consensus_last_index(member_consensus(m)) == 0 &&
        data_bytes(d->db) > 0)
        return fail_without_source(
            r,
            "the WAL is empty (in a cluster: if this member was just restored, restore it again; "
            "if it was just added, move its data away)",
            err);
    enum rc rc = source == REPAIR_FROM_WAL ? check_room(d, err) : RC_OK;
    if (rc == RC_OK)
        rc = set_aside(r, err);
    if (rc == RC_OK)
        rc = mark_outdated(r, err);
    if (rc != RC_OK)
        return rc;
    on_measure(&r->measure);
    bool fetches = source == REPAIR_FROM_PEER;
    log_warn(r->env->log, "storage.repairing", "source", STR(fetches ? "peer" : "wal"));
    if (fetches)
        env_after(r->env, &r->poll, 0);
    r->rebuild_ns = env_now_ns(r->env) + REPAIR_PEER_WAIT_S * (uint64_t)NS_PER_S;
    complain_after(r, REPAIR_WAIT_S);
    *out = source;
    return RC_OK;
}

void repair_stop_fetching(struct repair *r)
{
    if (r->env)
        timer_stop(r->env->timers, &r->poll);
}

void repair_end(struct repair *r)
{
    if (!r->active)
        return;
    r->active = false;
    env_gauge(r->env, db_damaged, 0);
    AUTO(mem_free_at) char *todo = mem_printf("check the disk, then delete %s", r->dir->damaged);
    log_warn(r->env->log, "storage.repaired", "took", NS(env_now_ns(r->env) - r->begun_ns), "do",
             STR(data_bytes(r->dir->damaged) > 0 ? todo : "check the disk"));
}

/* Log an error if the database file was deleted, but do not begin a repair, which would close the
 * file. The data stays intact only while the file is open. It may be the only copy, because the
 * same mistake can affect every member. */
static void report_deleted_file(struct repair *r)
{
    uint64_t now = env_now_ns(r->env);
    if (now < r->check_file_ns)
        return;
    bool deleted = access(r->dir->db, F_OK) != 0 && errno == ENOENT;
    r->check_file_ns = now + (deleted ? REPAIR_REMIND_S : 1) * (uint64_t)NS_PER_S;
    if (deleted)
        log_error(
            r->env->log, "storage.file_deleted", "file", STR(r->dir->db), "do",
            STR("this server still has the file open. Run `moat ctl snapshot save` now, then "
                "restart the server. If it cannot repair its database, restore the snapshot"));
}

void repair_turn(struct repair *r, struct member *m)
{
    report_deleted_file(r);
    if (!r->outdated || member_service(m) != MEMBER_SERVES_ALL)
        return;
    if (r->caught_up_index == 0) {
        r->caught_up_index = state_applied(member_state(m));
        state_request_sync(member_state(m));
    }
    if (member_durable_index(m) < r->caught_up_index)
        return;
    r->outdated = false;
    (void)disk_unlink(r->env->disk, r->dir->repairing, NULL);
}
