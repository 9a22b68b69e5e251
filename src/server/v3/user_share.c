#include "server/v3/user_share.h"

#include "server/v3/access.h"

const char user_share_explanation[] =
    "the request exceeds its user's share of this member's memory; read the responses to earlier "
    "requests, close unused streams, or request less data at once";

/* ---- Memory ---- */

void user_share_hold(struct api *a, const struct rpc_call *call, struct user_share_charge *c,
                     size_t bytes)
{
    *c = (struct user_share_charge){bytes, call->gated.account};
    if (a->opt.budget)
        a->opt.budget->used += bytes;
    if (c->account)
        *c->account += bytes;
}

void user_share_release(struct api *a, struct user_share_charge *c)
{
    if (a->opt.budget)
        a->opt.budget->used -= c->bytes;
    if (c->account)
        *c->account -= c->bytes;
    *c = (struct user_share_charge){0};
}

/* Return the call's user if the per-user memory limit applies to that user. Otherwise return
 * NULL. */
static struct user_load *sharer_of(const struct api *a, const struct rpc_call *call)
{
    struct user_load *u = call->gated.owner;
    if (!u || !a->throttle.by_user || !a->opt.budget)
        return NULL;
    if (u->generation != u->all->generation)
        user_load_refresh(u);
    return u->root ? NULL : u;
}

static uint64_t max_for(const struct http_budget *b, enum user_share_use use)
{
    bool is_short = b->used > http_budget_large_max(b);
    return (is_short ? b->max / SHARE_DIVISOR_SHORT : b->max / SHARE_DIVISOR) / 2 * use;
}

/* Return how many bytes the call may still use: the bytes reserved for it, plus what is left of its
 * user's memory limit. */
static size_t room_of(const struct api *a, const struct rpc_call *call, const struct user_load *u,
                      enum user_share_use use)
{
    uint64_t max = max_for(a->opt.budget, use);
    return call->gated.reserved + (u->held < max ? (max - u->held) / rpc_gate_expansion(call) : 0);
}

size_t user_share_room(const struct api *a, const struct rpc_call *call, enum user_share_use use)
{
    const struct user_load *u = sharer_of(a, call);
    return u && u->limits.enforce ? room_of(a, call, u, use) : SIZE_MAX;
}

bool user_share_allows(struct api *a, const struct rpc_call *call, enum user_share_use use,
                       size_t bytes)
{
    struct user_load *u = sharer_of(a, call);
    if (!u || bytes < room_of(a, call, u, use))
        return true;
    user_load_report_memory(u, max_for(a->opt.budget, use));
    return !u->limits.enforce;
}

static bool refuse(struct rpc_call *call, const char *explain)
{
    rpc_fail_etcd(call, ETCD_REQUEST_TOO_MANY_REQUESTS, explain);
    return false;
}

bool user_share_admit_bytes(struct api *a, struct rpc_call *call, size_t bytes)
{
    return user_share_allows(a, call, bytes > API_WHOLE_BYTES_MAX ? SHARE_LARGE : SHARE_SMALL,
                             bytes) ||
           refuse(call, user_share_explanation);
}

bool user_share_admit(struct api *a, struct rpc_call *call, struct slice message)
{
    struct user_load *u = call->gated.owner;
    if (u || a->throttle.by_user)
        call->gated.account = u ? &u->held : &a->throttle.anonymous_held;
    /* Internal calls always pass, because one of them may release a lock. */
    bool passes = !a->throttle.by_user || call->gated.internal ||
                  (call->method->serve ? request_cost_estimate(call->method->spec, 0).exempt
                                       : rpc_queued(call) <= SHARE_UNREAD_FREE);
    return passes || user_share_admit_bytes(a, call, message.n);
}

/* ---- Visited keys ---- */

/* Charge the user for the number of keys that a request scans (`visits`). Two token buckets are
 * charged:
 * - The bucket for reads, which delays the user's later reads.
 * - u->visits. If this bucket is exhausted, the request is refused. It is needed because writes and
 *   locks can also scan many keys, but never wait for the bucket for reads. */
bool user_share_admit_visits(struct rpc_call *call, uint64_t visits)
{
    struct user_load *u = call->gated.owner;
    const uint64_t reads = visits / SHARE_READ_VISITS;
    if (!u || reads == 0)
        return true;
    uint64_t now = env_now_ns(u->all->env);
    if (u->limits.max[PB_LIMIT_KIND_READS] != LIMIT_NONE) {
        token_bucket_refill(&u->visits, now);
        token_bucket_refill(&u->buckets[RATE_READS], now);
        if (token_bucket_wait_ns(&u->visits, 1) <= (uint64_t)THROTTLE_DELAY_MS * NS_PER_MS) {
            token_bucket_take(&u->visits, (double)reads);
            token_bucket_take(&u->buckets[RATE_READS], (double)reads);
        } else {
            char explain[USER_LOAD_TEXT_MAX];
            user_load_report(u, PB_LIMIT_KIND_READS);
            user_load_explain(u, PB_LIMIT_KIND_READS, explain);
            if (u->limits.enforce)
                return refuse(call, explain);
        }
    }
    user_load_count(u, &(struct request_cost){.amount[RATE_READS] = reads}, now);
    return true;
}

/* Charge the past events that a watch replays. They have their own token bucket, which delays
 * watches but never causes a refusal, because the amount of history also depends on other users'
 * writes. */
bool user_share_pay_replay(struct user_load *u, uint64_t reads)
{
    uint64_t now = env_now_ns(u->all->env);
    user_load_refresh(u);
    if (u->limits.enforce && u->limits.max[PB_LIMIT_KIND_READS] != LIMIT_NONE) {
        token_bucket_refill(&u->replays, now);
        if (u->replays.tokens < 0)
            return false;
        token_bucket_take(&u->replays, (double)reads);
    }
    user_load_count(u, &(struct request_cost){.amount[RATE_READS] = reads}, now);
    return true;
}

/* Return the cost of an operation. Return zero if it is expensive and the caller lacks permission
 * for it; the request is denied later anyway. Charging or refusing it here would reveal the size of
 * data that the caller may not read. */
static struct work_cost cost_of(struct api *a, struct rpc_call *call, struct pb_request_op op)
{
    const struct pb_txn_request txn = {.success = &op, .success_n = 1};
    struct work_cost cost = work_cost_of(state_kv(a->state), &op);
    struct auth_denial why;
    struct auth_who who;
    if ((cost.visits >= SHARE_READ_VISITS || cost.response > API_WHOLE_BYTES_MAX) &&
        (access_caller(a, call, &who) != ETCD_OK ||
         auth_authorize_txn(a->state, &who, &txn, &why) != ETCD_OK))
        return (struct work_cost){0};
    return cost;
}

bool user_share_admit_range(struct api *a, struct rpc_call *call, struct pb_range_request *r)
{
    const struct pb_request_op op = {.request_case = PB_OP_RANGE, .request_range = r};
    return !a->throttle.by_user || kv_range_is_point(r->range_end) ||
           user_share_admit_visits(call, cost_of(a, call, op).visits);
}

bool user_share_admit_op(struct api *a, struct rpc_call *call, struct pb_request_op op)
{
    if (!a->throttle.by_user)
        return true;
    const struct user_load *u = sharer_of(a, call);
    const struct work_cost cost = cost_of(a, call, op);
    /* Limit the number of keys that the request scans, relative to the size of its largest range.
     * The similar check in work_is_within_limit is not enough, because its limit grows with the
     * number of keys of all users. */
    if (u && u->limits.enforce && cost.visits > WORK_VISITS_MIN + cost.widest * WORK_VISITS_PER_KEY)
        return refuse(call, "the transaction would read too many keys or values; split it");
    if ((cost.response > 0 && !user_share_admit_bytes(a, call, cost.response)) ||
        !user_share_admit_visits(call, cost.visits))
        return false;
    call->gated.reserved = cost.response;
    return true;
}
