/* cluster_level - simulates rolling upgrades. In a third of the seeds, members support different
 * feature levels. The operator upgrades and downgrades members and requests level raises, and
 * clients propose entries of the newest level. These choices use a separate random generator, so
 * that they do not affect the other seeds.
 *
 * A member that joins or is downgraded while a raise may be in progress can be rejected as too old,
 * and is then upgraded. Every other old member prevents the raise, and must never be rejected. */
#include "core/base/compare.h"
#include "core/base/rd.h"
#include "db/member/condition.h"
#include "db/member/conflict.h"
#include "db/member/level.h"
#include "db/state/entry.h"
#include "sim/lib/cluster_inner.h"

static bool is_old(const struct site *s)
{
    return s->links.level_max == LEVEL_BASE;
}

static bool holds_level(const struct site *s)
{
    const struct roster *roster = &s->c->checker.roster;
    return s->holds_level && (roster->n == 0 || roster_has(roster, s->links.id));
}

/* A member that holds the level; NULL: there is none, and a raise may be under way. */
static const struct site *find_holder(struct cluster *c)
{
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if (holds_level(s))
            return s;
    return NULL;
}

void levels_begin(struct cluster *c)
{
    rng_seed(&c->levels.rng, ~c->opt.seed);
    c->levels.mixed = c->opt.mixed_levels || rng_chance(&c->levels.rng, c->odds.mixed_ppm);
    c->levels.due_ns = c->levels.mixed ? c->now_ns : UINT64_MAX;
}

void levels_choose(struct site *s)
{
    struct levels *l = &s->c->levels;
    if (!l->mixed)
        return;
    s->links.level_max =
        rng_chance(&l->rng, s->c->odds.old_release_ppm) ? LEVEL_BASE : LEVEL_NEWEST;
    s->links.raises_new_cluster = true;
    s->holds_level = is_old(s) && !s->links.joins;
    s->lacks_reports = rng_chance(&l->rng, s->c->odds.old_protocol_ppm);
    s->lacks_handover = rng_chance(&l->rng, s->c->odds.protocol_3_ppm);
}

unsigned levels_protocol(const struct site *s)
{
    if (is_old(s))
        return 1;
    if (s->lacks_reports)
        return MEMBER_PROTOCOL_LINEAGE;
    return s->lacks_handover ? CONDITION_PROTOCOL : MEMBER_PROTOCOL_LEASES;
}

/* ---- The operator ---- */

static void install(struct site *s, unsigned level)
{
    struct cluster *c = s->c;
    cluster_say(c, "member %zu gets a release that supports level %u", s->at, level);
    /* A joiner does not hold the level: a leader that lags may not know of it yet. */
    s->holds_level = level == LEVEL_BASE && !s->links.joins && find_holder(c);
    s->links.level_max = level;
    c->out->upgrades += level == LEVEL_NEWEST;
    c->out->downgrades += level == LEVEL_BASE;
    if (s->up)
        site_stop(s, false);
}

/* The releases with peer protocols 3 and 4 support the same feature level. */
static void change_protocol(struct site *s)
{
    s->lacks_handover = !s->lacks_handover;
    cluster_say(s->c, "member %zu gets a release with peer protocol %u", s->at, levels_protocol(s));
    if (s->up)
        site_stop(s, false);
}

static void on_done(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct cluster *c = CONTAINER_OF(p, struct cluster, levels.proposal);
    (void)why;
    c->out->not_capable += reply->error == ETCD_NOT_CAPABLE;
    c->levels.busy = false;
    buf_fini(&reply->body);
}

static void ask(struct site *s, bool raise)
{
    static const struct member_proposal_ops ops = {.done = on_done};
    static const struct member_request newest = {.field = RAFT_REQUEST_DOWNGRADE_VERSION_TEST};
    struct levels *l = &s->c->levels;
    if (l->busy || !s->up || site_is_still(s) || s->node.stopped)
        return;
    l->busy = s->busy = true;
    l->proposal = (struct member_proposal){.ops = &ops};
    if (raise)
        (void)member_raise_level(s->node.member, &l->proposal, LEVEL_NEWEST, (struct slice){0});
    else
        (void)member_propose(s->node.member, &l->proposal, &newest);
}

void levels_step(struct cluster *c)
{
    struct levels *l = &c->levels;
    struct site *s = cluster_pick(c, false);
    l->due_ns = c->now_ns + 1 + odds_within_ms(&l->rng, c->odds.level_pause_ms);
    if (!s || c->healing)
        return;
    if (rng_chance(&l->rng, is_old(s) ? c->odds.upgrade_ppm : c->odds.downgrade_ppm))
        install(s, is_old(s) ? LEVEL_NEWEST : LEVEL_BASE);
    else if (levels_protocol(s) >= CONDITION_PROTOCOL &&
             rng_chance(&l->rng, c->odds.protocol_change_ppm))
        change_protocol(s);
    else
        ask(s, rng_chance(&l->rng, c->odds.raise_ppm));
}

/* ---- Old members that are shut out ---- */

bool levels_excuse(struct site *s, enum rc rc)
{
    if (rc != RC_VERSION || !is_old(s) || holds_level(s))
        return false;
    s->c->out->shut_out++;
    install(s, LEVEL_NEWEST);
    return true;
}

static bool introduce(struct site *s, const struct site *to)
{
    struct err err = {0};
    struct member_support support = member_support(s->node.member, s->links.id);
    support.protocol = (unsigned)min_u64(levels_protocol(s), levels_protocol(to));
    enum rc rc = member_check_support(to->node.member, s->links.id, support.level, &err);
    if (rc == RC_OK)
        member_set_support(to->node.member, s->links.id, support);
    else if (!levels_excuse(s, rc))
        cluster_fail(s->c, "member %zu is refused: %s", s->at, err.text);
    return rc == RC_OK;
}

bool levels_greet(struct site *from, struct site *to)
{
    return introduce(from, to) && introduce(to, from);
}

/* ---- Invariants ---- */

static bool needs_protocol_4(struct slice message)
{
    enum { DENIED = 3 };
    struct rd r = {.in = message};
    struct condition_report report;
    unsigned kind = rd_u8(&r);
    if (kind == PEER_CONDITION)
        return condition_decode(r.in, &report) != RC_OK || report.move.reason >= MOVE_CPU_SLOW;
    if (kind != PEER_ANSWER)
        return kind >= PEER_RENEW;
    (void)rd_u64(&r);
    return rd_u8(&r) >= DENIED;
}

void levels_sent(const struct site *from, const struct site *to, struct slice message)
{
    unsigned protocol = levels_protocol(to);
    from->c->out->to_protocol_3 += protocol == CONDITION_PROTOCOL;
    if (protocol < MEMBER_PROTOCOL_LEASES && needs_protocol_4(message))
        cluster_fail(from->c,
                     "member %zu sends a message of kind %u that member %zu cannot read with peer "
                     "protocol %u",
                     from->at, message.p[0], to->at, protocol);
}

void levels_applied(struct site *s, const struct state *state, struct slice body, bool first)
{
    struct cluster *c = s->c;
    struct raft_request r;
    if (is_old(s) && state_level(state) > LEVEL_BASE)
        cluster_fail(c, "member %zu runs at a level that it does not support", s->at);
    if (!first || body.n == 0 || raft_request_parse(body, &r) != RC_OK)
        return;
    if (r.field == RAFT_REQUEST_LEVEL_RAISE) {
        const struct site *holder = find_holder(c);
        if (holder)
            cluster_fail(c, "the level is raised although member %zu is old", holder->at);
        c->out->raises += !c->levels.raised;
        c->levels.raised = true;
    } else if (entry_level(r.field) > LEVEL_BASE) {
        if (!c->levels.raised)
            cluster_fail(c, "an entry of a newer level is committed before the raise");
        c->out->newer_entries++;
    }
}
