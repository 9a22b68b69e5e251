/* Damages the databases of swapped members, and asks peers for a new one as server/run/repair.c
 * does. Only one database is damaged at a time, so that an intact copy remains. */
#include "db/member/repair.h"
#include "sim/switch/sim.h"

#define POLL_NS (20 * MS)

static bool may_damage(struct host *h)
{
    struct sim *s = h->sim;
    size_t voters = roster_count(&s->checker.roster, ROSTER_VOTER);
    if (s->calm || s->to_remove || voters < 3 || h->program == RUNS_ETCD || !host_wake_serving(h))
        return false;
    EACH_HOST (o, s) {
        bit_flip_undo_if_gone(&o->flip, o->storage);
        if (!o->gone && (o->flip.view || o->missing))
            return false;
    }
    return true;
}

/* A missing cache is no damage, because each start builds the cache unless it is current. */
void damage_inject(struct host *h)
{
    if (!may_damage(h))
        return;
    if (host_has_wal(h) && sim_chance(h->sim, 50)) {
        host_say(h, "loses its database");
        host_stop(h, true);
        h->missing = true;
    } else if (bit_flip_inject(&h->flip, h->storage, &h->sim->rng)) {
        host_say(h, "has a flipped bit in its database");
    }
}

void damage_undo(struct host *h)
{
    host_say(h, "gets an intact copy of its database");
    host_replace_database(h, h->storage, NULL);
}

unsigned damage_continue_repair(struct host *h)
{
    struct member *m = h->node.member;
    if (member_repair_source(m) == REPAIR_IMPOSSIBLE) {
        host_say(h, "exits, because no peer is known that could repair it");
        host_stop(h, false);
        damage_undo(h);
        return 0;
    }
    h->missing = true;
    bit_flip_undo(&h->flip, h->storage);
    if (member_repair_source(m) == REPAIR_FROM_WAL)
        return LIFE_REBUILD;
    uint64_t peer = member_repair_next_peer(m);
    h->snapshot_source = peer != 0 ? &h->sim->hosts[peer - 1] : NULL;
    h->due_ns = min_u64(h->due_ns, h->sim->now_ns + POLL_NS);
    return 0;
}
