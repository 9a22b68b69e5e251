/* A server's process. It runs the reconciler, and the lifecycle's steps while it has no member. */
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
    if (p->process.running)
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
    if (p->reconciler.env)
        reconciler_fini(&p->reconciler);
    p->reconciler = (struct reconciler){0};
    p->process = (struct sim_process){0};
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
    p->process.running = true;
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
    return p->process.state == LIFE_WAITING || (p->reconciler.member && !site_is_still(p->site));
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

static void on_started(struct site *s)
{
    must(pod_of(s)->site == s && !pod_of(s)->stopped);
    begin_process(pod_of(s));
}

static void on_opened(struct site *s)
{
    reconciler_set_member(&pod_of(s)->reconciler, s->node.member);
}

static void on_closed(struct site *s)
{
    if (pod_of(s)->process.running)
        reconciler_set_member(&pod_of(s)->reconciler, NULL);
}

static void on_left(struct site *s, enum server_state waits_as)
{
    struct reconciler *r = &pod_of(s)->reconciler;
    r->known_cluster = r->cluster_id = s->links.cluster;
    r->member_id = s->links.id;
    pod_of(s)->sim->out->events[EVENT_LEFT_IN_REPAIR] += s->damage.missing;
    reconciler_set_state(r, waits_as, waits_as == SERVER_LOST ? "the member has lost data" : "");
}

static void on_ended(struct site *s)
{
    end_process(pod_of(s));
}

/* The server exits with advice, and the operator gives it an empty volume. */
static void on_unrepairable(struct site *s)
{
    struct pod *p = pod_of(s);
    pod_wipe(p);
    pod_start(p);
}

const struct cluster_manager pod_manager = {.started = on_started,
                                            .opened = on_opened,
                                            .closed = on_closed,
                                            .left = on_left,
                                            .ended = on_ended,
                                            .unrepairable = on_unrepairable,
                                            .changed = check_change,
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
    s->process = &p->process;
    site_endanger_start(s);
}

/* ---- Steps ---- */

static void adopt(struct pod *p, uint64_t cluster)
{
    struct sim *sim = p->sim;
    bool joins = p->action == RECONCILE_JOIN;
    if (joins && cluster != sim->cluster_id)
        SIM_FAIL(sim, "%s joins another cluster", p->name);
    if (!joins && sim->cluster_id != 0)
        sim_replace_cluster(sim);
    if (!joins)
        sim->cluster_id = rng_u64(&sim->rng);
    make_member(p, joins);
}

/* Execute a step of a server without an open member. cluster_life.c executes all others. */
static void notify(struct pod *p, unsigned events, uint64_t cluster)
{
    const struct life_facts facts = {.has_members_file = true, .empty = !p->site};
    const struct life_step step = life_next(p->process.state, events, &facts);
    sim_process_enter(&p->process, &step);
    if (step.action == LIFE_ADOPT) {
        adopt(p, cluster);
    } else if (step.action == LIFE_RETIRE) {
        drop_volume(p);
        reconciler_set_state(&p->reconciler, SERVER_EMPTY, "");
    } else if (step.action != LIFE_RUN) {
        SIM_FAIL(p->sim, "%s gets the impossible action %u", p->name, step.action);
    }
}

static void carry_out(struct pod *p, enum reconcile_action action, uint64_t cluster)
{
    unsigned event = life_event_of(action);
    if (event == LIFE_REMOVED)
        site_leave(p->site);
    else if (event != 0)
        notify(p, event, cluster);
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
    if (!p->process.running) { /* with a volume, site_start begins the process */
        begin_process(p);
        notify(p, 0, 0);
    }
    if (pod_responds(p))
        step(p);
    if (p->process.running)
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
