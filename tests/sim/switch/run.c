/* One run: create the cluster, cause faults, stop them, and require the switch to finish. */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/wr.h"
#include "db/mvcc/map_storage.h"
#include "db/state/etcd_version.h"
#include "sim/switch/sim.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define TROUBLE_NS  (20000 * MS)
#define PATIENCE_NS (60000 * MS)

void host_fail(const struct host *h, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    va_end(args);
    host_say(h, "FAILS: %s", text);
    err_set(&h->sim->out->failure, RC_INVALID, "member %" PRIu64 " %s", h->id, text);
}

void host_say(const struct host *h, const char *fmt, ...)
{
    if (!h->sim->opt.verbose)
        return;
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    va_end(args);
    printf("%10.6f s  member %" PRIu64 " %s\n", (double)h->sim->now_ns / 1e9, h->id, text);
}

/* ---- The initial cluster ---- */

static void import_row(struct sim *s, enum table table, struct slice key, struct slice value)
{
    const struct storage_op op = {table, STORAGE_PUT, key, value};
    must(storage_commit(s->imported, &op, 1) == RC_OK);
}

static void add_founder(struct sim *s, bool learner)
{
    struct host *h = host_add(s, s->calm || sim_chance(s, 40) ? RUNS_MOAT : RUNS_ETCD);
    struct roster *roster = &s->checker.roster;
    struct slice url = slice_str(h->url);
    const struct pb_member m = {
        .id = h->id, .peer_urls = &url, .peer_urls_n = 1, .is_learner = learner};
    AUTO(buf_fini) struct buf row = {0};
    uint8_t key[sizeof(h->id)];
    store_u64_big(key, h->id);
    wire_encode(&wire_member, &m, &row);
    import_row(s, TABLE_MEMBER, slice_of(key, sizeof(key)), buf_slice(&row));
    roster->v[roster->n++] = (struct roster_row){h->id, learner ? ROSTER_LEARNER : ROSTER_VOTER};
    h->blocks = true;
}

static void create_cluster(struct sim *s)
{
    static const size_t sizes[] = {1, 2, 3, 3, 3, 3, 5, 5};
    size_t voters = s->calm ? s->opt.voters : sizes[rng_below(&s->rng, ARRAY_LEN(sizes))];
    uint32_t version = (uint32_t)rng_between(&s->rng, 4, 7);
    s->imported = map_storage_new();
    import_row(s, TABLE_META, SLICE_LIT(META_ETCD_VERSION), slice_of(&version, sizeof(version)));
    for (size_t i = 0; i < voters; i++)
        add_founder(s, false);
    if (!s->calm && sim_chance(s, 25))
        add_founder(s, true);
    if (!s->calm && voters > 2 && sim_chance(s, 5)) {
        s->to_remove = sim_pick(s);
        s->to_remove->differs = true;
        host_say(s->to_remove, "has different data");
    }
    if (!s->calm && s->host_n > 1 && sim_chance(s, 15)) {
        struct host *from = sim_pick(s);
        from->to[from->id % s->host_n].only_http = true;
        host_say(from, "reaches the next member only with etcd's protocol");
    }
    EACH_HOST (h, s)
        host_import(h);
    s->loss_percent = sim_chance(s, 30) ? 0 : (unsigned)rng_below(&s->rng, 15);
    s->swap_percent = (unsigned)rng_between(&s->rng, 5, 70);
}

/* ---- Events ---- */

/* Return the time of the host's next event. *queue is QUEUE_COUNT unless that is a job's step. */
static uint64_t next_event(struct host *h, enum worker_queue *queue)
{
    struct sim *s = h->sim;
    uint64_t job_ns = UINT64_MAX;
    *queue = QUEUE_COUNT;
    if (!h->up)
        return h->gone ? UINT64_MAX : h->due_ns;
    uint64_t turn_ns = min_u64(h->due_ns, timers_next(&h->node.timers));
    enum worker_queue first =
        schedule_next(&h->schedule, &h->node.workers, &s->rng, s->now_ns, &job_ns);
    job_ns = max_u64(job_ns, h->hung_until_ns);
    if (job_ns < turn_ns)
        *queue = first;
    return max_u64(min_u64(job_ns, turn_ns), h->paused_until_ns);
}

static void step(struct sim *s)
{
    uint64_t due_ns = timers_next(&s->timers);
    struct host *next = NULL;
    enum worker_queue next_queue = QUEUE_COUNT;
    EACH_HOST (h, s) {
        enum worker_queue queue;
        uint64_t at = next_event(h, &queue);
        if (at < due_ns) {
            due_ns = at;
            next = h;
            next_queue = queue;
        }
    }
    /* A host's work takes time, so that a busy loop cannot stop the clock. */
    uint64_t earliest_ns = min_u64(s->now_ns + MS / 100, timers_next(&s->timers));
    s->now_ns = max_u64(due_ns, earliest_ns);
    EACH_HOST (h, s)
        h->node.now_ns = s->now_ns;
    if (!next) {
        timers_run(&s->timers, s->now_ns);
    } else if (next_queue == QUEUE_COUNT) {
        host_step(next);
    } else {
        schedule_step(&next->schedule, &next->node.workers, next_queue);
        host_wake(next);
    }
}

/* ---- The end ---- */

static bool has_finished(const struct host *h)
{
    return h->finished;
}

static bool has_served(const struct host *h)
{
    return h->has_written && h->has_read;
}

/* The checker has compared the state after each entry, so the final states are then equal. */
static bool has_caught_up(const struct host *h)
{
    return h->up && !h->missing && state_applied(h->node.state) == h->sim->checker.applied;
}

static struct host *find_lacking(struct sim *s, bool (*condition)(const struct host *h))
{
    EACH_HOST (h, s)
        if (!condition(h) && roster_has(&s->checker.roster, h->id))
            return h;
    return NULL;
}

static void describe(const struct host *h)
{
    struct switch_status status;
    const struct consensus *q = h->node.consensus;
    host_say(h,
             "has term %" PRIu64 ", leader %" PRIu64 ", applied %" PRIu64 ", committed %" PRIu64
             ", last index %" PRIu64 ": %s",
             consensus_term(q), consensus_leader(q), consensus_applied(q), consensus_committed(q),
             consensus_last_index(q),
             switch_status(h->node.member, &status) ? status.blocker : "taken over");
}

static void await(struct sim *s, bool (*condition)(const struct host *h), const char *what)
{
    uint64_t until_ns = s->now_ns + PATIENCE_NS;
    const struct host *lacking;
    while (s->out->failure.rc == RC_OK && (lacking = find_lacking(s, condition))) {
        step(s);
        if (s->now_ns < until_ns)
            continue;
        host_fail(lacking, "does not %s, although the faults have stopped", what);
        EACH_HOST (h, s)
            if (h->up)
                describe(h);
    }
}

static void play(struct sim *s)
{
    uint64_t until_ns = s->calm ? 0 : sim_within(s, TROUBLE_NS) + TROUBLE_NS;
    while (s->out->failure.rc == RC_OK && s->now_ns < until_ns) {
        step(s);
        if (!find_lacking(s, has_finished)) /* moat-cluster covers what follows */
            until_ns = min_u64(until_ns, s->now_ns + 3000 * MS);
    }
    s->calm = true;
    await(s, has_finished, "finish the switch");
    EACH_HOST (h, s) {
        h->has_written = h->has_read = false;
        if (!sim_disk_dead(h->disk))
            sim_disk_die_at(h->disk, UINT64_MAX);
    }
    await(s, has_served, "serve clients");
    timer_stop(&s->timers, &s->client);
    await(s, has_caught_up, "catch up");
}

void sim_run(const struct sim_options *opt, struct sim_result *out)
{
    struct sim *s = mem_alloc(sizeof(*s));
    struct sim_result result = {0};
    *s = (struct sim){.opt = *opt,
                      .out = &result,
                      .calm = opt->voters != 0,
                      .first_moat_term = UINT64_MAX,
                      .connect.fire = net_on_connect,
                      .client.fire = clients_on_timer,
                      .trouble.fire = operator_on_trouble,
                      .damage.fire = operator_on_damage,
                      .operate.fire = operator_on_timer};
    rng_seed(&s->rng, opt->seed);
    list_init(&s->packets);
    checker_init(&s->checker);
    create_cluster(s);
    timer_start(&s->timers, &s->connect, 0);
    timer_start(&s->timers, &s->client, 0);
    timer_start(&s->timers, &s->trouble, sim_within(s, 4000 * MS));
    timer_start(&s->timers, &s->operate, sim_within(s, 4000 * MS));
    timer_start(&s->timers, &s->damage, sim_within(s, 15000 * MS));
    play(s);
    *out = result;
    s->opt.verbose = false;
    EACH_HOST (h, s) {
        host_stop(h, false);
        bit_flip_undo(&h->flip, h->storage);
        storage_close(h->storage);
        sim_disk_free(h->disk);
    }
    net_drop_all(s);
    storage_close(s->imported);
    checker_fini(&s->checker);
    timers_fini(&s->timers);
    free(s);
}
