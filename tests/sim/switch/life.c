/* Executes the server's lifecycle (server/life/life.h) on a host, as server/run/lifecycle.c does on
 * a real machine. */
#include "db/member/repair.h"
#include "db/state/meta.h"
#include "sim/switch/sim.h"

#include <inttypes.h>
#include <stdio.h>

#define TRANSFER_NS (1000 * MS)

/* ---- The process ---- */

void host_stop(struct host *h, bool power_loss)
{
    struct sim *s = h->sim;
    if (!h->process.running)
        return;
    host_say(h, power_loss ? "loses power" : "is killed");
    s->out->crashes++;
    s->out->takeover_crashes += h->locked && !h->finished;
    host_close(h, power_loss);
    h->process = (struct sim_process){0};
    h->rebuilt = false;
    h->due_ns = sim_within(s, sim_chance(s, 50) ? 10 * MS : 2000 * MS) + 2 * MS;
}

void host_leave(struct host *h)
{
    host_say(h, "leaves for good");
    host_stop(h, false);
    h->gone = true;
}

/* Only an injected fault may make a server fail. */
static void crash(struct host *h, const char *why)
{
    struct sim *s = h->sim;
    if (!sim_disk_dead(h->disk) && h->full_until_ns == 0)
        host_fail(h, "stops: %s", why);
    EACH_HOST (o, s)
        if (o == h || s->opt.victim == VICTIM_ALL)
            host_stop(o, s->opt.voters ? s->opt.power_loss : sim_chance(s, 70));
}

/* ---- Steps ---- */

static enum life_switch switch_progress(const struct host *h)
{
    if (h->finished)
        return LIFE_SWITCH_NONE;
    if (!h->locked)
        return h->rebuilt ? LIFE_SWITCH_REBUILT : LIFE_SWITCH_CACHED;
    return host_has_taken_over(h) ? LIFE_SWITCH_TAKEN_OVER : LIFE_SWITCH_LOCKED;
}

/* Returns true when the step may continue. A removed member has nobody to hand over to. */
static bool hand_over(struct host *h)
{
    if (!h->up || h->process.events & LIFE_REMOVED)
        return true;
    if (h->transfer_until_ns == 0 && member_transfer(h->node.member, 0, MOVE_LEAVING) == RC_OK)
        h->transfer_until_ns = h->sim->now_ns + TRANSFER_NS;
    return !consensus_is_leader(h->node.consensus) || h->sim->now_ns >= h->transfer_until_ns;
}

static void install(struct host *h, const struct host *source)
{
    const struct storage_op mark = {TABLE_META, STORAGE_PUT, SLICE_LIT(META_INSTALLED),
                                    SLICE_LIT("y")};
    host_say(h, "installs a snapshot of member %" PRIu64, source->id);
    host_replace_database(h, source->storage, &mark);
}

static void execute(struct host *h, const struct life_step *step, const struct host *source)
{
    struct err err = {0};
    h->sim->out->actions[step->action]++;
    if (step->action == LIFE_EXIT) {
        if (h->process.events & LIFE_EVENTS_FATAL)
            crash(h, h->node.why);
        else
            host_leave(h);
        return;
    }
    if (h->up && step->close == LIFE_CLOSE_FLUSH)
        member_stop(h->node.member);
    if (sim_disk_dead(h->disk)) {
        crash(h, "the power has failed");
        return;
    }
    if (h->up && step->close != LIFE_CLOSE_NONE)
        host_close(h, false);
    sim_process_enter(&h->process, step);
    h->ended_early |= step->action == LIFE_END_SWITCH && h->process.events & LIFE_DAMAGED;
    if (step->action == LIFE_INSTALL) {
        install(h, source);
    } else if (step->action == LIFE_DISCARD_CACHE) {
        host_say(h, "builds its database again");
        h->rebuilt = true;
        host_import(h);
    } else if (step->action == LIFE_END_SWITCH && host_end_switch(h, &err) != RC_OK) {
        crash(h, err.text);
    } else if (step->action == LIFE_GIVE_UP) {
        host_say(h, "exits, because its database is damaged");
        host_stop(h, false);
        if (h->locked)
            damage_undo(h);
    }
}

/* Return the sender of a snapshot that has arrived intact, or NULL. */
static struct host *receive_snapshot(struct host *h)
{
    struct host *source = h->snapshot_source;
    h->snapshot_source = NULL;
    if (!source || !source->up || source->missing)
        return NULL;
    if (!source->flip.view || bit_flip_verify(source->storage))
        return source;
    host_wake(source);
    return NULL;
}

static void advance(struct host *h, unsigned events)
{
    struct sim_process *p = &h->process;
    const struct host *source = receive_snapshot(h);
    p->events |= events | (source ? LIFE_SNAPSHOT : 0);
    while (p->running && !p->opens && (p->events != 0 || !h->up)) {
        const struct life_facts facts = {
            .switching = switch_progress(h),
            .needs_snapshot =
                source && h->up &&
                member_needs_snapshot(h->node.member, state_flushed(source->node.state))};
        const struct life_step step = life_next(p->state, p->events, &facts);
        if (step.hands_over && !hand_over(h))
            return;
        execute(h, &step, source);
    }
}

/* Return the lifecycle event of a failed open, or 0. */
static unsigned open_member(struct host *h)
{
    struct err err = {0};
    h->process.opens = false;
    if (host_open(h, &err) == RC_OK) {
        check_start(h);
        return 0;
    }
    if (h->node.member && member_damage(h->node.member) && !sim_disk_dead(h->disk)) {
        host_close(h, false);
        return LIFE_DAMAGED;
    }
    snprintf(h->node.why, sizeof(h->node.why), "%s", err.text);
    return LIFE_FAILED;
}

void host_step(struct host *h)
{
    static const char *const names[] = {"etcd", "moat, and holds the takeover", "moat"};
    h->due_ns = UINT64_MAX;
    if (!h->process.running) {
        host_say(h, "starts %s", names[h->program]);
        h->process.running = true;
        advance(h, h->missing ? LIFE_DAMAGED : 0);
    }
    if (!h->process.running)
        return;
    unsigned events = h->up ? 0 : open_member(h);
    bool runs = events == 0;
    if (runs)
        events = host_turn(h);
    if (events & LIFE_DAMAGED && !h->flip.view)
        host_fail(h, "reports damage that is not there: %s", h->node.why);
    if (runs && h->up && !(events & LIFE_FAILED)) {
        check_turn(h);
        net_send_streams(h);
    }
    advance(h, events);
}
