#include "server/v3/user_load.h"

#include "core/base/fnv.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "db/mvcc/kv.h"
#include "db/state/auth.h"
#include "db/state/state.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define PERIOD_NS ((uint64_t)USER_LOAD_PERIOD_MS * NS_PER_MS)
#define SWEEP_MIN 64u

_Static_assert(PB_LIMIT_KIND_WRITES + RATE_WRITE_BYTES == PB_LIMIT_KIND_WRITE_BYTES &&
                   PB_LIMIT_KIND_WRITES + RATE_READS == PB_LIMIT_KIND_READS,
               "enum rate follows the kinds of limits");

/* ---- Users ---- */

static void free_load(struct user_loads *all, struct user_load *u)
{
    timer_stop(all->env->timers, &u->queues.wake);
    map_remove(&all->by_name, &u->node);
    free(u);
}

static enum etcd_error check_root(struct state *s, struct slice name)
{
    struct auth_denial why;
    const struct auth_who who = {.user = name};
    return auth_may(state_auth(s), &who, AUTH_ROOT, (struct slice){0}, (struct slice){0}, &why);
}

/* Free the idle entries whose name is not an existing user. Such entries come from deleted users
 * and from client certificates, which can have any name. Without this, the map would grow
 * forever. */
static void sweep(struct user_loads *all)
{
    for (struct user_load *u = user_load_after(all, NULL), *next; u; u = next) {
        next = user_load_after(all, u);
        if (u->calls + u->watches + u->connections + u->held == 0 &&
            check_root(all->state, u->name) == ETCD_USER_NOT_FOUND)
            free_load(all, u);
    }
    all->sweep_at = 2 * all->by_name.n + SWEEP_MIN;
}

static void free_conn(struct user_conn *c)
{
    list_remove(&c->link);
    secret_fini(&c->last_token);
    free(c->users);
    free(c);
}

void user_loads_init(struct user_loads *all, struct env *env, struct state *state)
{
    *all = (struct user_loads){
        .env = env, .state = state, .generation = limits_generation(state), .sweep_at = SWEEP_MIN};
    map_init(&all->by_name, env->rng);
    list_init(&all->conns);
    log_limit_init(&all->memory_log, env, "limits.exceeded");
    all->memory_log.method_field = "limit";
}

void user_loads_fini(struct user_loads *all)
{
    list_each (link, &all->conns) {
        struct user_conn *c = CONTAINER_OF(link, struct user_conn, link);
        http_conn_set_user(c->conn, NULL);
        free_conn(c);
    }
    for (struct user_load *u = user_load_after(all, NULL), *next; u; u = next) {
        next = user_load_after(all, u);
        must(u->calls == 0 && u->watches == 0);
        free_load(all, u);
    }
    log_limit_fini(&all->memory_log);
    map_fini(&all->by_name);
}

struct user_load *user_load_find(const struct user_loads *all, struct slice name)
{
    uint64_t hash = map_hash(&all->by_name, name);
    for (struct map_node *n = map_find(&all->by_name, hash); n; n = map_find_next(n)) {
        struct user_load *u = CONTAINER_OF(n, struct user_load, node);
        if (slice_eq(u->name, name))
            return u;
    }
    return NULL;
}

struct user_load *user_load_of(struct user_loads *all, struct slice name)
{
    struct user_load *u = user_load_find(all, name);
    if (u)
        return u;
    if (all->by_name.n >= all->sweep_at)
        sweep(all);
    u = mem_zalloc(sizeof(*u) + name.n);
    memcpy(u + 1, name.p, name.n);
    u->all = all;
    u->name = slice_of((const uint8_t *)(u + 1), name.n);
    u->origin = fnv_hash(FNV_SEED, name);
    for (size_t kind = 0; kind < LIMIT_KINDS; kind++)
        u->limits.max[kind] = LIMIT_NONE;
    for (size_t lane = 0; lane < LANE_COUNT; lane++)
        list_init(&u->queues.lanes[lane]);
    u->period.begun_ns = env_now_ns(all->env);
    map_add(&all->by_name, &u->node, map_hash(&all->by_name, name));
    return u;
}

struct user_load *user_load_after(const struct user_loads *all, const struct user_load *u)
{
    struct map_node *next = map_after(&all->by_name, u ? &u->node : NULL);
    return next ? CONTAINER_OF(next, struct user_load, node) : NULL;
}

void user_load_refresh(struct user_load *u)
{
    if (u->generation == u->all->generation)
        return;
    const struct user_limits before = u->limits;
    u->generation = u->all->generation;
    u->limits = limits_of(u->all->state, u->name);
    u->root = check_root(u->all->state, u->name) == ETCD_OK;
    u->rated = false;
    u->rewrites_paid = 0;
    for (size_t r = 0; r < RATE_COUNT; r++) {
        uint64_t rate = u->limits.max[PB_LIMIT_KIND_WRITES + r];
        u->rated = u->rated || rate != LIMIT_NONE;
        if (rate == before.max[PB_LIMIT_KIND_WRITES + r] && u->limits.enforce == before.enforce)
            continue;
        u->buckets[r] = token_bucket_full(rate, env_now_ns(u->all->env));
        if (r == RATE_READS)
            u->visits = u->replays = u->buckets[r];
    }
}

/* ---- Counts ---- */

uint64_t user_load_stored_size(void *arg, struct slice key)
{
    const struct user_load *u = arg;
    struct auth *auth = state_auth(u->all->state);
    const struct auth_who who = {u->name, auth_revision(auth)};
    struct auth_denial why;
    struct slice stored;
    if (auth_may(auth, &who, AUTH_WRITE, key, (struct slice){0}, &why) != ETCD_OK)
        return 0;
    return kv_get(state_kv(u->all->state), key, &stored) == RC_OK ? stored.n : 0;
}

static void begin_period_if_due(struct user_load *u, uint64_t now_ns)
{
    uint64_t age_ns = now_ns - u->period.begun_ns;
    if (age_ns < PERIOD_NS)
        return;
    u->period.has_previous = false;
    for (size_t r = 0; r < RATE_COUNT; r++) {
        u->period.previous[r] = age_ns < 2 * PERIOD_NS ? u->total[r] - u->period.at_begin[r] : 0;
        u->period.at_begin[r] = u->total[r];
        u->period.has_previous = u->period.has_previous || u->period.previous[r] > 0;
    }
    u->period.begun_ns = u->period.has_previous ? u->period.begun_ns + PERIOD_NS : now_ns;
}

void user_load_count(struct user_load *u, const struct request_cost *cost, uint64_t now_ns)
{
    begin_period_if_due(u, now_ns);
    for (size_t r = 0; r < RATE_COUNT; r++)
        u->total[r] += cost->amount[r];
    u->rewrites_paid += cost->rewritten;
}

void user_load_count_rewritten(struct user_load *u, uint64_t bytes)
{
    uint64_t now_ns = env_now_ns(u->all->env);
    user_load_refresh(u);
    uint64_t paid = bytes < u->rewrites_paid ? bytes : u->rewrites_paid;
    u->rewrites_paid -= paid;
    user_load_count(u, &(struct request_cost){.amount[RATE_WRITE_BYTES] = bytes - paid}, now_ns);
    if (u->limits.enforce && u->limits.max[PB_LIMIT_KIND_WRITE_BYTES] != LIMIT_NONE) {
        token_bucket_refill(&u->buckets[RATE_WRITE_BYTES], now_ns);
        token_bucket_take(&u->buckets[RATE_WRITE_BYTES], (double)(bytes - paid));
    }
}

void user_load_count_outcome(struct user_load *u, enum pb_limit_kind kind, enum limit_outcome o)
{
    u->outcomes[o]++;
    u->all->outcomes[kind][o]++;
}

uint64_t user_load_stored(const struct user_load *u, enum pb_limit_kind kind)
{
    if (kind != PB_LIMIT_KIND_BYTES && kind != PB_LIMIT_KIND_KEYS && kind != PB_LIMIT_KIND_LEASES)
        return 0;
    const struct user_usage used = limits_usage(u->all->state, u->name);
    if (kind == PB_LIMIT_KIND_LEASES)
        return used.leases;
    return kind == PB_LIMIT_KIND_KEYS ? used.keys : used.bytes;
}

void user_load_note_refusal(struct user_load *u, const struct limit_excess *e)
{
    u->refusal = (struct user_refusal){.happened = true,
                                       .kind = e->kind,
                                       .limit = e->limit,
                                       .stored = user_load_stored(u, e->kind),
                                       .at_ns = env_now_ns(u->all->env)};
}

uint64_t user_load_recent(struct user_load *u, uint64_t now_ns, uint64_t out[RATE_COUNT])
{
    begin_period_if_due(u, now_ns);
    for (size_t r = 0; r < RATE_COUNT; r++)
        out[r] = u->total[r] - u->period.at_begin[r] + u->period.previous[r];
    uint64_t ns = now_ns - u->period.begun_ns + (u->period.has_previous ? PERIOD_NS : 0);
    return (ns > NS_PER_S ? ns : NS_PER_S) / NS_PER_MS;
}

/* ---- Reports ---- */

void user_load_report(struct user_load *u, enum pb_limit_kind kind)
{
    limits_report(u->all->state, &(struct limit_excess){.user = u->name,
                                                        .kind = kind,
                                                        .limit = u->limits.max[kind],
                                                        .refused = u->limits.enforce});
}

void user_load_report_memory(struct user_load *u, uint64_t max)
{
    enum limit_outcome outcome = u->limits.enforce ? OUTCOME_REFUSED : OUTCOME_REPORTED;
    u->outcomes[outcome]++;
    u->all->outcomes[LIMIT_KINDS][outcome]++;
    if (log_limit_first(&u->all->memory_log, u->name, USER_LOAD_MEMORY))
        log_warn(u->all->env->log, u->all->memory_log.event, "user", BYTES(u->name), "limit",
                 STR(USER_LOAD_MEMORY), "max", U64(max), "action",
                 STR(u->limits.enforce ? "refused" : "allowed"));
}

void user_load_explain(const struct user_load *u, enum pb_limit_kind kind,
                       char out[USER_LOAD_TEXT_MAX])
{
    char name[TEXT_QUOTED_MAX];
    const char *advice = kind == PB_LIMIT_KIND_CONNECTIONS ? "close a connection"
                         : kind == PB_LIMIT_KIND_WATCHES   ? "cancel a watch"
                                                           : "send requests more slowly";
    snprintf(out, USER_LOAD_TEXT_MAX,
             "user %s exceeded the limit %s: %" PRIu64
             "%s on this member; %s, or have the limit raised in the "
             "access file (`moat ctl limits` shows limits and usage)",
             text_quote(u->name, name), limit_kind_name(kind), u->limits.max[kind],
             limit_is_rate(kind) ? "/s" : "", advice);
}

/* ---- Connections ---- */

static void conn_closed(struct http_conn_user *base)
{
    struct user_conn *c = CONTAINER_OF(base, struct user_conn, base);
    for (size_t i = 0; i < c->users_n; i++) {
        struct user_load *u = c->users[i];
        u->connections--;
        if (!list_empty(&u->queues.lanes[LANE_CONNECTION]))
            env_after(u->all->env, &u->queues.wake, 0);
    }
    free_conn(c);
}

struct user_conn *user_conn_of(struct user_loads *all, struct http_conn *conn)
{
    struct http_conn_user *base = http_conn_user(conn);
    if (base)
        return CONTAINER_OF(base, struct user_conn, base);
    struct user_conn *c = mem_zalloc(sizeof(*c));
    c->base.closed = conn_closed;
    c->conn = conn;
    list_add_tail(&all->conns, &c->link);
    http_conn_set_user(conn, &c->base);
    return c;
}

bool user_conn_counts(const struct user_conn *c, const struct user_load *u)
{
    for (size_t i = 0; i < c->users_n; i++)
        if (c->users[i] == u)
            return true;
    return false;
}

void user_conn_add(struct user_conn *c, struct user_load *u)
{
    c->users = mem_realloc(c->users, (c->users_n + 1) * sizeof(struct user_load *));
    c->users[c->users_n++] = u;
    u->connections++;
}
