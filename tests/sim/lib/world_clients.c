#include "db/mvcc/kv.h"
#include "sim/lib/client.h"
#include "sim/lib/rights.h"
#include "sim/lib/world_inner.h"
#include "wire/raft_request.h"

#define AUTH_MODEL_PPM     30000u /* of the writes: about users and roles; … */
#define AUTH_MODEL_PPM_MAX 90000u /* … in a guarded world */
#define LIMITS_MODEL_PPM   20000u /* of the writes in a limited world: new limits */

/* Choose the next client. */
static struct auth_who somebody(struct world *w, bool manages)
{
    struct auth_who who;
    const char *wrong =
        rights_who(&w->checker.auth, &w->rng, state_auth(w->node.state), manages, &who);
    if (wrong)
        world_fail(w, "%s", wrong);
    return who;
}

/* ---- Reads ---- */

static void check_range(struct world *w)
{
    struct pb_range_request r;
    struct kv *kv = state_kv(w->node.state);
    client_range(&w->rng, kv_revision(kv), kv_compacted(kv), &w->arena, &r);
    struct auth_who who = somebody(w, false);
    struct auth_denial why;
    enum etcd_error may = rights_read(&w->checker.auth, &who, r.key, r.range_end);
    if (auth_may(state_auth(w->node.state), &who, AUTH_READ, r.key, r.range_end, &why) != may)
        world_fail(w, "a read is judged otherwise than by the model");
    const char *wrong = may == ETCD_OK ? checker_range(&w->checker, kv, &r) : NULL;
    if (wrong)
        world_fail(w, "a read: %s", wrong);
    w->out->reads++;
}

void world_read_done(struct member_read *read, enum rc rc)
{
    struct reading *r = CONTAINER_OF(read, struct reading, read);
    struct world *w = r->w;
    if (!r->waiting)
        world_fail(w, "a reader is answered twice");
    r->waiting = false;
    world_trace(w, 3, (uint64_t)rc);
    if (rc != RC_OK || w->node.stopped)
        return;
    if (w->majority.lost)
        world_fail(w, "a linearizable read is answered without a majority");
    if (kv_revision(state_kv(w->node.state)) < r->acknowledged)
        world_fail(w, "a linearizable read at revision %lld misses one acknowledged at %lld",
                   (long long)kv_revision(state_kv(w->node.state)), (long long)r->acknowledged);
    check_range(w);
}

static void read_once(struct world *w)
{
    if (w->reading.waiting)
        return;
    w->reading.waiting = true;
    w->reading.begun_ns = w->now_ns;
    w->reading.acknowledged = w->checker.acknowledged_revision;
    member_read(w->node.member, &w->reading.read);
}

static void read_lazily(struct world *w)
{
    struct lazy *l = &w->lazies[rng_below(&w->rng, LAZY_MAX)];
    const char *wrong = lazy_step(l, &w->rng, state_kv(w->node.state), &w->arena);
    if (wrong)
        world_fail(w, "%s", wrong);
}

/* ---- Writes ---- */

/* The node must decide about permissions as the model does. Sometimes the request is marked as
 * already checked, as if by another member: otherwise requests would rarely be refused when they
 * are applied. */
static bool is_judged(struct world *w, const struct raft_request *r, const struct auth_who *who)
{
    struct auth_denial why;
    enum etcd_error may = rights_judge(&w->checker.auth, &w->checker.model, r);
    if (auth_authorize(w->node.state, who, r->field, r->body, &why) != may)
        world_fail(w, "a request is judged otherwise than by the model");
    return rng_chance(&w->rng, 300000);
}

static uint32_t make_write(struct world *w, uint64_t id)
{
    struct kv *kv = state_kv(w->node.state);
    buf_clear(&w->scratch);
    if (w->limited && rng_chance(&w->rng, LIMITS_MODEL_PPM))
        return limits_model_write(&w->checker.limits, &w->rng, w->node.state, &w->scratch);
    if (rng_chance(&w->rng, w->guarded ? AUTH_MODEL_PPM_MAX : AUTH_MODEL_PPM))
        return auth_model_write(&w->rng, &w->checker.auth, w->guarded, &w->scratch);
    return client_write(&w->rng, id, kv_revision(kv), kv_compacted(kv), &w->arena, &w->scratch);
}

static void write_v2(struct world *w)
{
    buf_clear(&w->scratch);
    size_t cost = v2_model_write(&w->checker.v2, &w->rng, node_wall_ns(&w->node), &w->scratch);
    w->out->writes++;
    world_propose(w, &(struct member_request){.field = RAFT_REQUEST_V2,
                                              .body = buf_slice(&w->scratch),
                                              .new_bytes = cost});
}

static void write_once(struct world *w)
{
    if (rng_chance(&w->rng, V2_MODEL_PPM)) {
        write_v2(w);
        return;
    }
    struct raft_request r = {.field = make_write(w, ++w->next_id)};
    struct auth_who who =
        somebody(w, auth_model_knows(r.field) || r.field == RAFT_REQUEST_LIMITS_SET);
    r.body = buf_slice(&w->scratch);
    r.username = who.user;
    r.auth_revision = who.revision;
    w->out->writes++;
    w->out->compactions += r.field == RAFT_REQUEST_COMPACTION;
    world_trace(w, 4, r.body.n);
    bool adds = r.field == RAFT_REQUEST_PUT || r.field == RAFT_REQUEST_TXN;
    world_propose(w, &(struct member_request){.field = r.field,
                                              .body = r.body,
                                              .who = &who,
                                              .authorized = is_judged(w, &r, &who),
                                              .new_bytes = adds ? r.body.n : 0,
                                              .origin = rng_below(&w->rng, 8)});
}

void world_clients(struct world *w)
{
    if (w->quiet) {
        w->next_client_ns = w->now_ns + NS_PER_S;
        return;
    }
    uint64_t burst = rng_chance(&w->rng, 100000) ? rng_below(&w->rng, 20) : 1;
    for (uint64_t i = 0; i < burst; i++)
        write_once(w);
    if (rng_chance(&w->rng, 300000))
        read_once(w);
    if (rng_chance(&w->rng, 100000))
        promises_renew(&w->promises, &w->rng, state_lessor(w->node.state));
    read_lazily(w);
    watchers_step(&w->watchers, &w->rng);
    arena_fini(&w->arena);
    uint64_t gap = rng_chance(&w->rng, 20000) ? 400 * NS_PER_MS : 2 * NS_PER_MS;
    w->next_client_ns = w->now_ns + rng_below(&w->rng, gap);
}
