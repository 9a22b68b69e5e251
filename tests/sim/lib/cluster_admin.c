#include "db/state/members.h"
#include "sim/lib/cluster_inner.h"

#include <stdio.h>

#define LEARNERS_MAX 2u

/* ---- What is wanted ---- */

static size_t voters(const struct cluster *c)
{
    return roster_count(&c->checker.roster, ROSTER_VOTER);
}

static bool has_place(struct cluster *c)
{
    size_t n = 0;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        n++;
    return n < CLUSTER_MEMBERS_MAX && c->checker.roster.n + 1 < ROSTER_MAX;
}

/* Return a random member with that role, or 0 if there is none or the choice is the hub. */
static uint64_t pick_member(struct cluster *c, enum roster_role role)
{
    const struct roster *r = &c->checker.roster;
    size_t n = roster_count(r, role);
    size_t skip = n > 0 ? (size_t)rng_below(&c->rng, n) : 0;
    for (size_t i = 0; i < r->n; i++)
        if (r->v[i].role == role && skip-- == 0)
            return r->v[i].id == c->layout.hub ? 0 : r->v[i].id;
    return 0;
}

static void want(struct cluster *c, uint32_t field, uint64_t id, bool learner)
{
    c->errand.field = id != 0 ? field : 0;
    c->errand.id = id;
    c->errand.learner = learner;
    if (id != 0)
        cluster_say(c, "member %llx is to be %s", (unsigned long long)id,
                    field == RAFT_REQUEST_MEMBER_ADD       ? "added"
                    : field == RAFT_REQUEST_MEMBER_PROMOTE ? "promoted"
                                                           : "removed");
}

/* Does somebody's committed configuration have exactly the voters that there should be? Then one of
 * them can be lost. */
static bool is_settled(struct cluster *c)
{
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if (s->lost)
            return false;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        const struct consensus *q = s->node.consensus;
        if (s->up && consensus_is_leader(q) && !consensus_is_changing(q))
            return !admin_disagreement(c);
    }
    return false;
}

bool admin_can_lose(struct site *s)
{
    struct cluster *c = s->c;
    return c->errand.field == 0 && damage_count(c) == 0 && voters(c) >= 3 &&
           s->links.id != c->layout.hub && roster_has(&c->checker.roster, s->links.id) &&
           is_settled(c);
}

void admin_remove(struct cluster *c, uint64_t id)
{
    want(c, RAFT_REQUEST_MEMBER_REMOVE, id, false);
}

/* A disk is lost for good. Its member is removed, and comes back as another. */
static void lose_one(struct cluster *c)
{
    struct site *s = cluster_pick(c, true);
    if (!s || !admin_can_lose(s))
        return;
    cluster_say(c, "member %zu loses its disk for good", s->at);
    site_stop(s, true);
    s->lost = true;
    s->start_ns = UINT64_MAX;
    admin_remove(c, s->links.id);
}

static void choose(struct cluster *c)
{
    enum { PROMOTE, REMOVE_LEARNER, REMOVE_VOTER, LOSE_DISK, ADD, KINDS };
    const uint32_t weights[KINDS] = {c->odds.promote_weight, c->odds.remove_learner_weight,
                                     c->odds.remove_voter_weight, c->odds.lose_disk_weight,
                                     c->odds.add_weight};
    size_t kind = odds_choose(&c->rng, weights, KINDS);
    if (damage_count(c) > 0) { /* another voter could leave the cluster without a quorum */
        if (kind == ADD && has_place(c))
            want(c, RAFT_REQUEST_MEMBER_ADD, c->next_member++, true);
        return;
    }
    if (kind == PROMOTE)
        want(c, RAFT_REQUEST_MEMBER_PROMOTE, pick_member(c, ROSTER_LEARNER), false);
    else if (kind == REMOVE_LEARNER)
        want(c, RAFT_REQUEST_MEMBER_REMOVE, pick_member(c, ROSTER_LEARNER), false);
    else if (kind == REMOVE_VOTER && voters(c) > 1)
        want(c, RAFT_REQUEST_MEMBER_REMOVE, pick_member(c, ROSTER_VOTER), false);
    else if (kind == REMOVE_VOTER || kind == LOSE_DISK)
        lose_one(c);
    else if (kind == ADD && has_place(c))
        want(c, RAFT_REQUEST_MEMBER_ADD, c->next_member++,
             rng_chance(&c->rng, c->odds.learner_ppm));
}

/* ---- How it is done ---- */

static void done(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    (void)why;
    buf_fini(&reply->body);
    CONTAINER_OF(p, struct errand, proposal)->busy = false;
}

static void ask(struct cluster *c, struct site *s)
{
    static const struct member_proposal_ops ops = {.done = done};
    struct errand *e = &c->errand;
    char text[48];
    struct slice own = slice_str(s->address);
    struct buf body = {0};
    s->busy = true;
    snprintf(text, sizeof(text), "http://10.0.0.%llu:2380", (unsigned long long)e->id);
    struct slice url = slice_str(text);
    struct pb_member self = {.id = s->links.id, .peer_urls = &own, .peer_urls_n = 1};
    struct pb_member member = {
        .id = e->id, .peer_urls = &url, .peer_urls_n = 1, .is_learner = e->learner};
    const struct pb_member_change_request r = {
        .self = &self, .member = &member, .max_learners = LEARNERS_MAX};
    wire_encode(&wire_member_change_request, &r, &body);
    e->busy = true;
    e->proposal = (struct member_proposal){.ops = &ops};
    (void)member_propose(s->node.member, &e->proposal,
                         &(struct member_request){.field = e->field, .body = buf_slice(&body)});
    buf_fini(&body);
}

void admin_step(struct cluster *c)
{
    struct errand *e = &c->errand;
    struct site *s = e->via ? e->via : cluster_pick(c, true);
    if (e->field == 0 && !c->healing && c->changes)
        choose(c);
    bool there = s && !s->lost && !site_is_still(s) && !s->node.stopped &&
                 (c->checker.roster.n == 0 || roster_has(&c->checker.roster, s->links.id));
    if (e->field != 0 && !e->busy && there)
        ask(c, s);
    uint32_t pause_ms = e->field != 0 ? c->odds.change_retry_ms : c->odds.change_pause_ms;
    c->admin_ns = c->now_ns + 1 + odds_within_ms(&c->rng, pause_ms);
}

/* ---- What comes of it ---- */

/* A new member is started on a machine of its own. */
static void settle(struct cluster *c, uint64_t id)
{
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++)
        if (!(c->existing >> i & 1)) {
            site_make(&c->sites[i], id, NULL, true);
            layout_place(&c->sites[i]);
            return;
        }
    cluster_fail(c, "there is no machine for another member");
}

/* Changes are hardest in quick succession, and while members die. */
static void hurry(struct cluster *c)
{
    struct site *s = cluster_pick(c, true);
    if (c->healing)
        return;
    if (rng_chance(&c->rng, c->odds.quick_change_ppm))
        c->admin_ns = c->now_ns + odds_within_ms(&c->rng, c->odds.quick_change_ms);
    if (s && rng_chance(&c->rng, c->odds.change_power_loss_ppm))
        sim_disk_die_at(s->disk, sim_disk_effects(s->disk) +
                                     rng_between(&c->rng, 1, c->odds.change_power_loss_ops));
}

void admin_applied(struct cluster *c, struct slice body, const struct state_reply *reply)
{
    struct raft_request r;
    struct pb_member_change_request change;
    struct arena a = {0};
    if (raft_request_parse(body, &r) != RC_OK || r.field < RAFT_REQUEST_MEMBER_ADD ||
        r.field > RAFT_REQUEST_MEMBER_PROMOTE || r.field == RAFT_REQUEST_MEMBER_BEGIN ||
        wire_decode(&wire_member_change_request, r.body, &a, &change) != RC_OK)
        return;
    uint64_t id = change.member ? change.member->id : 0;
    struct site *gone = r.field == RAFT_REQUEST_MEMBER_REMOVE ? site_of(c, id) : NULL;
    if (id == c->errand.id && r.field == c->errand.field)
        c->errand.field = 0;
    c->out->changes += reply->error == ETCD_OK;
    hurry(c);
    if (reply->error == ETCD_OK && c->manager)
        c->manager->changed(c, r.field, change.member);
    else if (reply->error == ETCD_OK && r.field == RAFT_REQUEST_MEMBER_ADD)
        settle(c, id);
    else if (reply->error == ETCD_OK && gone && gone->lost)
        site_free(gone);
    arena_fini(&a);
}

void admin_configured(struct cluster *c, const struct wal_entry *e)
{
    struct consensus_server servers[CLUSTER_MEMBERS_MAX];
    struct arena a = {0};
    c->configured = e->index;
    c->voter_n = consensus_voters_of(e->body, &a, servers, ARRAY_LEN(servers));
    for (size_t i = 0; i < c->voter_n; i++)
        c->voters[i] = servers[i].id;
    arena_fini(&a);
}

bool admin_is_done(struct cluster *c)
{
    if (c->errand.field != 0)
        return false;
    if (c->checker.roster.n == 0) /* one that was always alone, or nothing is applied yet */
        return c->voter_n == 1;
    for (size_t i = 0; i < c->voter_n; i++) {
        const struct site *s = site_of(c, c->voters[i]);
        if (!s || s->alone || !roster_has(&c->checker.roster, s->links.id))
            return false;
    }
    return c->voter_n == voters(c);
}

/* ---- Do they agree? ---- */

static const char *disagreement_of(const struct cluster *c, const struct site *s)
{
    const struct roster *r = &c->checker.roster;
    const struct members *ms = state_members(s->node.state);
    const struct consensus *q = s->node.consensus;
    struct consensus_server servers[CLUSTER_MEMBERS_MAX + 1];
    size_t there = r->n - roster_count(r, ROSTER_REMOVED);
    if (r->n == 0)
        return NULL;
    if (ms->n != there)
        return "the state has other members";
    for (size_t i = 0; i < ms->n; i++) {
        const struct roster_row *row = roster_lookup(r, ms->v[i]->m.id);
        if (!row || row->role != (ms->v[i]->m.is_learner ? ROSTER_LEARNER : ROSTER_VOTER))
            return "the state has other members";
        if (!consensus_address(q, row->id))
            return "the configuration lacks a member";
    }
    if (consensus_servers(q, servers, ARRAY_LEN(servers)) != there)
        return "the configuration has a member too many";
    if (consensus_quorum(q).voters != voters(c))
        return "other members vote than should";
    return NULL;
}

const char *admin_disagreement(struct cluster *c)
{
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s)) {
        const char *wrong =
            s->up && roster_has(&c->checker.roster, s->links.id) ? disagreement_of(c, s) : NULL;
        if (wrong)
            return wrong;
    }
    return NULL;
}
