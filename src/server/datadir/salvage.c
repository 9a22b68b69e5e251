#include "server/datadir/salvage.h"

#include "core/base/rd.h"
#include "core/base/wr.h"
#include "core/text/gotext.h"
#include "db/snapshot/live_rows.h"
#include "db/state/meta.h"
#include "db/v2store/rows.h"
#include "wire/kv_codec.h"

#include <inttypes.h>

struct salvage {
    struct remains *remains;
    struct rng *rng;
    struct buf *report;
    struct arena arena;
    struct kv_flush batch;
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

static int64_t get_number(const struct salvage *s, const char *key, int64_t absent)
{
    const struct remaining_table *t = &s->remains->tables[TABLE_META];
    for (size_t i = 0; i < t->n; i++)
        if (slice_is(t->rows[i].key, key) && t->rows[i].value.n == sizeof(int64_t))
            return (int64_t)load_u64(t->rows[i].value.p);
    return absent;
}

/* ---- Revisions ---- */

static int64_t revision_of(const struct remaining_row *row)
{
    return row->key.n >= sizeof(int64_t) ? (int64_t)(load_u64_big(row->key.p) & INT64_MAX) : 0;
}

/* A KeyValue begins with its key, which is often readable in a damaged row. */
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

/* A server needs consecutive versions of each key, so the versions before a lost one are omitted.
 */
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
        } else if (next && !can_precede(row, next->value)) {
            report_row(s, row, "it precedes a lost revision; the key has a later value");
            row->damaged = true;
        } else {
            (void)live_rows_add(&newer, row->key, row->value);
        }
    }
    live_rows_fini(&newer);
}

/* Above the compaction, every revision has a row. */
static void report_gaps(struct salvage *s, const struct remaining_table *t, int64_t compacted,
                        int64_t last)
{
    int64_t seen = compacted > 1 ? compacted : 1;
    for (size_t i = 0; i <= t->n; i++) {
        int64_t next = i < t->n ? revision_of(&t->rows[i]) : last + 1;
        if (next <= seen || next > last + 1)
            continue;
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
        /* The checksum of an old tombstone does not cover its revision. */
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
    put_number(s, META_COMPACTED, compacted);
    put_number(s, META_SWEPT, -1);
    report_gaps(s, t, compacted, last);
    check_versions(s, t);
}

static void each_revision(const void *source,
                          bool (*fn)(void *arg, struct slice key, struct slice value), void *arg)
{
    const struct remaining_table *t = source;
    for (size_t i = 0; i < t->n; i++)
        if (!t->rows[i].damaged && !fn(arg, t->rows[i].key, t->rows[i].value))
            return;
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

/* In doubt, authentication is enabled, unless nobody could then manage the server. */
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

enum rc salvage_rows(struct remains *r, struct rng *rng, struct storage *to,
                     struct import_keys *keys, struct buf *report)
{
    struct salvage s = {.remains = r, .rng = rng, .report = report};
    if (r->outdated)
        buf_append_str(
            report,
            "doubtful: the latest writes may be missing, including deletions and revocations\n");
    for (enum table t = 0; t < TABLE_COUNT; t++)
        if (t != TABLE_MEMBER) /* a restore begins a new cluster */
            salvage_table(&s, t);
    salvage_revisions(&s);
    buf_append_str(report, "Writes that are only in the write-ahead log (WAL) are not included.\n");
    salvage_auth(&s);
    *keys = (struct import_keys){each_revision, &r->tables[TABLE_KEY], r->copy_bytes};
    enum rc rc = storage_commit(to, s.batch.ops, s.batch.n);
    storage_refresh(to);
    kv_flush_fini(&s.batch);
    arena_fini(&s.arena);
    return rc;
}
