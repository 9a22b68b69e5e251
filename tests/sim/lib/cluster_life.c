/* cluster_life - executes the server's lifecycle (server/life/life.h) on a simulated machine, as
 * server/run/lifecycle.c does on a real one. */
#include "core/base/must.h"
#include "db/member/repair.h"
#include "db/mvcc/map_storage.h"
#include "db/state/meta.h"
#include "sim/lib/cluster_inner.h"

#define TRANSFER_NS ((uint64_t)NS_PER_S)

/* ---- Snapshots ---- */

void site_receive_snapshot(struct site *s)
{
    struct site *from = s->fetch_from;
    s->fetch_ns = s->schedule.hung_until_ns > s->c->now_ns ? s->schedule.hung_until_ns : 0;
    if (s->fetch_ns != 0 || !from || !from->up || state_flushed(from->node.state) < s->fetch_index)
        return;
    if (!layout_has_link(s, from))
        return;
    if (from->damage.row.view && !bit_flip_verify(from->storage))
        from->busy = true;
    else
        site_notify(s, LIFE_SNAPSHOT);
}

/* Return a marked copy of the sender's database, as server/datadir/install.c makes one. */
static struct storage *copy_snapshot(const struct site *from)
{
    const struct storage_op mark = {TABLE_META, STORAGE_PUT, SLICE_LIT(META_INSTALLED),
                                    SLICE_LIT("y")};
    struct storage *copy = map_storage_copy(from->storage);
    enum rc rc = storage_commit(copy, &mark, 1);
    if (rc == RC_OK)
        rc = storage_sync(copy);
    must(rc == RC_OK);
    storage_refresh(copy);
    return copy;
}

/* Returns true if the power fails during the installation. */
static bool prepare_install(struct site *s)
{
    struct cluster *c = s->c;
    bool power_loss = !c->healing && rng_chance(&c->rng, c->odds.install_power_loss_ppm);
    cluster_say(c, "member %zu installs the snapshot of member %zu", s->at, s->fetch_from->at);
    if (c->losses.unjudged)
        mistakes_before_install(s);
    c->out->broken_installs += power_loss;
    return power_loss;
}

static void install(struct site *s, bool power_loss)
{
    struct cluster *c = s->c;
    if (power_loss &&
        rng_chance(&c->rng, c->odds.install_undone_ppm)) /* before the new name was durable */
        return;
    bit_flip_undo(&s->damage.row, s->storage);
    storage_close(s->storage);
    s->storage = copy_snapshot(s->fetch_from);
    damage_installed(s);
    s->installs = true;
    s->start_ns = c->now_ns;
    c->out->snapshots++;
    site_endanger_start(s);
}

/* ---- Steps ---- */

/* Returns true when the step may continue. A removed member has nobody to hand over to. */
static bool hand_over(struct site *s)
{
    struct cluster *c = s->c;
    if (!s->up || s->process->events & LIFE_REMOVED)
        return true;
    if (s->transfer_until_ns == 0) {
        bool transfers = member_transfer(s->node.member, 0, MOVE_LEAVING) == RC_OK;
        c->out->damaged_leaders += transfers && s->node.damaged;
        s->transfer_until_ns = c->now_ns + TRANSFER_NS;
    }
    if (consensus_is_leader(s->node.consensus))
        return c->now_ns >= s->transfer_until_ns;
    return s->node.damaged || member_has_handed_over(s->node.member) ||
           c->now_ns >= s->transfer_until_ns + TRANSFER_NS;
}

/* A service manager starts the server again, unless its member was removed. */
static void exit_process(struct site *s, const struct life_step *step)
{
    struct cluster *c = s->c;
    unsigned events = s->process->events;
    if (events & LIFE_REMOVED && !c->manager) {
        site_free(s);
    } else if (!s->up) {
        site_end_process(s);
    } else if (events & LIFE_EVENTS_FATAL) {
        site_stop(s, rng_chance(&c->rng, c->odds.failure_power_loss_ppm));
    } else {
        cluster_say(c, "member %zu shuts down", s->at);
        c->out->shutdowns++;
        if (step->close == LIFE_CLOSE_FLUSH)
            member_stop(s->node.member);
        site_stop(s, sim_disk_dead(s->disk));
    }
}

static void execute(struct site *s, const struct life_step *step)
{
    if (step->action == LIFE_EXIT) {
        exit_process(s, step);
        return;
    }
    bool rebuilds = s->process->state == LIFE_REPAIRING && step->action == LIFE_OPEN;
    bool power_loss = step->action == LIFE_INSTALL && prepare_install(s);
    if (step->close != LIFE_CLOSE_NONE && s->up)
        site_close(s, power_loss);
    sim_process_enter(s->process, step);
    if (rebuilds) {
        damage_rebuilt(s);
    } else if (step->action == LIFE_REPAIR) {
        damage_set_aside(s);
    } else if (step->action == LIFE_INSTALL) {
        install(s, power_loss);
    } else if (step->action == LIFE_LEAVE) {
        s->start_ns = UINT64_MAX;
        s->c->manager->left(s, step->waits_as);
    } else if (step->action != LIFE_RUN && step->action != LIFE_OPEN &&
               step->action != LIFE_DECLINE) {
        cluster_fail(s->c, "member %zu gets the impossible action %u", s->at, step->action);
    }
    if (power_loss)
        site_end_process(s);
}

void site_notify(struct site *s, unsigned events)
{
    struct sim_process *p = s->process;
    p->events |= events;
    while (p->running && !p->opens) {
        bool has_snapshot = s->up && p->events & LIFE_SNAPSHOT && s->fetch_from->up;
        const struct life_facts facts = {
            .has_members_file = s->c->manager,
            .needs_snapshot =
                has_snapshot &&
                member_needs_snapshot(s->node.member, state_flushed(s->fetch_from->node.state))};
        const struct life_step step = life_next(p->state, p->events, &facts);
        if (step.hands_over && !hand_over(s))
            return;
        execute(s, &step);
        if (step.action == LIFE_RUN || step.action == LIFE_EXIT)
            return;
    }
}

/* ---- The process ---- */

void site_start(struct site *s)
{
    struct sim_process *p = s->process;
    if (!p->running) {
        if (s->c->manager)
            s->c->manager->started(s);
        s->has_started = false;
        *p = (struct sim_process){.running = true, .events = s->damage.missing ? LIFE_DAMAGED : 0};
    }
    s->start_ns = UINT64_MAX;
    site_notify(s, 0);
    if (!p->opens)
        return;
    p->opens = false;
    site_notify(s, site_open(s));
}

void site_end_process(struct site *s)
{
    *s->process = (struct sim_process){0};
    if (s->c->manager)
        s->c->manager->ended(s);
}

void site_stop(struct site *s, bool power_loss)
{
    site_close(s, power_loss);
    site_end_process(s);
}

void site_leave(struct site *s)
{
    struct cluster *c = s->c;
    cluster_say(c, "member %zu learns that it was removed", s->at);
    if (roster_has(&c->checker.roster, s->links.id))
        cluster_fail(c, "member %zu is told that it was removed, and was not", s->at);
    c->out->left++;
    site_notify(s, LIFE_REMOVED);
}
