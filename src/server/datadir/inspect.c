#include "server/datadir/inspect.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "db/lmdb/store.h"
#include "db/state/meta.h"
#include "db/wal/wal.h"
#include "server/datadir/ids.h"
#include "switch/datadir/datadir.h"
#include "wire/etcd.h"
#include "wire/raft_request.h"

#include <unistd.h>

/* ---- Inspecting the database ---- */

struct row_search {
    struct slice except; /* a key to ignore */
    bool found;
};

static bool note_row(void *arg, struct slice key, struct slice value)
{
    struct row_search *search = arg;
    (void)value;
    search->found = !slice_eq(key, search->except);
    return !search->found;
}

/* A table that cannot be read counts as having rows. */
static bool has_rows(struct storage *storage, enum table table, struct slice except)
{
    struct row_search search = {.except = except};
    return storage_scan(storage, table, (struct slice){0}, note_row, &search) != RC_OK ||
           search.found;
}

static bool has_meta(struct storage *storage, const char *key)
{
    struct slice value;
    return storage_get(storage, TABLE_META, slice_str(key), &value) != RC_NOT_FOUND;
}

static bool store_is_unwritten(const struct inspection *s, const struct meta *meta)
{
    uint8_t self[sizeof(s->member)];
    store_u64_big(self, s->member);
    /* A database that was taken over from etcd always counts as containing data, even without keys.
     * The member then keeps its stored IDs even if its flags are outdated, as an etcd member
     * does. */
    bool written = meta->marks.revision > 1 || has_meta(s->storage, META_FOLLOWING) ||
                   has_meta(s->storage, META_ETCD_STAMP);
    for (enum table t = 0; t < TABLE_COUNT && !written; t++)
        if (t != TABLE_META)
            written = has_rows(s->storage, t, slice_of(self, t == TABLE_MEMBER ? sizeof(self) : 0));
    return !written;
}

/* ---- Inspecting the WAL ---- */

static bool lists_alarms(struct slice body)
{
    struct arena arena = {0};
    struct pb_alarm_request request;
    bool lists = wire_decode(&wire_alarm_request, body, &arena, &request) == RC_OK &&
                 request.action == PB_ALARM_ACTION_GET;
    arena_fini(&arena);
    return lists;
}

/* Return true if the entry may have changed user data or the membership. Request types that are not
 * listed here count as writes, including future ones. */
static bool is_write(const struct wal_entry *e)
{
    struct raft_request r;
    if (e->kind != WAL_COMMAND)
        return e->kind == WAL_CHANGE && e->index > 1;
    if (raft_request_parse(e->body, &r) != RC_OK)
        return true;
    switch (r.field) {
    case RAFT_REQUEST_ALARM: /* `endpoint health` lists the alarms through the Raft log */
        return !lists_alarms(r.body);
    /* A compaction may be automatic, and changes nothing if no key was ever written. */
    case RAFT_REQUEST_COMPACTION:
    case RAFT_REQUEST_LEVEL_RAISE:
    case RAFT_REQUEST_MEMBER_BEGIN:
    case RAFT_REQUEST_CLUSTER_MEMBER_ATTR_SET:
        return false;
    default:
        return true;
    }
}

struct write_search {
    uint64_t after_index; /* only the entries after this index are examined */
    bool found;
};

static void note_entry(void *arg, const struct wal_entry *e)
{
    struct write_search *search = arg;
    search->found |= e->index > search->after_index && is_write(e);
}

static enum rc read_log(const struct inspection *s, struct env *env, const struct datadir *dir,
                        struct wal_recovered *found, struct write_search *writes, struct err *err)
{
    struct wal_options options = {
        .env = env, .dir = dir->wal, .cluster_id = s->cluster, .member_id = s->member};
    options.arg = writes;
    *found = (struct wal_recovered){.next_index = 1};
    return datadir_has_log(dir, env->disk) ? wal_inspect(&options, 1, note_entry, found, err)
                                           : RC_OK;
}

static enum rc open_store(struct inspection *s, struct env *env, const char *db, bool read_only,
                          struct err *err)
{
    const struct store_options options = {
        .path = db, .defers_read_ahead = true, .read_only = read_only, .log = env->log};
    *s = (struct inspection){0};
    enum rc rc = store_open(&options, &s->storage, err);
    if (rc == RC_OK)
        store_owner(s->storage, &s->cluster, &s->member);
    return rc;
}

static enum rc examine(struct inspection *s, struct env *env, const struct datadir *dir,
                       struct err *err)
{
    struct meta meta;
    struct wal_recovered log;
    struct write_search writes = {0};
    enum rc rc = meta_load(s->storage, &meta, err);
    if (rc != RC_OK)
        return rc;
    bool restored = meta.applied_index == 0 && has_meta(s->storage, META_APPLIED);
    s->unowned = restored && s->member == 0 && !has_meta(s->storage, META_FOLLOWING);
    if (restored || s->member == 0 || !store_is_unwritten(s, &meta))
        return RC_OK;
    rc = read_log(s, env, dir, &log, &writes, err);
    /* Treat the member as having data if the WAL contains a write. Do the same if entries are
     * missing from the WAL, because they may have been writes. */
    if (rc != RC_OK || writes.found || log.next_index <= meta.applied_index ||
        log.first_index > meta.applied_index + 1)
        return rc;
    uint64_t founder = s->member;
    s->unwritten = true;
    s->single = ids_cluster(&founder, 1) == s->cluster;
    s->isolated = log.last_term <= 1 && (log.hard.vote == 0 || log.hard.vote == s->member);
    s->empty_log = log.next_index == 1;
    return RC_OK;
}

enum rc inspect_open(struct inspection *s, struct env *env, const struct datadir *dir,
                     const char *db, struct err *err)
{
    enum rc rc = open_store(s, env, db, false, err);
    return rc == RC_OK ? examine(s, env, dir, err) : rc;
}

enum rc inspect_open_read_only(struct inspection *s, struct env *env, const struct datadir *dir,
                               struct err *err)
{
    enum rc rc = open_store(s, env, dir->db, true, err);
    return rc == RC_OK ? examine(s, env, dir, err) : rc;
}

void inspect_close(struct inspection *s)
{
    storage_close(s->storage);
    s->storage = NULL;
}

/* ---- The summary ---- */

/* Count the current members. The table also has rows for removed members, whose keys are longer
 * than a member ID. */
static bool count_member(void *arg, struct slice key, struct slice value)
{
    (void)value;
    *(size_t *)arg += key.n == sizeof(uint64_t);
    return true;
}

struct inspect_summary inspect_summarize(struct env *env, const struct datadir *dir)
{
    AUTO(inspect_close) struct inspection s = {0};
    struct meta meta;
    struct wal_recovered log;
    struct slice auth;
    size_t members = 0;
    if (open_store(&s, env, dir->db, true, NULL) != RC_OK ||
        meta_load(s.storage, &meta, NULL) != RC_OK)
        return (struct inspect_summary){0};
    struct write_search writes = {.after_index = meta.applied_index};
    if (meta.applied_index == 0 || read_log(&s, env, dir, &log, &writes, NULL) != RC_OK ||
        writes.found ||
        storage_scan(s.storage, TABLE_MEMBER, (struct slice){0}, count_member, &members) != RC_OK)
        return (struct inspect_summary){0};
    const bool auth_enabled =
        storage_get(s.storage, TABLE_META, SLICE_LIT(META_AUTH_ENABLED), &auth) == RC_OK &&
        rd_u64(&(struct rd){.in = auth}) != 0;
    return (struct inspect_summary){members, auth_enabled};
}

/* ---- Discarding a database that was never written to ---- */

static enum rc finish_discard(struct env *env, const struct datadir *dir, struct err *err)
{
    AUTO(mem_free_at) char *lock = mem_printf("%s-lock", dir->unused);
    enum rc rc = datadir_remove_log(dir, env->disk, err);
    (void)disk_unlink(env->disk, lock, NULL);
    if (rc == RC_OK)
        rc = disk_unlink(env->disk, dir->unused, err);
    return rc == RC_OK ? disk_sync_dir(env->disk, dir->root, err) : rc;
}

enum rc inspect_discard(struct inspection *s, struct env *env, struct datadir *dir, struct err *err)
{
    must(s->unwritten && s->storage);
    enum rc rc = disk_rename(env->disk, dir->db, dir->unused, err);
    if (rc == RC_OK)
        rc = disk_sync_dir(env->disk, dir->root, err);
    if (rc == RC_OK)
        rc = finish_discard(env, dir, err);
    inspect_close(s);
    dir->fresh = rc == RC_OK;
    return rc;
}

enum rc inspect_resume_discard(struct env *env, const struct datadir *dir, struct err *err)
{
    AUTO(inspect_close) struct inspection s = {0};
    struct wal_recovered log;
    struct write_search writes = {0};
    if (!dir->fresh || access(dir->unused, F_OK) != 0)
        return RC_OK;
    /* An earlier start crashed while it was deleting an empty database and its WAL. Check again
     * that the WAL has no writes, because the operator may have replaced the WAL since then. */
    enum rc rc = open_store(&s, env, dir->unused, false, err);
    if (rc != RC_OK)
        return rc;
    if (read_log(&s, env, dir, &log, &writes, NULL) != RC_OK || writes.found)
        return err_set(
            err, RC_FOREIGN,
            "an interrupted start left the empty database %s, but the WAL in %s is not empty or "
            "belongs to another database. To keep that WAL, remove %s; otherwise move the WAL away",
            dir->unused, dir->wal, dir->unused);
    return finish_discard(env, dir, err);
}
