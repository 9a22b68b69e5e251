/* cache - builds moat's database from etcd's, and decides whether an earlier one is still current.
 *
 * The database gets its name only when it is complete. It is current while etcd has not run, and
 * the WAL continues it. A checkpoint changes neither; a leader's snapshot replaces the log. Every
 * start of etcd changes the transaction number. A defragmentation can repeat a number, but with an
 * equal index the data is also equal. */
#include "switch/datadir/inner.h"

#include "core/base/mem.h"
#include "core/base/wr.h"
#include "db/lmdb/store.h"
#include "db/snapshot/import.h"
#include "db/state/etcd_version.h"
#include "db/state/meta.h"

#include <inttypes.h>

static bool has_stamp(const struct switch_dir *d, struct storage *storage)
{
    struct slice row;
    return storage_get(storage, TABLE_META, SLICE_LIT(META_ETCD_STAMP), &row) == RC_OK &&
           slice_eq(row, slice_of(d->stamp, sizeof(d->stamp)));
}

static bool is_current(const struct switch_dir *d, struct storage *storage)
{
    const struct etcd_wal *wal = d->source.wal;
    struct etcd_wal_owner owner;
    struct slice row;
    struct meta meta;
    /* After the takeover, the database has writes that etcd's files lack. */
    if (storage_get(storage, TABLE_META, SLICE_LIT(META_ETCD_VERSION), &row) != RC_OK)
        return d->locked;
    if (!d->locked && !has_stamp(d, storage))
        return false;
    store_owner(storage, &owner.cluster, &owner.member);
    return owner.cluster == etcd_wal_owner(wal).cluster &&
           owner.member == etcd_wal_owner(wal).member && meta_load(storage, &meta, NULL) == RC_OK &&
           meta.applied_index + 1 >= etcd_wal_first_index(wal) &&
           meta.applied_term == etcd_wal_term(wal, meta.applied_index);
}

/* moat's database is checked first, because a current one makes reading the entries unnecessary. */
enum rc switch_cache_check(struct switch_dir *d, struct err *err)
{
    struct etcd_source *s = &d->source;
    const struct store_options options = {.path = switch_dir_database(d),
                                          .quota_bytes = d->opt.quota_bytes,
                                          .defers_read_ahead = true};
    struct storage *storage = NULL;
    /* moat's WAL exists only after the takeover. The server repairs a damaged database then. */
    d->current = d->locked && switch_has_file(s->paths.wal, ".seg");
    if (d->current)
        return RC_OK;
    enum rc rc = d->locked ? store_open(&options, &storage, err)
                           : etcd_database_open(&s->db, s->paths.db, &s->arena, err);
    if (rc != RC_OK)
        return rc;
    store_u64(d->stamp, s->db.file.txid);
    store_u64(d->stamp + 8, s->db.index);
    if (storage ||
        (switch_path_exists(options.path) && store_open(&options, &storage, NULL) == RC_OK))
        d->current = is_current(d, storage);
    /* A work directory without a readable database is that of a swapped member. */
    bool etcd_ran_last =
        !d->locked && (storage ? !has_stamp(d, storage) : !switch_path_exists(s->paths.work));
    storage_close(storage);
    /* moat 0.4.0 has swapped members without comparing the voters. */
    if (d->current)
        return !d->locked && etcd_source_read_if_disputed(s) == RC_OK ? switch_check_voters(s, err)
                                                                      : RC_OK;
    if (d->locked)
        rc = etcd_database_open(&s->db, s->paths.kept_db, &s->arena, err);
    if (rc == RC_OK)
        rc = etcd_source_read(s, false, err);
    if (rc == RC_OK)
        rc = switch_check_source(s, d->opt.holds, err);
    return rc == RC_OK && etcd_ran_last ? switch_check_space_alarm(s, err) : rc;
}

static void on_progress(void *arg, uint64_t done, uint64_t bytes)
{
    const struct switch_dir *d = arg;
    (void)done;
    (void)bytes;
    if (d->opt.yield)
        d->opt.yield(d->opt.arg);
}

static enum rc store_position(const struct switch_dir *d, struct storage *storage)
{
    uint8_t applied[24] = {0};
    const struct storage_op ops[] = {
        {TABLE_META, STORAGE_PUT, SLICE_INIT(META_APPLIED), {applied, sizeof(applied)}},
        {TABLE_META, STORAGE_PUT, SLICE_INIT(META_ETCD_STAMP), {d->stamp, sizeof(d->stamp)}},
    };
    store_u64(applied, d->source.index);
    store_u64(applied + 8, etcd_wal_term(d->source.wal, d->source.index));
    enum rc rc = etcd_source_store(&d->source, storage);
    if (rc == RC_OK)
        rc = storage_commit(storage, ops, ARRAY_LEN(ops));
    return rc == RC_OK ? storage_sync(storage) : rc;
}

/* Values of some sizes need more pages than in bbolt, and one full member stops the cluster's
 * writes. A swap may therefore use only half of the quota that etcd had left. */
static enum rc check_quota(const struct switch_dir *d, uint64_t used, struct err *err)
{
    uint64_t quota = d->opt.quota_bytes;
    uint64_t before = bbolt_size(&d->source.db.file);
    if (quota == 0 || d->locked || used <= before || used <= (before + quota) / 2)
        return RC_OK;
    return err_set(err, RC_LIMIT,
                   "the data needs %" PRIu64 " bytes in moat's format instead of %" PRIu64
                   ", which leaves too little of the quota; set --quota-backend-bytes=%" PRIu64,
                   used, before, 2 * used);
}

static enum rc import(struct switch_dir *d, const char *path, struct err *err)
{
    const struct etcd_source *s = &d->source;
    const struct import_options import = {
        .arg = d, .progress = on_progress, .omits_moat = true, .skips_check = true};
    const struct store_options options = {.path = path,
                                          .quota_bytes = d->opt.quota_bytes,
                                          .cluster_id = etcd_wal_owner(s->wal).cluster,
                                          .member_id = etcd_wal_owner(s->wal).member,
                                          .bulk_load = true};
    struct storage *storage = NULL;
    struct import_result result;
    struct storage_stats stats;
    struct err why = {0};
    enum rc rc = store_open(&options, &storage, err);
    if (rc != RC_OK)
        return rc;
    rc = snapshot_import(&s->db.file, &import, s->env, storage, &result, &why);
    if (rc == RC_OK)
        rc = store_position(d, storage);
    storage_refresh(storage);
    storage_stats(storage, &stats);
    storage_close(storage);
    if (rc != RC_OK)
        return err_set(err, rc,
                       "cannot import %s: %s; check the disk and its free space, or " REPLACE_FIX,
                       s->db.path, why.rc ? why.text : rc_text(rc));
    log_info(s->env->log, "switch.imported", "path", STR(s->db.path), "index", U64(s->index),
             "revision", I64(result.revision));
    return result.alarms > 0 ? RC_OK : check_quota(d, stats.used_bytes, err);
}

/* The link shows now, instead of at the takeover, whether the file system supports it. */
static enum rc make_work_dir(struct switch_dir *d, struct err *err)
{
    struct disk *disk = d->opt.env->disk;
    enum rc rc = switch_remove_work_dir(d, err);
    if (rc == RC_OK)
        rc = disk_mkdir(disk, d->source.paths.work, err);
    if (rc == RC_OK)
        rc = switch_keep_database(d, err);
    return rc == RC_OK ? disk_unlink(disk, d->source.paths.kept_db, err) : rc;
}

static enum rc build(struct switch_dir *d, struct err *err)
{
    struct disk *disk = d->opt.env->disk;
    const struct switch_paths *p = &d->source.paths;
    AUTO(mem_free_at) char *part = mem_printf("%s.part", p->cache);
    (void)disk_unlink(disk, part, NULL);
    enum rc rc = d->locked ? RC_OK : make_work_dir(d, err);
    if (rc == RC_OK)
        rc = import(d, part, err);
    if (rc == RC_OK)
        rc = disk_rename(disk, part, switch_dir_database(d), err);
    if (rc == RC_OK)
        rc = disk_sync_dir(disk, d->locked ? p->snap : p->work, err);
    if (rc != RC_OK && !d->locked)
        (void)switch_remove_work_dir(d, NULL);
    return rc;
}

enum rc switch_dir_prepare(struct switch_dir *d, struct err *err)
{
    enum rc rc = d->current ? RC_OK : build(d, err);
    etcd_database_close(&d->source.db);
    return rc;
}

enum rc switch_dir_discard(struct switch_dir *d, struct err *err)
{
    return disk_unlink(d->opt.env->disk, d->source.paths.cache, err);
}
