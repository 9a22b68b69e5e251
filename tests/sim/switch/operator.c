/* What happens to the cluster: faults, swaps in both directions, and membership changes. */
#include "sim/switch/sim.h"

#include <inttypes.h>

/* ---- Faults ---- */

static struct host *pick_victim(struct sim *s)
{
    EACH_HOST (h, s)
        if (h->up && consensus_is_leader(h->node.consensus) && sim_chance(s, 40))
            return h;
    return sim_pick(s);
}

static void partition(struct host *h, uint64_t until_ns)
{
    struct sim *s = h->sim;
    const struct host *companion = sim_chance(s, 30) ? sim_pick(s) : h;
    unsigned percent = sim_chance(s, 70) ? 100 : 50; /* of the directed links across the cut */
    host_say(h, "is cut off for %" PRIu64 " ms", (until_ns - s->now_ns) / MS);
    EACH_HOST (a, s)
        EACH_HOST (b, s)
            if ((a == h || a == companion) != (b == h || b == companion) && sim_chance(s, percent))
                a->to[b->id - 1].cut_until_ns = until_ns;
}

void operator_on_trouble(struct timer *t)
{
    struct sim *s = CONTAINER_OF(t, struct sim, trouble);
    if (s->calm)
        return;
    timer_start(&s->timers, t, sim_within(s, sim_chance(s, 20) ? 20 * MS : 3000 * MS));
    struct host *h = pick_victim(s);
    uint64_t until_ns = sim_within(s, 5000 * MS);
    uint64_t kind = rng_below(&s->rng, 100);
    if (kind < 30) {
        partition(h, until_ns);
    } else if (kind < 45) {
        host_stop(h, sim_chance(s, 70));
    } else if (kind < 60) {
        sim_disk_die_at(h->disk, sim_disk_effects(h->disk) + rng_below(&s->rng, 20));
    } else if (kind < 64) {
        EACH_HOST (o, s)
            host_stop(o, true);
    } else if (kind < 74) {
        host_say(h, "has a hanging disk");
        h->hung_until_ns = until_ns;
    } else if (kind < 78 && !h->locked) {
        host_say(h, "has a full disk");
        h->full_until_ns = until_ns;
        sim_disk_set_capacity(h->disk, sim_disk_used(h->disk));
    } else if (kind < 88 && host_wake(h)) {
        host_say(h, "is paused");
        h->paused_until_ns = until_ns;
    } else if (host_wake_serving(h) &&
               member_transfer(h->node.member, sim_pick(s)->id, MOVE_OPERATOR) == RC_OK) {
        host_say(h, "transfers the leadership");
    }
}

void operator_on_damage(struct timer *t)
{
    struct sim *s = CONTAINER_OF(t, struct sim, damage);
    damage_inject(s->to_damage ? s->to_damage : pick_victim(s));
    s->to_damage = NULL;
    if (!s->calm)
        timer_start(&s->timers, t, sim_within(s, 15000 * MS));
}

/* The time between the takeover and the clean-up is usually short. */
void operator_note_takeover(struct host *h)
{
    struct sim *s = h->sim;
    if (s->calm || !sim_chance(s, 10))
        return;
    s->to_damage = h;
    timer_start(&s->timers, &s->damage, sim_within(s, 100 * MS));
}

void operator_note_step(struct sim *s)
{
    if (s->calm)
        return;
    if (sim_chance(s, 30))
        timer_start(&s->timers, &s->trouble, sim_within(s, 3 * MS));
    if (sim_chance(s, 20))
        timer_start(&s->timers, &s->operate, sim_within(s, 3 * MS));
}

void operator_note_first_leader(struct host *leader)
{
    struct sim *s = leader->sim;
    struct host *h = s->opt.victim == VICTIM_FOLLOWER ? &s->hosts[leader->id % s->host_n] : leader;
    if (s->opt.voters != 0)
        sim_disk_die_at(h->disk, sim_disk_effects(h->disk) + s->opt.operations);
}

/* ---- Membership ---- */

static void propose_removal(struct host *via, uint64_t id)
{
    AUTO(buf_fini) struct buf body = {0};
    struct pb_member self = {.id = via->id};
    struct pb_member member = {.id = id};
    wire_encode(&wire_member_change_request,
                &(struct pb_member_change_request){.self = &self, .member = &member}, &body);
    clients_propose(via, RAFT_REQUEST_MEMBER_REMOVE, buf_slice(&body));
}

/* Only etcd proposes additions and promotions. Its proposal may arrive after it was swapped. */
static void propose_voter(struct host *via, uint64_t id, bool promotes)
{
    AUTO(buf_fini) struct buf json = {0};
    AUTO(buf_fini) struct buf data = {0};
    buf_printf(&json,
               "{\"id\":%" PRIu64 ",\"peerURLs\":[\"http://m%" PRIu64 ":2380\"],\"isPromote\":%s}",
               id, id, promotes ? "true" : "false");
    const struct raftpb_conf_change change = {++via->sim->next_value, RAFTPB_ADD_NODE, id,
                                              buf_slice(&json)};
    raftpb_conf_change_encode(&change, &data);
    const struct raftpb_entry e = {.type = RAFTPB_ENTRY_CONF_CHANGE, .data = buf_slice(&data)};
    host_say(via, "proposes member %" PRIu64 " as a voter", id);
    via->sim->out->changes++;
    switch_receive(via->engine, &(struct raftpb_message){RAFTPB_PROP, via->id, via->id,
                                                         .entries = &e, .entry_n = 1});
}

/* A repair uses up the cluster's tolerance for one failure, until all members have taken over. */
static bool is_weakened(struct sim *s)
{
    bool ended_early = false;
    bool lags = false;
    EACH_HOST (h, s) {
        if (h->gone)
            continue;
        if (h->flip.view || h->missing)
            return true;
        ended_early |= h->ended_early;
        lags |= !host_has_wal(h);
    }
    return ended_early && lags;
}

static void change_members(struct host *h)
{
    struct sim *s = h->sim;
    const struct roster *roster = &s->checker.roster;
    if (sim_chance(s, 50)) {
        bool promotes = roster_count(roster, ROSTER_LEARNER) > 0 || s->host_n == HOSTS_MAX;
        if (host_wake_serving(h) && !h->finished)
            propose_voter(h, s->host_n + !promotes, promotes);
    } else if (!s->to_remove && roster_count(roster, ROSTER_VOTER) > 2 && !is_weakened(s)) {
        host_say(h, "is to be removed");
        s->to_remove = h;
        /* During another change, the loss of a voter could end the quorum for good. */
        if (s->out->changes++ == 0 && sim_chance(s, 50))
            host_leave(h);
    }
}

/* A member that has ended its switch for a repair supplies no entries of etcd's log. If that is
 * true of all that have taken over, a lagging member's log tells the operator to replace it. */
static struct host *find_stranded(struct sim *s)
{
    struct host *lagging = NULL;
    size_t ended = 0;
    EACH_HOST (h, s) {
        if (!roster_has(&s->checker.roster, h->id))
            continue;
        if (h->ended_early)
            ended++;
        else if (host_has_wal(h))
            return NULL;
        else
            lagging = h;
    }
    return ended > roster_count(&s->checker.roster, ROSTER_VOTER) / 2 ? lagging : NULL;
}

static void follow_changes(struct sim *s)
{
    struct host *via = sim_pick(s);
    if (roster_has(&s->checker.roster, s->host_n + 1))
        host_import(host_add(s, RUNS_ETCD));
    if (s->to_remove && !roster_has(&s->checker.roster, s->to_remove->id))
        s->to_remove = NULL;
    if (!s->to_remove && s->calm)
        s->to_remove = find_stranded(s);
    if (s->to_remove && (s->calm || !s->to_remove->differs) && !via->differs &&
        host_wake_serving(via))
        propose_removal(via, s->to_remove->id);
}

/* ---- Swaps ---- */

static void swap(struct host *h, enum program program)
{
    bool rebuilds = h->program == RUNS_ETCD || host_is_suspended(h);
    if (h->gone || (h->program == program && !host_is_suspended(h)))
        return;
    host_stop(h, false);
    if (program == RUNS_ETCD && h->locked)
        return;
    h->program = program;
    if (rebuilds || (program == RUNS_ETCD && h->flip.view)) /* etcd has its own database */
        host_import(h);
}

static void act(struct host *h)
{
    struct sim *s = h->sim;
    if (sim_chance(s, s->swap_percent)) {
        swap(h, RUNS_MOAT);
    } else if (sim_chance(s, 4)) {
        swap(h, sim_chance(s, 50) ? RUNS_ETCD : RUNS_MOAT_HOLDING);
    } else if (sim_chance(s, 10) && s->opt.seed % 3 == 0) {
        change_members(h);
    } else if (sim_chance(s, 1) && !h->locked && host_wake_serving(h)) {
        host_say(h, "is suspended");
        switch_suspend(h->engine, "its hash differs");
    }
}

void operator_on_timer(struct timer *t)
{
    struct sim *s = CONTAINER_OF(t, struct sim, operate);
    timer_start(&s->timers, t, sim_within(s, 600 * MS));
    follow_changes(s);
    EACH_HOST (h, s) {
        if (h->full_until_ns != 0 && h->full_until_ns < s->now_ns && !(h->up && h->node.stopped)) {
            h->full_until_ns = 0;
            sim_disk_set_capacity(h->disk, UINT64_MAX);
        }
        if (s->calm)
            swap(h, RUNS_MOAT);
        for (size_t i = 0; s->calm && i < HOSTS_MAX; i++)
            h->to[i].only_http = false;
    }
    if (!s->calm)
        act(sim_pick(s));
}
