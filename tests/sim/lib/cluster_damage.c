/* cluster_damage - damages the disks of leaders and followers, and asks peers for a database as
 * server/run/repair.c does. All other faults continue meanwhile.
 *
 * Only a minority is damaged at a time, and no member is removed meanwhile, so that an intact copy
 * always remains. These choices use a separate random generator. */
#include "db/member/conflict.h"
#include "db/member/repair.h"
#include "db/mvcc/map_storage.h"
#include "sim/lib/cluster_inner.h"

#include <stdio.h>

#define WAL_DAMAGE_NS  (4 * (uint64_t)NS_PER_S)
#define WAL_USED_BYTES 16384u

/* ---- A flipped bit in a row ---- */

bool damage_flip_row(struct site *s)
{
    bool flipped = bit_flip_inject(&s->damage.row, s->storage, &s->c->damage_rng);
    if (flipped)
        cluster_say(s->c, "a bit flips in the database of member %zu", s->at);
    return flipped;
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
    bit_flip_undo(&s->damage.row, s->storage);
    storage_close(s->storage);
    s->storage = map_storage_new();
    s->damage.missing = true;
}

static void note_found(struct site *s)
{
    cluster_say(s->c, "member %zu finds damage: %s", s->at, s->node.why);
    if (!s->damage.row.view && !s->c->losses.unjudged)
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
        c->out->damages[DAMAGE_REPAIR] += damage_flip_row(s);
}

void damage_rebuilt(struct site *s)
{
    s->damage.missing = false;
    s->c->out->rebuilds++;
}

void damage_found(struct site *s)
{
    struct cluster *c = s->c;
    bool is_new = !(s->process->events & LIFE_DAMAGED);
    if (is_new)
        note_found(s);
    bool stops = is_new && !c->healing && rng_chance(&c->damage_rng, c->odds.damage_stop_ppm);
    site_notify(s, LIFE_DAMAGED | (stops ? LIFE_STOP : 0));
}

void damage_continue_repair(struct site *s)
{
    struct member *m = s->node.member;
    enum repair_source source = member_repair_source(m);
    if (source == REPAIR_IMPOSSIBLE && s->c->manager) {
        s->c->manager->unrepairable(s);
        return;
    }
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
    return s->damage.row.view || s->damage.missing || s->damage.until_ns != 0;
}

size_t damage_count(struct cluster *c)
{
    size_t n = 0;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        bit_flip_undo_if_gone(&s->damage.row, s->storage);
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

void damage_lose_database(struct site *s)
{
    cluster_say(s->c, "member %zu loses its database", s->at);
    site_stop(s, true);
    damage_set_aside(s);
}

bool damage_inject(struct site *s)
{
    struct cluster *c = s->c;
    enum damage_kind kind = (enum damage_kind)rng_below(&c->damage_rng, DAMAGE_REPAIR + 1);
    kind = kind == DAMAGE_REPAIR ? DAMAGE_ROW : kind; /* damage_installed injects that kind */
    if (!(c->opt.damage >> kind & 1) || !rng_chance(&c->damage_rng, c->odds.damage_ppm) ||
        !may_damage(s))
        return false;
    if (kind == DAMAGE_MISSING)
        damage_lose_database(s);
    else if (!(kind == DAMAGE_ROW ? damage_flip_row(s) : flip_wal(s)))
        return false;
    c->out->damages[kind]++;
    return true;
}
