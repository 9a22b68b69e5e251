/* The Lease service (etcd's rpc.proto, service Lease). */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/state/lease_order.h"
#include "server/v3/access.h"
#include "wire/raft_request.h"

#include <stdlib.h>

/* ---- Grant, revoke ---- */

/* Choose an unused lease ID. As in etcd, it is positive, because some clients treat a negative
 * number as an error. */
static int64_t free_id(struct api *a)
{
    int64_t id = 0;
    while (id == 0 || leases_find(state_leases(a->state), id))
        id = (int64_t)(rng_u64(a->opt.env->rng) & INT64_MAX);
    return id;
}

/* This member chooses the lease's final ID and TTL and puts them in the log entry. All members then
 * create the same lease, even if their flags differ. */
void serve_lease_grant(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_lease_grant_request r;
    if (!api_decode(call, &wire_lease_grant_request, message, &r))
        return;
    if (leases_count(state_leases(a->state)) >= API_LEASES_MAX) {
        rpc_fail_etcd(
            call, ETCD_REQUEST_TOO_MANY_REQUESTS,
            "the limit of one million leases is reached: attach several keys to one lease");
        return;
    }
    int64_t ttl_min = a->opt.lease_ttl_min > 0 ? a->opt.lease_ttl_min : API_LEASE_TTL_MIN;
    if (r.id == 0)
        r.id = free_id(a);
    if (r.ttl < ttl_min)
        r.ttl = ttl_min;
    struct buf request = {0};
    wire_encode(&wire_lease_grant_request, &r, &request);
    api_propose(a, call, RAFT_REQUEST_LEASE_GRANT, buf_slice(&request), LEASE_COST);
    buf_fini(&request);
}

void serve_lease_revoke(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_lease_revoke_request r;
    if (api_decode(call, &wire_lease_revoke_request, message, &r))
        api_propose(arg, call, RAFT_REQUEST_LEASE_REVOKE, message, 0);
}

/* ---- Time to live, list ---- */

/* A LeaseTimeToLive call that waits for the leader's response; allocated in the call's arena. */
struct time_to_live {
    struct leader_rpc ask;
    struct api *api;
    struct rpc_call *call;
    const struct pb_lease_time_to_live_request *request;
};

static void time_to_live_known(struct leader_rpc *ask, enum rc rc, int64_t left_ns)
{
    struct time_to_live *t = CONTAINER_OF(ask, struct time_to_live, ask);
    const struct lease *l = leases_find(state_leases(t->api->state), t->request->id);
    if (rc == RC_TIMEOUT || rc == RC_CLOSED) {
        rpc_fail_etcd(t->call, rc == RC_TIMEOUT ? ETCD_TIMEOUT : ETCD_STOPPED, NULL);
        return;
    }
    /* Check access again: the lease may have been created while the call waited for the leader. */
    if (!access_allows_lease(t->api, t->call, l))
        return;
    struct pb_response_header header = api_header(t->api);
    struct pb_lease_time_to_live_response out = {
        .header = &header, .id = t->request->id, .ttl = -1};
    if (l && rc == RC_OK) {
        out.ttl = left_ns / NS_PER_S;
        out.granted_ttl = l->ttl;
        out.keys = t->request->keys ? lease_keys(l, &t->call->arena) : NULL;
        out.keys_n = t->request->keys ? l->key_n : 0;
    }
    if (api_has_room(t->api, t->call, wire_encoded_len(&wire_lease_time_to_live_response, &out)))
        api_reply(t->call, &wire_lease_time_to_live_response, &out);
}

static void time_to_live_now(struct api *a, struct rpc_call *call, void *request)
{
    const struct pb_lease_time_to_live_request *r = request;
    struct lease *l = leases_find(state_leases(a->state), r->id);
    if (!access_allows_lease(a, call, l))
        return;
    enum etcd_error e = r->keys ? access_to_lease(a, call, AUTH_READ, l) : ETCD_OK;
    if (e != ETCD_OK) { /* listing keys needs read permission (etcd#15814) */
        access_deny(a, call, e, NULL);
        return;
    }
    if (r->keys && l && !user_share_admit_visits(call, l->key_n))
        return;
    struct time_to_live *t = arena_alloc(&call->arena, sizeof(*t));
    *t = (struct time_to_live){
        .ask = {.done = time_to_live_known}, .api = a, .call = call, .request = r};
    leader_rpc(a->member, MEMBER_TIME_LEFT, r->id, &t->ask);
}

void serve_lease_time_to_live(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_lease_time_to_live_request *r = arena_alloc(&call->arena, sizeof(*r));
    if (api_decode(call, &wire_lease_time_to_live_request, message, r))
        api_read(arg, call, false, time_to_live_now, r);
}

struct listed {
    uint64_t deadline_ns;
    int64_t id;
};

static int compare_ends(const void *a, const void *b)
{
    const struct listed *x = a;
    const struct listed *y = b;
    if (x->deadline_ns != y->deadline_ns)
        return x->deadline_ns < y->deadline_ns ? -1 : 1;
    return (x->id > y->id) - (x->id < y->id);
}

/* List the leases of `owner`, or all leases if `owner` is empty, sorted by expiry. The function
 * sorts copies of the IDs and deadlines, which is five times faster than sorting pointers for a
 * million leases. */
static struct pb_lease_status *list_by_end(const struct leases *all, struct slice owner,
                                           struct arena *arena, size_t *count)
{
    size_t n = 0;
    struct listed *listed = mem_calloc(leases_count(all) + 1, sizeof(*listed));
    for (const struct lease *l = leases_after(all, NULL); l; l = leases_after(all, l))
        if (owner.n == 0 || slice_eq(lease_owner(l), owner))
            listed[n++] = (struct listed){l->term.deadline_ns, l->id};
    qsort(listed, n, sizeof(*listed), compare_ends);
    struct pb_lease_status *out = arena_alloc(arena, (n + 1) * sizeof(*out));
    for (size_t i = 0; i < n; i++)
        out[i] = (struct pb_lease_status){.id = listed[i].id};
    free(listed);
    *count = n;
    return out;
}

/* Decide whose leases the caller may list. If the `tenants` setting (db/state/limits.h) is on, a
 * user other than root sees only its own leases, and *owner is set to that user. In all other
 * cases, as in etcd, the caller needs read permission for the keys of all leases. */
static enum etcd_error choose_owner(struct api *a, struct rpc_call *call, struct slice *owner)
{
    const struct leases *all = state_leases(a->state);
    struct auth_who who;
    enum etcd_error e = ETCD_OK;
    if (limits_has_tenants(a->state) &&
        !access_may(a, call, AUTH_ROOT, (struct slice){0}, (struct slice){0})) {
        e = access_caller(a, call, &who);
        *owner = who.user;
        return e == ETCD_OK && who.user.n == 0 ? ETCD_USER_EMPTY : e;
    }
    for (struct lease *l = leases_after(all, NULL); l && e == ETCD_OK; l = leases_after(all, l))
        e = access_to_lease(a, call, AUTH_READ, l);
    return e;
}

/* As in etcd, the leases that expire first are listed first. */
void serve_lease_leases(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    const struct leases *all = state_leases(a->state);
    struct pb_lease_leases_request r;
    if (!api_decode(call, &wire_lease_leases_request, message, &r) ||
        !user_share_admit_visits(call, leases_count(all)))
        return;
    struct slice owner = {0};
    enum etcd_error e = choose_owner(a, call, &owner);
    if (e != ETCD_OK) {
        access_deny(a, call, e, NULL);
        return;
    }
    struct pb_response_header header = api_header(a);
    struct pb_lease_leases_response out = {.header = &header};
    out.leases = list_by_end(all, owner, &call->arena, &out.leases_n);
    if (api_has_room(a, call, wire_encoded_len(&wire_lease_leases_response, &out)))
        api_reply(call, &wire_lease_leases_response, &out);
}

/* ---- LeaseKeepAlive: a stream whose requests are answered one at a time ---- */

struct keepalive_stream {
    struct api *api;
    struct rpc_call *call;
    struct leader_rpc renewal;
    struct auth_caller caller;
    struct buf user; /* the caller's name */
    /* linearizable read, used if this member must authorize the renewal */
    struct member_read leading;
    struct pb_response_header header;
    int64_t id;
};

static void forget(struct keepalive_stream *k)
{
    k->call->user = NULL;
    buf_fini(&k->user);
    free(k);
}

static void fail(struct keepalive_stream *k, enum etcd_error e, const char *explain)
{
    struct rpc_call *call = k->call;
    forget(k);
    rpc_fail_etcd(call, e, explain);
}

/* Handle a lease renewal that the leader refused. In two cases, this member does a linearizable
 * read and then authorizes the renewal itself:
 * - The leader is not able to authorize renewals.
 * - The leader rejects an auth token that is valid on this member. Below feature level 4, a token
 *   can expire on the leader while it is in use here. */
static void denied(struct keepalive_stream *k, enum etcd_error e)
{
    struct api *a = k->api;
    struct rpc_call *call = k->call;
    struct auth_who who;
    enum etcd_error identified = access_caller(a, call, &who);
    if (e == ETCD_NOT_CAPABLE ||
        (e == ETCD_INVALID_AUTH_TOKEN && identified == ETCD_OK && who.user.n > 0)) {
        member_read(a->member, &k->leading);
        return;
    }
    struct lease *l = leases_find(state_leases(a->state), k->id);
    bool logged = e == ETCD_PERMISSION_DENIED && access_to_lease(a, call, AUTH_WRITE, l) == e;
    /* access_to_lease logs a denial only if this member also denies the renewal. This member's
     * permissions may be out of date and still allow it. In that case, log the leader's denial
     * here, without a specific reason. */
    if (e == ETCD_PERMISSION_DENIED && !logged)
        access_log_denial(a, call, &(struct auth_denial){.need = AUTH_LOGIN, .user = who.user});
    forget(k);
    access_deny(a, call, e == ETCD_USER_EMPTY && call->token.p ? ETCD_INVALID_AUTH_TOKEN : e, NULL);
}

static void renewed(struct leader_rpc *ask, enum rc rc, int64_t ttl)
{
    struct keepalive_stream *k = CONTAINER_OF(ask, struct keepalive_stream, renewal);
    if (rc == RC_PERMISSION) {
        denied(k, (enum etcd_error)ttl);
        return;
    }
    if (rc == RC_TIMEOUT) {
        fail(k, consensus_leader(k->api->consensus) == 0 ? ETCD_NO_LEADER : ETCD_TIMEOUT,
             api_explain_voters(k->api));
        return;
    }
    if (rc == RC_CLOSED) {
        fail(k, ETCD_STOPPED, NULL);
        return;
    }
    if (rc == RC_AGAIN) {
        fail(k, ETCD_REQUEST_TOO_MANY_REQUESTS,
             "renewing this lease requires a write to the Raft log (to reset the stored remaining "
             "TTL), but the log cannot accept writes now; try again");
        return;
    }
    const struct pb_lease_keep_alive_response out = {.header = &k->header, .id = k->id, .ttl = ttl};
    struct buf body = {0};
    rpc_body_begin(&body);
    wire_encode(&wire_lease_keep_alive_response, &out, &body);
    rpc_send(k->call, &body);
    rpc_unhold(k->call); /* may process the next request or close the stream */
}

/* Authorize the renewal on this member. The linearizable read has applied all entries committed
 * before the request, so the permissions are current. */
static void may_renew(struct member_read *r, enum rc rc)
{
    struct keepalive_stream *k = CONTAINER_OF(r, struct keepalive_stream, leading);
    if (rc != RC_OK) {
        bool leaderless = rc == RC_TIMEOUT;
        fail(k, leaderless ? ETCD_NO_LEADER : ETCD_STOPPED,
             leaderless ? api_explain_voters(k->api) : NULL);
        return;
    }
    struct lease *l = leases_find(state_leases(k->api->state), k->id);
    enum etcd_error e = access_to_lease(k->api, k->call, AUTH_WRITE, l);
    if (e == ETCD_OK)
        leader_rpc(k->api->member, MEMBER_RENEW, k->id, &k->renewal);
    else
        fail(k, e, NULL);
}

/* Handle one renewal request. Take the response header before the renewal, so that the response
 * never shows the lease alive at a revision at which it was already revoked. */
static void keep_alive_message(void *arg, struct rpc_call *call, struct slice message)
{
    struct keepalive_stream *k = call->user;
    struct pb_lease_keep_alive_request r;
    (void)arg;
    if (wire_decode(&wire_lease_keep_alive_request, message, &call->arena, &r) != RC_OK) {
        forget(k);
        (void)!api_decode(call, &wire_lease_keep_alive_request, message, &r);
        return;
    }
    k->id = r.id;
    k->header = api_header(k->api);
    buf_clear(&k->user);
    access_describe_caller(k->api, call, &k->user, &k->caller);
    rpc_hold(call);
    leader_rpc_renew(k->api->member, k->id, &k->caller, &k->renewal);
}

static void keep_alive_open(void *arg, struct rpc_call *call)
{
    struct keepalive_stream *k = mem_zalloc(sizeof(*k));
    *k = (struct keepalive_stream){
        .api = arg, .call = call, .leading = {.done = may_renew}, .renewal = {.done = renewed}};
    call->user = k;
}

static void keep_alive_half_close(void *arg, struct rpc_call *call)
{
    (void)arg;
    forget(call->user);
    rpc_end(call);
}

static void keep_alive_closed(void *arg, struct rpc_call *call)
{
    struct keepalive_stream *k = call->user;
    (void)arg;
    member_read_cancel(&k->leading);
    leader_rpc_cancel(&k->renewal);
    forget(k);
}

const struct rpc_stream_ops lease_keep_alive = {
    .open = keep_alive_open,
    .message = keep_alive_message,
    .half_close = keep_alive_half_close,
    .closed = keep_alive_closed,
};
