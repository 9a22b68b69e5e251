#include "sim/lib/limits_model.h"

#include "core/base/must.h"
#include "db/state/leases.h"
#include "db/state/level.h"
#include "sim/lib/rights.h"

void limits_model_fini(struct limits_model *l)
{
    buf_fini(&l->entry);
}

/* ---- Documents ---- */

static const struct {
    int32_t kind;
    uint64_t max; /* low enough for the simulated clients to reach */
} kinds[] = {{PB_LIMIT_KIND_BYTES, 2000}, {PB_LIMIT_KIND_KEYS, 6}, {PB_LIMIT_KIND_LEASES, 2}};

static size_t random_limits(struct rng *rng, struct pb_limit *out)
{
    size_t n = 0;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        bool unlimited = rng_chance(rng, 150000);
        if (rng_chance(rng, 500000))
            out[n++] = (struct pb_limit){
                kinds[i].kind, unlimited ? 0 : rng_between(rng, 1, kinds[i].max), unlimited};
    }
    return n;
}

static int32_t random_mode(struct rng *rng)
{
    return rng_chance(rng, 700000) ? PB_LIMIT_MODE_INHERIT : (int32_t)rng_between(rng, 1, 2);
}

uint32_t limits_model_write(const struct limits_model *l, struct rng *rng, const struct state *s,
                            struct buf *out)
{
    struct pb_limit limits[AUTH_MODEL_MAX + 1][ARRAY_LEN(kinds)];
    struct pb_user_limits users[AUTH_MODEL_MAX];
    struct pb_limits_document d = {.users = users, .defaults = limits[AUTH_MODEL_MAX]};
    if (state_level(s) < LEVEL_4) {
        level_raise_encode(&(struct level_raise){LEVEL_4, rng_u64(rng) | 1}, out);
        return RAFT_REQUEST_LEVEL_RAISE;
    }
    if (rng_chance(rng, 900000)) {
        d.defaults_n = random_limits(rng, d.defaults);
        d.mode = random_mode(rng);
        d.tenants = rng_chance(rng, 600000);
        for (size_t i = 0; i < AUTH_MODEL_MAX; i++) {
            users[i] = (struct pb_user_limits){.name = auth_model_user(i), .limits = limits[i]};
            users[i].limits_n = random_limits(rng, limits[i]);
            users[i].mode = random_mode(rng);
        }
        d.users_n = AUTH_MODEL_MAX;
    }
    uint64_t version = l->version + rng_chance(rng, 100000);
    wire_encode(&wire_limits_set_request, &(struct pb_limits_set_request){&d, version}, out);
    return RAFT_REQUEST_LIMITS_SET;
}

static struct pb_limits_set_request decode(struct slice body, struct arena *a)
{
    struct pb_limits_set_request set;
    enum rc rc = wire_decode(&wire_limits_set_request, body, a, &set);
    must(rc == RC_OK && set.document);
    return set;
}

enum etcd_error limits_model_set(struct limits_model *l, struct auth_model *p, struct slice body,
                                 uint64_t index)
{
    AUTO(arena_fini) struct arena a = {0};
    struct pb_limits_set_request set = decode(body, &a);
    if (set.version != l->version)
        return LIMITS_VERSION_CHANGED;
    l->version = set.document->users_n == 0 ? 0 : index > l->version ? index : l->version + 1;
    p->tenants = set.document->tenants;
    buf_clear(&l->entry);
    buf_append_slice(&l->entry, body);
    return ETCD_OK;
}

static void look_up(const struct pb_limit *v, size_t n, int32_t kind, uint64_t *max)
{
    for (size_t i = 0; i < n; i++)
        if (v[i].kind == kind)
            *max = v[i].unlimited ? UINT64_MAX : v[i].value;
}

static uint64_t enforced(const struct limits_model *l, const struct auth_model *p, size_t user,
                         int32_t kind)
{
    AUTO(arena_fini) struct arena a = {0};
    const struct pb_limits_document *d = decode(buf_slice(&l->entry), &a).document;
    const struct pb_user_limits *own = &d->users[user];
    uint64_t max = UINT64_MAX;
    if (!p->has[user][AUTH_MODEL_ROOT])
        look_up(d->defaults, d->defaults_n, kind, &max);
    look_up(own->limits, own->limits_n, kind, &max);
    return (own->mode ? own->mode : d->mode) == PB_LIMIT_MODE_REPORT ? UINT64_MAX : max;
}

/* ---- Usage ---- */

/* The size of a pair in a range response, with the revisions of v. */
static uint64_t size_of(const struct model_key *k, const struct model_version *v,
                        const struct model_version *data)
{
    struct pb_key_value pair = {buf_slice(&k->name),     v->create,  v->main, v->version,
                                buf_slice(&data->value), data->lease};
    return wire_encoded_len(&wire_range_response,
                            &(struct pb_range_response){.kvs = &pair, .kvs_n = 1});
}

struct weight {
    uint64_t bytes;
    uint64_t keys;
    uint64_t data_bytes; /* as if each key still had the revisions that it had at `old` */
};

static struct weight weigh(const struct auth_model *p, const struct model *m, size_t user,
                           int64_t at, int64_t old)
{
    struct weight w = {0};
    for (const struct model_key *k = m->keys; k < m->keys + m->n; k++) {
        const struct model_version *v = model_alive(k, at);
        const struct model_version *was = model_alive(k, old);
        if (!v || !rights_may_write(p, user, buf_slice(&k->name)))
            continue;
        w.keys++;
        w.bytes += size_of(k, v, v);
        w.data_bytes += size_of(k, was ? was : v, v);
    }
    return w;
}

static uint64_t count_leases(const struct model *m, size_t user)
{
    uint64_t n = 0;
    for (size_t i = 0; i < MODEL_LEASES_MAX; i++)
        n += m->leases[i].id != 0 && m->leases[i].owner == 1 + user;
    return n;
}

/* ---- Writes ---- */

static void take_back(struct model *m, int64_t revision)
{
    for (struct model_key *k = m->keys; k < m->keys + m->n; k++)
        while (k->n > 0 && k->v[k->n - 1].main > revision)
            buf_fini(&k->v[--k->n].value);
    m->revision = revision;
}

static bool admits_write(const struct limits_model *l, const struct auth_model *p, struct model *m,
                         size_t user, int64_t before)
{
    struct weight old = weigh(p, m, user, before, before);
    struct weight new = weigh(p, m, user, m->revision, before);
    bool keys = new.keys > old.keys &&new.keys > enforced(l, p, user, PB_LIMIT_KIND_KEYS);
    bool bytes = new.data_bytes > old.bytes &&new.bytes > old.bytes &&new.bytes >
                 enforced(l, p, user, PB_LIMIT_KIND_BYTES);
    if (keys || bytes)
        take_back(m, before);
    return !keys && !bytes;
}

static bool admits_lease(const struct limits_model *l, const struct auth_model *p, struct model *m,
                         size_t user, struct slice body)
{
    AUTO(arena_fini) struct arena a = {0};
    struct pb_lease_grant_request grant;
    enum rc rc = wire_decode(&wire_lease_grant_request, body, &a, &grant);
    must(rc == RC_OK);
    m->leases[model_lease_find(m, grant.id) - m->leases].owner = 1 + user;
    if (count_leases(m, user) <= enforced(l, p, user, PB_LIMIT_KIND_LEASES))
        return true;
    model_expire(m, grant.id);
    return false;
}

enum etcd_error limits_model_admit(struct limits_model *l, const struct auth_model *p,
                                   struct model *m, const struct raft_request *r, int64_t before)
{
    size_t user = auth_model_find_user(r->username);
    bool admitted = true;
    if (!p->enabled || l->version == 0 || user == AUTH_MODEL_NONE)
        return ETCD_OK;
    if (r->field == RAFT_REQUEST_LEASE_GRANT)
        admitted = admits_lease(l, p, m, user, r->body);
    else if (r->field == RAFT_REQUEST_PUT || r->field == RAFT_REQUEST_TXN)
        admitted = admits_write(l, p, m, user, before);
    l->refused += !admitted;
    return admitted ? ETCD_OK : ETCD_NO_SPACE;
}

const char *limits_model_check(const struct limits_model *l, const struct auth_model *p,
                               const struct model *m, struct state *s)
{
    if (limits_version(s) != l->version)
        return "the version of the limits is not the model's";
    for (size_t user = 0; l->version != 0 && user < AUTH_MODEL_MAX; user++) {
        struct user_usage usage = limits_usage(s, auth_model_user(user));
        struct weight w = weigh(p, m, user, m->revision, m->revision);
        if (usage.bytes != w.bytes || usage.keys != w.keys || usage.leases != count_leases(m, user))
            return "a user's usage is not the model's";
    }
    for (const struct model_lease *v = m->leases; v < m->leases + MODEL_LEASES_MAX; v++) {
        const struct lease *lease = leases_find(state_leases(s), v->id);
        struct slice owner = v->owner ? auth_model_user(v->owner - 1) : (struct slice){0};
        if (lease && !slice_eq(lease_owner(lease), owner))
            return "a lease's owner is not the model's";
    }
    return NULL;
}
