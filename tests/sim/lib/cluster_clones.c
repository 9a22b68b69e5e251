/* cluster_clones - the phase in which copies of an outbound member's disk start on other machines,
 * while the usual faults continue. It checks the rules of db/member/clone.h:
 *
 * - A copy sends no vote, entry or acknowledgement while it is starting.
 * - A copy finishes its start only in the case that SECURITY.md states: no member that the copy
 *   reaches hears the original, or has recorded newer data. The copy is then destroyed before it
 *   sends anything, so that all other invariants, such as that the original goes on, still apply.
 * - A copy that was told so never starts again, unless its disk or its power has failed.
 * - After a copy was told so, its data becomes outdated for the member that told it.
 * - Without faults, every copy stops. */
#include "db/member/clone.h"
#include "db/member/conflict_inner.h"
#include "db/member/inner.h"
#include "sim/lib/cluster_inner.h"

#include <stdio.h>

#define MS(n) ((n) * (uint64_t)NS_PER_MS)

/* These are not the product's constants, so that a change of those does not change the check. */
#define HEARD_MS    4800u /* a member hears the original if bytes have arrived this recently */
#define OUTDATED_MS 1500u /* until a member has recorded the original's new run */
#define MARKED_MS   1500u /* until a refused copy has recorded that */
#define STOPPED_MS  20000u

struct round {
    struct cluster *c;
    struct site *original;
    struct site *copy;
    /* By site: the last time at which something was wrong. */
    struct witness {
        uint64_t unreached_ns; /* between the copy and this member */
        uint64_t unheard_ns;   /* this member has not heard the original */
        uint64_t blocked_ns;   /* the original could not have connected to this member */
        bool knows_newer;      /* as of the copy's first verdict */
    } witnesses[CLUSTER_MEMBERS_MAX];
    uint64_t judged_ns;  /* the copy's first verdict, as of which knows_newer was computed */
    uint64_t told_ns;    /* the last verdict "copy" that was handled */
    struct site *teller; /* the member that must record a new run of the original, or NULL */
    struct run_list told_runs;
    bool is_marking; /* the copy was told, and nothing keeps it from recording that */
    bool is_marked;
    uint64_t fault_ns; /* the next fault of the copy */
};

/* ---- What the other members can know ---- */

static bool is_running(const struct site *s)
{
    return s->up && !s->node.stopped && s->still_until_ns == 0 && s->stalls == 0;
}

static bool is_clear(const struct site *a, const struct site *b)
{
    const struct pipe *p = &a->c->pipes[a->at][b->at];
    const struct pipe *q = &a->c->pipes[b->at][a->at];
    return layout_has_link(a, b) && !p->cut && !q->cut && !p->silent && !q->silent &&
           tcp_link_is_perfect(&p->tcp.link) && tcp_link_is_perfect(&q->tcp.link);
}

static const struct runs *runs_of(const struct site *s)
{
    return &s->node.member->conflict->runs;
}

static struct sighting sighting_at(const struct round *r, const struct site *s)
{
    return runs_sighting(&runs_of(s)->now, r->original->links.id);
}

static void observe(struct round *r, struct site *s)
{
    struct cluster *c = r->c;
    struct witness *w = &r->witnesses[s->at];
    const struct site *original = r->original;
    const struct pipe *p = &c->pipes[original->at][s->at];
    bool serves = original->up && !clone_is_starting(original->node.member);
    if (!is_running(s) || !is_clear(r->copy, s))
        w->unreached_ns = c->now_ns;
    if (!serves || !(p->up || p->replaced) || c->now_ns > p->heard_ns + MS(HEARD_MS))
        w->unheard_ns = c->now_ns;
    if (!serves || !is_running(original) || !is_clear(original, s))
        w->blocked_ns = c->now_ns;
    if (r->judged_ns != r->copy->verdict_ns)
        w->knows_newer = s->up && r->copy->up &&
                         !run_list_contains(&runs_of(r->copy)->now.own, sighting_at(r, s));
}

static bool is_reached(const struct round *r, const struct site *s)
{
    const struct site *copy = r->copy;
    return r->witnesses[s->at].unreached_ns < copy->verdict_ns &&
           r->c->pipes[copy->at][s->at].fault_ns < copy->verdict_ns &&
           r->c->pipes[s->at][copy->at].fault_ns < copy->verdict_ns;
}

/* A member's own restart does not cut the original off. */
static bool is_returning(const struct round *r, const struct site *s)
{
    return r->witnesses[s->at].blocked_ns < s->opened_ns &&
           r->c->pipes[r->original->at][s->at].fault_ns <= s->opened_ns &&
           sighting_at(r, s).number != 0;
}

/* ---- The checks ---- */

static void check_admission(struct round *r)
{
    struct cluster *c = r->c;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        const struct witness *w = &r->witnesses[s->at];
        if (!is_reached(r, s))
            continue;
        if (w->unheard_ns < r->copy->verdict_ns)
            cluster_fail(c, "a copy takes part, although member %zu hears the original", s->at);
        else if (is_returning(r, s))
            cluster_fail(c, "a copy takes part, because member %zu has restarted", s->at);
        else if (w->knows_newer)
            cluster_fail(c, "a copy takes part, although member %zu knows newer data", s->at);
    }
    cluster_say(c, "the copy cannot be detected, and is destroyed");
    c->out->undetectable_copies++;
}

static bool has_sound_disk(const struct site *s)
{
    uint64_t now_ns = s->c->now_ns;
    return !s->fails && s->full_until_ns == 0 && s->schedule.hung_until_ns <= now_ns &&
           s->schedule.slow.until_ns <= now_ns;
}

static void check_outdated(struct round *r)
{
    struct site *s = r->teller;
    const struct witness *w = &r->witnesses[s->at];
    if (!is_running(s) || !has_sound_disk(r->original) || w->blocked_ns >= r->told_ns ||
        w->unheard_ns >= r->told_ns) {
        r->teller = NULL;
    } else if (r->c->now_ns > r->told_ns + MS(OUTDATED_MS)) {
        if (run_list_contains(&r->told_runs, sighting_at(r, s)))
            cluster_fail(r->c, "member %zu would accept the data of a copy that it has refused",
                         s->at);
        r->teller = NULL;
    }
}

static void note_told(struct round *r)
{
    struct cluster *c = r->c;
    struct site *copy = r->copy;
    r->told_ns = copy->told_ns;
    r->teller = copy->told_by;
    r->told_runs = runs_of(copy)->now.own;
    r->is_marking = !rng_chance(&c->rng, c->odds.clone_unmarked_ppm);
    c->out->refused_copies++;
    if (r->is_marking)
        return;
    cluster_say(c, "the copy cannot record that it is one");
    sim_disk_die_at(copy->disk, 0);
}

/* Returns false if the copy has finished its start. */
static bool watch(struct round *r)
{
    struct cluster *c = r->c;
    struct site *copy = r->copy;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        observe(r, s);
    r->judged_ns = copy->verdict_ns;
    if (copy->up && copy->told_ns > r->told_ns && !r->is_marking)
        note_told(r);
    if (r->teller)
        check_outdated(r);
    if (!copy->up && c->now_ns < r->told_ns + MS(MARKED_MS)) /* a random power failure */
        r->is_marking = false;
    r->is_marked = r->is_marked || (r->is_marking && !copy->up);
    if (r->is_marked && copy->up)
        cluster_fail(c, "a copy starts again after it was refused");
    if (!copy->up || clone_is_starting(copy->node.member))
        return true;
    check_admission(r);
    return false;
}

/* ---- A round ---- */

static void pass(struct cluster *c, uint64_t ns)
{
    uint64_t until_ns = c->now_ns + ns;
    while (!c->out->failed && c->now_ns < until_ns)
        cluster_step(c, until_ns);
}

static void restart_at_once(struct site *s)
{
    struct cluster *c = s->c;
    if (!s->up)
        return;
    site_stop(s, rng_below(&c->rng, 2));
    s->start_ns = c->now_ns + odds_within_ms(&c->rng, c->odds.first_start_ms);
}

/* The copy's first second decides, and random faults would seldom hit it. */
static void disturb(struct round *r)
{
    enum { NOTHING, RESTART, CUT, NEW_ADDRESS, KINDS };
    struct cluster *c = r->c;
    struct site *s = cluster_pick(c, false);
    size_t kind = rng_below(&c->rng, KINDS);
    if (kind == RESTART && !(s == r->copy && r->is_marking)) {
        restart_at_once(s);
    } else if (kind == CUT && s != r->original) {
        cluster_say(c, "the original is cut off from member %zu", s->at);
        net_cut(c, r->original->at, s->at, true);
        net_cut(c, s->at, r->original->at, true);
        net_lose(r->original, s);
    } else if (kind == NEW_ADDRESS) {
        net_change_address(r->original);
    }
    cluster_end_turns(c);
}

static struct site *free_site(struct cluster *c)
{
    size_t at = (size_t)__builtin_ctz(~c->existing);
    return at < CLUSTER_MEMBERS_MAX ? &c->sites[at] : NULL;
}

static void start_copy(struct round *r)
{
    struct cluster *c = r->c;
    struct site *s = r->copy;
    struct site_copy *data = &r->original->copy;
    site_make(s, r->original->links.id, r->original->links.beginning, r->original->links.joins);
    /* The founders' configuration points to this text, and must not name an address twice. */
    snprintf(s->address, sizeof(s->address), "http://10.0.1.%u:2380", (unsigned)s->at);
    sim_disk_free(s->disk);
    storage_close(s->storage);
    s->disk = data->disk;
    s->storage = data->storage;
    *data = (struct site_copy){0};
    s->is_copy = s->lost = s->admission.has_started = c->losses.has_erred = true;
    s->lan = 1 + (unsigned)rng_below(&c->rng, 4);
    c->out->copies++;
    cluster_say(c, "member %zu on LAN %u is a copy of member %zu", s->at, s->lan, r->original->at);
}

/* Returns false if the copy has finished its start. */
static bool run_copy(struct round *r, uint64_t ns)
{
    struct cluster *c = r->c;
    uint64_t until_ns = c->now_ns + ns;
    while (!c->out->failed && c->now_ns < until_ns) {
        if (c->now_ns >= r->fault_ns) {
            disturb(r);
            r->fault_ns = c->now_ns + 1 + odds_within_ms(&c->rng, c->odds.clone_fault_ms);
        } else {
            cluster_step(c, r->fault_ns < until_ns ? r->fault_ns : until_ns);
        }
        if (!watch(r))
            return false;
        if (!r->copy->up && r->copy->start_ns == UINT64_MAX) /* it has refused to start */
            break;
    }
    return true;
}

static void check_stop(struct round *r)
{
    struct cluster *c = r->c;
    trouble_end(c);
    c->healing = true;
    c->trouble_ns = r->fault_ns = UINT64_MAX;
    c->odds.clone_unmarked_ppm = 0;
    if (run_copy(r, MS(STOPPED_MS)) && r->copy->up)
        cluster_fail(c, "a copy still runs %u s after the last fault", STOPPED_MS / 1000);
}

static struct site *pick_original(struct cluster *c)
{
    struct site *found[CLUSTER_MEMBERS_MAX];
    size_t n = 0;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if (s->lan != 0 && s->up && s->was_among_three)
            found[n++] = s;
    return n > 0 ? found[rng_below(&c->rng, n)] : NULL;
}

static void run_round(struct cluster *c, bool is_last)
{
    trouble_end(c);
    c->trouble_ns = UINT64_MAX;
    pass(c, odds_within_ms(&c->rng, c->odds.clone_calm_ms));
    if (rng_chance(&c->rng, c->odds.clone_current_ppm)) {
        c->client_ns = c->now_ns + odds_within_ms(&c->rng, c->odds.clone_round_ms);
        pass(c, MS(300));
    }
    struct round r = {.c = c, .original = pick_original(c), .copy = free_site(c)};
    if (!r.original || !r.copy || c->out->failed)
        return;
    operator_copy(r.original);
    pass(c, odds_within_ms(&c->rng, c->odds.clone_age_ms));
    start_copy(&r);
    r.fault_ns = c->now_ns;
    c->trouble_ns = c->now_ns + odds_within_ms(&c->rng, c->odds.clone_fault_ms);
    if (run_copy(&r, odds_within_ms(&c->rng, c->odds.clone_round_ms)) && is_last)
        check_stop(&r);
    site_free(r.copy);
    cluster_end_turns(c);
}

void clones_run(struct cluster *c)
{
    const struct odds odds = c->odds;
    cluster_say(c, "copies of outbound members begin to start");
    c->odds.disaster_weight = c->odds.data_loss_weight = c->odds.damage_ppm = c->odds.copy_ppm = 0;
    c->changes = c->healing = false;
    for (unsigned i = 1; i <= odds.clone_rounds && !c->out->failed; i++)
        run_round(c, i == odds.clone_rounds);
    c->odds = odds;
    c->client_ns = c->now_ns;
}
