#include "server/datadir/recover.h"

#include "core/base/mem.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "core/os/account.h"
#include "core/text/time_text.h"
#include "db/lmdb/store.h"
#include "db/member/address.h"
#include "db/member/lineage.h"
#include "db/member/member.h"
#include "db/state/members.h"
#include "db/state/meta.h"
#include "net/io/loop.h"
#include "server/datadir/datadir.h"
#include "server/datadir/install.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* The opened data directory of a stopped member. */
struct site {
    struct datadir dir;
    struct log quiet;
    struct io_loop *loop;
    struct env *env;
    struct storage *storage;
    uint64_t log_cluster; /* the WAL's cluster ID; differs from the database's during a recovery */
    struct err *err;
};

static enum rc check_user(const char *root, struct err *err)
{
    struct stat st;
    if (stat(root, &st) != 0 || st.st_uid == geteuid())
        return RC_OK;
    AUTO(os_account_fini) struct os_account a = {0};
    const char *name = os_account_find_uid(st.st_uid, &a, NULL) == RC_OK ? a.name : "that user";
    return err_set(err, RC_PERMISSION,
                   "%s belongs to user %s, and the server could not open files that another user "
                   "creates there: run this command as %s",
                   root, name, name);
}

static enum rc enter(const struct recover_place *at, struct site *s, struct err *err)
{
    *s = (struct site){.quiet.level = LOG_FATAL, .err = err};
    enum rc rc = datadir_find(at->data_dir, at->wal_dir, &s->dir, err);
    if (rc == RC_OK && s->dir.fresh)
        rc = err_set(err, RC_NOT_FOUND, "%s does not exist: specify the server's --data-dir",
                     s->dir.db);
    if (rc == RC_OK)
        rc = check_user(s->dir.root, err);
    if (rc == RC_OK)
        rc = io_loop_new(&(struct io_loop_options){.log = &s->quiet}, &s->loop, err);
    if (rc == RC_OK)
        s->env = io_loop_env(s->loop);
    return rc;
}

static void leave(struct site *s)
{
    storage_close(s->storage);
    io_loop_free(s->loop);
    datadir_fini(&s->dir);
}

static enum rc open_store(struct site *s, struct err *err)
{
    return store_open(&(struct store_options){.path = s->dir.db}, &s->storage, err);
}

/* ---- moat recover report ---- */

static struct slice wall_text(struct arena *arena, uint64_t wall_ns)
{
    char text[TIME_TEXT_MAX];
    if (wall_ns == 0)
        return (struct slice){0};
    time_text((int64_t)(wall_ns / NS_PER_S), TIME_TEXT_RFC3339, text, sizeof(text));
    return arena_copy(arena, slice_str(text));
}

struct reading {
    struct arena *arena;
    struct pb_recover_report *out;
    struct buf conf; /* the latest Raft configuration */
    enum rc rc;
};

static bool read_member(void *arg, struct slice key, struct slice value)
{
    struct reading *r = arg;
    struct pb_recover_report *out = r->out;
    if (key.n != sizeof(uint64_t)) /* skip the rows of removed members */
        return true;
    if (out->members_n == MEMBERS_MAX)
        return false;
    struct pb_member *m = &out->members[out->members_n];
    r->rc = wire_decode(&wire_member, arena_copy(r->arena, value), r->arena, m);
    if (r->rc != RC_OK)
        return false;
    if (m->id == out->member_id)
        out->name = m->name;
    out->members_n++;
    return true;
}

/* Add the member's lineage to the report. The lineage describes the history of the member's data
 * (db/member/lineage.h). Here it covers only the entries that have been applied to the database. */
static void read_lineage(struct site *s, const struct meta *meta, struct reading *r)
{
    AUTO(buf_fini) struct buf encoded = {0};
    AUTO(mem_free_at) struct runs *runs = mem_zalloc(sizeof(*runs));
    struct lineage l = {
        .applied = meta->applied_index, .applied_term = meta->applied_term, .runs.first = 1};
    history_load(s->storage, &l.history);
    l.unused = l.applied <= LINEAGE_FOUNDING_ENTRIES && l.history.origin <= HISTORY_FOUNDED;
    if (runs_open(runs, s->env, s->dir.wal, r->out->member_id, 0, &(struct err){0}) == RC_OK) {
        l.lost = runs->now.witness != 0;
        runs_record_encode(&runs->durable, &encoded);
        r->out->runs = arena_copy(r->arena, buf_slice(&encoded));
        buf_clear(&encoded);
    }
    lineage_encode(&l, &encoded);
    r->out->lineage = arena_copy(r->arena, buf_slice(&encoded));
}

static enum rc read_store(struct site *s, struct reading *r, struct err *err)
{
    struct pb_recover_report *out = r->out;
    struct meta meta;
    struct slice left;
    store_owner(s->storage, &out->cluster_id, &out->member_id);
    enum rc rc = meta_load(s->storage, &meta, err);
    if (rc != RC_OK)
        return rc;
    out->members = arena_zalloc(r->arena, MEMBERS_MAX * sizeof(*out->members));
    rc = storage_scan(s->storage, TABLE_MEMBER, (struct slice){0}, read_member, r);
    if (rc != RC_OK || r->rc != RC_OK)
        return err_set(err, RC_CORRUPT, "cannot read the member list stored in %s", s->dir.db);
    buf_append_slice(&r->conf, meta.conf);
    out->applied_index = meta.applied_index;
    out->applied_at = wall_text(r->arena, meta.applied_ns);
    out->revision = meta.marks.revision;
    read_lineage(s, &meta, r);
    if (storage_get(s->storage, TABLE_META, SLICE_LIT(META_RECOVERED), &left) == RC_OK &&
        left.n == sizeof(uint64_t))
        s->log_cluster = load_u64(left.p);
    return RC_OK;
}

/* Check that the WAL belongs to this member. Until recover_take has finished, the WAL may still
 * have the old cluster ID. */
static enum rc find_log(struct site *s, struct pb_recover_report *out, struct err *err)
{
    uint64_t cluster;
    uint64_t member;
    enum rc rc = wal_owner(s->env, s->dir.wal, &cluster, &member);
    if (rc != RC_OK)
        return err_set(
            err, rc,
            "cannot read a write-ahead log (WAL) in %s (%s): specify the server's --wal-dir",
            s->dir.wal, rc_text(rc));
    if (member != out->member_id || (cluster != out->cluster_id && cluster != s->log_cluster))
        return err_set(err, RC_FOREIGN,
                       "the WAL in %s and the database %s belong to different members: specify the "
                       "server's --wal-dir",
                       s->dir.wal, s->dir.db);
    out->left_cluster_id = cluster != out->cluster_id ? cluster : 0;
    s->log_cluster = cluster;
    return RC_OK;
}

static void note_change(void *arg, const struct wal_entry *e)
{
    struct reading *r = arg;
    if (e->kind != WAL_CHANGE)
        return;
    buf_clear(&r->conf);
    buf_append_slice(&r->conf, e->body);
}

static enum rc read_log(struct site *s, struct reading *r, struct err *err)
{
    struct pb_recover_report *out = r->out;
    struct wal_recovered found;
    enum rc rc = find_log(s, out, err);
    if (rc == RC_OK)
        rc = wal_inspect(&(struct wal_options){.env = s->env,
                                               .dir = s->dir.wal,
                                               .cluster_id = s->log_cluster,
                                               .member_id = out->member_id,
                                               .optional_index = out->applied_index,
                                               .arg = r},
                         out->applied_index + 1, note_change, &found, err);
    if (rc != RC_OK)
        return rc;
    out->term = found.hard.term;
    out->last_index = found.next_index - 1;
    out->last_term = found.last_term;
    return RC_OK;
}

/* Add the voters to the report. If the database lists no members, add the voters as members too: a
 * single-member cluster stores no member list until its first membership change. */
static void list_voters(struct reading *r)
{
    struct pb_recover_report *out = r->out;
    struct consensus_server voters[MEMBERS_MAX];
    bool noted = out->members_n > 0;
    out->voters_n = consensus_voters_of(buf_slice(&r->conf), r->arena, voters, MEMBERS_MAX);
    out->voters = arena_alloc(r->arena, MEMBERS_MAX * sizeof(*out->voters));
    for (size_t i = 0; i < out->voters_n; i++) {
        out->voters[i] = voters[i].id;
        if (noted)
            continue;
        struct pb_member *m = &out->members[out->members_n++];
        m->id = voters[i].id;
        m->peer_urls = address_split(voters[i].address, r->arena, &m->peer_urls_n);
    }
}

enum rc recover_report(const struct recover_place *at, struct arena *arena,
                       struct pb_recover_report *out, struct err *err)
{
    struct site s;
    struct reading r = {.arena = arena, .out = out};
    *out = (struct pb_recover_report){0};
    enum rc rc = enter(at, &s, err);
    if (rc == RC_OK)
        rc = store_open(&(struct store_options){.path = s.dir.db, .read_only = true}, &s.storage,
                        err);
    if (rc == RC_OK)
        rc = read_store(&s, &r, err);
    if (rc == RC_OK)
        rc = read_log(&s, &r, err);
    if (rc == RC_OK) {
        list_voters(&r);
        out->reported_at = wall_text(arena, s.env->clock->wall_ns(s.env->clock));
    }
    buf_fini(&r.conf);
    leave(&s);
    return rc;
}

/* ---- moat recover take ---- */

/* Give the database a new cluster ID. The WAL still has the old ID, so no server can start until
 * recover_take has finished. The old ID is saved first, so that an interrupted recovery can
 * recognize its WAL. */
static enum rc change_cluster(struct site *s, struct pb_recover_report *r, struct err *err)
{
    uint8_t old[sizeof(uint64_t)];
    const struct storage_op note = {TABLE_META, STORAGE_PUT, SLICE_INIT(META_RECOVERED),
                                    slice_of(old, sizeof(old))};
    store_u64(old, r->cluster_id);
    enum rc rc = open_store(s, err);
    if (rc != RC_OK)
        return rc;
    rc = storage_commit(s->storage, &note, 1);
    if (rc == RC_OK)
        rc = storage_sync(s->storage);
    storage_close(s->storage);
    s->storage = NULL;
    if (rc != RC_OK)
        return err_set(err, rc, "cannot write to %s: %s", s->dir.db, rc_text(rc));
    uint64_t next = rng_u64(s->env->rng) | 1;
    rc = install_adopt(s->dir.db, s->env->disk, next, r->member_id, NULL, err);
    if (rc == RC_OK)
        r->cluster_id = next;
    return rc;
}

static enum rc give_storage(void *arg, struct member_identity *id, struct storage **out,
                            struct err *err)
{
    struct site *s = arg;
    enum rc rc = open_store(s, err);
    if (rc != RC_OK)
        return rc;
    store_owner(s->storage, &id->cluster, &id->member);
    id->cluster = s->log_cluster;
    *out = s->storage;
    return RC_OK;
}

static void on_stop(void *arg, enum rc rc, const char *sentence)
{
    const struct site *s = arg;
    err_set(s->err, rc, "%s", sentence);
}

static void on_log_error(void *arg, enum rc rc, const char *sentence)
{
    on_stop(arg, rc, sentence);
}

/* Do what --force-new-cluster does: treat all WAL entries as committed, and remove the other
 * members. Afterwards, all entries are applied to the database. */
static enum rc go_alone(struct site *s, const struct pb_recover_report *r, struct err *err)
{
    struct member *m = NULL;
    AUTO(mem_free_at) char *address = NULL;
    for (size_t i = 0; i < r->members_n && !address; i++)
        if (r->members[i].id == r->member_id)
            address = address_join(r->members[i].peer_urls, r->members[i].peer_urls_n);
    enum rc rc = member_open(&(struct member_options){.env = s->env,
                                                      .address = address ? address : "",
                                                      .log_dir = s->dir.wal,
                                                      .trim_step = UINT64_MAX / 2,
                                                      .entry_bytes_max = WAL_FIRST_BYTES / 2,
                                                      .alone = true,
                                                      .storage_name = s->dir.db,
                                                      .name = "",
                                                      .arg = s,
                                                      .open_storage = give_storage,
                                                      .on_stop = on_stop},
                             &m, err);
    if (rc == RC_OK)
        member_stop(m);
    member_free(m);
    return rc;
}

/* Raise the revision, and mark all earlier revisions as compacted; the server deletes their rows
 * later. Also discard the saved copy of the key index, because it has the old revisions. */
static enum rc bump_revision(struct site *s, uint64_t amount, struct err *err)
{
    struct meta meta;
    uint8_t revision[sizeof(uint64_t)];
    const struct slice value = slice_of(revision, sizeof(revision));
    const struct storage_op ops[] = {{TABLE_META, STORAGE_PUT, SLICE_INIT(META_REVISION), value},
                                     {TABLE_META, STORAGE_PUT, SLICE_INIT(META_COMPACTED), value},
                                     {TABLE_META, STORAGE_DELETE, SLICE_INIT(META_CHECKPOINT)}};
    enum rc rc = meta_load(s->storage, &meta, err);
    if (rc != RC_OK)
        return rc;
    store_u64(revision, (uint64_t)meta.marks.revision + amount);
    rc = storage_commit(s->storage, ops, ARRAY_LEN(ops));
    if (rc == RC_OK)
        rc = storage_sync(s->storage);
    storage_refresh(s->storage);
    return rc == RC_OK ? rc : err_set(err, rc, "cannot write to %s: %s", s->dir.db, rc_text(rc));
}

/* Start the new cluster's WAL after the last applied entry. The old entries are no longer
 * needed. */
static enum rc begin_log(struct site *s, const struct pb_recover_report *r, struct err *err)
{
    struct wal *wal = NULL;
    struct wal_recovered found;
    struct meta meta;
    enum rc rc = meta_load(s->storage, &meta, err);
    if (rc == RC_OK)
        rc = wal_open(&(struct wal_options){.env = s->env,
                                            .dir = s->dir.wal,
                                            .cluster_id = s->log_cluster,
                                            .member_id = r->member_id,
                                            .optional_index = meta.applied_index,
                                            .arg = s,
                                            .on_error = on_log_error},
                      UINT64_MAX, NULL, &wal, &found, err);
    if (rc == RC_OK && found.next_index != meta.applied_index + 1)
        rc = err_set(err, RC_IO,
                     "not all WAL entries could be applied to %s; run this command again",
                     s->dir.db);
    if (rc == RC_OK)
        rc = wal_hand_over(wal, r->cluster_id, meta.applied_index, meta.applied_term);
    wal_close(wal);
    return rc == RC_OK ? rc
                       : err_set(err, rc, "cannot create a write-ahead log (WAL) in %s: %s",
                                 s->dir.wal, rc_text(rc));
}

enum rc recover_take(const struct recover_place *at, struct pb_recover_report *r, struct err *err)
{
    struct site s;
    enum rc rc = enter(at, &s, err);
    s.log_cluster = r->left_cluster_id ? r->left_cluster_id : r->cluster_id;
    if (rc == RC_OK && !r->left_cluster_id)
        rc = change_cluster(&s, r, err);
    if (rc == RC_OK)
        rc = go_alone(&s, r, err);
    if (rc == RC_OK && at->bump_revision > 0)
        rc = bump_revision(&s, at->bump_revision, err);
    if (rc == RC_OK)
        rc = begin_log(&s, r, err);
    leave(&s);
    return rc;
}
