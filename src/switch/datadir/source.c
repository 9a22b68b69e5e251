/* source - combines etcd's database, newest snapshot and WAL, as etcd does when it starts.
 *
 * etcd 3.4 saves its index only together with changes to keys, users and roles. Its database may
 * therefore contain later leases and alarms, whose entries etcd and moat both apply again. */
#include "switch/datadir/inner.h"

#include "core/base/compare.h"
#include "core/base/must.h"
#include "core/base/wr.h"
#include "db/mvcc/map_storage.h"
#include "db/state/etcd_version.h"
#include "switch/entries/entries.h"
#include "switch/entries/v2.h"
#include "wire/raft_request.h"

#include <inttypes.h>

struct replay {
    struct etcd_source *source;
    struct state *state; /* applies only the changes of members */
    struct arena arena;  /* of one entry */
    struct err why;
    uint64_t commit;
    bool stopped_cleanly;
};

static void copy_members(const struct replay *r, struct etcd_members *to)
{
    const struct members *ms = state_members(r->state);
    struct arena *arena = &r->source->arena;
    for (to->n = 0; to->n < ms->n; to->n++) {
        struct slice row = arena_copy(arena, buf_slice(&ms->v[to->n]->encoded));
        must(wire_decode(&wire_member, row, arena, &to->v[to->n]) == RC_OK);
    }
    buf_clear(&to->removed);
    for (size_t i = 0; i < ms->removed_n; i++)
        buf_append_u64(&to->removed, ms->removed[i]);
}

/* A new or restored cluster first sets version 3.0, which says nothing about its members. */
static void note_version(struct etcd_source *s, struct slice text)
{
    int version = entries_minor_version(text);
    if (version != 0)
        s->version = version;
}

static void note_v2_write(struct etcd_source *s, const struct entries_v2 *v2)
{
    /* etcd refuses to delete the root of the keys. */
    if (slice_is(v2->method, "DELETE") && !v2->is_conditional && !slice_is(v2->path, "/1"))
        etcd_v2_delete(s, v2->path, v2->is_recursive);
    else if (!slice_is(v2->method, "DELETE") && !v2->is_dir)
        etcd_v2_add(s, v2->path);
}

static void note_alarm(struct etcd_source *s, const struct pb_alarm_request *alarm)
{
    bool active = alarm->action == PB_ALARM_ACTION_ACTIVATE;
    if (alarm->alarm == PB_ALARM_TYPE_CORRUPT)
        s->raises_corrupt = active;
    else if (alarm->alarm == PB_ALARM_TYPE_NOSPACE)
        etcd_alarms_set(&s->no_space, alarm->member_id, active);
}

static void note_conf_change(struct replay *r, struct slice data)
{
    struct raftpb_conf_change c;
    if (raftpb_conf_change_decode(data, &c) != RC_OK || c.type != RAFTPB_UPDATE_NODE)
        return;
    const struct pb_member *m = members_find(state_members(r->state), c.node_id);
    if (m && m->is_learner)
        r->source->updated_learner = m->id;
}

static bool may_write(uint32_t field)
{
    if (field >= RAFT_REQUEST_AUTH_ENABLE && field < RAFT_REQUEST_CLUSTER_VERSION_SET)
        return field != RAFT_REQUEST_AUTHENTICATE && !entries_is_read(field);
    return field >= RAFT_REQUEST_PUT && field <= RAFT_REQUEST_LEASE_REVOKE &&
           field != RAFT_REQUEST_COMPACTION;
}

static void note_later_request(struct replay *r, const struct raft_request *q, bool committed)
{
    struct etcd_source *s = r->source;
    struct pb_alarm_request alarm;
    struct pb_cluster_version_set_request version;
    if (q->field == RAFT_REQUEST_CLUSTER_VERSION_SET &&
        wire_decode(&wire_cluster_version_set_request, q->body, &r->arena, &version) == RC_OK)
        note_version(s, version.ver);
    if (q->field == RAFT_REQUEST_ALARM &&
        wire_decode(&wire_alarm_request, q->body, &r->arena, &alarm) == RC_OK &&
        alarm.action != PB_ALARM_ACTION_GET)
        note_alarm(s, &alarm);
    /* After a clean stop, etcd 3.4's index lags behind the entries that have changed no key. */
    bool is_saved = r->stopped_cleanly && committed && q->field != RAFT_REQUEST_PUT;
    s->later_writes += may_write(q->field) && !is_saved;
}

static enum rc replay_entry(struct replay *r, const struct raftpb_entry *e)
{
    struct etcd_source *s = r->source;
    struct entries_v2 v2 = {0};
    struct raft_request q = {0};
    struct slice command = {0};
    bool normal = e->type == RAFTPB_ENTRY_NORMAL;
    bool committed = e->index <= r->commit;
    enum entries_v2_kind kind =
        normal ? entries_v2_parse(e->data, &r->arena, &v2) : ENTRIES_V2_NONE;
    bool is_v3 = normal && kind == ENTRIES_V2_NONE && e->data.n > 0;
    /* Starting after such entries spares the engine the writes of v2 keys that no longer exist. */
    if (e->index == s->index + 1 && committed && !is_v3 && s->db.version < 6)
        s->index++;
    if (e->index == s->index + 1)
        copy_members(r, &s->members);
    if (kind == ENTRIES_V2_WRITE) {
        note_v2_write(s, &v2);
        s->has_later_v2_write |= e->index > s->index;
    }
    if (kind == ENTRIES_V2_VERSION)
        note_version(s, v2.value);
    if (is_v3 && raft_request_parse(e->data, &q) == RC_OK && e->index > s->index)
        note_later_request(r, &q, committed);
    bool changes_members =
        !normal || kind == ENTRIES_V2_ATTRIBUTES || q.field == RAFT_REQUEST_CLUSTER_MEMBER_ATTR_SET;
    if (!committed || !changes_members)
        return RC_OK;
    if (!normal)
        note_conf_change(r, e->data);
    enum rc rc = entries_from_etcd(r->state, e, &r->arena, &command, &r->why);
    if (rc == RC_OK)
        state_apply(r->state, state_applied(r->state) + 1, e->term, command, NULL);
    return rc;
}

/* etcd removes its preallocated segment when it stops. moat may have appended entries since. */
static bool has_stopped_cleanly(const struct etcd_source *s)
{
    AUTO(buf_fini) struct buf names = {0};
    return switch_list(s->env->disk, s->paths.wal, ".tmp", &names, NULL) == RC_OK && names.n == 0 &&
           !switch_path_exists(s->paths.work);
}

/* s->members must be those of the entry at `from`. */
static enum rc replay(struct etcd_source *s, uint64_t from, struct err *err)
{
    struct storage *storage = map_storage_new();
    struct env env = *s->env;
    env.metrics = NULL;
    struct state_restored restored = {0};
    uint64_t last = etcd_wal_last_index(s->wal);
    struct replay r = {.source = s,
                       .state = state_new(&(struct state_options){.env = &env, .storage = storage}),
                       .commit = max_u64(etcd_wal_hard_state(s->wal).commit, s->index),
                       .stopped_cleanly = s->version <= 4 && has_stopped_cleanly(s)};
    enum rc rc = etcd_source_store(s, storage);
    storage_refresh(storage);
    if (rc == RC_OK)
        rc = state_restore(r.state, &restored, err);
    for (uint64_t i = from + 1; rc == RC_OK && i <= last; i++) {
        struct raftpb_entry e;
        rc = etcd_wal_entry(s->wal, i, &r.arena, &e);
        if (rc == RC_OK)
            rc = replay_entry(&r, &e);
        if (rc != RC_OK)
            rc = err_set(err, RC_CORRUPT, "entry %" PRIu64 " of etcd's WAL in %s %s; " REPLACE_FIX,
                         i, s->paths.wal, r.why.rc ? r.why.text : "is missing or damaged");
        arena_fini(&r.arena);
    }
    if (s->index == last)
        copy_members(&r, &s->members);
    copy_members(&r, &s->committed);
    buf_fini(&restored.conf);
    state_free(r.state);
    storage_close(storage);
    return rc;
}

/* etcd may apply an entry before its own WAL has it. The WAL may then have an older leader's. */
static bool database_is_ahead(const struct etcd_source *s)
{
    return s->index > etcd_wal_last_index(s->wal) ||
           (s->index > etcd_wal_hard_state(s->wal).commit && s->db.version >= 5 &&
            s->db.term > etcd_wal_term(s->wal, s->index));
}

/* Choose the database, and read the member list that is valid at the entry *from. */
static enum rc read_start(struct etcd_source *s, bool running, uint64_t *from, struct err *err)
{
    uint64_t snapshot = etcd_wal_snapshot_index(s->wal);
    const char *received =
        arena_printf(&s->arena, "%s/%016" PRIx64 ".snap.db", s->paths.snap, snapshot);
    enum rc rc = RC_OK;
    if (s->db.index < snapshot && switch_path_exists(received))
        rc = etcd_database_open(&s->db, received, &s->arena, err);
    if (rc != RC_OK)
        return rc;
    if (s->db.index < snapshot)
        return err_set(err, RC_CORRUPT,
                       "etcd's database %s ends at entry %" PRIu64 ", before the WAL's snapshot at "
                       "entry %" PRIu64 "; check --wal-dir, or " REPLACE_FIX,
                       s->db.path, s->db.index, snapshot);
    s->version = s->db.version;
    s->index = running ? min_u64(s->db.index, etcd_wal_hard_state(s->wal).commit) : s->db.index;
    if (database_is_ahead(s))
        return err_set(err, RC_CORRUPT,
                       "etcd's database %s contains entry %" PRIu64 ", which the WAL in %s lacks; "
                       "check --wal-dir, or run etcd until it has caught up and stop it cleanly",
                       s->db.path, s->index, s->paths.wal);
    s->no_space = s->db.no_space;
    *from = s->version >= 6 ? s->index : snapshot;
    if (s->version >= 6) {
        s->members = s->db.members;
        s->db.members.removed = (struct buf){0};
    } else if (snapshot > 0) {
        rc = etcd_snap_read(s, snapshot, err);
    }
    if (rc == RC_OK)
        switch_compare_voters(s);
    return rc;
}

enum rc etcd_source_read(struct etcd_source *s, bool running, struct err *err)
{
    uint64_t from = 0;
    enum rc rc = read_start(s, running, &from, err);
    return rc == RC_OK ? replay(s, from, err) : rc;
}

enum rc etcd_source_read_if_disputed(struct etcd_source *s)
{
    uint64_t from = 0;
    enum rc rc = read_start(s, false, &from, NULL);
    return rc == RC_OK && s->disputed.n > 0 ? replay(s, from, NULL) : rc;
}

enum rc etcd_source_store(const struct etcd_source *s, struct storage *to)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct etcd_members *ms = &s->members;
    size_t removed_n = ms->removed.n / sizeof(uint64_t);
    struct storage_op *ops = arena_alloc(&arena, (ms->n + removed_n + 1) * sizeof(*ops));
    uint8_t version[4];
    size_t n = 0;
    for (size_t i = 0; i < ms->n; i++)
        ops[n++] = members_row(&ms->v[i], &arena);
    for (size_t i = 0; i < removed_n; i++)
        ops[n++] = members_removed_row(load_u64(ms->removed.p + i * sizeof(uint64_t)), &arena);
    bool known = s->version >= ETCD_MINOR_OLDEST && s->version <= ETCD_MINOR_NEWEST;
    store_u32(version, known ? (uint32_t)s->version : ETCD_MINOR_OLDEST);
    ops[n++] = (struct storage_op){TABLE_META, STORAGE_PUT, SLICE_LIT(META_ETCD_VERSION),
                                   slice_of(version, sizeof(version))};
    return storage_commit(to, ops, n);
}

void etcd_source_fini(struct etcd_source *s)
{
    etcd_wal_close(s->wal);
    etcd_database_close(&s->db);
    buf_fini(&s->members.removed);
    buf_fini(&s->committed.removed);
    buf_fini(&s->disputed);
    arena_fini(&s->arena);
}

bool etcd_members_has_removed(const struct etcd_members *ms, uint64_t id)
{
    for (size_t at = 0; at < ms->removed.n; at += sizeof(id))
        if (load_u64(ms->removed.p + at) == id)
            return true;
    return false;
}
