/* cluster_damage - damages the disks of leaders and followers, and asks peers for a database as
 * server/run/repair.c does. All other faults continue meanwhile.
 *
 * Only a minority is damaged at a time, and no member is removed meanwhile, so that an intact copy
 * always remains. These choices use a separate random generator. */
#include "core/base/must.h"
#include "db/member/conflict.h"
#include "db/member/repair.h"
#include "db/mvcc/map_storage.h"
#include "sim/lib/cluster_inner.h"

#include <stdio.h>

#define WAL_DAMAGE_NS  (4 * (uint64_t)NS_PER_S)
#define WAL_USED_BYTES 16384u

/* ---- A flipped bit in a row ---- */

struct choice {
    struct rng *rng;
    uint64_t seen;
    struct slice key;
    struct slice value;
};

static bool consider_row(void *arg, struct slice key, struct slice value)
{
    struct choice *c = arg;
    if (rng_below(c->rng, ++c->seen) == 0) {
        c->key = key;
        c->value = value;
    }
    return true;
}

static void toggle_bit(struct site *s)
{
    if (s->damage.view)
        *s->damage.byte ^= s->damage.bit;
}

/* Copies of a storage share their rows, so the row is first replaced with a private one. */
static bool flip_row(struct site *s)
{
    const struct storage_ops *ops = s->storage->ops;
    struct choice c = {.rng = &s->c->damage_rng};
    struct storage_view *before = ops->view_open(s->storage);
    enum rc rc = ops->view_scan(before, TABLE_KEY, (struct slice){0}, consider_row, &c);
    const struct storage_op put = {TABLE_KEY, STORAGE_PUT, c.key, c.value};
    if (rc == RC_OK && c.seen > 0 && storage_commit(s->storage, &put, 1) == RC_OK) {
        s->damage.view = ops->view_open(s->storage);
        rc = ops->view_get(s->damage.view, TABLE_KEY, c.key, &c.value);
        must(rc == RC_OK);
        const uint8_t *byte = c.value.p + rng_below(c.rng, c.value.n);
        memcpy(&s->damage.byte, &byte, sizeof(byte)); /* drops const */
        s->damage.bit = (uint8_t)(1u << rng_below(c.rng, 8));
        toggle_bit(s);
        cluster_say(s->c, "a bit flips in the database of member %zu", s->at);
    }
    ops->view_close(before);
    return s->damage.view;
}

void damage_forget_row(struct site *s)
{
    toggle_bit(s);
    if (s->damage.view)
        s->storage->ops->view_close(s->damage.view);
    s->damage.view = NULL;
}

uint64_t damage_intact_hash(struct site *s, struct state *state)
{
    toggle_bit(s);
    uint64_t hash = state_hash(state);
    toggle_bit(s);
    return hash;
}

bool damage_verify(struct storage *storage)
{
    struct storage_check *check;
    enum rc rc = storage->ops->check_open(storage, &check);
    must(rc == RC_OK);
    do
        rc = storage->ops->check_step(check, 1u << 20);
    while (rc == RC_AGAIN);
    storage->ops->check_close(check);
    return rc == RC_OK;
}

/* A compaction or a power loss may remove the row before anything has read it. */
static void forget_row_if_gone(struct site *s)
{
    if (!s->damage.view || storage_damage(s->storage))
        return;
    struct storage *copy = map_storage_copy(s->storage);
    if (damage_verify(copy))
        damage_forget_row(s);
    storage_close(copy);
}

/* ---- A flipped bit in the WAL ---- */

struct segments {
    size_t n;
    char oldest[32];
};

static void note_segment(void *arg, const char *name)
{
    struct segments *s = arg;
    if (strstr(name, ".seg") && (s->n++ == 0 || strcmp(name, s->oldest) < 0))
        snprintf(s->oldest, sizeof(s->oldest), "%.31s", name);
}

/* The newest segment is left alone, because damage at its end cannot be told from a torn write. */
static bool flip_wal(struct site *s)
{
    struct site_damage *d = &s->damage;
    struct segments found = {0};
    if (disk_list(sim_disk_env(s->disk), "/wal", note_segment, &found, NULL) != RC_OK ||
        found.n < 2)
        return false;
    snprintf(d->segment, sizeof(d->segment), "/wal/%s", found.oldest);
    d->offset = rng_below(&s->c->damage_rng, WAL_USED_BYTES);
    d->original = sim_disk_peek(s->disk, d->segment).p[d->offset];
    d->until_ns = s->c->now_ns + WAL_DAMAGE_NS;
    cluster_say(s->c, "a bit flips in %s of member %zu", d->segment, s->at);
    return sim_disk_poke(s->disk, d->segment, d->offset, slice_of(&(uint8_t){d->original ^ 4}, 1));
}

/* The operator puts an intact copy of the segment back, unless the member has removed it. */
static void restore_wal(struct site *s)
{
    struct site_damage *d = &s->damage;
    if (d->segment[0] && sim_disk_peek(s->disk, d->segment).p)
        (void)sim_disk_poke(s->disk, d->segment, d->offset, slice_of(&d->original, 1));
    d->until_ns = 0;
}

/* ---- The repair ---- */

void damage_set_aside(struct site *s)
{
    damage_forget_row(s);
    storage_close(s->storage);
    s->storage = map_storage_new();
    s->damage.missing = true;
}

static void note_found(struct site *s)
{
    cluster_say(s->c, "member %zu finds damage: %s", s->at, s->node.why);
    if (!s->damage.view && !s->c->losses.unjudged)
        cluster_fail(s->c, "member %zu reports damage that is not there: %s", s->at, s->node.why);
}

bool damage_excuse(struct site *s, enum rc rc)
{
    if (rc != RC_CORRUPT || !(s->node.damaged || s->damage.segment[0]))
        return false;
    if (s->node.damaged) {
        note_found(s);
    } else {
        restore_wal(s);
        s->damage.segment[0] = '\0';
    }
    return true;
}

void damage_installed(struct site *s)
{
    struct cluster *c = s->c;
    if (!s->damage.missing)
        return;
    s->damage.missing = false;
    c->out->repairs++;
    if ((c->opt.damage >> DAMAGE_REPAIR & 1) && !c->healing &&
        rng_chance(&c->damage_rng, c->odds.damaged_repair_ppm))
        c->out->damages[DAMAGE_REPAIR] += flip_row(s);
}

void damage_rebuilt(struct site *s)
{
    s->damage.missing = false;
    s->c->out->rebuilds++;
}

void damage_found(struct site *s)
{
    if (!(s->process->events & LIFE_DAMAGED))
        note_found(s);
    site_notify(s, LIFE_DAMAGED);
}

void damage_continue_repair(struct site *s)
{
    struct member *m = s->node.member;
    enum repair_source source = member_repair_source(m);
    if (source == REPAIR_IMPOSSIBLE)
        cluster_fail(s->c, "member %zu has forgotten that it has peers", s->at);
    bool gives_up = s->fetch_ns == 0 && member_can_rebuild(m) &&
                    rng_chance(&s->c->damage_rng, s->c->odds.rebuild_ppm);
    if (source == REPAIR_FROM_WAL || gives_up) {
        site_notify(s, LIFE_REBUILD);
        return;
    }
    uint64_t peer = s->fetch_ns == 0 ? member_repair_next_peer(m) : 0;
    if (peer != 0)
        s->links.on_snapshot(s, peer, member_repair_index(m));
}

/* ---- Injecting damage ---- */

bool site_is_damaged(const struct site *s)
{
    return s->damage.view || s->damage.missing || s->damage.until_ns != 0;
}

size_t damage_count(struct cluster *c)
{
    size_t n = 0;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        forget_row_if_gone(s);
        if (s->damage.until_ns != 0 && s->damage.until_ns <= c->now_ns)
            restore_wal(s);
        n += site_is_damaged(s);
    }
    return n;
}

static bool may_damage(struct site *s)
{
    struct cluster *c = s->c;
    if (!s->up || s->node.stopped || site_is_damaged(s) || c->levels.mixed || !admin_is_done(c) ||
        2 * (damage_count(c) + 1) >= c->voter_n)
        return false;
    for (struct site *o = site_after(c, NULL); o; o = site_after(c, o)) {
        bool known = o == s || (o->up && member_has_seen(s->node.member, o->node.member));
        if (o->lost || !(known || site_is_damaged(o)) ||
            !roster_has(&c->checker.roster, o->links.id))
            return false;
    }
    return true;
}

bool damage_inject(struct site *s)
{
    struct cluster *c = s->c;
    enum damage_kind kind = (enum damage_kind)rng_below(&c->damage_rng, DAMAGE_REPAIR + 1);
    kind = kind == DAMAGE_REPAIR ? DAMAGE_ROW : kind; /* damage_installed injects that kind */
    if (!(c->opt.damage >> kind & 1) || !rng_chance(&c->damage_rng, c->odds.damage_ppm) ||
        !may_damage(s))
        return false;
    if (kind == DAMAGE_MISSING) {
        cluster_say(c, "member %zu loses its database", s->at);
        site_stop(s, true);
        damage_set_aside(s);
    } else if (!(kind == DAMAGE_ROW ? flip_row(s) : flip_wal(s))) {
        return false;
    }
    c->out->damages[kind]++;
    return true;
}
