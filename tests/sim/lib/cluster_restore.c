/* cluster_restore - starts a new cluster from a backup of the old one. The data is what `snapshot
 * restore` produces: the same keys and leases, new members, and no log position. The snapshot file
 * itself is not simulated. */
#include "core/base/must.h"
#include "core/base/wr.h"
#include "db/mvcc/map_storage.h"
#include "db/state/level.h"
#include "db/state/meta.h"
#include "sim/lib/cluster_inner.h"

static void put(struct storage *to, enum table table, struct slice key, struct slice value)
{
    enum rc rc = storage_commit(to, &(struct storage_op){table, STORAGE_PUT, key, value}, 1);
    must(rc == RC_OK);
}

static bool drop_member(void *to, struct slice key, struct slice value)
{
    enum rc rc =
        storage_commit(to, &(struct storage_op){TABLE_MEMBER, STORAGE_DELETE, key, value}, 1);
    must(rc == RC_OK);
    return true;
}

/* No entry of the new log has granted it. */
static bool copy_lease(void *to, struct slice key, struct slice value)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf row = {0};
    struct pb_lease lease;
    enum rc rc = wire_decode(&wire_lease, value, &arena, &lease);
    must(rc == RC_OK);
    lease.granted = 0;
    wire_encode(&wire_lease, &lease, &row);
    put(to, TABLE_LEASE, key, buf_slice(&row));
    return true;
}

/* The feature level is restored only with limits, and then without its mark. */
static enum rc restore_level(struct storage *from, struct storage *to)
{
    AUTO(buf_fini) struct buf row = {0};
    struct slice limits;
    bool kept = storage_get(from, TABLE_META, SLICE_LIT(META_LIMITS), &limits) == RC_OK;
    level_row_encode(LEVEL_4, (struct level_mark){0}, &row);
    const struct storage_op op = {TABLE_META, kept ? STORAGE_PUT : STORAGE_DELETE,
                                  SLICE_LIT(META_LEVEL), buf_slice(&row)};
    return storage_commit(to, &op, 1);
}

struct storage *restore_back_up(struct storage *from)
{
    static const uint8_t nowhere[24];
    const struct storage_op unmark[] = {
        {TABLE_META, STORAGE_DELETE, SLICE_LIT(META_INSTALLED)},
        {TABLE_META, STORAGE_DELETE, SLICE_LIT(META_FOUNDING_LEVEL)}};
    struct storage *to = map_storage_copy(from);
    enum rc rc = storage_scan(from, TABLE_MEMBER, (struct slice){0}, drop_member, to);
    if (rc == RC_OK)
        rc = storage_scan(from, TABLE_LEASE, (struct slice){0}, copy_lease, to);
    if (rc == RC_OK)
        rc = storage_commit(to, unmark, ARRAY_LEN(unmark));
    if (rc == RC_OK)
        rc = restore_level(from, to);
    must(rc == RC_OK);
    put(to, TABLE_META, SLICE_LIT(META_APPLIED), slice_of(nowhere, sizeof(nowhere)));
    put(to, TABLE_META, SLICE_LIT(META_CONF), SLICE_LIT(""));
    return to;
}

/* Entries and terms are counted anew. What clients were told, and promised, still holds. */
static void forget_log(struct cluster *c)
{
    c->checker.applied = c->checker.acknowledged = c->checker.v2_entry = 0;
    c->checker.roster.n = c->voter_n = 0;
    for (size_t i = 0; i < MODEL_LEASES_MAX; i++)
        c->checker.model.leases[i].granted = 0;
    for (size_t i = 0; i < CLIENT_LEASES; i++)
        c->promises.v[i].granted = 0;
    c->configured = 0;
    c->errand.field = 0;
    c->levels.raised = c->checker.limits.version != 0;
    memset(c->led, 0, sizeof(c->led));
    c->deadlines = (struct deadlines){0};
}

void restore_note_member(struct storage *backup, const struct site *s)
{
    AUTO(buf_fini) struct buf row = {0};
    uint8_t key[8];
    struct slice url = slice_str(s->address);
    const struct pb_member member = {.id = s->links.id, .peer_urls = &url, .peer_urls_n = 1};
    wire_encode(&wire_member, &member, &row);
    store_u64_big(key, member.id);
    put(backup, TABLE_MEMBER, slice_of(key, sizeof(key)), buf_slice(&row));
}

static void add_member(struct site *s, struct storage *backup)
{
    struct roster *roster = &s->c->checker.roster;
    site_make(s, s->c->next_member++, NULL, false);
    restore_note_member(backup, s);
    roster->v[roster->n++] = (struct roster_row){s->links.id, ROSTER_VOTER};
}

/* The model cannot go back, so the backup must have all that was applied anywhere. */
static bool is_current(const struct site *s)
{
    return s->up && !s->lost && !s->node.stopped && !consensus_is_applying(s->node.consensus) &&
           s->c->checker.applied > 0 && state_applied(s->node.state) == s->c->checker.applied;
}

void cluster_restore(struct site *from)
{
    struct cluster *c = from->c;
    if (!is_current(from) || state_sync(from->node.state) != RC_OK)
        return;
    size_t n = 1 + 2 * (size_t)rng_below(&c->rng, 3);
    cluster_say(c, "all are gone, and %zu are restored from the data of member %zu", n, from->at);
    struct storage *backup = restore_back_up(from->storage);
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        site_free(s);
    forget_log(c);
    for (size_t i = 0; i < n; i++)
        add_member(&c->sites[i], backup);
    layout_found(c);
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        storage_close(s->storage);
        s->storage = map_storage_copy(backup);
        site_endanger_start(s);
    }
    storage_close(backup);
    c->changes = c->changes || n == 1; /* it grows */
    c->out->restores++;
}
