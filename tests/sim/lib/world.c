#include "sim/lib/world_inner.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/mvcc/map_storage.h"
#include "db/state/leases.h"
#include "sim/lib/rights.h"
#include "wire/raft_request.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Per million worlds: those in which authentication is on most of the time. */
#define EVICTION_PPM     200000 /* of the rows that the loop looks at, in a third of the seeds */
#define GUARDED_PPM      400000u
#define QUIET_S          10u  /* at the end: longer than any lease lasts */
#define EFFECTS_TO_CRASH 120u /* power is lost within this many disk effects */

void world_fail(struct world *w, const char *fmt, ...)
{
    if (w->out->failed)
        return;
    va_list args;
    va_start(args, fmt);
    w->out->failed = true;
    vsnprintf(w->out->text, sizeof(w->out->text), fmt, args);
    va_end(args);
}

void world_trace(struct world *w, uint64_t what, uint64_t value)
{
    w->out->trace = (w->out->trace ^ (what << 56 ^ value ^ w->now_ns)) * 0x100000001b3u;
    w->out->trace ^= w->out->trace >> 29;
}

void world_say(struct world *w, const char *fmt, ...)
{
    if (!w->opt.verbose)
        return;
    va_list args;
    va_start(args, fmt);
    fprintf(stderr, "%12.6f s  ", (double)w->now_ns / 1e9);
    vfprintf(stderr, fmt, args);
    fputc('\n', stderr);
    va_end(args);
}

/* ---- What the node says ---- */

static void check_rights(struct world *w, struct state *s)
{
    const char *wrong = rights_check(&w->checker.auth, state_auth(s));
    if (!wrong)
        wrong = checker_limits(&w->checker, state_applied(s), s);
    if (wrong)
        world_fail(w, "after entry %llu: %s", (unsigned long long)w->checker.applied, wrong);
}

static void applied(struct member_observer *o, struct state *s, const struct wal_entry *e,
                    struct member_proposal *p, const struct state_reply *reply, uint64_t took_ns)
{
    struct world *w = CONTAINER_OF(o, struct world, observer);
    struct slice body = e->kind == WAL_COMMAND ? e->body : (struct slice){0};
    uint64_t hash = state_hash(s);
    (void)took_ns;
    if (e->index <= w->checker.applied)
        w->out->replayed++;
    if (e->index <= w->checker.applied && w->clean)
        world_fail(w, "entry %llu is replayed after a clean stop", (unsigned long long)e->index);
    const char *wrong = checker_entry(&w->checker, e->index, body, reply, hash);
    if (!wrong)
        wrong = checker_v2(&w->checker, e->index, s);
    if (!wrong)
        wrong = promises_judge(&w->promises, e, reply, world_is_flight(p));
    if (wrong)
        world_fail(w, "entry %llu: %s", (unsigned long long)e->index, wrong);
    if (e->index == w->checker.applied)
        check_rights(w, s);
    world_trace(w, 1, e->index ^ hash);
    if (p && w->majority.lost)
        world_fail(w, "entry %llu is acknowledged without a majority",
                   (unsigned long long)e->index);
    if (!world_is_flight(p))
        return;
    w->out->refused += reply->error == ETCD_PERMISSION_DENIED;
    world_landed(p, e->index, s, reply);
}

/* ---- Life and death ---- */

static void forget_life(struct world *w)
{
    watchers_end(&w->watchers);
    for (size_t i = 0; i < LAZY_MAX; i++)
        lazy_close(&w->lazies[i]);
    promises_end(&w->promises);
    w->schedule = (struct schedule){0};
}

static void note_majority(struct world *w)
{
    const char *wrong = majority_note(&w->majority, &w->node);
    if (wrong)
        world_fail(w, "%s", wrong);
}

static void power_loss(struct world *w)
{
    bool undo = rng_chance(&w->rng, 500000);
    w->clean = false;
    world_say(w, "power loss after %llu effects", (unsigned long long)sim_disk_effects(w->disk));
    sim_disk_die_at(w->disk, 0);
    forget_life(w);
    node_crash(&w->node);
    sim_disk_crash(w->disk, &w->rng);
    map_storage_power_loss(w->storage, undo);
    w->out->power_losses++;
    w->out->undone_commits += undo;
    world_trace(w, 5, undo);
}

static void kill_process(struct world *w)
{
    world_say(w, "kill");
    sim_disk_die_at(w->disk, 0);
    forget_life(w);
    node_crash(&w->node);
    sim_disk_restart(w->disk);
    map_storage_power_loss(w->storage, false);
    w->out->kills++;
    world_trace(w, 6, 0);
}

static void clean_stop(struct world *w)
{
    world_say(w, "clean stop");
    for (size_t i = 0; i < LAZY_MAX; i++)
        lazy_close(&w->lazies[i]);
    watchers_end(&w->watchers);
    node_stop(&w->node);
    w->clean = !w->node.stopped && !sim_disk_dead(w->disk);
    world_flights_check(w);
    forget_life(w);
    sim_disk_restart(w->disk);
    map_storage_power_loss(w->storage, true); /* a sync has made it safe */
    w->out->clean_stops++;
    world_trace(w, 7, 0);
}

static void after_start(struct world *w)
{
    uint64_t applied = state_applied(w->node.state);
    uint64_t term = consensus_term(w->node.consensus);
    bool leads = consensus_is_leader(w->node.consensus);
    w->node.wall_ns = V2_MODEL_WALL_NS;
    w->out->checkpoint_starts += checkpointer_was_used(state_checkpointer(w->node.state));
    note_majority(w);
    if (!leads && !w->majority.lost)
        world_fail(w, "the only voter does not lead");
    if (leads && term <= w->last_term) /* R8: it must not lead twice in one term */
        world_fail(w, "term %llu after term %llu", (unsigned long long)term,
                   (unsigned long long)w->last_term);
    w->last_term = term;
    if (applied < w->checker.acknowledged)
        world_fail(w, "entry %llu was acknowledged, but after the crash the log ends at %llu",
                   (unsigned long long)w->checker.acknowledged, (unsigned long long)applied);
    if (applied == w->checker.applied)
        check_rights(w, w->node.state);
    const char *wrong = checker_state(&w->checker, applied, state_hash(w->node.state));
    if (wrong)
        world_fail(w, "after a start at entry %llu: %s", (unsigned long long)applied, wrong);
    world_say(w, "started: applied %llu", (unsigned long long)applied);
}

/* A start can itself be interrupted: by power loss, an error, or a disk without room. */
static void start(struct world *w)
{
    for (unsigned tries = 0; tries < 20 && !w->out->failed; tries++) {
        struct err err = {0};
        sim_disk_set_capacity(w->disk, UINT64_MAX);
        map_storage_set_capacity(w->storage, UINT64_MAX);
        w->full_until_ns = 0;
        uint64_t in = rng_between(&w->rng, 1, 12);
        uint64_t at = sim_disk_effects(w->disk) + in;
        bool interrupt = tries < 3 && rng_chance(&w->rng, 200000);
        sim_disk_die_at(w->disk, interrupt ? at : UINT64_MAX);
        struct node_place place = {.disk = w->disk,
                                   .storage = w->storage,
                                   .now_ns = w->now_ns,
                                   .seed = rng_u64(&w->rng),
                                   .checkpoints = true,
                                   .observer = &w->observer};
        place.alone = majority_forces(&w->majority, &w->rng);
        enum rc rc = node_start(&w->node, &place, &err);
        world_trace(w, 8, (uint64_t)rc);
        if (rc == RC_OK && !w->node.stopped && !sim_disk_dead(w->disk)) {
            sim_disk_die_at(w->disk, UINT64_MAX);
            after_start(w);
            w->clean = false;
            if (place.alone && w->majority.lost)
                world_fail(w, "a start with --force-new-cluster leaves other voters");
            kv_loads_enable(state_kv(w->node.state));
            watchers_begin(&w->watchers, state_kv(w->node.state));
            return;
        }
        if (!sim_disk_dead(w->disk)) {
            world_fail(w, "the node does not start: %s", err.text[0] ? err.text : w->node.why);
            return;
        }
        power_loss(w);
    }
    world_fail(w, "the node did not start in twenty tries");
}

static void grow_cluster(struct world *w)
{
    struct buf request = {0};
    majority_request(++w->next_id, &request);
    world_say(w, "another voter is added");
    world_propose(
        w, &(struct member_request){.field = RAFT_REQUEST_MEMBER_ADD, .body = buf_slice(&request)});
    buf_fini(&request);
    if (rng_chance(&w->rng, 500000)) /* before storage has it */
        sim_disk_die_at(w->disk, sim_disk_effects(w->disk) + rng_between(&w->rng, 1, 40));
}

/* Sometimes arrange a failure for a little later. */
static void trouble(struct world *w)
{
    uint64_t effects = sim_disk_effects(w->disk);
    switch (rng_below(&w->rng, w->grows ? 9 : 8)) {
    case 0:
    case 1:
        sim_disk_die_at(w->disk, effects + rng_between(&w->rng, 1, EFFECTS_TO_CRASH));
        return;
    case 2:
        kill_process(w);
        break;
    case 3:
        sim_disk_fail_at(w->disk, effects + rng_between(&w->rng, 1, 40), RC_IO);
        w->out->disk_errors++;
        return;
    case 4:
        sim_disk_set_capacity(w->disk, sim_disk_used(w->disk) + rng_below(&w->rng, 40000));
        if (rng_chance(&w->rng, 500000))
            map_storage_set_capacity(w->storage, 1);
        w->full_until_ns = w->now_ns + rng_below(&w->rng, 3000 * (uint64_t)NS_PER_MS);
        w->out->full_disks++;
        world_say(w, "the disk is full for a while");
        return;
    case 5:
        w->node.wall_ns = rng_u64(&w->rng);
        world_say(w, "somebody sets the clock");
        return;
    case 6: {
        uint64_t ns = rng_below(&w->rng, 6000 * (uint64_t)NS_PER_MS);
        w->now_ns += ns;
        w->next_client_ns += ns; /* they wait in the socket */
        w->out->pauses++;
        world_say(w, "the process stands still");
        return;
    }
    case 8:
        grow_cluster(w);
        return;
    default:
        if (w->full_until_ns != 0)
            return;
        clean_stop(w);
        break;
    }
    start(w);
}

/* ---- Time ---- */

/* Go to the next thing that happens, and let it happen. */
static void step(struct world *w)
{
    uint64_t due = w->next_client_ns;
    uint64_t timer = timers_next(&w->node.timers);
    enum worker_queue queue =
        schedule_next(&w->schedule, &w->node.workers, &w->rng, w->now_ns, &due);
    bool timed = timer < due;
    if (timed)
        due = timer;
    if (due > w->now_ns)
        w->now_ns = due;
    w->node.now_ns = w->now_ns;
    if (w->full_until_ns != 0 && w->now_ns >= w->full_until_ns) {
        sim_disk_set_capacity(w->disk, UINT64_MAX);
        map_storage_set_capacity(w->storage, UINT64_MAX);
        w->full_until_ns = 0;
    }
    if (timed)
        timers_run(&w->node.timers, w->now_ns);
    else if (queue != QUEUE_COUNT)
        schedule_step(&w->schedule, &w->node.workers, queue);
    else
        world_clients(w);
}

/* The end of a turn; then what a supervisor would see. */
static void turn(struct world *w)
{
    if (!w->node.stopped && !sim_disk_dead(w->disk))
        (void)node_turn(&w->node);
    w->out->slices += consensus_is_applying(w->node.consensus);
    note_majority(w);
    world_flights_check(w);
    if (sim_disk_dead(w->disk)) {
        power_loss(w);
        start(w);
    } else if (w->node.stopped) {
        world_say(w, "stopped: %s", w->node.why);
        if (rng_chance(&w->rng, 300000)) {
            power_loss(w);
            start(w);
            return;
        }
        /* After a failed sync, its data are still in the page cache at the next start; then power
         * is lost. */
        kill_process(w);
        start(w);
        if (rng_chance(&w->rng, 600000))
            sim_disk_die_at(w->disk, sim_disk_effects(w->disk) + rng_between(&w->rng, 1, 30));
    }
}

/* Without clients every lease must end, and every v2 node whose time is up. */
static void outlive_leases(struct world *w)
{
    uint64_t until = w->now_ns + QUIET_S * (uint64_t)NS_PER_S;
    w->quiet = true;
    sim_disk_die_at(w->disk, UINT64_MAX);
    sim_disk_set_capacity(w->disk, UINT64_MAX);
    map_storage_set_capacity(w->storage, UINT64_MAX);
    w->full_until_ns = 0;
    while (!w->out->failed && w->now_ns < until) {
        if (w->majority.lost) { /* someone does something about it */
            kill_process(w);
            start(w);
        }
        step(w);
        turn(w);
    }
    if (!w->out->failed && leases_count(state_leases(w->node.state)) > 0)
        world_fail(w, "a lease whose time is up is still there");
    if (v2_model_is_overdue(&w->checker.v2, node_wall_ns(&w->node)))
        world_fail(w, "a v2 node whose time is up is still there");
}

static uint64_t crashes(const struct world_result *r)
{
    return r->power_losses + r->kills;
}

static void live(struct world *w)
{
    uint64_t step_max = w->opt.ops * 400; /* a node that makes no progress is a failure, too */
    uint64_t steps = 0;
    while (!w->out->failed && (w->out->writes < w->opt.ops || crashes(w->out) < w->opt.crashes)) {
        step(w);
        turn(w);
        const char *wrong = watchers_check(&w->watchers);
        if (wrong)
            world_fail(w, "%s", wrong);
        if (!w->out->failed && rng_chance(&w->rng, 2000))
            trouble(w);
        if (++steps > step_max)
            world_fail(w, "no progress: %llu writes and %llu crashes in %llu steps",
                       (unsigned long long)w->out->writes, (unsigned long long)crashes(w->out),
                       (unsigned long long)steps);
    }
}

void world_run(const struct world_options *opt, struct world_result *out)
{
    struct world *w = mem_zalloc(sizeof(*w));
    *out = (struct world_result){.trace = 0xcbf29ce484222325u};
    w->opt = *opt;
    w->out = out;
    w->now_ns = NS_PER_S;
    w->next_client_ns = w->now_ns;
    w->reading = (struct reading){.read.done = world_read_done, .w = w};
    w->observer = (struct member_observer){.applied = applied, .answers = true};
    rng_seed(&w->rng, opt->seed);
    rng_seed(&w->disk_rng, rng_u64(&w->rng));
    w->grows = rng_chance(&w->rng, 250000);
    w->guarded = rng_chance(&w->rng, GUARDED_PPM);
    w->limited = w->guarded && opt->seed % 2 == 0;
    w->disk = sim_disk_new(&w->disk_rng);
    w->storage = map_storage_new();
    if (opt->seed % 3 == 0)
        map_storage_set_eviction(w->storage, opt->seed % 2 ? EVICTION_PPM : EVICTION_PPM / 10,
                                 opt->seed);
    checker_init(&w->checker);
    watchers_init(&w->watchers, &w->checker.model);
    w->promises.now_ns = &w->now_ns;
    start(w);
    live(w);
    if (!out->failed)
        outlive_leases(w);
    if (w->node.member) {
        sim_disk_die_at(w->disk, 0);
        forget_life(w);
        node_crash(&w->node);
    }
    out->watched = w->watchers.batches;
    out->watch_lost = w->watchers.lost;
    out->sim_ns = w->now_ns;
    out->majorities = w->majority.times;
    out->renewals = w->promises.renewed;
    out->limited = w->checker.limits.refused;
    out->v2_expired = w->checker.v2.expired;
    checker_fini(&w->checker);
    storage_close(w->storage);
    sim_disk_free(w->disk);
    arena_fini(&w->arena);
    buf_fini(&w->scratch);
    free(w);
}
