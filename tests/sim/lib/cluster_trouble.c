#include "db/mvcc/map_storage.h"
#include "sim/lib/cluster_inner.h"

static uint64_t some_ms(struct cluster *c, uint64_t most)
{
    return rng_below(&c->rng, most) * NS_PER_MS;
}

/* ---- The network ---- */

static void cut(struct cluster *c, size_t from, size_t to, bool cut)
{
    struct pipe *p = &c->pipes[from][to];
    if (p->cut == cut)
        return;
    p->cut = cut;
    if (p->up && cut)
        p->due_ns = c->now_ns + 500 * (uint64_t)NS_PER_MS + some_ms(c, 1500);
}

/* Members on two sides of a cut, or one direction alone. */
static void cut_some(struct cluster *c)
{
    bool one_way = rng_chance(&c->rng, 300000);
    uint64_t side = rng_u64(&c->rng);
    c->out->cuts++;
    cluster_say(c, "a cut%s: %llx", one_way ? " in one direction" : "",
                (unsigned long long)(side & 0x7f));
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++)
        for (size_t k = 0; k < CLUSTER_MEMBERS_MAX; k++)
            if ((side >> i & 1) != (side >> k & 1) && (!one_way || (side >> i & 1)))
                cut(c, i, k, true);
}

static void heal(struct cluster *c)
{
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++)
        for (size_t k = 0; k < CLUSTER_MEMBERS_MAX; k++)
            cut(c, i, k, false);
}

/* One loses sight of all others, which see each other. */
static void cut_off(struct cluster *c, const struct site *s)
{
    bool hears = rng_chance(&c->rng, 300000);
    cluster_say(c, "member %zu is cut off%s", s->at, hears ? ", and hears the others" : "");
    c->out->cuts++;
    heal(c);
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        cut(c, s->at, i, i != s->at);
        cut(c, i, s->at, i != s->at && !hears);
    }
}

/* A firewall resets a running member's connections, so that others may take the member for dead. */
static void reset_connections(struct cluster *c, struct site *s)
{
    cluster_say(c, "connections of member %zu are reset and refused", s->at);
    for (struct site *o = site_after(c, NULL); o; o = site_after(c, o))
        if (o != s && o->up && rng_chance(&c->rng, 700000))
            net_refuse(o, s);
}

/* ---- Disks ---- */

static void give_room(struct site *s)
{
    sim_disk_set_capacity(s->disk, UINT64_MAX);
    map_storage_set_capacity(s->storage, UINT64_MAX);
    s->full_until_ns = 0;
}

void trouble_pass(struct site *s)
{
    if (s->full_until_ns != 0 && s->full_until_ns <= s->c->now_ns)
        give_room(s);
}

static void hang(struct site *s, uint64_t ns)
{
    s->hung_until_ns = s->c->now_ns + ns;
    cluster_say(s->c, "the disk of member %zu hangs", s->at);
}

static void fill(struct site *s)
{
    struct cluster *c = s->c;
    sim_disk_set_capacity(s->disk, sim_disk_used(s->disk) + rng_below(&c->rng, 40000));
    if (rng_chance(&c->rng, 500000))
        map_storage_set_capacity(s->storage, 1);
    s->full_until_ns = c->now_ns + 1 + some_ms(c, 3000);
    c->out->full_disks++;
    cluster_say(c, "the disk of member %zu is full for a while", s->at);
}

/* ---- The majority ---- */

/* All members but one are gone for good. That one has everything that was applied, and goes on
 * alone. */
static void lose_majority(struct cluster *c, struct site *s)
{
    const struct roster_row *row = roster_lookup(&c->checker.roster, s->links.id);
    if (!s->up || s->node.stopped || !row || row->role != ROSTER_VOTER ||
        state_applied(s->node.state) != c->checker.applied)
        return;
    cluster_say(c, "all are gone but member %zu, which is forced to go on", s->at);
    for (struct site *o = site_after(c, NULL); o; o = site_after(c, o))
        if (o != s)
            site_free(o);
    memset(c->led, 0, sizeof(c->led)); /* it may not have heard of their last terms */
    site_stop(s, false);
    s->alone = true;
    c->out->forced++;
}

/* Trouble is worst for whoever leads. */
static struct site *pick(struct cluster *c)
{
    struct site *any = cluster_pick(c, false);
    if (rng_chance(&c->rng, 600000))
        return any;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if (s->up && consensus_is_leader(s->node.consensus))
            return s;
    return any;
}

/* A leader that nobody hears has its entries replaced while it still writes them (R2). A follower
 * hears its leader too late. */
static void estrange(struct cluster *c, struct site *s)
{
    if (!s->up || !consensus_is_leader(s->node.consensus)) {
        cluster_say(c, "member %zu hears its leader late", s->at);
        s->stalls = 6;
        return;
    }
    cluster_say(c, "nobody hears member %zu", s->at);
    heal(c);
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++)
        cut(c, s->at, i, i != s->at);
    hang(s, 2500 * (uint64_t)NS_PER_MS);
    c->trouble_ns += NS_PER_S;
}

static void disaster(struct cluster *c, struct site *s)
{
    if (c->manager || damage_count(c) > 0)
        return;
    if (c->changes && rng_chance(&c->rng, 400000))
        lose_majority(c, s);
    else if (rng_chance(&c->rng, 400000))
        cluster_restore(s);
}

static void pause_member(struct cluster *c, struct site *s)
{
    s->still_until_ns = c->now_ns + some_ms(c, 4000);
    c->out->pauses++;
    cluster_say(c, "member %zu stands still", s->at);
}

static void fail_disk_soon(struct cluster *c, struct site *s)
{
    sim_disk_fail_at(s->disk, sim_disk_effects(s->disk) + rng_between(&c->rng, 1, 40), RC_IO);
    s->fails = true;
    c->out->disk_errors++;
}

void trouble_step(struct cluster *c)
{
    struct site *s = pick(c);
    c->trouble_ns = c->now_ns + some_ms(c, 1500);
    if (!s || s->lost || damage_inject(s))
        return;
    s->busy = true;
    uint64_t effects = sim_disk_effects(s->disk);
    switch (rng_below(&c->rng, 25)) {
    case 0:
    case 1:
        cut_some(c);
        return;
    case 2:
    case 3:
    case 4:
        heal(c);
        return;
    case 5:
    case 6:
        if (s->up)
            site_stop(s, false);
        return;
    case 7:
    case 8:
        sim_disk_die_at(s->disk, effects + rng_between(&c->rng, 1, 60));
        return;
    case 9:
        pause_member(c, s);
        return;
    case 10:
        hang(s, some_ms(c, 4000));
        return;
    case 11:
        s->node.wall_ns = rng_u64(&c->rng);
        return;
    case 12:
        fail_disk_soon(c, s);
        return;
    case 13:
        fill(s);
        return;
    case 14:
        cluster_say(c, "a storm on the network");
        net_storm(c);
        return;
    case 15:
        disaster(c, s);
        return;
    case 16:
    case 17:
        cut_off(c, s);
        return;
    case 18:
    case 19:
        estrange(c, s);
        return;
    case 20:
    case 21:
        operator_err(s);
        return;
    case 22:
    case 23:
        reset_connections(c, s);
        return;
    default:
        if (s->up && member_transfer(s->node.member, 0) == RC_OK)
            cluster_say(c, "member %zu gives the lead away", s->at);
        return;
    }
}

/* The leader loses power, and only the witness has heard its last words. */
static void die_before_witness(struct site *leader, const struct site *witness)
{
    struct cluster *c = leader->c;
    cluster_say(c, "only member %zu hears of the change", witness->at);
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if (s != witness)
            net_lose(leader, s);
    leader->still_until_ns = c->now_ns + 5 * (uint64_t)NS_PER_MS;
    sim_disk_die_at(leader->disk, 0);
}

/* Chance alone hardly ever has a change given up at a member that has not applied the one before it
 * (R14). So a disk hangs at one change, and the leader dies at the next. */
void trouble_change(struct site *leader)
{
    struct cluster *c = leader->c;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if (s != leader && s->up && s->hung_until_ns > c->now_ns &&
            s->configured > consensus_applied(s->node.consensus)) {
            die_before_witness(leader, s);
            return;
        }
    struct site *slow = cluster_pick(c, true);
    if (slow == leader || !rng_chance(&c->rng, 200000))
        return;
    hang(slow, 4 * (uint64_t)NS_PER_S);
    c->admin_ns = c->now_ns + some_ms(c, 50);
}

void trouble_end(struct cluster *c)
{
    heal(c);
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        s->still_until_ns = s->hung_until_ns = 0;
        sim_disk_die_at(s->disk, UINT64_MAX);
        give_room(s);
        s->stalls = 0;
        s->stranded = false;
        if (!s->up && !s->lost)
            s->start_ns = c->now_ns;
    }
}

void trouble_strand_minority(struct cluster *c)
{
    size_t first = (size_t)rng_below(&c->rng, c->voter_n);
    for (size_t i = 0; i < (c->voter_n - 1) / 2; i++) {
        struct site *s = site_of(c, c->voters[(first + i) % c->voter_n]);
        if (s->up)
            site_stop(s, true);
        cluster_say(c, "member %zu stays down", s->at);
        s->stranded = true;
        s->start_ns = UINT64_MAX;
        c->out->stranded++;
    }
}
