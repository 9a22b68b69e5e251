#include "switch/datadir/inspect.h"

#include "core/os/disk.h"
#include "db/lmdb/store.h"
#include "db/snapshot/rows.h"
#include "db/wal/wal.h"
#include "switch/datadir/inner.h"

#include <inttypes.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define ATTEMPTS 5 /* a running etcd may change a file while it is read */

static bool has_v2(const struct etcd_source *s, const char *prefix)
{
    for (size_t i = 0; i < s->v2.n; i++)
        if (slice_has_prefix(s->v2.v[i], slice_str(prefix)))
            return true;
    return false;
}

static enum rc check_version(const struct etcd_source *s, bool holds, struct err *err)
{
    struct bbolt_bucket bucket;
    /* etcd has not run since its tool restored a snapshot of moat. */
    if (s->version == 0 && (bbolt_find(&s->db.file, SLICE_LIT(SNAPSHOT_V2), &bucket) == RC_OK ||
                            bbolt_find(&s->db.file, SLICE_LIT(SNAPSHOT_LIMITS), &bucket) == RC_OK))
        return err_set(err, RC_UNSUPPORTED,
                       "%s has moat's limits or v2 keys, which a switch would lose; " RESTORE_FIX,
                       s->db.path);
    /* The version does not matter if no etcd will read this member's entries. */
    if (s->version == 0 && s->committed.n == 1 && !holds)
        return RC_OK;
    if (s->version == 0)
        return err_set(err, RC_VERSION,
                       "etcd has not yet set a cluster version in %s; run etcd on all members "
                       "until the cluster is healthy, and then switch; " RESTORE_FIX,
                       s->paths.member);
    if (s->version < ETCD_MINOR_OLDEST || s->version > ETCD_MINOR_NEWEST)
        return err_set(err, RC_VERSION,
                       "the cluster version in %s is %s than moat can switch from (etcd 3.%d to "
                       "3.%d); first bring all members to one of these versions",
                       s->db.path,
                       s->version > 0 && s->version < ETCD_MINOR_OLDEST ? "older" : "newer",
                       ETCD_MINOR_OLDEST, ETCD_MINOR_NEWEST);
    if (s->db.downgrades)
        return err_set(err, RC_VERSION,
                       "a downgrade of etcd is in progress; start etcd, and finish the downgrade "
                       "or run `etcdctl downgrade cancel`");
    if (s->db.version != 0 && s->db.version != s->version)
        return err_set(err, RC_VERSION,
                       "an upgrade or downgrade from etcd 3.%d to 3.%d is in progress; run etcd "
                       "until it has caught up, and stop it cleanly",
                       s->db.version, s->version);
    return RC_OK;
}

static enum rc check_contents(const struct etcd_source *s, struct err *err)
{
    uint64_t self = etcd_wal_owner(s->wal).member;
    if (etcd_members_has_removed(&s->committed, self))
        return err_set(err, RC_INVALID,
                       "member %" PRIx64 " has been permanently removed from the cluster; to "
                       "rejoin, run `member add` and start with an empty data directory",
                       self);
    enum rc rc = switch_check_voters(s, err);
    if (rc != RC_OK)
        return rc;
    if (s->db.corrupt || s->raises_corrupt)
        return err_set(err, RC_CORRUPT,
                       "the cluster has a CORRUPT alarm; start etcd, replace the member that "
                       "`etcdctl alarm list` names, and run `etcdctl alarm disarm`");
    if (s->v2.n > 0 || s->has_later_v2_write)
        return err_set(err, RC_UNSUPPORTED,
                       "%s has %s, which a switch would lose; migrate with `moat import` and `moat "
                       "import --v2` (docs/howto/migrate-from-etcd.md), or "
                       "delete all v2 data and then restart etcd once with --snapshot-count=1",
                       s->paths.member, has_v2(s, "/2/") ? "v2 users or roles" : "v2 keys");
    return RC_OK;
}

static enum rc check_room(const struct etcd_source *s, struct err *err)
{
    struct statvfs disk;
    struct stat cache;
    if (statvfs(s->paths.member, &disk) != 0 || disk.f_blocks == 0)
        return RC_OK;
    uint64_t needed = 2 * bbolt_size(&s->db.file) + STORE_ROOM_BYTES + WAL_DISK_BYTES;
    uint64_t room = (uint64_t)disk.f_bavail * disk.f_frsize;
    if (stat(s->paths.cache, &cache) == 0)
        room += (uint64_t)cache.st_blocks * S_BLKSIZE;
    if (room >= needed)
        return RC_OK;
    return err_set(err, RC_NO_SPACE,
                   "the switch needs %" PRIu64 " MiB of free disk space in %s, but only %" PRIu64
                   " MiB are free; free some space, or compact and defragment etcd",
                   (needed >> 20) + 1, s->paths.member, room >> 20);
}

enum rc switch_check_source(const struct etcd_source *s, bool holds, struct err *err)
{
    enum rc rc = check_version(s, holds, err);
    if (rc == RC_OK)
        rc = check_contents(s, err);
    return rc == RC_OK ? check_room(s, err) : rc;
}

/* A defragmentation on a swapped member does not shrink etcd's file. If etcd were put back, it
 * would raise the alarm again, which stops the writes of the whole cluster. */
enum rc switch_check_space_alarm(const struct etcd_source *s, struct err *err)
{
    if (s->no_space.n == 0)
        return RC_OK;
    return err_set(err, RC_LIMIT,
                   "the cluster has a NOSPACE alarm, which could return if etcd were put back; "
                   "start etcd, and run `etcdctl compact REVISION` and `etcdctl defrag --cluster`, "
                   "or raise --quota-backend-bytes; then run `etcdctl alarm disarm`");
}

enum rc switch_check_backup(const struct switch_paths *p, struct err *err)
{
    const char *backup = switch_path_exists(p->backup) ? p->backup : p->backup_wal;
    if (switch_path_exists(backup))
        return err_set(err, RC_EXISTS,
                       "%s already exists, and the switch needs that name for etcd's files; move "
                       "it away",
                       backup);
    return RC_OK;
}

/* The database is read again after the WAL, so that it is not behind the WAL's newest snapshot. */
static enum rc read_unlocked(struct etcd_source *s, struct err *err)
{
    enum rc rc = etcd_database_open(&s->db, s->paths.db, &s->arena, err);
    uint64_t index = s->db.index;
    if (rc == RC_OK)
        rc = etcd_wal_open(s->env, s->paths.wal, &s->wal, err);
    if (rc == RC_OK)
        rc = etcd_database_open(&s->db, s->paths.db, &s->arena, err);
    return rc == RC_OK ? etcd_source_read(s, s->db.index != index, err) : rc;
}

static void describe(struct etcd_source *s, struct switch_inspection *out)
{
    *out = (struct switch_inspection){.cluster_id = etcd_wal_owner(s->wal).cluster,
                                      .member_id = etcd_wal_owner(s->wal).member,
                                      .member_n = s->committed.n,
                                      .database = s->db.path,
                                      .database_bytes = bbolt_size(&s->db.file),
                                      .later_writes = s->later_writes,
                                      .has_v2_keys = has_v2(s, "/1"),
                                      .has_v2_users = has_v2(s, "/2/")};
    /* With a work directory, only the server can tell whether etcd or moat has run last. */
    if (switch_check_source(s, false, &out->refusal) == RC_OK &&
        (switch_path_exists(s->paths.work) || switch_check_space_alarm(s, &out->refusal) == RC_OK))
        out->refusal.rc = switch_check_backup(&s->paths, &out->refusal);
    out->arena = s->arena;
    s->arena = (struct arena){0};
}

enum rc switch_inspect(struct env *env, const char *data_dir, const char *wal_dir,
                       struct switch_inspection *out, struct err *err)
{
    enum rc rc = RC_AGAIN;
    *out = (struct switch_inspection){0};
    for (int i = 1; i <= ATTEMPTS && rc != RC_OK; i++) {
        AUTO(etcd_source_fini) struct etcd_source s = {.env = env};
        s.paths = switch_paths(data_dir, wal_dir, &s.arena);
        rc = read_unlocked(&s, i == ATTEMPTS ? err : NULL);
        if (rc == RC_OK)
            describe(&s, out);
    }
    return rc;
}

void switch_inspection_fini(struct switch_inspection *i)
{
    arena_fini(&i->arena);
}
