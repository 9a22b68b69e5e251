#include "sim/cluster.h"

#include "base/mem.h"
#include "sim/cluster_inner.h"
#include "wire/raft_request.h"

#include <stdlib.h>

#define FIRST_ID 0x1000u /* of the members; the others follow */

/* A leader changes the configuration only when something of its own term is committed, unless
 * nobody else votes (R9). */
static void check_change(struct site *s, bool leads)
{
    const struct quorum *q = s->node.quorum;
    struct consensus *before = &s->before;
    uint64_t configured = quorum_configuration_index(q);
    uint64_t committed = quorum_committed(q);
    if (!leads)
        *before = (struct consensus){configured, committed, quorum_majority(q).voters};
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
    uint64_t term = quorum_term(s->node.quorum);
    if (term != s->term && !c->healing && rng_chance(&c->rng, 100000))
        sim_disk_die_at(s->disk, sim_disk_effects(s->disk) + rng_below(&c->rng, 3));
    s->term = term;
}

/* A change that is given up does not take the one before it along (R14). */
static void note_configuration(struct site *s)
{
    uint64_t configured = quorum_configuration_index(s->node.quorum);
    if (configured < s->settled)
        cluster_fail(s->c, "member %zu gives up the committed configuration of entry %llu", s->at,
                     (unsigned long long)s->settled);
    if (configured > s->configured && s->configured == s->c->configured)
        s->settled = s->configured;
    if (configured > s->configured && quorum_is_leader(s->node.quorum) && !s->c->healing)
        trouble_change(s);
    s->configured = configured;
}

/* One leader a term. */
static void note_leader(struct site *s)
{
    struct cluster *c = s->c;
    bool leads = quorum_is_leader(s->node.quorum);
    check_change(s, leads);
    if (!leads)
        return;
    uint64_t id = s->links.id;
    uint64_t term = quorum_term(s->node.quorum);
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
    cluster_say(c, "member %zu leads in term %llu", s->at, (unsigned long long)term);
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
    uint64_t timer = due;
    enum worker_queue next =
        schedule_next(&s->schedule, &s->node.workers, &c->rng, c->now_ns, &due);
    if (next != QUEUE_COUNT && s->hung_until_ns > c->now_ns && next != QUEUE_POOL) {
        next = s->hung_until_ns < timer ? next : QUEUE_COUNT;
        due = s->hung_until_ns < timer ? s->hung_until_ns : timer;
    }
    if (s->fetch_ns != 0 && s->fetch_ns < due) {
        due = s->fetch_ns;
        next = QUEUE_COUNT;
    }
    *queue = next;
    return s->still_until_ns > due ? s->still_until_ns : due;
}

static void site_step(struct site *s, enum worker_queue queue)
{
    struct cluster *c = s->c;
    bool stood = s->still_until_ns != 0;
    trouble_pass(s);
    s->busy = true;
    s->still_until_ns = 0;
    if (stood && s->up)
        clients_meanwhile(s);
    else if (!s->up)
        site_start(s);
    else if (queue != QUEUE_COUNT)
        schedule_step(&s->schedule, &s->node.workers, queue);
    else if (s->fetch_ns != 0 && s->fetch_ns <= c->now_ns)
        site_install(s);
    else
        timers_run(&s->node.timers, c->now_ns);
}

void cluster_end_turns(struct cluster *c)
{
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        if (!s->up || !s->busy || site_is_still(s))
            continue;
        s->busy = false;
        if (!s->node.stopped && !sim_disk_dead(s->disk))
            s->busy = node_turn(&s->node);
        if (sim_disk_dead(s->disk) || s->node.stopped) {
            site_stop(s, sim_disk_dead(s->disk) || rng_chance(&c->rng, 500000));
            continue;
        }
        if (s->node.left) {
            site_leave(s);
            continue;
        }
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

/* ---- The end: everything works again ---- */

/* Who should serve, and does not yet; NULL: nobody. */
static const char *lacking_service(struct cluster *c, size_t *at)
{
    const struct roster *r = &c->judge.roster;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        *at = s->at;
        if (s->stranded || (r->n > 0 && !roster_has(r, s->links.id)))
            continue;
        if (!s->up)
            return "a member is not up";
        if (s->written == 0)
            return "a member takes no writes";
        if (s->reading.answered == 0)
            return "a member answers no reads";
        if (!admission_is_complete(s))
            return "a member holds its clients back";
    }
    return NULL;
}

/* What is still not as it should be, and where; NULL: nothing. */
static const char *lacking(struct cluster *c, size_t *at)
{
    const struct roster *r = &c->judge.roster;
    if (!admin_is_done(c))
        return "a change of members is not done";
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        *at = s->at;
        if (r->n > 0 && !roster_has(r, s->links.id))
            return "a removed member is still there";
        if (s->up && quorum_is_leader(s->node.quorum) &&
            v2_model_is_overdue(&c->judge.v2, node_wall_ns(&s->node)))
            return "a v2 node whose time is up is still there";
    }
    const char *lack = lacking_service(c, at);
    return lack ? lack : admin_disagreement(c);
}

/* A former member learns it from those that it knows. If all of these have gone, too, somebody ends
 * it. */
static void end_strangers(struct cluster *c)
{
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        bool heard = roster_has(&c->judge.roster, s->links.id) || c->judge.roster.n == 0;
        for (struct site *o = site_after(c, NULL); o; o = site_after(c, o))
            heard = heard || (roster_has(&c->judge.roster, o->links.id) && (s->known >> o->at & 1));
        if (!heard && s->up)
            site_free(s);
    }
}

enum healed { MAJORITY, EVERYTHING };

static void heal(struct cluster *c, enum healed healed)
{
    uint64_t until = c->now_ns + CLUSTER_HEAL_S * (uint64_t)NS_PER_S;
    const char *what = healed == MAJORITY ? "a majority" : "everything";
    const char *lack = "";
    size_t at = 0;
    if (c->out->failed)
        return;
    cluster_say(c, "%s is healed", what);
    trouble_end(c);
    if (healed == MAJORITY)
        trouble_strand_minority(c);
    c->healing = true;
    c->healed_ns = c->now_ns;
    c->trouble_ns = UINT64_MAX;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        s->written = s->reading.answered = 0;
    while (!c->out->failed && c->now_ns < until && lack) {
        cluster_step(c, until);
        if (healed == EVERYTHING)
            end_strangers(c);
        lack = healed == EVERYTHING ? lacking(c, &at) : lacking_service(c, &at);
    }
    if (lack)
        cluster_fail(c, "%u s after %s was healed: %s (%zu)", CLUSTER_HEAL_S, what, lack, at);
}

/* ---- A run ---- */

/* All begin with the same entries. */
void cluster_bootstrap(struct cluster *c, size_t n)
{
    struct pb_member members[CLUSTER_MEMBERS_MAX] = {0};
    struct slice urls[CLUSTER_MEMBERS_MAX];
    const struct pb_member_begin_request r = {members, n};
    struct buf body = {0};
    for (size_t i = 0; i < n; i++) {
        site_make(&c->sites[i], c->next_member++, &c->beginning, false);
        c->servers[i] = (struct quorum_server){c->sites[i].links.id, c->sites[i].address};
        urls[i] = slice_str(c->sites[i].address);
        members[i] =
            (struct pb_member){.id = c->servers[i].id, .peer_urls = &urls[i], .peer_urls_n = 1};
    }
    wire_encode(&wire_member_begin_request, &r, &body);
    raft_request_begin(&c->command, 1);
    raft_request_embed(&c->command, RAFT_REQUEST_MEMBER_BEGIN, buf_slice(&body));
    buf_fini(&body);
    c->beginning = (struct quorum_beginning){c->servers, n, buf_slice(&c->command)};
}

static void begin(struct cluster *c)
{
    uint64_t kind = rng_below(&c->rng, 10);
    c->changes = rng_chance(&c->rng, 600000);
    c->client_ns = c->admin_ns = c->now_ns;
    c->trouble_ns = c->now_ns + 3 * (uint64_t)NS_PER_S;
    levels_begin(c);
    if (kind == 0) { /* one that was always alone, and grows */
        c->changes = true;
        site_make(&c->sites[0], c->next_member++, NULL, false);
    } else {
        cluster_bootstrap(c, kind < 7 ? 3 : 5);
    }
}

struct cluster *cluster_new(const struct cluster_options *opt, struct cluster_result *out)
{
    struct cluster *c = mem_zalloc(sizeof(*c));
    *out = (struct cluster_result){.trace = 0xcbf29ce484222325u};
    c->opt = *opt;
    c->out = out;
    c->now_ns = NS_PER_S;
    c->next_id = 100;
    c->next_member = FIRST_ID;
    c->promises.now_ns = &c->now_ns;
    rng_seed(&c->rng, opt->seed);
    c->client_ns = c->admin_ns = c->trouble_ns = c->levels.due_ns = UINT64_MAX;
    judge_init(&c->judge);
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
    c->out->v2_expired = c->judge.v2.expired;
    judge_fini(&c->judge);
    arena_fini(&c->arena);
    buf_fini(&c->scratch);
    buf_fini(&c->command);
    free(c);
}

void cluster_run(const struct cluster_options *opt, struct cluster_result *out)
{
    struct cluster *c = cluster_new(opt, out);
    uint64_t until = c->now_ns + opt->seconds * NS_PER_S;
    begin(c);
    while (!out->failed && c->now_ns < until)
        cluster_step(c, until);
    if (!admin_is_done(c)) /* it is still open who makes a majority */
        heal(c, EVERYTHING);
    heal(c, MAJORITY);
    heal(c, EVERYTHING);
    if (rng_chance(&c->rng, 600000))
        mistakes_run(c);
    cluster_free(c);
}
