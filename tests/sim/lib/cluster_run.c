/* cluster_run - the phases of one run: fault injection, recovery, one lasting fault, planned
 * transfers, copies of outbound members, the operator's mistakes, and equal members. */
#include "core/base/compare.h"
#include "db/member/monitor.h"
#include "db/member/round_trip.h"
#include "sim/lib/cluster_inner.h"
#include "sim/lib/equal.h"

#include <inttypes.h>

/* ---- The end: everything works again ---- */

/* Who should serve, and does not yet; NULL: nobody. */
static const char *lacking_service(struct cluster *c, size_t *at)
{
    const struct roster *r = &c->checker.roster;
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
    const struct roster *r = &c->checker.roster;
    if (!admin_is_done(c))
        return "a change of members is not done";
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        *at = s->at;
        if (r->n > 0 && !roster_has(r, s->links.id))
            return "a removed member is still there";
        if (s->up && consensus_is_leader(s->node.consensus) &&
            v2_model_is_overdue(&c->checker.v2, node_wall_ns(&s->node)))
            return "a v2 node whose time is up is still there";
    }
    const char *lack = lacking_service(c, at);
    if (!lack && damage_count(c) > 0)
        return "damage is not repaired";
    return lack ? lack : admin_disagreement(c);
}

/* An outbound member does not connect to a removed member, so it cannot be called back. */
static bool can_dial(const struct site *s, const struct site *o)
{
    return (s->known >> o->at & 1) && (o->lan == 0 || o->lan == s->lan);
}

/* A former member learns it from those that it knows. If all of these have gone, too, somebody ends
 * it, but not while a member may still need its vote. */
static void end_strangers(struct cluster *c)
{
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        bool heard = roster_has(&c->checker.roster, s->links.id) || c->checker.roster.n == 0;
        for (struct site *o = site_after(c, NULL); o; o = site_after(c, o))
            if (roster_has(&c->checker.roster, o->links.id))
                heard = heard || can_dial(s, o) || !o->up ||
                        consensus_is_voter(o->node.consensus, s->links.id);
        if (!heard && s->up)
            site_free(s);
    }
}

enum healed { MAJORITY, EVERYTHING };

/* Only requests from now on count for lacking_service. */
static void forget_service(struct cluster *c)
{
    c->healed_ns = c->now_ns;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        s->written = s->reading.answered = 0;
}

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
    c->trouble_ns = UINT64_MAX;
    forget_service(c);
    while (!c->out->failed && c->now_ns < until && lack) {
        cluster_step(c, until);
        if (healed == EVERYTHING)
            end_strangers(c);
        lack = healed == EVERYTHING ? lacking(c, &at) : lacking_service(c, &at);
    }
    if (lack)
        cluster_fail(c, "%u s after %s was healed: %s (%zu)", CLUSTER_HEAL_S, what, lack, at);
}

static const char *await_service(struct cluster *c, unsigned seconds, size_t *at)
{
    const uint64_t until = c->now_ns + seconds * (uint64_t)NS_PER_S;
    const char *lack = "";
    while (!c->out->failed && c->now_ns < until && lack) {
        cluster_step(c, until);
        lack = lacking_service(c, at);
    }
    return lack;
}

/* With any one bad link or slow disk, every member serves. The load is light, because steady load
 * hides some faults, and a slow link could not carry it. */
static void check_progress(struct cluster *c)
{
    uint64_t until = c->now_ns + NS_PER_S;
    const uint64_t bad_links = c->out->bad_links;
    size_t at = 0;
    if (c->out->failed)
        return;
    c->odds.client_pause_us = c->odds.light_pause_us;
    degrade_one(trouble_pick(c));
    while (!c->out->failed && c->now_ns < until)
        cluster_step(c, until);
    forget_service(c);
    const char *lack = await_service(c, CLUSTER_HEAL_S, &at);
    /* Delayed messages can make all links look lossy, and the leader then stays (placement.c). It
     * forgets them after ROUND_TRIP_PERIODS seconds. */
    if (lack && c->out->bad_links > bad_links) {
        const uint32_t slow_ppm = c->odds.slow_message_ppm;
        c->odds.slow_message_ppm = 0;
        lack = await_service(c, ROUND_TRIP_PERIODS + CLUSTER_HEAL_S, &at);
        c->odds.slow_message_ppm = slow_ppm;
    }
    if (lack)
        cluster_fail(c, "after %u s with one bad link or slow disk: %s (%zu)", CLUSTER_HEAL_S, lack,
                     at);
}

/* ---- Planned transfers ---- */

static struct site *find_leader(struct cluster *c)
{
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if (s->up && !site_needs_repair(s) && consensus_is_leader(s->node.consensus))
            return s;
    return NULL;
}

/* The requests cross the transfer. */
static void transfer_among_requests(struct site *leader)
{
    struct cluster *c = leader->c;
    struct site *s = cluster_pick(c, true);
    s->busy = leader->busy = true;
    clients_meanwhile(s);
    if (member_transfer(leader->node.member, 0, MOVE_OPERATOR) == RC_OK)
        cluster_say(c, "member %zu is asked to transfer the leadership", leader->at);
    cluster_end_turns(c);
}

/* Among the other faults, a lease seldom lives through several transfers without an election. */
static void transfer_repeatedly(struct cluster *c)
{
    uint64_t until = c->now_ns + odds_within_ms(&c->rng, c->odds.transfers_ms);
    c->odds.lease_write_ppm = c->odds.transfer_lease_write_ppm;
    while (!c->out->failed && c->now_ns < until) {
        uint64_t elections = c->out->elections;
        uint64_t next = c->now_ns + 1 + odds_within_ms(&c->rng, c->odds.transfer_pause_ms);
        next = min_u64(next, until);
        bool at_once = rng_chance(&c->rng, c->odds.transfer_at_once_ppm);
        while (!c->out->failed && c->now_ns < next && !(at_once && c->out->elections > elections))
            cluster_step(c, next);
        struct site *leader = find_leader(c);
        if (leader && c->now_ns < until)
            transfer_among_requests(leader);
    }
}

/* ---- A run ---- */

static void begin(struct cluster *c)
{
    const uint32_t weights[] = {c->odds.one_member_weight, c->odds.three_members_weight,
                                c->odds.five_members_weight};
    size_t kind = odds_choose(&c->rng, weights, ARRAY_LEN(weights));
    c->changes = rng_chance(&c->rng, c->odds.changes_ppm);
    if (rng_chance(&c->rng, c->odds.light_load_ppm))
        c->odds.client_pause_us = c->odds.light_pause_us;
    c->prioritized = rng_chance(&c->rng, c->odds.priorities_ppm);
    c->client_ns = c->admin_ns = c->now_ns;
    c->trouble_ns = c->now_ns + 3 * (uint64_t)NS_PER_S;
    levels_begin(c);
    layout_begin(c);
    c->limited = c->opt.limits && !c->levels.mixed;
    if (kind == 0) { /* one that was always alone, and grows */
        c->changes = true;
        site_make(&c->sites[0], c->next_member++, NULL, false);
    } else {
        cluster_bootstrap(c, kind == 2 ? 5 : 3);
    }
    layout_found(c);
}

static void describe(const struct site *s)
{
    const struct consensus *q = s->node.consensus;
    if (!s->up)
        return;
    cluster_say(s->c,
                "member %zu is %s %" PRIx64 ": term %" PRIu64 ", leader %" PRIx64
                " (%s), last entry %" PRIu64 ", durable %" PRIu64 ", committed %" PRIu64
                ", applied %" PRIu64 ", in the database %" PRIu64,
                s->at, consensus_is_voter(q, s->links.id) ? "voter" : "learner", s->links.id,
                consensus_term(q), consensus_leader(q),
                move_reason_name(member_last_move(s->node.member).reason), consensus_last_index(q),
                durable_index(s), consensus_committed(q), consensus_applied(q),
                state_flushed(s->node.state));
}

void cluster_run(const struct cluster_options *opt, struct cluster_result *out)
{
    struct cluster *c = cluster_new(opt, out);
    uint64_t until = c->now_ns + opt->seconds * NS_PER_S;
    begin(c);
    while (!out->failed && c->now_ns < until)
        cluster_step(c, until);
    if (!admin_is_done(c) || damage_count(c) > 0) /* it is still open who makes a majority */
        heal(c, EVERYTHING);
    heal(c, MAJORITY);
    heal(c, EVERYTHING);
    check_progress(c);
    heal(c, EVERYTHING);
    transfer_repeatedly(c);
    heal(c, EVERYTHING);
    if (c->layout.has_outbound && c->voter_n >= 3 && !out->failed) {
        clones_run(c);
        heal(c, EVERYTHING);
    }
    if (rng_chance(&c->rng, c->odds.mistakes_ppm))
        mistakes_run(c);
    for (struct site *s = site_after(c, NULL); s && out->failed; s = site_after(c, s))
        describe(s);
    cluster_free(c);
    if (!out->failed)
        equal_run(opt, out);
}
