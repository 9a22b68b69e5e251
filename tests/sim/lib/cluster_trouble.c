#include "db/mvcc/map_storage.h"
#include "sim/lib/cluster_inner.h"

/* odds.def describes each kind. */
enum fault {
    FAULT_PARTITION,
    FAULT_HEAL,
    FAULT_KILL,
    FAULT_STOP,
    FAULT_POWER_LOSS,
    FAULT_PAUSE,
    FAULT_HANG,
    FAULT_CLOCK,
    FAULT_DISK_ERROR,
    FAULT_FULL_DISK,
    FAULT_STORM,
    FAULT_DISASTER,
    FAULT_ISOLATION,
    FAULT_LATE_LEADER,
    FAULT_DATA_LOSS,
    FAULT_RESET,
    FAULT_TRANSFER,
    FAULT_BAD_LINK,
    FAULT_CUT_LINK,
    FAULT_SLOW_DISK,
    FAULTS
};

static uint64_t some_ms(struct cluster *c, uint64_t most)
{
    return rng_below(&c->rng, most) * NS_PER_MS;
}

/* ---- The network ---- */

/* Members on two sides of a cut, or one direction alone. */
static void cut_some(struct cluster *c)
{
    bool one_way = rng_chance(&c->rng, c->odds.one_way_ppm);
    uint64_t side = rng_u64(&c->rng);
    c->out->cuts++;
    cluster_say(c, "a cut%s: %llx", one_way ? " in one direction" : "",
                (unsigned long long)(side & 0x7f));
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++)
        for (size_t k = 0; k < CLUSTER_MEMBERS_MAX; k++)
            if ((side >> i & 1) != (side >> k & 1) && (!one_way || (side >> i & 1)))
                net_cut(c, i, k, true);
}

static void heal(struct cluster *c)
{
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++)
        for (size_t k = 0; k < CLUSTER_MEMBERS_MAX; k++) {
            net_cut(c, i, k, false);
            net_set_link(&c->sites[i], &c->sites[k], (struct tcp_link){0});
        }
}

/* One loses sight of all others, which see each other. */
static void cut_off(struct cluster *c, const struct site *s)
{
    bool hears = rng_chance(&c->rng, c->odds.one_way_ppm);
    cluster_say(c, "member %zu is cut off%s", s->at, hears ? ", and hears the others" : "");
    c->out->cuts++;
    heal(c);
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        net_cut(c, s->at, i, i != s->at);
        net_cut(c, i, s->at, i != s->at && !hears);
    }
}

/* A firewall resets a running member's connections, so that others may take the member for dead. */
static void reset_connections(struct cluster *c, struct site *s)
{
    cluster_say(c, "connections of member %zu are reset and refused", s->at);
    for (struct site *o = site_after(c, NULL); o; o = site_after(c, o))
        if (o != s && o->up && rng_chance(&c->rng, c->odds.reset_link_ppm))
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

void trouble_hang(struct site *s, unsigned queues, uint64_t ns)
{
    s->schedule.hung_queues = queues;
    s->schedule.hung_until_ns = s->c->now_ns + ns;
    cluster_say(s->c, "the disk of member %zu hangs for %llu ms:%s%s", s->at,
                (unsigned long long)(ns / NS_PER_MS), queues & SITE_WAL ? " WAL" : "",
                queues & SITE_DATABASE ? " database" : "");
}

static void hang(struct cluster *c, struct site *s)
{
    unsigned queues = degrade_pick_queues(c);
    trouble_hang(s, queues, some_ms(c, c->odds.hang_ms));
}

static void fill(struct site *s)
{
    struct cluster *c = s->c;
    sim_disk_set_capacity(s->disk, sim_disk_used(s->disk) +
                                       rng_below(&c->rng, c->odds.full_disk_room_bytes));
    if (rng_chance(&c->rng, c->odds.full_database_ppm))
        map_storage_set_capacity(s->storage, 1);
    s->full_until_ns = c->now_ns + 1 + some_ms(c, c->odds.full_disk_ms);
    c->out->full_disks++;
    cluster_say(c, "the disk of member %zu is full for a while", s->at);
}

/* ---- The majority ---- */

/* All members but one are gone for good. That one has synced everything that was applied, and goes
 * on alone. */
static void lose_majority(struct cluster *c, struct site *s)
{
    const struct roster_row *row = roster_lookup(&c->checker.roster, s->links.id);
    if (!s->up || s->node.stopped || s->lan != 0 || !row || row->role != ROSTER_VOTER ||
        state_applied(s->node.state) != c->checker.applied || durable_index(s) < c->checker.applied)
        return;
    cluster_say(c, "all are gone but member %zu, which is forced to go on", s->at);
    for (struct site *o = site_after(c, NULL); o; o = site_after(c, o))
        if (o != s)
            site_free(o);
    memset(c->led, 0, sizeof(c->led)); /* it may not have heard of their last terms */
    c->deadlines = (struct deadlines){0};
    site_stop(s, false);
    s->alone = true;
    c->layout.hub = c->layout.has_outbound ? s->links.id : 0;
    c->out->forced++;
}

/* Trouble is worst for whoever leads. */
struct site *trouble_pick(struct cluster *c)
{
    struct site *any = cluster_pick(c, false);
    if (rng_chance(&c->rng, c->odds.any_victim_ppm))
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
        net_cut(c, s->at, i, i != s->at);
    trouble_hang(s, SITE_DISK, 2500 * (uint64_t)NS_PER_MS);
    c->trouble_ns += NS_PER_S;
}

static void disaster(struct cluster *c, struct site *s)
{
    if (c->manager || damage_count(c) > 0)
        return;
    if (c->changes && rng_chance(&c->rng, c->odds.forced_start_ppm))
        lose_majority(c, s);
    else if (rng_chance(&c->rng, c->odds.restore_ppm))
        cluster_restore(s);
}

static void pause_member(struct cluster *c, struct site *s)
{
    s->still_until_ns = c->now_ns + some_ms(c, c->odds.pause_ms);
    c->out->pauses++;
    cluster_say(c, "member %zu stands still", s->at);
}

static void lose_power_soon(struct cluster *c, struct site *s)
{
    sim_disk_die_at(s->disk,
                    sim_disk_effects(s->disk) + rng_between(&c->rng, 1, c->odds.power_loss_ops));
}

static void fail_disk_soon(struct cluster *c, struct site *s)
{
    sim_disk_fail_at(s->disk,
                     sim_disk_effects(s->disk) + rng_between(&c->rng, 1, c->odds.disk_error_ops),
                     RC_IO);
    s->fails = true;
    c->out->disk_errors++;
}

static void inject(struct cluster *c, struct site *s, enum fault fault)
{
    switch (fault) {
    case FAULT_PARTITION:
        cut_some(c);
        return;
    case FAULT_HEAL:
        heal(c);
        return;
    case FAULT_KILL:
        if (s->up)
            site_stop(s, false);
        return;
    case FAULT_STOP:
        if (s->up && !site_is_still(s) && !s->node.stopped)
            site_notify(s, LIFE_STOP);
        return;
    case FAULT_BAD_LINK:
        degrade_links(s);
        return;
    case FAULT_CUT_LINK:
        degrade_cut_link(s);
        return;
    case FAULT_SLOW_DISK:
        degrade_disk(s);
        return;
    case FAULT_POWER_LOSS:
        lose_power_soon(c, s);
        return;
    case FAULT_PAUSE:
        pause_member(c, s);
        return;
    case FAULT_HANG:
        hang(c, s);
        return;
    case FAULT_CLOCK:
        s->node.wall_ns = rng_u64(&c->rng);
        return;
    case FAULT_DISK_ERROR:
        fail_disk_soon(c, s);
        return;
    case FAULT_FULL_DISK:
        fill(s);
        return;
    case FAULT_STORM:
        net_storm(c);
        return;
    case FAULT_DISASTER:
        disaster(c, s);
        return;
    case FAULT_ISOLATION:
        cut_off(c, s);
        return;
    case FAULT_LATE_LEADER:
        estrange(c, s);
        return;
    case FAULT_DATA_LOSS:
        operator_err(s);
        return;
    case FAULT_RESET:
        reset_connections(c, s);
        return;
    case FAULT_TRANSFER:
        if (s->up && member_transfer(s->node.member, 0, MOVE_OPERATOR) == RC_OK)
            cluster_say(c, "member %zu gives the lead away", s->at);
        return;
    case FAULTS: /* all weights are 0 */
        return;
    }
}

void trouble_step(struct cluster *c)
{
    const struct odds *o = &c->odds;
    const uint32_t weights[FAULTS] = {
        [FAULT_PARTITION] = o->partition_weight,
        [FAULT_HEAL] = o->heal_weight,
        [FAULT_KILL] = o->kill_weight,
        [FAULT_STOP] = o->stop_weight,
        [FAULT_POWER_LOSS] = o->power_loss_weight,
        [FAULT_PAUSE] = o->pause_weight,
        [FAULT_HANG] = o->hang_weight,
        [FAULT_CLOCK] = o->clock_weight,
        [FAULT_DISK_ERROR] = o->disk_error_weight,
        [FAULT_FULL_DISK] = o->full_disk_weight,
        [FAULT_STORM] = o->storm_weight,
        [FAULT_DISASTER] = o->disaster_weight,
        [FAULT_ISOLATION] = o->isolation_weight,
        [FAULT_LATE_LEADER] = o->late_leader_weight,
        [FAULT_DATA_LOSS] = o->data_loss_weight,
        [FAULT_RESET] = o->reset_weight,
        [FAULT_TRANSFER] = o->transfer_weight,
        [FAULT_BAD_LINK] = o->bad_link_weight,
        [FAULT_CUT_LINK] = o->cut_link_weight,
        [FAULT_SLOW_DISK] = o->slow_disk_weight,
    };
    struct site *s = trouble_pick(c);
    c->trouble_ns = c->now_ns + some_ms(c, o->fault_pause_ms);
    if (!s || s->lost || damage_inject(s))
        return;
    s->busy = true;
    if (s->lan != 0 && rng_chance(&c->layout.rng, o->new_address_ppm))
        net_change_address(s);
    else
        inject(c, s, (enum fault)odds_choose(&c->rng, weights, FAULTS));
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
        if (s != leader && s->up && s->schedule.hung_until_ns > c->now_ns &&
            s->configured > consensus_applied(s->node.consensus)) {
            die_before_witness(leader, s);
            return;
        }
    struct site *slow = cluster_pick(c, true);
    if (slow == leader || !rng_chance(&c->rng, c->odds.change_hang_ppm))
        return;
    trouble_hang(slow, SITE_DISK, 4 * (uint64_t)NS_PER_S);
    c->admin_ns = c->now_ns + some_ms(c, c->odds.change_hang_next_ms);
}

void trouble_end(struct cluster *c)
{
    heal(c);
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        s->still_until_ns = s->schedule.hung_until_ns = s->schedule.slow.until_ns = 0;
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
    unsigned down = 0;
    for (size_t i = 0; i < (c->voter_n - 1) / 2; i++) {
        struct site *s = site_of(c, c->voters[(first + i) % c->voter_n]);
        if (c->layout.has_outbound && !layout_can_serve(c, down | 1u << s->at, NULL, NULL))
            continue;
        down |= 1u << s->at;
        if (s->up)
            site_stop(s, true);
        cluster_say(c, "member %zu stays down", s->at);
        s->stranded = true;
        s->start_ns = UINT64_MAX;
        c->out->stranded++;
    }
}
