/* The operator installs the servers, edits their file, and mishandles their volumes. */
#include "sim/reconcile/sim.h"

#define DELIVERY_MS_MAX 4000u /* until a pod gets a changed file */
#define FAULT_MS_MAX    2000u /* between two faults */

/* ---- Files ---- */

void operator_publish(struct sim *sim, size_t list)
{
    uint64_t most_ms = sim_faults(sim, 50) ? DELIVERY_MS_MAX : 100;
    cluster_say(sim->cluster, "the list is now %02x", sim->lists[list]);
    sim->list = list;
    EACH_POD (p, sim) {
        sim_after(sim, &p->delivery, rng_below(&sim->rng, most_ms));
        if (!pod_is_in(p, list) && !pod_is_voter(p) && sim_faults(sim, 50))
            pod_stop(p);
        if (!pod_is_in(p, list) || !p->stopped)
            continue;
        if (sim_faults(sim, 5))
            sim->out->events[EVENT_ABSENT_SERVER]++;
        else
            pod_start(p);
    }
}

static void spoil_file(struct pod *p)
{
    struct sim *sim = p->sim;
    size_t list = rng_below(&sim->rng, LISTS + 2);
    if (list != sim->list)
        sim->out->events[list < LISTS ? EVENT_OUTDATED_FILE : EVENT_INVALID_FILE]++;
    pod_mount(p, list);
    sim_after(sim, &p->delivery, rng_below(&sim->rng, DELIVERY_MS_MAX));
    if (sim_faults(sim, 30))
        pod_restart(p);
}

/* ---- Installation ---- */

/* One round of `moat bootstrap`. */
static void on_bootstrap(struct timer *t)
{
    struct sim *sim = CONTAINER_OF(t, struct sim, bootstrap);
    struct pod *first = &sim->pods[__builtin_ctz(sim->lists[sim->list])];
    if (pod_responds(first)) {
        reconciler_permit(&first->reconciler);
        sim->permitted_ns = sim_now(sim) + RECONCILER_PERMIT_MS * (uint64_t)NS_PER_MS;
        sim->out->events[EVENT_PERMISSION]++;
    }
    EACH_POD (p, sim)
        if (pod_is_in(p, sim->list) && pod_responds(p) && p->site)
            return;
    if (sim_now(sim) < sim->deadline_ns)
        sim_after(sim, t, CONTACTS_RETRY_MS);
}

void operator_install(struct sim *sim)
{
    sim->deadline_ns = (sim_now(sim) / NS_PER_S + (sim->state_new ? 10 : 600)) * NS_PER_S;
    EACH_POD (p, sim)
        pod_mount(p, sim->list);
    operator_publish(sim, sim->list);
    sim->bootstrap.fire = on_bootstrap;
    if (!sim->state_new)
        sim_after(sim, &sim->bootstrap, 0);
}

/* ---- Volumes ---- */

static void lose_disk(struct pod *p)
{
    pod_wipe(p);
    pod_start(p);
}

/* Most runs should keep their quorum, because little happens without one. */
static bool may_lose(struct pod *p)
{
    size_t others = 0;
    EACH_POD (o, p->sim)
        others += o != p && pod_is_voter(o) && !site_is_damaged(o->site);
    return !pod_is_voter(p) || others > p->sim->voters / 2 || sim_faults(p->sim, 5);
}

static void lose_disks(struct sim *sim, const struct pod *spared)
{
    if (sim->cluster_id == 0 || (spared && sim->voters < 3))
        return;
    sim->out->events[spared ? EVENT_MOST_DISKS : EVENT_ALL_DISKS]++;
    EACH_POD (p, sim)
        if (p->site && p != spared)
            lose_disk(p);
}

/* docs/reference/operations.md lists the older copies that no member can detect. */
static void restore_older_copy(struct sim *sim)
{
    EACH_POD (p, sim) {
        struct site *s = p->site;
        if (!pod_is_voter(p) || !s->copy.disk || !operator_may_err(s))
            continue;
        operator_replace(s, LOSS_TO_COPY, NULL);
        s->lost = true;
        sim->out->events[EVENT_OLDER_COPY]++;
    }
}

/* The cluster simulation damages only the members of a settled cluster. Here, the member may be
 * joining, or its removal may be in progress. */
static void damage_database(struct pod *p)
{
    struct site *s = p->site;
    if (!s || !s->up || s->node.stopped || s->lost || pod_is_foreign(p) || site_is_damaged(s) ||
        !may_lose(p))
        return;
    if (sim_faults(p->sim, 50))
        damage_lose_database(s);
    else
        (void)damage_flip_row(s);
}

/* Only one at a time: a quorum of another cluster's volumes is that cluster. */
static void attach_foreign_disk(struct sim *sim)
{
    struct site *s = sim->former && sim->cluster_id != 0 ? cluster_pick(sim->former, false) : NULL;
    EACH_POD (p, sim)
        if (pod_is_foreign(p))
            return;
    if (!s || !may_lose(&sim->pods[s->at]))
        return;
    struct pod *p = &sim->pods[s->at];
    pod_wipe(p);
    cluster_say(sim->cluster, "%s gets a volume of another cluster", p->name);
    p->site = s;
    p->volume_ns = sim_now(sim);
    pod_start(p);
    sim->out->events[EVENT_FOREIGN_DISK]++;
}

/* ---- Faults ---- */

/* Simulating a whole minute of silence would triple the cost of a run. */
static void skip_a_minute(struct sim *sim)
{
    cluster_say(sim->cluster, "a minute passes for the reconcilers");
    EACH_POD (p, sim)
        p->skipped_ns += RECONCILER_SILENT_MS * (uint64_t)NS_PER_MS;
}

static struct pod *pick(struct sim *sim)
{
    struct site *s = sim_faults(sim, 70) ? cluster_pick(sim->cluster, false) : NULL;
    return &sim->pods[s ? s->at : rng_below(&sim->rng, PODS)];
}

static void on_fault(struct timer *t)
{
    struct sim *sim = CONTAINER_OF(t, struct sim, fault);
    struct pod *p = pick(sim);
    uint64_t percent = rng_below(&sim->rng, 100);
    sim_after(sim, t, rng_below(&sim->rng, sim_faults(sim, 20) ? 100 : FAULT_MS_MAX));
    if (percent < 22) {
        sim->out->events[EVENT_NEW_LIST]++;
        operator_publish(sim, (sim->list + 1 + rng_below(&sim->rng, LISTS - 1)) % LISTS);
        if (!pod_is_in(p, sim->list) && sim_faults(sim, 30))
            damage_database(p);
    } else if (percent < 32) {
        spoil_file(p);
    } else if (percent < 36) {
        pod_stop(p);
    } else if (percent < 46) {
        pod_restart(p);
    } else if (percent < 54) {
        skip_a_minute(sim);
    } else if (percent < 60) {
        damage_database(p);
    } else if (percent < 78) {
        restore_older_copy(sim);
    } else if (percent < 87) {
        attach_foreign_disk(sim);
    } else if (percent == 87 && sim_faults(sim, 50)) {
        lose_disks(sim, sim_faults(sim, 60) ? p : NULL);
    } else if (p->site && may_lose(p)) {
        sim->out->events[EVENT_ONE_DISK]++;
        lose_disk(p);
    }
}

void operator_begin_faults(struct sim *sim)
{
    sim->calm = sim->cluster->healing = false;
    sim->fault.fire = on_fault;
    sim_after(sim, &sim->fault, rng_below(&sim->rng, FAULT_MS_MAX));
    if (sim_faults(sim, 70)) /* with fewer faults, the membership changes more often */
        sim->cluster->trouble_ns = sim_now(sim);
}
