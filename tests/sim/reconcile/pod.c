/* A server's process. It drives the reconciler as src/server/run/membership.c does. */
#include "core/base/must.h"
#include "sim/reconcile/sim.h"

#include <inttypes.h>
#include <stdio.h>

const char *const action_names[ACTIONS] = {"wait",   "add",    "promote", "remove", "transfer",
                                           "new-id", "create", "join",    "leave",  "retire"};

/* ---- The environment ---- */

static uint64_t mono_ns(struct clock *clock)
{
    const struct pod *p = CONTAINER_OF(clock, struct pod, clock);
    return sim_now(p->sim) + p->skipped_ns;
}

static uint64_t wall_ns(struct clock *clock)
{
    return sim_now(CONTAINER_OF(clock, struct pod, clock)->sim);
}

static void on_log(struct log *log, enum log_level level, const char *event,
                   const struct log_pair *pairs)
{
    struct pod *p = CONTAINER_OF(log, struct pod, log);
    (void)level;
    if (strcmp(event, "members.step") != 0)
        return;
    for (unsigned i = 0; i < ACTIONS; i++)
        if (slice_is(pairs[0].value.s, action_names[i]))
            p->action = i;
    must(p->action != RECONCILE_WAIT && strcmp(pairs[2].name, "member-id") == 0);
    p->target = pairs[2].value.u;
    cluster_say(p->sim->cluster, "%s: %s %s (%" PRIx64 "): %s", p->name, action_names[p->action],
                (const char *)pairs[1].value.s.p, p->target, (const char *)pairs[3].value.s.p);
}

/* ---- The file ---- */

static void read_file(struct pod *p)
{
    AUTO(buf_fini) struct buf text = {0};
    struct members_file file;
    struct err error = {0};
    unsigned deadline_s = (unsigned)(p->sim->deadline_ns / NS_PER_S);
    buf_printf(&text, "bootstrap-until=1970-01-01T00:%02u:%02uZ\n", deadline_s / 60,
               deadline_s % 60);
    EACH_POD (o, p->sim)
        if (pod_is_in(o, p->mounted))
            buf_printf(&text, "%s=%s\n", o->name, o->url);
    if (p->mounted > LISTS)
        buf_printf(&text, "%s=%s\npod", p->name, p->url);
    enum rc rc = members_file_parse("members", buf_slice(&text), false, &file, &error);
    must((rc == RC_OK) == (p->mounted < LISTS));
    if (rc == RC_OK)
        p->loaded = p->mounted;
    reconciler_set_file(&p->reconciler, &file, &error);
}

void pod_mount(struct pod *p, size_t list)
{
    cluster_say(p->sim->cluster, "%s gets the list %02x", p->name,
                list < LISTS ? p->sim->lists[list] : 0);
    p->mounted = list;
    if (p->running)
        read_file(p);
}

static void on_delivery(struct timer *t)
{
    struct pod *p = CONTAINER_OF(t, struct pod, delivery);
    pod_mount(p, p->sim->list);
}

/* ---- The process ---- */

static void end_process(struct pod *p)
{
    if (p->running)
        reconciler_fini(&p->reconciler);
    p->running = p->opening = false;
    timer_stop(&p->sim->timers, &p->step);
}

static void begin_process(struct pod *p)
{
    static const char *const seed = "http://service:2379";
    end_process(p);
    p->reconciler =
        (struct reconciler){.env = &p->env,
                            .name = p->name,
                            .path = "members",
                            .seeds = {&seed, p->sim->has_seed},
                            .may_create = p->sim->state_new,
                            .contacts = {.ask = reports_ask, .release = reports_release}};
    reconciler_init(&p->reconciler);
    p->running = true;
    p->loaded = LISTS;
    read_file(p);
    sim_after(p->sim, &p->step, 0);
}

static void close_member(struct site *s, bool power_loss)
{
    if (s->up)
        site_stop(s, power_loss);
    s->start_ns = UINT64_MAX;
}

void pod_start(struct pod *p)
{
    uint64_t ms = rng_below(&p->sim->rng, sim_faults(p->sim, 50) ? 2000 : 20);
    if (p->stopped && p->site)
        p->site->start_ns = sim_now(p->sim) + ms * NS_PER_MS;
    else if (p->stopped)
        sim_after(p->sim, &p->step, ms);
    p->stopped = false;
}

void pod_stop(struct pod *p)
{
    cluster_say(p->sim->cluster, "%s stops", p->name);
    if (p->site)
        close_member(p->site, sim_faults(p->sim, 50));
    end_process(p);
    p->stopped = true;
}

void pod_restart(struct pod *p)
{
    pod_stop(p);
    pod_start(p);
}

static void drop_volume(struct pod *p)
{
    if (p->site)
        site_free(p->site);
    p->site = NULL;
}

void pod_wipe(struct pod *p)
{
    pod_stop(p);
    cluster_say(p->sim->cluster, "%s loses its volume", p->name);
    drop_volume(p);
}

bool pod_responds(const struct pod *p)
{
    const struct reconciler *r = &p->reconciler;
    return p->running && !p->opening &&
           (r->state != SERVER_MEMBER || (r->member && !site_is_still(p->site)));
}

bool pod_serves(const struct pod *p)
{
    return p->site && p->site->up && member_service(p->site->node.member) == MEMBER_SERVES_ALL;
}

/* ---- The member ---- */

static struct pod *pod_of(const struct site *s)
{
    return &CONTAINER_OF(s->c->manager, struct sim, manager)->pods[s->at];
}

/* The cluster simulation restarts a crashed member by itself, which means a new process. */
static bool on_opened(struct site *s, enum rc rc)
{
    struct pod *p = pod_of(s);
    must(p->site == s && !p->stopped);
    if (!p->running || !(p->opening || s->installs))
        begin_process(p);
    p->opening = false;
    if (rc == RC_OK) {
        reconciler_set_member(&p->reconciler, s->node.member);
    } else if (rc == RC_FOREIGN && s->lost) {
        p->reconciler.known_cluster = p->reconciler.cluster_id = s->links.cluster;
        p->reconciler.member_id = s->links.id;
        reconciler_set_state(&p->reconciler, SERVER_LOST, "the member has lost data");
        close_member(s, false);
        return true;
    } else {
        end_process(p);
    }
    return false;
}

static void on_closed(struct site *s)
{
    reconciler_set_member(&pod_of(s)->reconciler, NULL);
}

static void on_removed(struct site *s)
{
    close_member(s, false);
    reconciler_set_state(&pod_of(s)->reconciler, SERVER_REMOVED, "");
}

const struct cluster_manager pod_manager = {on_opened, on_closed, on_removed, check_change,
                                            .client_pause_ns = 80 * (uint64_t)NS_PER_MS};

static void make_member(struct pod *p, bool joins)
{
    struct site *s = &p->sim->cluster->sites[p->at];
    site_make(s, p->reconciler.member_id, NULL, joins);
    snprintf(s->address, sizeof(s->address), "%s", p->url);
    s->name = p->name;
    s->links.cluster = p->sim->cluster_id;
    s->links.raises_new_cluster = true;
    p->site = s;
    p->volume_ns = sim_now(p->sim);
    p->opening = true;
    site_endanger_start(s);
}

/* ---- Steps ---- */

static void carry_out(struct pod *p, enum reconcile_action action, uint64_t cluster)
{
    struct sim *sim = p->sim;
    if (action == RECONCILE_CREATE) {
        if (sim->cluster_id != 0)
            sim_replace_cluster(sim);
        sim->cluster_id = rng_u64(&sim->rng);
        make_member(p, false);
    } else if (action == RECONCILE_JOIN) {
        if (cluster != sim->cluster_id)
            SIM_FAIL(sim, "%s joins another cluster", p->name);
        make_member(p, true);
    } else if (action == RECONCILE_LEAVE) {
        site_leave(p->site);
    } else if (action == RECONCILE_RETIRE) {
        drop_volume(p);
        reconciler_set_state(&p->reconciler, SERVER_EMPTY, "");
    }
}

/* A leader's change is lost, or reaches only some disks. */
static void crash(struct pod *p)
{
    struct site *s = p->site;
    p->sim->out->crashes_after[p->action]++;
    if (s && s->up && sim_faults(p->sim, 70))
        sim_disk_die_at(s->disk, sim_disk_effects(s->disk) + rng_below(&p->sim->rng, 8));
    else
        pod_restart(p);
}

static void step(struct pod *p)
{
    struct sim *sim = p->sim;
    const struct err before = p->reconciler.reason;
    uint64_t cluster = 0;
    p->action = RECONCILE_WAIT;
    enum reconcile_action action = reconciler_step(&p->reconciler, &cluster);
    if (sim->verbose && strcmp(before.text, p->reconciler.reason.text) != 0)
        cluster_say(sim->cluster, "%s: \"%s\"", p->name, p->reconciler.reason.text);
    if (!check_step(p) || p->action == RECONCILE_WAIT)
        return;
    sim->out->actions[p->action]++;
    cluster_trace(sim->cluster, p->action, p->target);
    if (p->site)
        p->site->busy = true;
    if (sim_faults(sim, 4)) { /* before the action has any effect */
        pod_restart(p);
        return;
    }
    carry_out(p, action, cluster);
    if (sim_faults(sim, 10))
        crash(p);
}

static void on_step(struct timer *t)
{
    struct pod *p = CONTAINER_OF(t, struct pod, step);
    if (!p->running)
        begin_process(p);
    if (pod_responds(p))
        step(p);
    if (p->running)
        sim_after(p->sim, t, p->reconciler.settled ? CONTACTS_RETRY_MS : RECONCILER_STEP_MS);
}

void pod_init(struct pod *p, struct sim *sim, size_t at)
{
    *p = (struct pod){.sim = sim,
                      .at = at,
                      .stopped = true,
                      .env = {.clock = &p->clock, .rng = &sim->rng, .log = &p->log},
                      .clock = {mono_ns, wall_ns},
                      .log = {LOG_INFO, on_log},
                      .step.fire = on_step,
                      .delivery.fire = on_delivery};
    snprintf(p->name, sizeof(p->name), "pod%c", (char)('0' + at));
    snprintf(p->url, sizeof(p->url), "http://pod%c:2380", (char)('0' + at));
}
