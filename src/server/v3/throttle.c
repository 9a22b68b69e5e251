#include "server/v3/throttle.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "server/v3/access.h"

#include <stdio.h>
#include <stdlib.h>

#define DELAY_NS     ((uint64_t)THROTTLE_DELAY_MS * NS_PER_MS)
#define EXPIRY_NS    (NS_PER_S / THROTTLE_EXPIRIES_PER_S)
#define PAUSE_NS_MAX ((uint64_t)THROTTLE_PAUSE_MS_MAX * NS_PER_MS)
/* Maximum delay that a large response adds to the user's next read. It is less than DELAY_NS, the
 * time after which a waiting request is refused. */
#define RESPONSE_DELAY_NS (DELAY_NS / 10 * 9)
#define AUTH_SERVICE      "/etcdserverpb.Auth/"
#define PASSED            LANE_COUNT

enum ticket_state {
    TICKET_WAITING,
    TICKET_PREPAID, /* a large request has paid its estimated cost, and its body is arriving */
    TICKET_REFUSED, /* a watch was refused; throttle_watch_begin reports that later */
};

/* Throttling state of a request (rpc_gated.ticket). There is no ticket if the request's exact cost
 * was known on arrival and it did not have to wait. */
struct ticket {
    enum ticket_state state;
    struct list link; /* in a lane (one of the user's queues), while waiting */
    struct rpc_call *call;
    struct request_cost cost;
    bool estimated; /* `cost` is an estimate, because the body has not arrived yet */
    size_t bytes;   /* the memory that the request holds while it waits */
    uint64_t since_ns;
    enum pb_limit_kind cause; /* set in TICKET_REFUSED */
};

static struct throttle *throttle_of(const struct user_load *u)
{
    return CONTAINER_OF(u->all, struct throttle, users);
}

/* ---- Identifying the caller ---- */

static bool is_last_caller(const struct throttle *t, const struct user_conn *c,
                           const struct rpc_call *call)
{
    if (!c->last || c->last_generation != t->users.generation)
        return false;
    if (call->token.p)
        return c->last_token.p && secret_eq(secret_slice(&c->last_token), call->token);
    return !c->last_token.p && slice_eq(c->last->name, call->name);
}

static struct user_load *find_caller(struct throttle *t, struct rpc_call *call)
{
    struct user_conn *c = call->gated.conn ? user_conn_of(&t->users, call->gated.conn) : NULL;
    struct auth_who who;
    if (c && is_last_caller(t, c, call))
        return c->last;
    if (access_caller(t->api, call, &who) != ETCD_OK || who.user.n == 0)
        return NULL;
    struct user_load *u = user_load_of(&t->users, who.user);
    if (c && user_conn_counts(c, u)) {
        secret_fini(&c->last_token);
        if (call->token.p)
            c->last_token = secret_copy(call->token);
        c->last = u;
        c->last_generation = t->users.generation;
    }
    return u;
}

/* Return the call's user, after refreshing that user's limits. Return NULL if the call has no user.
 * Such a call either needs no permission or is denied later. */
static struct user_load *owner_of(struct throttle *t, struct rpc_call *call)
{
    struct user_load *u = call->gated.owner;
    if (!u) {
        if (!t->counting || !(u = find_caller(t, call)))
            return NULL;
        call->gated.owner = u;
        u->calls++;
    }
    if (t->by_user)
        rpc_gate_set_origin(call, u->origin);
    user_load_refresh(u);
    return u;
}

/* ---- Refusals by any limit ---- */

/* Callback of limits_report: a user exceeded a limit, here or in the state machine. */
static void on_excess(void *arg, const struct limit_excess *e)
{
    struct throttle *t = arg;
    struct user_load *u = user_load_of(&t->users, e->user);
    user_load_count_outcome(u, e->kind, e->refused ? OUTCOME_REFUSED : OUTCOME_REPORTED);
    if (e->refused)
        user_load_note_refusal(u, e);
    if (!e->refused || limit_is_rate(e->kind) || e->kind == PB_LIMIT_KIND_CONNECTIONS)
        return;
    uint64_t now = env_now_ns(t->users.env);
    uint64_t *until =
        &u->queues.slow_until_ns[e->kind == PB_LIMIT_KIND_WATCHES ? ADDS_WATCH : ADDS_DATA];
    if (log_window_add(&u->queues.refusals, now) > THROTTLE_REFUSALS_PER_S || now < *until)
        *until = now + NS_PER_S;
    u->queues.cause[LANE_RETRY] = e->kind;
}

/* ---- The checks ---- */

static bool limits_rate(const struct user_load *u, size_t rate)
{
    return u->limits.max[PB_LIMIT_KIND_WRITES + rate] != LIMIT_NONE;
}

/* Return the time until the user's token buckets can cover the cost. If the result is not 0, set
 * *cause to the limit with the longest wait. */
static uint64_t rate_wait_ns(struct user_load *u, const struct request_cost *cost, uint64_t now,
                             enum pb_limit_kind *cause)
{
    uint64_t longest = 0;
    for (size_t r = 0; r < RATE_COUNT; r++) {
        if (cost->amount[r] == 0 || !limits_rate(u, r))
            continue;
        token_bucket_refill(&u->buckets[r], now);
        uint64_t wait_ns = token_bucket_wait_ns(&u->buckets[r], cost->amount[r]);
        if (wait_ns > longest)
            *cause = (enum pb_limit_kind)(PB_LIMIT_KIND_WRITES + r);
        longest = max_u64(longest, wait_ns);
    }
    return longest;
}

/* sign is 1 to take the cost from the buckets, and -1 to return it. */
static void charge(struct user_load *u, const struct request_cost *cost, double sign)
{
    for (size_t r = 0; r < RATE_COUNT; r++)
        if (cost->amount[r] > 0 && limits_rate(u, r))
            token_bucket_take(&u->buckets[r], sign * (double)cost->amount[r]);
}

/* Take the cost from the buckets and return true, or return false if the request must wait. */
static bool pay(struct user_load *u, const struct request_cost *cost, enum user_lane lane,
                uint64_t now)
{
    if (rate_wait_ns(u, cost, now, &u->queues.cause[lane]) == 0)
        charge(u, cost, 1);
    else if (u->limits.enforce)
        return false;
    else
        user_load_report(u, u->queues.cause[lane]);
    return true;
}

/* Count the call's connection for its user and return true. Return false if the user's connection
 * limit is reached. */
static bool join(struct user_load *u, const struct rpc_call *call, bool exempt)
{
    if (!call->gated.conn)
        return true;
    struct user_conn *c = user_conn_of(u->all, call->gated.conn);
    bool counts = c->last == u || user_conn_counts(c, u);
    c->renews = c->renews || call_is_method(call, METHOD_LEASE_KEEP_ALIVE);
    if (!counts && u->connections >= u->limits.max[PB_LIMIT_KIND_CONNECTIONS]) {
        u->queues.cause[LANE_CONNECTION] = PB_LIMIT_KIND_CONNECTIONS;
        if (u->limits.enforce)
            return exempt;
        user_load_report(u, PB_LIMIT_KIND_CONNECTIONS);
    }
    if (!counts)
        user_conn_add(c, u);
    /* The throttle never stops reading from a connection that renews leases. Set `renews` as early
     * as LeaseGrant, so that the first renewal is not delayed. */
    c->renews = c->renews || call_is_method(call, METHOD_LEASE_GRANT);
    return true;
}

/* Check a request against the user's limits. Each kind of limit has a queue (lane); the checks run
 * in lane order, starting at `first`. Return the lane in which the request must wait, or PASSED. */
static enum user_lane check_from(enum user_lane first, struct rpc_call *call,
                                 const struct request_cost *cost, uint64_t now)
{
    struct user_load *u = call->gated.owner;
    if (first == LANE_CONNECTION && !join(u, call, cost->exempt))
        return LANE_CONNECTION;
    if (first <= LANE_RETRY && now < u->queues.slow_until_ns[cost->adds])
        return LANE_RETRY;
    enum user_lane lane = cost->amount[RATE_WRITES] > 0 ? LANE_WRITE : LANE_READ;
    if (!u->rated || cost->amount[RATE_WRITES] + cost->amount[RATE_READS] == 0)
        return PASSED;
    return list_empty(&u->queues.lanes[lane]) && pay(u, cost, lane, now) ? PASSED : lane;
}

/* ---- Tickets ---- */

static struct ticket *new_ticket(struct rpc_call *call, enum ticket_state state,
                                 const struct request_cost *cost)
{
    struct ticket *k = mem_zalloc(sizeof(*k));
    *k = (struct ticket){.state = state, .call = call, .cost = *cost};
    call->gated.ticket = k;
    return k;
}

static void drop_ticket(struct rpc_call *call)
{
    struct user_load *u = call->gated.owner;
    struct ticket *k = call->gated.ticket;
    if (!k)
        return;
    if (k->state == TICKET_WAITING) {
        list_remove(&k->link);
        u->queues.waiting--;
        u->queues.bytes -= k->bytes;
    }
    call->gated.ticket = NULL;
    free(k);
}

/* Refuse a request and return true. For a request on a watch stream, only record the refusal and
 * return false; the caller must still deliver the request. Failing the call would also end the
 * stream's other watches. */
static bool refuse(struct rpc_call *call, enum pb_limit_kind cause)
{
    struct user_load *u = call->gated.owner;
    struct http_conn *conn = call->gated.conn;
    char explain[USER_LOAD_TEXT_MAX];
    drop_ticket(call);
    user_load_report(u, cause);
    if (call_is_method(call, METHOD_WATCH) && cause != PB_LIMIT_KIND_CONNECTIONS) {
        new_ticket(call, TICKET_REFUSED, &(struct request_cost){0})->cause = cause;
        return false;
    }
    user_load_explain(u, cause, explain);
    rpc_gate_reject(call, ETCD_REQUEST_TOO_MANY_REQUESTS, explain);
    if (cause == PB_LIMIT_KIND_CONNECTIONS) {
        const struct user_conn *c = user_conn_of(u->all, conn);
        if (c->users_n == 0 && !c->renews)
            http_conn_dismiss(conn);
    }
    return true;
}

static void let_pass(struct ticket *k, uint64_t now)
{
    struct rpc_call *call = k->call;
    const struct request_cost cost = k->cost;
    bool estimated = k->estimated;
    drop_ticket(call);
    if (estimated)
        new_ticket(call, TICKET_PREPAID, &cost);
    else
        user_load_count(call->gated.owner, &cost, now);
    rpc_gate_release(call);
}

/* ---- The lanes (per-user queues of waiting requests) ---- */

static struct ticket *first_of(struct user_load *u, enum user_lane lane)
{
    struct list *head = &u->queues.lanes[lane];
    return list_empty(head) ? NULL : CONTAINER_OF(head->next, struct ticket, link);
}

static void wake_by(struct user_load *u, uint64_t due_ns)
{
    struct timer *wake = &u->queues.wake;
    if (!timer_active(wake) || due_ns < wake->due_ns)
        timer_start(u->all->env->timers, wake, due_ns);
}

/* Return when the first request of a queue will be allowed or time out, whichever is earlier. */
static uint64_t due_ns_of(const struct ticket *k, enum user_lane lane, uint64_t now)
{
    struct user_load *u = k->call->gated.owner;
    uint64_t expiry_ns = max_u64(k->since_ns + DELAY_NS, u->queues.next_expiry_ns);
    if (lane == LANE_CONNECTION)
        return expiry_ns;
    if (lane == LANE_RETRY)
        return min_u64(expiry_ns, u->queues.next_retry_ns);
    uint64_t wait_ns = rate_wait_ns(u, &k->cost, now, &u->queues.cause[lane]);
    return min_u64(expiry_ns, now + min_u64(wait_ns, DELAY_NS));
}

static void enqueue(struct ticket *k, enum user_lane lane, uint64_t now)
{
    struct user_load *u = k->call->gated.owner;
    k->since_ns = now;
    list_add_tail(&u->queues.lanes[lane], &k->link);
    if (first_of(u, lane) == k)
        wake_by(u, due_ns_of(k, lane, now));
}

static void move_on(struct ticket *k, enum user_lane first, uint64_t now)
{
    enum user_lane lane = check_from(first, k->call, &k->cost, now);
    if (lane == PASSED) {
        let_pass(k, now);
        return;
    }
    list_remove(&k->link);
    enqueue(k, lane, now);
}

static bool expires(struct user_load *u, const struct ticket *k, uint64_t now)
{
    struct user_queues *q = &u->queues;
    if (now - k->since_ns < DELAY_NS || now < q->next_expiry_ns)
        return false;
    /* Rate-limit timeouts to one per EXPIRY_NS, allowing for a timer that fires 1 ms late. */
    q->next_expiry_ns = max_u64(q->next_expiry_ns, now - NS_PER_MS) + EXPIRY_NS;
    return true;
}

/* Report whether the first request in LANE_RETRY may continue. This queue slows down a user whose
 * requests were refused very often. It never refuses a request itself, because this request may be
 * within the user's limits. */
static bool may_retry(struct user_load *u, const struct ticket *k, uint64_t now)
{
    struct user_queues *q = &u->queues;
    if (now < q->next_retry_ns)
        return expires(u, k, now);
    uint64_t ms =
        THROTTLE_RETRY_MS + k->cost.amount[RATE_WRITE_BYTES] / THROTTLE_RETRY_BYTES_PER_MS;
    q->next_retry_ns = now + min_u64(ms, THROTTLE_DELAY_MS) * NS_PER_MS;
    return true;
}

/* Run, requeue or refuse the first request of a queue. Return false if it must keep waiting. */
static bool serve_first(struct user_load *u, enum user_lane lane, struct ticket *k, uint64_t now)
{
    struct rpc_call *call = k->call;
    if (lane == LANE_RETRY) {
        if (!may_retry(u, k, now))
            return false;
        move_on(k, LANE_WRITE, now);
    } else if (lane == LANE_CONNECTION && join(u, call, false)) {
        move_on(k, LANE_RETRY, now);
    } else if (lane != LANE_CONNECTION && pay(u, &k->cost, lane, now)) {
        let_pass(k, now);
    } else if (!expires(u, k, now)) {
        return false;
    } else if (!refuse(call, u->queues.cause[lane])) {
        rpc_gate_release(call);
    }
    return true;
}

static void on_wake(struct timer *t)
{
    struct user_load *u = CONTAINER_OF(t, struct user_load, queues.wake);
    u->calls++; /* keep u alive: serving a request can end the user's last call */
    for (enum user_lane lane = 0; lane < LANE_COUNT; lane++) {
        struct ticket *k;
        uint64_t now;
        do {
            user_load_refresh(u);
            now = env_now_ns(u->all->env);
            k = first_of(u, lane);
        } while (k && serve_first(u, lane, k, now));
        if (k)
            wake_by(u, max_u64(due_ns_of(k, lane, now), now + NS_PER_MS));
    }
    u->calls--;
}

/* ---- Arriving requests ---- */

static bool may_pause(struct user_load *u, struct http_conn *conn)
{
    const struct user_conn *c = conn ? user_conn_of(u->all, conn) : NULL;
    return c && !c->renews && c->users_n <= (size_t)user_conn_counts(c, u);
}

static bool has_room(const struct user_load *u, size_t bytes, size_t factor)
{
    const struct http_budget *budget = throttle_of(u)->api->opt.budget;
    const struct user_queues *q = &u->queues;
    bool is_short = budget && budget->used > budget->max / 2;
    return q->waiting == 0 ||
           (q->waiting < (is_short ? THROTTLE_WAITING_SHORT : factor * THROTTLE_WAITING_MAX) &&
            q->bytes + bytes <= factor * THROTTLE_WAITING_BYTES_MAX);
}

/* Stop reading from a connection for a while, after one of its requests was refused immediately.
 * Each such refusal makes the user's pause a millisecond longer. The pause is randomized, so that
 * the user's connections do not all resume at once. */
static void pause_connection(struct user_load *u, struct http_conn *conn, uint64_t now)
{
    uint64_t *until = &u->queues.paused_until_ns;
    *until = min_u64(max_u64(*until, now) + NS_PER_MS, now + PAUSE_NS_MAX);
    uint64_t half_ns = (*until - now) / 2;
    http_conn_pause_for(conn, half_ns + rng_below(u->all->env->rng, half_ns));
}

/* Check a newly arrived request. Returns true if it was queued or refused. */
static bool arrive(struct rpc_call *call, const struct request_cost *cost, size_t bytes,
                   bool estimated)
{
    struct user_load *u = call->gated.owner;
    uint64_t now = env_now_ns(u->all->env);
    enum user_lane lane = check_from(LANE_CONNECTION, call, cost, now);
    if (lane == PASSED) {
        if (estimated)
            new_ticket(call, TICKET_PREPAID, cost);
        else
            user_load_count(u, cost, now);
        return false;
    }
    bool pausable = may_pause(u, call->gated.conn);
    if (!has_room(u, bytes, pausable ? 1 : THROTTLE_UNPAUSED_FACTOR)) {
        if (pausable)
            pause_connection(u, call->gated.conn, now);
        return refuse(call, u->queues.cause[lane]);
    }
    struct ticket *k = new_ticket(call, TICKET_WAITING, cost);
    k->estimated = estimated;
    k->bytes = bytes;
    u->queues.waiting++;
    u->queues.bytes += bytes;
    u->queues.wake.fire = on_wake;
    user_load_count_outcome(u, u->queues.cause[lane], OUTCOME_DELAYED);
    enqueue(k, lane, now);
    return true;
}

/* Replace the estimated cost of a large request by its real cost. */
static bool settle(struct ticket *k, const struct request_cost *cost, size_t bytes)
{
    struct rpc_call *call = k->call;
    struct user_load *u = call->gated.owner;
    if (k->state == TICKET_WAITING) {
        k->cost = *cost;
        k->estimated = false;
        return true;
    }
    /* A transaction's estimate includes no reads, so check its real reads (`owed`) separately. */
    struct request_cost paid = *cost;
    struct request_cost owed = {0};
    if (k->cost.amount[RATE_READS] == 0) {
        owed.amount[RATE_READS] = paid.amount[RATE_READS];
        paid.amount[RATE_READS] = 0;
    }
    if (u->limits.enforce) {
        charge(u, &paid, 1);
        charge(u, &k->cost, -1);
    }
    user_load_count(u, &paid, env_now_ns(u->all->env));
    drop_ticket(call);
    return owed.amount[RATE_READS] > 0 && arrive(call, &owed, bytes, false);
}

/* Report whether root is calling the Auth service. Such calls are exempt from limits: `moat access
 * apply` makes many of them, and that command is needed to correct a wrong limit.
 *
 * The KV calls that the Lock and Election services make internally are also exempt (see holds()),
 * because the client's own request has already been charged. */
static bool is_administration(struct throttle *t, struct rpc_call *call)
{
    return t->by_user &&
           strncmp(call->method->spec->path, AUTH_SERVICE, strlen(AUTH_SERVICE)) == 0 &&
           access_may(t->api, call, AUTH_ROOT, (struct slice){0}, (struct slice){0});
}

static bool holds(struct rpc_gate *gate, struct rpc_call *call, struct slice message)
{
    struct throttle *t = CONTAINER_OF(gate, struct throttle, gate);
    if (!owner_of(t, call) || call->gated.internal)
        return false;
    const struct stored_sizes stored = {user_load_stored_size, call->gated.owner};
    const struct request_cost cost = is_administration(t, call)
                                         ? (struct request_cost){.exempt = true}
                                         : request_cost_of(call->method->spec, message, &stored);
    struct ticket *k = call->gated.ticket;
    if (k && k->state != TICKET_REFUSED)
        return settle(k, &cost, message.n);
    drop_ticket(call);
    return arrive(call, &cost, message.n, false);
}

static bool holds_large(struct rpc_gate *gate, struct rpc_call *call, size_t bytes)
{
    if (!owner_of(CONTAINER_OF(gate, struct throttle, gate), call))
        return false;
    const struct request_cost cost = request_cost_estimate(call->method->spec, bytes);
    return arrive(call, &cost, HTTP_WINDOW_FIRST, true);
}

static void charge_response(struct user_load *u, const struct rpc_call *call)
{
    bool reads = !rpc_method_streams(call->method) || call_is_method(call, METHOD_RANGE_STREAM);
    if (!reads || call->gated.internal || !limits_rate(u, RATE_READS))
        return;
    token_bucket_refill(&u->buckets[RATE_READS], env_now_ns(u->all->env));
    token_bucket_drain(&u->buckets[RATE_READS], call->gated.sent / THROTTLE_READ_BYTES,
                       RESPONSE_DELAY_NS);
}

static void closed(struct rpc_gate *gate, struct rpc_call *call)
{
    struct user_load *u = call->gated.owner;
    const struct ticket *k = call->gated.ticket;
    (void)gate;
    if (k && k->state == TICKET_WAITING) /* the next queued request may now be allowed */
        wake_by(u, env_now_ns(u->all->env) + NS_PER_MS);
    drop_ticket(call);
    if (call->gated.sent >= THROTTLE_READ_BYTES)
        charge_response(u, call);
    call->gated.owner = NULL;
    u->calls--;
}

/* ---- Life cycle ---- */

static bool sets_limits(const struct pb_limits_document *d)
{
    bool any = d->tenants || d->defaults_n > 0;
    for (size_t i = 0; i < d->users_n && !any; i++)
        any = d->users[i].limits_n > 0;
    return any;
}

static void read_settings(struct throttle *t)
{
    struct state *s = t->users.state;
    t->users.generation = limits_generation(s);
    t->counting = auth_is_enabled(state_auth(s));
    t->by_user = t->counting && sets_limits(limits_document(s));
    t->gate.wants_sizes = t->by_user;
    /* If the `tenants` setting (db/state/limits.h) is on, the server may close connections when
     * memory runs short. Per-user memory limits are not enough, because they do not cover
     * incomplete requests, anonymous calls, or calls that are exempt from limits. */
    if (t->api->opt.budget)
        t->api->opt.budget->evicts = limits_has_tenants(s);
}

void throttle_init(struct throttle *t, struct api *a)
{
    *t = (struct throttle){.gate = {holds, holds_large, closed}, .api = a};
    user_loads_init(&t->users, a->opt.env, a->state);
    read_settings(t);
    limits_observe(a->state, on_excess, t);
}

void throttle_fini(struct throttle *t)
{
    limits_observe(t->users.state, NULL, NULL);
    user_loads_fini(&t->users);
}

bool throttle_applied(struct throttle *t)
{
    if (t->users.generation == limits_generation(t->users.state))
        return false;
    read_settings(t);
    uint64_t now = env_now_ns(t->users.env);
    for (struct user_load *u = NULL; (u = user_load_after(&t->users, u));) {
        memset(u->queues.slow_until_ns, 0, sizeof(u->queues.slow_until_ns));
        if (u->queues.waiting > 0)
            wake_by(u, now);
    }
    return true;
}

/* ---- Watches ---- */

bool throttle_watch_begin(struct throttle *t, struct rpc_call *call, struct user_load **user,
                          char explain[USER_LOAD_TEXT_MAX])
{
    struct user_load *u = owner_of(t, call);
    const struct ticket *k = call->gated.ticket;
    if (u && k && k->state == TICKET_REFUSED) {
        user_load_explain(u, k->cause, explain);
        return false;
    }
    if (!user_share_allows(t->api, call, SHARE_LARGE, 0)) {
        snprintf(explain, USER_LOAD_TEXT_MAX, "%s", user_share_explanation);
        return false;
    }
    if (u && u->watches >= u->limits.max[PB_LIMIT_KIND_WATCHES]) {
        user_load_report(u, PB_LIMIT_KIND_WATCHES);
        if (u->limits.enforce) {
            user_load_explain(u, PB_LIMIT_KIND_WATCHES, explain);
            return false;
        }
    }
    if (u)
        u->watches++;
    *user = u;
    return true;
}

void throttle_watch_end(struct user_load **user)
{
    if (*user)
        (*user)->watches--;
    *user = NULL;
}
