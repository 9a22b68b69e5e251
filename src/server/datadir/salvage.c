#include "server/datadir/salvage.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "core/text/gotext.h"
#include "db/lmdb/remains.h"
#include "db/lmdb/store.h"
#include "db/snapshot/import.h"
#include "db/snapshot/live_rows.h"
#include "db/state/meta.h"
#include "db/v2store/rows.h"
#include "server/datadir/replay.h"
#include "wire/kv_codec.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

struct salvage {
    struct remains *remains;
    struct rng *rng;
    struct buf *report;
    struct arena arena;
    struct kv_flush batch;
    struct replay_losses losses;
    int64_t revision; /* the highest revision that the database has reached */
    int64_t compacted;
};

/* How far a database has applied its member's Raft log. */
struct position {
    bool known;
    uint64_t index;
    uint64_t term;
    uint64_t cluster_id;     /* 0 if unknown */
    uint64_t member_id;      /* 0 if unknown */
    uint64_t old_cluster_id; /* the WAL's cluster ID after an interrupted `moat recover take` */
};

static void put(struct salvage *s, enum table t, struct slice key, struct slice value)
{
    kv_flush_add(&s->batch, (struct storage_op){t, STORAGE_PUT, arena_copy(&s->arena, key),
                                                arena_copy(&s->arena, value)});
}

static void put_number(struct salvage *s, const char *key, int64_t number)
{
    uint8_t value[8];
    store_u64(value, (uint64_t)number);
    put(s, TABLE_META, slice_str(key), slice_of(value, sizeof(value)));
}

static struct slice get_meta(const struct salvage *s, const char *key)
{
    const struct remaining_table *t = &s->remains->tables[TABLE_META];
    for (size_t i = 0; i < t->n; i++)
        if (slice_is(t->rows[i].key, key))
            return t->rows[i].value;
    return (struct slice){0};
}

static int64_t get_number(const struct salvage *s, const char *key, int64_t absent)
{
    struct slice value = get_meta(s, key);
    return value.n == sizeof(int64_t) ? (int64_t)load_u64(value.p) : absent;
}

static enum rc commit(struct salvage *s, struct storage *to)
{
    enum rc rc = storage_commit(to, s->batch.ops, s->batch.n);
    storage_refresh(to);
    s->batch.n = 0;
    arena_fini(&s->arena);
    return rc;
}

/* ---- Revisions ---- */

static int64_t revision_of(const struct remaining_row *row)
{
    return row->key.n >= sizeof(int64_t) ? (int64_t)(load_u64_big(row->key.p) & INT64_MAX) : 0;
}

/* Return the key of a row, or an empty slice. The key is the first field of a KeyValue, so it is
 * often readable even in a damaged row. */
static struct slice key_of(const struct remaining_row *row)
{
    struct rd r = {.in = row->value};
    return rd_u8(&r) == (1 << 3 | 2) ? rd_bytes(&r, rd_varint(&r)) : (struct slice){0};
}

static void report_row(struct salvage *s, const struct remaining_row *row, const char *why)
{
    buf_printf(s->report, "lost: revision %" PRId64 " of ", revision_of(row));
    buf_append_str(s->report, key_of(row).n > 0 ? "key " : "an unknown key");
    if (key_of(row).n > 0)
        go_quote(key_of(row), s->report);
    buf_printf(s->report, ": %s\n", why);
}

static bool can_precede(const struct remaining_row *row, struct slice next_put)
{
    struct pb_key_value a;
    struct pb_key_value b;
    if (codec_key_value_parse(row->value, &a) != RC_OK ||
        codec_key_value_parse(next_put, &b) != RC_OK)
        return false;
    if (row->key.n == REVISION_TOMBSTONE_LEN)
        return b.create_revision >= revision_of(row);
    return a.create_revision == b.create_revision && a.version + 1 == b.version;
}

/* The server requires consecutive versions of each key. So if a version is lost, drop the earlier
 * versions of that key too. */
static void check_versions(struct salvage *s, struct remaining_table *t)
{
    struct map newer;
    map_init(&newer, s->rng);
    for (size_t i = t->n; i-- > 0;) {
        struct remaining_row *row = &t->rows[i];
        const struct live_row *next = live_rows_find(&newer, key_of(row));
        if (row->damaged) {
            report_row(s, row,
                       "the row is damaged, possibly in the key's name; the key may be missing, "
                       "outdated or no longer deleted");
            /* The damage may have changed the key's name, so any key could be affected. The name is
             * trusted only if the next intact row with that name is the direct successor of this
             * row. */
            s->losses.any |=
                !next || row->key.n == REVISION_TOMBSTONE_LEN || !can_precede(row, next->value);
            if (!next && key_of(row).n > 0)
                range_set_add(&s->losses.keys, key_of(row), (struct slice){0});
        } else if (next && !can_precede(row, next->value)) {
            report_row(s, row, "it precedes a lost revision; the key has a later value");
            row->damaged = true;
        } else {
            (void)live_rows_add(&newer, row->key, row->value);
        }
    }
    live_rows_fini(&newer);
}

/* Report missing revisions. Every revision after the compaction revision should have a row. */
static void report_gaps(struct salvage *s, const struct remaining_table *t, int64_t compacted,
                        int64_t last)
{
    int64_t seen = compacted > 1 ? compacted : 1;
    for (size_t i = 0; i <= t->n; i++) {
        int64_t next = i < t->n ? revision_of(&t->rows[i]) : last + 1;
        if (next <= seen || next > last + 1)
            continue;
        s->losses.any |= next > seen + 1;
        if (next > seen + 1)
            buf_printf(s->report, "lost: revisions %" PRId64 " to %" PRId64 " of unknown keys\n",
                       seen + 1, next - 1);
        seen = next;
    }
}

static void salvage_revisions(struct salvage *s)
{
    struct remaining_table *t = &s->remains->tables[TABLE_KEY];
    bool has_marks = !s->remains->tables[TABLE_META].damaged;
    int64_t last = get_number(s, META_REVISION, 1);
    for (size_t i = 0; i < t->n; i++) {
        struct remaining_row *row = &t->rows[i];
        /* Mark a deletion as damaged if its revision is too high or repeats the previous row's. The
         * checksum cannot always detect this: in an older format, a deletion's checksum does not
         * cover its revision. */
        if (row->key.n == REVISION_TOMBSTONE_LEN)
            row->damaged |= (has_marks && revision_of(row) > last) ||
                            (i > 0 && !row[-1].damaged && slice_has_prefix(row->key, row[-1].key));
        if (!row->damaged && revision_of(row) > last)
            last = revision_of(row);
    }
    int64_t compacted = get_number(s, META_COMPACTED, has_marks ? -1 : last);
    if (compacted != get_number(s, META_COMPACTED, -1))
        buf_printf(s->report,
                   "lost: the compaction revision; the history before revision %" PRId64
                   " is compacted now\n",
                   last);
    s->revision = last > compacted ? last : compacted;
    s->compacted = compacted;
    put_number(s, META_REVISION, s->revision);
    put_number(s, META_COMPACTED, compacted);
    put_number(s, META_SWEPT, -1);
    report_gaps(s, t, compacted, last);
    check_versions(s, t);
}

static void append_revision(struct salvage *s, struct slice key, struct slice encoded)
{
    uint8_t *stored = arena_alloc(&s->arena, encoded.n + STORED_CRC_LEN);
    memcpy(stored, encoded.p, encoded.n);
    store_u32(stored + encoded.n, crc32c(0, encoded));
    kv_flush_add(&s->batch,
                 (struct storage_op){TABLE_KEY, STORAGE_APPEND, arena_copy(&s->arena, key),
                                     slice_of(stored, encoded.n + STORED_CRC_LEN)});
}

/* Write the intact rows of the key table. Their checksums have the format that an import uses,
 * because that format allows gaps between revisions. The newest revision must have a row, so if its
 * row was lost, write the deletion of a dummy key in its place. */
static enum rc write_revisions(struct salvage *s, struct storage *to)
{
    const struct remaining_table *t = &s->remains->tables[TABLE_KEY];
    int64_t last = s->compacted > 1 ? s->compacted : 1;
    enum rc rc = RC_OK;
    for (size_t i = 0; i < t->n && rc == RC_OK; i++) {
        if (t->rows[i].damaged)
            continue;
        append_revision(s, t->rows[i].key, t->rows[i].value);
        last = revision_of(&t->rows[i]) > last ? revision_of(&t->rows[i]) : last;
        if (s->batch.n >= IMPORT_BATCH_OPS || s->arena.total >= IMPORT_BATCH_BYTES)
            rc = commit(s, to);
    }
    if (last < s->revision) {
        AUTO(buf_fini) struct buf filler = {0};
        uint8_t key[REVISION_TOMBSTONE_LEN];
        revision_key_store(key, (struct revision){s->revision, 0}, true);
        wire_encode(&wire_key_value, &(struct pb_key_value){.key = SLICE_LIT(REPLAY_FILLER_KEY)},
                    &filler);
        append_revision(s, slice_of(key, sizeof(key)), buf_slice(&filler));
    }
    return rc == RC_OK ? commit(s, to) : rc;
}

/* ---- The other tables ---- */

static void put_v2(void *arg, struct slice key, struct slice value)
{
    put(arg, TABLE_V2, key, value);
}

static void salvage_v2(struct salvage *s, const struct remaining_table *t)
{
    struct v2_loader loader = {.store = v2_store_new(s->rng)};
    for (size_t i = 0; i < t->n; i++)
        v2_salvage_row(&loader, t->rows[i].key, t->rows[i].value);
    v2_salvage_end(&loader);
    v2_save(loader.store, &(struct v2_sink){.arg = s, .put = put_v2});
    v2_store_free(loader.store);
}

static void salvage_table(struct salvage *s, enum table table)
{
    static const char *const effects[TABLE_COUNT] = {
        [TABLE_KEY] = "any key may be missing or outdated, and deleted keys may exist again",
        [TABLE_META] = "check the limits",
        [TABLE_LEASE] = "the keys of a lost lease no longer expire",
        [TABLE_AUTH_USER] = "users may be missing, or have old passwords and roles",
        [TABLE_AUTH_ROLE] = "roles may be missing, or have revoked permissions",
        [TABLE_ALARM] = "alarms may be missing",
        [TABLE_V2] = "v2 keys may be missing, and v2 authentication may be DISABLED",
    };
    const struct remaining_table *t = &s->remains->tables[table];
    s->losses.any |= t->damaged;
    if (t->damaged) {
        buf_printf(s->report, "doubtful: table %s, with %zu", t->name, t->n);
        if (t->expected > 0)
            buf_printf(s->report, " of %" PRIu64, t->expected);
        buf_printf(s->report, " rows found: %s\n", effects[table]);
    }
    if (table == TABLE_V2 && t->damaged && t->n > 0)
        salvage_v2(s, t);
    else if (table != TABLE_KEY)
        for (size_t i = 0; i < t->n; i++)
            put(s, table, t->rows[i].key, t->rows[i].value);
}

static bool has_root(struct salvage *s, const struct remaining_table *users)
{
    for (size_t i = 0; i < users->n; i++) {
        struct pb_user user;
        if (wire_decode(&wire_user, users->rows[i].value, &s->arena, &user) != RC_OK)
            continue;
        for (size_t k = 0; k < user.roles_n; k++)
            if (slice_is(user.roles[k], "root"))
                return true;
    }
    return false;
}

/* If it is uncertain whether authentication was enabled, enable it. If no user has the root role,
 * disable it, because nobody could then administer the server. */
static void salvage_auth(struct salvage *s)
{
    const struct remains *r = s->remains;
    const struct remaining_table *users = &r->tables[TABLE_AUTH_USER];
    bool was_enabled = get_number(s, META_AUTH_ENABLED, 0) == 1;
    if (!was_enabled && !r->tables[TABLE_META].damaged && !r->outdated)
        return;
    bool enabled = has_root(s, users);
    put_number(s, META_AUTH_ENABLED, enabled);
    if (enabled && !was_enabled)
        buf_append_str(s->report,
                       "doubtful: whether authentication was enabled; it is enabled now\n");
    if (!enabled && (was_enabled || users->damaged || r->outdated))
        buf_append_str(
            s->report,
            "WARNING: authentication is DISABLED, because no user with the role root was found. "
            "If you use authentication, add the user root and run `moat ctl auth enable` before "
            "clients can connect.\n");
}

static enum rc write_rows(struct salvage *s, struct storage *to)
{
    s->losses.any = s->remains->outdated;
    if (s->remains->outdated)
        buf_append_str(
            s->report,
            "doubtful: the latest writes may be missing, including deletions and revocations\n");
    for (enum table t = 0; t < TABLE_COUNT; t++)
        if (t != TABLE_MEMBER) /* skip the member list, because a restore creates a new cluster */
            salvage_table(s, t);
    put(s, TABLE_META, SLICE_LIT(META_CONF), (struct slice){0});
    salvage_revisions(s);
    salvage_auth(s);
    enum rc rc = commit(s, to);
    return rc == RC_OK ? write_revisions(s, to) : rc;
}

/* ---- The WAL ---- */

static struct position position_of(const struct salvage *s)
{
    const struct remains *r = s->remains;
    struct rd applied = {.in = get_meta(s, META_APPLIED)};
    struct position at = {.cluster_id = r->cluster_id,
                          .member_id = r->member_id,
                          .old_cluster_id = (uint64_t)get_number(s, META_RECOVERED, 0)};
    /* Trust the stored applied index only if the stored revision matches the salvaged rows. With a
     * mismatch, replaying the WAL from that index would write some rows twice. If no index is
     * stored, the position is known only for a database to which nothing was ever committed. */
    at.known = applied.in.n > 0 ? get_number(s, META_REVISION, 0) == s->revision
                                : !r->tables[TABLE_META].damaged && s->revision == 1;
    at.index = rd_u64(&applied);
    at.term = rd_u64(&applied);
    return at;
}

/* Return the WAL directory: DIR/moat/wal for DIR/moat/db, and DIR/member/wal for
 * DIR/member/snap/db. */
static char *find_wal_dir(const struct salvage_source *from)
{
    if (from->wal_dir)
        return mem_strdup(from->wal_dir);
    AUTO(mem_free_at) char *real = realpath(from->path, NULL);
    char *slash = real ? strrchr(real, '/') : NULL;
    if (!slash)
        return mem_strdup("wal");
    *slash = 0;
    slash = strrchr(real, '/');
    if (slash && strcmp(slash, "/snap") == 0)
        *slash = 0;
    return mem_printf("%s/wal", real);
}

/* Return the reason why the WAL cannot be replayed on top of the database, or NULL if it can. */
static const char *find_mismatch(const struct wal_remains *wal, const struct position *at)
{
    if (!wal->exists)
        return "is missing";
    if (wal->member_id == 0)
        return "is unreadable";
    if (at->member_id != 0 &&
        (wal->member_id != at->member_id ||
         (wal->cluster_id != at->cluster_id && wal->cluster_id != at->old_cluster_id)))
        return "belongs to another member";
    if (wal->term != 0 && wal->term != at->term)
        return "does not continue the database's log";
    return NULL;
}

/* Read the WAL entries that can be replayed, and report those that are lost. */
static enum rc read_wal(const struct salvage_source *from, const struct position *at,
                        struct wal_remains *wal, struct err *err)
{
    AUTO(mem_free_at) char *dir = find_wal_dir(from);
    if (!at->known) {
        buf_append_str(from->report,
                       "lost: all writes that are only in the write-ahead log (WAL), because the "
                       "database's position in the WAL is damaged\n");
        return RC_OK;
    }
    wal_remains_read(from->env, dir, at->index, wal);
    const char *mismatch = find_mismatch(wal, at);
    if (mismatch && from->wal_dir)
        return err_set(err, RC_INVALID,
                       "the write-ahead log (WAL) in %s %s: set --from-wal-dir to the directory "
                       "that the server used with %s, or omit the flag",
                       dir, mismatch, from->path);
    if (mismatch) {
        buf_printf(
            from->report,
            "warning: any writes that were only in the write-ahead log (WAL) are lost, because "
            "the WAL in %s %s. If the server used --wal-dir, restore again with `moat etcdutl "
            "snapshot restore --from-wal-dir DIR`\n",
            dir, mismatch);
        wal->n = 0;
        return RC_OK;
    }
    if (!wal->reaches_back) {
        buf_printf(from->report,
                   "lost: all writes after entry %" PRIu64 ", because the write-ahead log (WAL) "
                   "in %s lacks the entries that follow the database\n",
                   at->index, dir);
        replay_report_lost(wal, from->report);
        wal->n = 0;
    }
    if (wal->n > 0 && wal->maybe_replaced > 0)
        buf_printf(from->report,
                   "doubtful: the WAL entries up to %" PRIu64 " were replayed, but in a cluster, a "
                   "new leader may have replaced the last of them in the damaged part that "
                   "follows. If another member has data, restore from that member\n",
                   wal->maybe_replaced);
    if (wal->damaged_end)
        buf_printf(from->report,
                   "doubtful: the end of the write-ahead log (WAL) in %s is unreadable; unless a "
                   "crash has interrupted that write, the latest writes are lost\n",
                   dir);
    return RC_OK;
}

enum rc salvage_open(const struct salvage_source *from, struct storage **out, struct err *err)
{
    AUTO(mem_free_at) char *lock = mem_printf("%s-lock", from->scratch);
    AUTO(wal_remains_fini) struct wal_remains wal = {0};
    struct remains remains = {0};
    struct salvage s = {.remains = &remains, .rng = from->env->rng, .report = from->report};
    struct storage *to = NULL;
    unlink(from->scratch);
    enum rc rc = remains_read(from->path, from->scratch, &remains, err);
    if (rc == RC_OK)
        rc =
            store_open(&(struct store_options){.path = from->scratch, .bulk_load = true}, &to, err);
    unlink(from->scratch);
    unlink(lock);
    if (rc == RC_OK && (rc = write_rows(&s, to)) != RC_OK)
        err_set(err, rc, "cannot write %s: %s", from->scratch, rc_text(rc));
    const struct position at = position_of(&s);
    remains_fini(&remains);
    if (rc == RC_OK)
        rc = read_wal(from, &at, &wal, err);
    if (rc == RC_OK && wal.n > 0)
        rc = replay_entries(from->env, to, &wal, &s.losses, from->report, err);
    kv_flush_fini(&s.batch);
    arena_fini(&s.arena);
    range_set_fini(&s.losses.keys);
    if (rc == RC_OK)
        *out = to;
    else
        storage_close(to);
    return rc;
}

enum rc salvage_check_wal(const struct salvage_source *from, struct storage *storage, bool *ahead,
                          struct err *err)
{
    AUTO(wal_remains_fini) struct wal_remains wal = {0};
    struct position at = {.known = true};
    struct meta meta;
    struct rd old = {0};
    size_t reported = from->report->n;
    enum rc rc = meta_load(storage, &meta, err);
    if (rc != RC_OK)
        return rc;
    at.index = meta.applied_index;
    at.term = meta.applied_term;
    store_owner(storage, &at.cluster_id, &at.member_id);
    if (storage_get(storage, TABLE_META, SLICE_LIT(META_RECOVERED), &old.in) == RC_OK)
        at.old_cluster_id = rd_u64(&old);
    rc = read_wal(from, &at, &wal, err);
    *ahead = wal.n > 0;
    if (*ahead)
        /* Remove the lines that read_wal has added, because salvage_open will report them again. */
        from->report->n = reported;
    return rc;
}
