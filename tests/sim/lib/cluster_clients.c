#include "core/base/must.h"
#include "sim/lib/client.h"
#include "sim/lib/cluster_inner.h"
#include "wire/raft_request.h"

/* ---- Writes ---- */

static void done(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct flight *f = CONTAINER_OF(p, struct flight, proposal);
    struct cluster *c = f->site->c;
    bool refused = why != MEMBER_WHY_ERROR || reply->error == ETCD_STOPPED ||
                   reply->error == ETCD_LEADER_CHANGED || reply->error == ETCD_TIMEOUT ||
                   reply->error == ETCD_TIMEOUT_DUE_TO_LEADER_FAIL ||
                   reply->error == ETCD_TIMEOUT_DUE_TO_CONNECTION_LOST;
    buf_fini(&reply->body);
    if (!f->busy)
        cluster_fail(c, "a client is answered twice");
    f->busy = false;
    if (f->entry == 0 && reply->error == ETCD_OK)
        cluster_fail(c, "a write is acknowledged that was not applied");
    if (f->entry == 0 || refused)
        return;
    checker_acknowledge(&c->checker, f->entry, f->revision);
    if (f->lease != 0 && reply->error == ETCD_OK)
        promises_hold(&c->promises, f->lease, f->entry, f->begun_ns);
    f->site->written += f->begun_ns >= c->healed_ns;
    c->out->acknowledged++;
}

static const struct member_proposal_ops ops = {.done = done};

void clients_applied(struct site *s, struct member_proposal *p, const struct wal_entry *e)
{
    if (!p || p->ops != &ops)
        return;
    struct flight *f = CONTAINER_OF(p, struct flight, proposal);
    if (e->index <= f->after)
        cluster_fail(s->c, "entry %llu goes before one that was known when it began",
                     (unsigned long long)e->index);
    f->entry = e->index;
    f->revision = kv_revision(state_kv(s->node.state));
}

static struct flight *free_flight(struct cluster *c)
{
    for (size_t i = 0; i < CLUSTER_FLIGHTS; i++)
        if (!c->flights[i].busy)
            return &c->flights[i];
    return NULL;
}

static int64_t granted_lease(uint32_t field, struct slice body, struct arena *a)
{
    struct pb_lease_grant_request grant;
    if (field != RAFT_REQUEST_LEASE_GRANT)
        return 0;
    enum rc rc = wire_decode(&wire_lease_grant_request, body, a, &grant);
    must(rc == RC_OK);
    return grant.id;
}

static uint32_t make_write(struct site *s)
{
    struct cluster *c = s->c;
    const struct kv *kv = state_kv(s->node.state);
    if (c->odds.lease_write_ppm > 0 && rng_chance(&c->rng, c->odds.lease_write_ppm))
        return client_lease_write(&c->rng, &c->scratch);
    if (c->limited && rng_chance(&c->rng, c->odds.limits_write_ppm))
        return limits_model_write(&c->checker.limits, &c->rng, s->node.state, &c->scratch);
    if (c->limited && rng_chance(&c->rng, c->odds.auth_write_ppm))
        return auth_model_write(&c->rng, &c->checker.auth, true, &c->scratch);
    return client_write(&c->rng, ++c->next_id, kv_revision(kv), kv_compacted(kv), &c->arena,
                        &c->scratch);
}

/* A client with a certificate, as the member that it talks to identifies it. */
static struct auth_who somebody(struct site *s)
{
    struct rng *rng = &s->c->rng;
    size_t user =
        rng_chance(rng, s->c->odds.root_ppm) ? AUTH_MODEL_ROOT : rng_below(rng, AUTH_MODEL_MAX);
    return (struct auth_who){auth_model_user(user), auth_revision(state_auth(s->node.state))};
}

static void write_once(struct site *s)
{
    struct cluster *c = s->c;
    struct flight *f = free_flight(c);
    if (!f)
        return;
    buf_clear(&c->scratch);
    uint32_t field = RAFT_REQUEST_V2;
    size_t cost = 0;
    if (rng_chance(&c->rng, V2_MODEL_PPM))
        cost = v2_model_write(&c->checker.v2, &c->rng, node_wall_ns(&s->node), &c->scratch);
    else
        field = make_write(s);
    const struct auth_who who = c->limited ? somebody(s) : (struct auth_who){0};
    struct slice body = buf_slice(&c->scratch);
    bool adds = field == RAFT_REQUEST_PUT || field == RAFT_REQUEST_TXN;
    *f = (struct flight){.proposal.ops = &ops,
                         .site = s,
                         .busy = true,
                         .lease = granted_lease(field, body, &c->arena),
                         .begun_ns = c->now_ns,
                         .after = c->checker.acknowledged};
    cluster_trace(c, 4, body.n);
    (void)member_propose(s->node.member, &f->proposal,
                         &(struct member_request){.field = field,
                                                  .body = body,
                                                  .who = c->limited ? &who : NULL,
                                                  .new_bytes = adds ? body.n : cost,
                                                  .origin = rng_below(&c->rng, 8)});
    arena_fini(&c->arena);
}

/* ---- Reads ---- */

/* What is read must be what the model has at that revision, as far back as it can tell. */
static void check_range(struct site *s)
{
    struct cluster *c = s->c;
    struct kv *kv = state_kv(s->node.state);
    struct pb_range_request r;
    client_range(&c->rng, kv_revision(kv), kv_compacted(kv), &c->arena, &r);
    if (state_applied(s->node.state) != c->checker.applied && r.revision <= 0)
        r.revision = kv_revision(kv);
    if (state_applied(s->node.state) == c->checker.applied ||
        (r.revision > c->checker.model.compacted && r.revision <= kv_revision(kv))) {
        const char *wrong = checker_range(&c->checker, kv, &r);
        if (wrong && !storage_damage(s->storage)) /* otherwise the client gets an error */
            cluster_fail(c, "member %zu, a read at revision %lld: %s", s->at,
                         (long long)kv_revision(kv), wrong);
    }
    arena_fini(&c->arena);
}

/* Whatever a reader has seen counts as told: later requests must see it, too, and writes come after
 * it. */
static void read_done(struct member_read *read, enum rc rc)
{
    struct site *s = CONTAINER_OF(read, struct site, reading.read);
    struct cluster *c = s->c;
    s->reading.waiting = false;
    cluster_trace(c, 3, (uint64_t)rc);
    if (rc != RC_OK || s->node.stopped)
        return;
    int64_t revision = kv_revision(state_kv(s->node.state));
    if (revision < s->reading.acknowledged)
        cluster_fail(c, "member %zu reads at revision %lld, and %lld was known before", s->at,
                     (long long)revision, (long long)s->reading.acknowledged);
    check_range(s);
    checker_acknowledge(&c->checker, state_applied(s->node.state), revision);
    s->reading.answered++;
    c->out->reads++;
}

static void read_once(struct site *s)
{
    if (s->reading.waiting)
        return;
    s->reading.read = (struct member_read){.done = read_done};
    s->reading.waiting = true;
    s->reading.acknowledged = s->c->checker.acknowledged_revision;
    member_read(s->node.member, &s->reading.read);
}

/* ---- Leases ---- */

static void renew_once(struct site *s)
{
    struct cluster *c = s->c;
    if (s->keeping.waiting)
        return;
    const struct auth_who who = c->limited ? somebody(s) : (struct auth_who){0};
    renewals_begin(s, client_lease(&c->rng), who, NULL, NULL);
}

/* ---- All ---- */

static void watch(struct site *s)
{
    if (site_needs_repair(s)) /* its watches have failed */
        return;
    const char *wrong = watchers_check(&s->watchers);
    watchers_step(&s->watchers, &s->c->rng);
    if (wrong)
        cluster_fail(s->c, "member %zu: %s", s->at, wrong);
}

void clients_gone(struct site *s)
{
    s->c->out->watched += s->watchers.batches;
    s->watchers.batches = 0;
    watchers_end(&s->watchers);
    if (storage_damage(s->storage))
        s->watchers.wrong = NULL;
}

void clients_meanwhile(struct site *s)
{
    read_once(s);
    renew_once(s);
    write_once(s);
}

void clients_step(struct cluster *c)
{
    struct site *s = cluster_pick(c, true);
    bool there = s && !s->lost && !site_is_still(s) && !s->node.stopped;
    if (there)
        s->busy = true;
    if (there)
        write_once(s);
    if (there && rng_chance(&c->rng, c->odds.read_ppm))
        read_once(s);
    if (there && rng_chance(&c->rng, c->odds.renewal_ppm))
        renew_once(s);
    if (there && rng_chance(&c->rng, c->odds.watch_ppm))
        watch(s);
    c->client_ns =
        c->now_ns + rng_below(&c->rng, c->odds.client_pause_us * (uint64_t)(NS_PER_MS / 1000));
    if (c->manager)
        c->client_ns += c->manager->client_pause_ns;
}
