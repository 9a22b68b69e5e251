/* The phases of one run: an earlier installation, the installation, faults, and recovery. */
#include "core/base/mem.h"
#include "sim/reconcile/sim.h"

#include <stdlib.h>

#define FAULTS_MS 20000u
#define NOTICE_MS 6000u /* until all servers have restarted, and have current reports */
#define HEAL_MS   30000u
#define CHECK_MS  100u

/* ---- Clusters ---- */

static void open_cluster(struct sim *sim, uint64_t now_ns)
{
    const struct cluster_options opt = {
        .seed = rng_u64(&sim->rng), .damage = DAMAGE_ALL, .verbose = sim->verbose};
    struct cluster *c = cluster_new(&opt, mem_alloc(sizeof(struct cluster_result)));
    c->manager = &sim->manager;
    c->now_ns = c->client_ns = now_ns;
    c->healing = sim->calm;
    sim->cluster = c;
    sim->cluster_id = 0;
    sim->voters = 1;
}

static void close_cluster(struct sim *sim, struct cluster *c)
{
    struct cluster_result *r = c->out;
    cluster_free(c);
    if (r->failed)
        SIM_FAIL(sim, "%s", r->text);
    sim->out->trace ^= r->trace;
    sim->out->events[EVENT_WRITE] += r->acknowledged;
    sim->out->events[EVENT_CRASH] += r->crashes - r->snapshots - r->left;
    sim->out->events[EVENT_PARTITION] += r->cuts;
    sim->out->events[EVENT_SNAPSHOT] += r->snapshots;
    sim->out->events[EVENT_REPAIR] += r->repairs;
    sim->out->events[EVENT_REBUILD] += r->rebuilds;
    free(r);
}

void sim_replace_cluster(struct sim *sim)
{
    struct cluster *lost = sim->cluster;
    open_cluster(sim, lost->now_ns);
    close_cluster(sim, lost);
}

/* ---- Time ---- */

static void pass(struct sim *sim, uint64_t ms)
{
    uint64_t end_ns = sim_now(sim) + ms * NS_PER_MS;
    while (sim_now(sim) < end_ns && !sim_is_over(sim)) {
        uint64_t due_ns = timers_next(&sim->timers);
        cluster_step(sim->cluster, due_ns < end_ns ? due_ns : end_ns);
        while (sim->former && sim->former->now_ns < sim_now(sim) && !sim->former->out->failed)
            cluster_step(sim->former, sim_now(sim));
        if (sim_now(sim) < due_ns)
            continue;
        timers_run(&sim->timers, sim_now(sim));
        cluster_end_turns(sim->cluster);
    }
}

/* Returns true if the run is over. */
static bool await_convergence(struct sim *sim, uint64_t ms)
{
    for (; ms > 0 && !sim_has_converged(sim); ms -= CHECK_MS)
        pass(sim, CHECK_MS);
    return sim_is_over(sim) || sim_has_converged(sim);
}

/* ---- Phases ---- */

/* A StatefulSet has the first pods. Elsewhere, any servers may be listed. */
static void choose_lists(struct sim *sim)
{
    static const unsigned sizes[] = {1, 1, 2, 3, 3, 3, 3, 4, 5, 5, 6, 7};
    bool any = rng_chance(&sim->rng, 400000);
    for (size_t i = 0; i < LISTS;) {
        unsigned size = sizes[rng_below(&sim->rng, ARRAY_LEN(sizes))];
        size_t same = 0;
        sim->lists[i] = any ? 0 : (1u << size) - 1;
        while ((unsigned)__builtin_popcount(sim->lists[i]) < size)
            sim->lists[i] |= 1u << rng_below(&sim->rng, PODS);
        while (sim->lists[same] != sim->lists[i])
            same++;
        i += same == i;
    }
}

static void install_calmly(struct sim *sim)
{
    operator_install(sim);
    if (!await_convergence(sim, HEAL_MS))
        SIM_FAIL(sim, "an installation without faults does not finish");
}

static void uninstall(struct sim *sim)
{
    EACH_POD (p, sim) {
        pod_stop(p);
        p->site = NULL;
    }
    sim->former = sim->cluster;
    sim->former->client_ns = UINT64_MAX;
    open_cluster(sim, sim_now(sim));
    sim->list = rng_below(&sim->rng, LISTS);
}

static void end_faults(struct sim *sim)
{
    struct cluster *c = sim->cluster;
    cluster_say(c, "the faults end");
    sim->calm = c->healing = true;
    c->healed_ns = c->now_ns;
    c->trouble_ns = UINT64_MAX;
    timer_stop(&sim->timers, &sim->fault);
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        s->written = s->reading.answered = 0;
        sim_disk_fail_at(s->disk, UINT64_MAX, RC_IO);
    }
    trouble_end(c);
    EACH_POD (p, sim) /* trouble_end would also open the members that were closed on purpose */
        if (p->site && (p->stopped || (p->process.running && p->reconciler.state > SERVER_MEMBER)))
            p->site->start_ns = UINT64_MAX;
    if (sim->cluster_id == 0)
        operator_install(sim);
    else
        operator_publish(sim, sim->list);
}

/* Do what the waiting servers ask for. Returns false if there is nothing to do. */
static bool follow_advice(struct sim *sim)
{
    bool quorum = sim_has_quorum(sim);
    bool listed = false;
    bool unaware = false;
    bool serves = false;
    bool acted = false;
    EACH_POD (p, sim) {
        listed = listed || (pod_is_in(p, sim->list) && pod_is_voter(p));
        unaware = unaware || (pod_is_in(p, sim->list) && pod_responds(p) && p->reconciler.member &&
                              !roster_has(&p->site->c->checker.roster, p->site->links.id));
        serves = serves || (pod_is_in(p, sim->list) && pod_serves(p) && p->reconciler.settled);
    }
    EACH_POD (p, sim) {
        if (pod_is_foreign(p)) {
            if (quorum && serves && pod_responds(p))
                check_foreign(p);
            pod_wipe(p);
        } else if (quorum && !listed && unaware && pod_is_voter(p)) {
            /* A former member knows no current one, which could report its removal. */
            sim->out->events[EVENT_DISJOINT_LIST]++;
            sim->lists[sim->list] |= 1u << p->at;
            operator_publish(sim, sim->list);
            listed = true;
        } else if (quorum || !p->stopped || !p->site) {
            continue;
        }
        pod_start(p);
        acted = true;
    }
    return acted;
}

static void recover(struct sim *sim)
{
    bool had_quorum = true;
    end_faults(sim);
    for (uint64_t ms = NOTICE_MS; !await_convergence(sim, NOTICE_MS); ms += NOTICE_MS) {
        bool hopeful = follow_advice(sim) || sim_has_quorum(sim);
        if (!hopeful && !had_quorum) {
            check_waiting(sim);
            sim->out->events[EVENT_NO_QUORUM]++;
            return;
        }
        had_quorum = hopeful;
        if (hopeful && ms >= HEAL_MS)
            SIM_FAIL(sim, "a quorum has its data, but the members do not become those of the list");
    }
    sim->out->events[EVENT_CONVERGED] += !sim_is_over(sim);
}

void sim_run(uint64_t seed, bool verbose, struct sim_result *out)
{
    struct sim sim = {.out = out, .verbose = verbose, .manager = pod_manager, .calm = true};
    *out = (struct sim_result){0};
    rng_seed(&sim.rng, seed);
    sim.state_new = rng_chance(&sim.rng, 400000);
    sim.has_seed = rng_chance(&sim.rng, 500000);
    choose_lists(&sim);
    open_cluster(&sim, NS_PER_S);
    for (size_t i = 0; i < PODS; i++)
        pod_init(&sim.pods[i], &sim, i);
    if (rng_chance(&sim.rng, 200000)) {
        install_calmly(&sim);
        uninstall(&sim);
    }
    if (rng_chance(&sim.rng, 600000))
        install_calmly(&sim);
    operator_begin_faults(&sim);
    if (sim.cluster_id == 0)
        operator_install(&sim);
    pass(&sim, FAULTS_MS);
    if (!sim_is_over(&sim))
        recover(&sim);
    EACH_POD (p, &sim)
        pod_stop(p);
    if (sim.former)
        close_cluster(&sim, sim.former);
    close_cluster(&sim, sim.cluster);
    timers_fini(&sim.timers);
}
