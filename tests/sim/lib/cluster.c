#include "sim/lib/cluster.h"

#include "core/base/mem.h"
#include "db/member/conflict.h"
#include "db/member/monitor.h"
#include "sim/lib/cluster_inner.h"
#include "wire/raft_request.h"

#include <stdlib.h>

#define FIRST_ID 0x1000u /* of the members; the others follow */

/* A leader changes the configuration only when something of its own term is committed, unless
 * nobody else votes (R9). */
static void check_change(struct site *s, bool leads)
{
    const struct consensus *q = s->node.consensus;
    struct consensus_view *before = &s->before;
    uint64_t configured = consensus_configuration_index(q);
    uint64_t committed = consensus_committed(q);
    if (!leads)
        *before = (struct consensus_view){configured, committed, consensus_quorum(q).voters};
    else if (committed == before->committed && configured > before->configured &&
             before->voters > 1)
        cluster_fail(s->c, "member %zu changes the configuration too early in its term", s->at);
    else if (committed > before->committed)
        before->voters = 0; /* from now on it may */
}

/* A vote, or a new term, is about to be written: whatever rests on it must not come to light before
 * it is. */
static void note_term(struct site *s)
{
    struct cluster *c = s->c;
    uint64_t term = consensus_term(s->node.consensus);
    if (term != s->term && !c->healing && rng_chance(&c->rng, c->odds.term_power_loss_ppm))
        sim_disk_die_at(s->disk, sim_disk_effects(s->disk) +
                                     rng_below(&c->rng, c->odds.term_power_loss_ops));
    s->term = term;
}

/* A change that is given up does not take the one before it along (R14). */
static void note_configuration(struct site *s)
{
    uint64_t configured = consensus_configuration_index(s->node.consensus);
    if (configured < s->settled)
        cluster_fail(s->c, "member %zu gives up the committed configuration of entry %llu", s->at,
                     (unsigned long long)s->settled);
    if (configured > s->configured && s->configured == s->c->configured)
        s->settled = s->configured;
    if (configured > s->configured && consensus_is_leader(s->node.consensus) && !s->c->healing)
        trouble_change(s);
    s->configured = configured;
}

/* One leader a term. */
static void note_leader(struct site *s)
{
    struct cluster *c = s->c;
    bool leads = consensus_is_leader(s->node.consensus);
    check_change(s, leads);
    if (!leads)
        return;
    uint64_t id = s->links.id;
    uint64_t term = consensus_term(s->node.consensus);
    size_t at = term % ARRAY_LEN(c->led);
    if (c->led[at].term == term && c->led[at].leader != id)
        cluster_fail(c, "members %llx and %llx both lead in term %llu",
                     (unsigned long long)c->led[at].leader, (unsigned long long)id,
                     (unsigned long long)term);
    if (c->led[at].term >= term)
        return;
    c->led[at].term = term;
    c->led[at].leader = id;
    c->out->elections++;
    cluster_say(c, "member %zu leads in term %llu (transfer: %s)", s->at, (unsigned long long)term,
                move_reason_name(member_last_move(s->node.member).reason));
}

/* ---- Time ---- */

/* When something happens within the member. */
static uint64_t site_due(struct site *s, enum worker_queue *queue)
{
    struct cluster *c = s->c;
    *queue = QUEUE_COUNT;
    if (!s->up)
        return s->start_ns;
    uint64_t due = timers_next(&s->node.timers);
    enum worker_queue next =
        schedule_next(&s->schedule, &s->node.workers, &c->rng, c->now_ns, &due);
    if (s->fetch_ns != 0 && s->fetch_ns < due) {
        due = s->fetch_ns;
        next = QUEUE_COUNT;
    }
    *queue = next;
    return s->still_until_ns > due ? s->still_until_ns : due;
}

static void run_job(struct site *s, enum worker_queue queue)
{
    schedule_step(&s->schedule, &s->node.workers, queue);
    if (SITE_DISK >> queue & 1)
        durable_note(s);
}

static void site_step(struct site *s, enum worker_queue queue)
{
    struct cluster *c = s->c;
    bool stood = s->still_until_ns != 0;
    trouble_pass(s);
    s->busy = true;
    s->still_until_ns = 0;
    if (stood && s->up && c->client_ns != UINT64_MAX && !site_needs_repair(s))
        clients_meanwhile(s);
    else if (!s->up)
        site_start(s);
    else if (queue != QUEUE_COUNT)
        run_job(s, queue);
    else if (s->fetch_ns != 0 && s->fetch_ns <= c->now_ns)
        site_receive_snapshot(s);
    else
        timers_run(&s->node.timers, c->now_ns);
}

/* Report the events of this turn. Returns true if the member does not serve any more. */
static bool follow_lifecycle(struct site *s)
{
    const struct sim_process *p = s->process;
    if (sim_disk_dead(s->disk))
        site_stop(s, true);
    else if (s->node.stopped)
        site_notify(s, member_has_lost_data(s->node.member) ? LIFE_LOST_DATA : LIFE_FAILED);
    else if (s->node.left)
        site_leave(s);
    else if (p->state == LIFE_REPAIRING)
        damage_continue_repair(s);
    else if (s->node.damaged)
        damage_found(s);
    else if (p->events != 0) /* the step waits for a transfer of the leadership */
        site_notify(s, 0);
    else
        return false;
    return true;
}

void cluster_end_turns(struct cluster *c)
{
    deadlines_step(c);
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        if (!s->up || !s->busy || site_is_still(s))
            continue;
        s->busy = false;
        if (!s->node.stopped && !sim_disk_dead(s->disk)) {
            s->busy = node_turn(&s->node);
            deadlines_observe(s);
        }
        if (follow_lifecycle(s)) {
            if (s->up)
                net_pump(s);
            continue;
        }
        if (!s->is_copy)
            operator_watch(s);
        admission_check(s);
        note_leader(s);
        note_term(s);
        note_configuration(s);
        net_pump(s);
    }
}

static void pass_to(struct cluster *c, uint64_t due)
{
    if (due > c->now_ns)
        c->now_ns = due;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        s->node.now_ns = c->now_ns;
}

/* Clients, administrator and trouble have a time of their own: who comes first? */
static uint64_t *first_outside(struct cluster *c)
{
    uint64_t *first = &c->client_ns;
    if (c->admin_ns < *first)
        first = &c->admin_ns;
    if (c->levels.due_ns < *first)
        first = &c->levels.due_ns;
    return c->trouble_ns < *first ? &c->trouble_ns : first;
}

void cluster_step(struct cluster *c, uint64_t until_ns)
{
    struct site *first = NULL;
    enum worker_queue queue = QUEUE_COUNT;
    const uint64_t *outside = first_outside(c);
    struct pipe *pipe = NULL;
    uint64_t due = net_due(c, &pipe);
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        enum worker_queue q;
        uint64_t at = site_due(s, &q);
        if (at >= due)
            continue;
        due = at;
        first = s;
        queue = q;
    }
    uint64_t next = *outside < due ? *outside : due;
    pass_to(c, next < until_ns ? next : until_ns);
    if (next > until_ns)
        return;
    if (*outside >= due && first)
        site_step(first, queue);
    else if (*outside >= due)
        net_step(c, pipe);
    else if (outside == &c->client_ns)
        clients_step(c);
    else if (outside == &c->admin_ns)
        admin_step(c);
    else if (outside == &c->levels.due_ns)
        levels_step(c);
    else
        trouble_step(c);
    cluster_end_turns(c);
}

/* ---- Beginning and end ---- */

/* All begin with the same entries. */
void cluster_bootstrap(struct cluster *c, size_t n)
{
    struct pb_member members[CLUSTER_MEMBERS_MAX] = {0};
    struct slice urls[CLUSTER_MEMBERS_MAX];
    const struct pb_member_begin_request r = {members, n};
    struct buf body = {0};
    for (size_t i = 0; i < n; i++) {
        site_make(&c->sites[i], c->next_member++, &c->beginning, false);
        c->servers[i] = (struct consensus_server){c->sites[i].links.id, c->sites[i].address};
        urls[i] = slice_str(c->sites[i].address);
        members[i] =
            (struct pb_member){.id = c->servers[i].id, .peer_urls = &urls[i], .peer_urls_n = 1};
    }
    wire_encode(&wire_member_begin_request, &r, &body);
    raft_request_begin(&c->command, 1);
    raft_request_embed(&c->command, RAFT_REQUEST_MEMBER_BEGIN, buf_slice(&body));
    buf_fini(&body);
    c->beginning = (struct consensus_bootstrap){c->servers, n, buf_slice(&c->command)};
}

struct cluster *cluster_new(const struct cluster_options *opt, struct cluster_result *out)
{
    struct cluster *c = mem_zalloc(sizeof(*c));
    *out = (struct cluster_result){.trace = 0xcbf29ce484222325u};
    c->opt = *opt;
    c->odds = opt->odds ? *opt->odds : odds_defaults;
    c->out = out;
    c->now_ns = NS_PER_S;
    c->next_id = 100;
    c->next_member = FIRST_ID;
    c->promises.now_ns = &c->now_ns;
    rng_seed(&c->rng, opt->seed);
    rng_seed(&c->damage_rng, opt->seed ^ 0xda3a6e);
    rng_seed(&c->layout.rng, opt->seed ^ 0x0a7b0d);
    c->client_ns = c->admin_ns = c->trouble_ns = c->levels.due_ns = UINT64_MAX;
    checker_init(&c->checker);
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++)
        c->sites[i] = (struct site){.c = c, .at = i};
    return c;
}

void cluster_free(struct cluster *c)
{
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        c->out->members++;
        site_free(s);
    }
    c->out->sim_ns = c->now_ns;
    net_free(c);
    c->out->v2_expired = c->checker.v2.expired;
    c->out->limited = c->checker.limits.refused;
    checker_fini(&c->checker);
    arena_fini(&c->arena);
    buf_fini(&c->scratch);
    buf_fini(&c->command);
    free(c);
}
