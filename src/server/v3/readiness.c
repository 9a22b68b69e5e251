#include "server/v3/readiness.h"

#include "db/member/conflict.h"
#include "db/member/monitor.h"
#include "db/state/check.h"
#include "server/v3/access.h"
#include "server/v3/inner.h"

#define WAIT_NS_MAX ((uint64_t)MEMBER_WAIT_MS_MAX * NS_PER_MS)
/* Number of log entries that each initial member of a new cluster writes by itself: the first Raft
 * configuration and the first member list. */
#define FOUNDING_ENTRIES 2u

/* ---- Which requests may be served ---- */

bool readiness_allows(const struct api *a, bool local)
{
    enum member_service service = member_service(a->member);
    return service == MEMBER_SERVES_ALL || (local && service == MEMBER_SERVES_LOCAL_READS);
}

bool readiness_is_founding(const struct api *a)
{
    const struct consensus *q = a->consensus;
    return consensus_leader(q) == 0 && consensus_applied(q) <= FOUNDING_ENTRIES &&
           consensus_configuration_index(q) == 1 && consensus_address(q, a->opt.self.id);
}

bool readiness_is_suspended(const struct api *a)
{
    return state_etcd_version(a->state) != 0 && *member_conflict(a->member);
}

bool readiness_disconnects(const struct api *a)
{
    return member_is_stalled(a->member) && consensus_leader(a->consensus) != 0 &&
           !consensus_is_leader(a->consensus);
}

static bool is_local_read(const struct rpc_call *call, struct slice message)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_range_request range;
    struct pb_txn_request txn;
    struct pb_member_list_request list;
    if (call_is_method(call, METHOD_RANGE) || call_is_method(call, METHOD_RANGE_STREAM))
        return wire_decode(&wire_range_request, message, &arena, &range) == RC_OK &&
               range.serializable;
    if (call_is_method(call, METHOD_TXN))
        return wire_decode(&wire_txn_request, message, &arena, &txn) == RC_OK &&
               txn_is_serializable(&txn);
    if (call_is_method(call, METHOD_MEMBER_LIST))
        return wire_decode(&wire_member_list_request, message, &arena, &list) == RC_OK &&
               !list.linearizable;
    return call->method->spec->local;
}

/* Report whether the call is served even though the member is not ready.
 *
 * Status is served so that operators can follow a restarted member's progress, inspect a new
 * cluster that has no leader, or see a data conflict that keeps the member from serving. Diagnose
 * is served because it explains why the members of a new cluster cannot connect. */
static bool is_exempt(const struct api *a, const struct rpc_call *call)
{
    /* While the cluster is switching from etcd to moat, Status must not report a lower revision
     * than etcd did before this member was replaced. */
    if (call_is_method(call, METHOD_STATUS) && state_etcd_version(a->state) != 0)
        return readiness_allows(a, true) || readiness_is_suspended(a);
    if (call_is_method(call, METHOD_STATUS))
        return member_has_joined(a->member) || readiness_is_founding(a) ||
               *member_conflict(a->member);
    if (call_is_method(call, METHOD_DEFRAGMENT) || call_is_method(call, METHOD_MOVE_LEADER))
        /* Defragment and MoveLeader may help a member whose disk is stalled. */
        return member_is_stalled(a->member) && !*member_conflict(a->member);
    if (call_is_method(call, METHOD_LEASE_KEEP_ALIVE))
        return member_forwards_renewals(a->member);
    /* LevelGet reports the progress of a switch from etcd to moat. */
    if (call_is_method(call, METHOD_LEVEL_GET))
        return state_etcd_version(a->state) != 0;
    if (call_is_method(call, METHOD_DIAGNOSE))
        return readiness_is_founding(a) ||
               (member_has_joined(a->member) && *member_conflict(a->member));
    return call->method->spec->stateless;
}

static bool allows_call(const struct api *a, const struct rpc_call *call, struct slice message)
{
    enum member_service service = member_service(a->member);
    if (readiness_is_suspended(a) &&
        call_is_method(call, METHOD_MEMBER_LIST)) /* lets clients find the other members */
        service = MEMBER_SERVES_LOCAL_READS;
    /* If this member's disk is stalled, refuse Range calls of the JSON API. Patroni uses
     * serializable reads, so it would otherwise keep reading stale data here. */
    if (call->json && call_is_method(call, METHOD_RANGE) && readiness_disconnects(a))
        return false;
    return service == MEMBER_SERVES_ALL || is_exempt(a, call) ||
           (service == MEMBER_SERVES_LOCAL_READS && is_local_read(call, message));
}

const char *readiness_explain(struct api *a)
{
    if (*member_conflict(a->member))
        return member_conflict(a->member);
    if (member_restriction(a->member))
        return member_restriction(a->member);
    const char *voters = consensus_leader(a->consensus) == 0 ? api_explain_voters(a) : NULL;
    return voters ? voters
                  : "this member has not caught up with the leader since it started; try again "
                    "later, or use another member";
}

/* ---- Waiting ---- */

/* Report whether waiting would not help, so that the client should try another member
 * immediately. */
static bool refuses_at_once(const struct api *a)
{
    return *member_conflict(a->member) || member_is_stalled(a->member);
}

static void retry_later(struct api *a)
{
    if (!timer_active(&a->readiness.retry))
        env_after(a->opt.env, &a->readiness.retry, (uint64_t)READINESS_RETRY_MS * NS_PER_MS);
}

/* Report whether a call that requires a leader should wait for the election instead of failing.
 * moat notices a dead leader sooner than etcd, whose followers keep reporting it for at least one
 * election timeout. Clients written for etcd therefore do not expect "no leader" when they
 * reconnect immediately. */
static bool awaits_election(const struct api *a, const struct rpc_call *call, uint64_t waited_ns)
{
    /* The observer callback api_led sets election_until_ns when the leader is lost. If the leader
     * was lost in this event loop iteration, that callback has not run yet. */
    bool just_lost = a->readiness.has_leader && waited_ns == 0;
    return call->needs_leader && consensus_leader(a->consensus) == 0 &&
           (just_lost || env_now_ns(a->opt.env) < a->readiness.election_until_ns);
}

bool readiness_defers(void *arg, struct rpc_call *call, struct slice message, uint64_t waited_ns)
{
    struct api *a = arg;
    if (!a->readiness.stopping &&
        (awaits_election(a, call, waited_ns) || access_awaits_login(a, call, waited_ns))) {
        retry_later(a);
        return true;
    }
    if (a->readiness.all || a->readiness.stopping || waited_ns >= WAIT_NS_MAX || refuses_at_once(a))
        return false;
    if (allows_call(a, call, message) ||
        (call->needs_leader && consensus_leader(a->consensus) == 0))
        return false;
    retry_later(a);
    return true;
}

/* Choose the error that the same call would get from a running member without a quorum. */
static enum etcd_error error_for(const struct api *a, const struct rpc_call *call,
                                 struct slice message)
{
    const struct wire_method *spec = call->method->spec;
    if ((spec->leader && consensus_leader(a->consensus) == 0) || refuses_at_once(a))
        return ETCD_NO_LEADER;
    bool reads = spec->repeatable || spec->leader || is_local_read(call, message);
    return reads ? ETCD_TIMEOUT : ETCD_NOT_PROPOSED;
}

bool readiness_admit(struct api *a, struct rpc_call *call, struct slice message)
{
    if (a->readiness.all || allows_call(a, call, message))
        return true;
    if (a->readiness.stopping)
        rpc_fail_etcd(call, ETCD_STOPPED, NULL);
    else if (readiness_is_suspended(a))
        /* A member that is suspended during a switch from etcd puts the reason in the error text.
         * moat normally sends reasons in a gRPC trailer, but etcd's clients do not show
         * trailers. */
        rpc_fail(call, GRPC_UNAVAILABLE, member_conflict(a->member), NULL);
    else if (readiness_disconnects(a))
        rpc_fail_or_reset(call, ETCD_NO_CONNECTION, readiness_explain(a));
    else
        rpc_fail_etcd(call, error_for(a, call, message), readiness_explain(a));
    return false;
}

void readiness_wait(struct api *a, struct readiness_waiter *w)
{
    w->since_ns = env_now_ns(a->opt.env);
    list_add_tail(&a->readiness.waiters, &w->link);
    retry_later(a);
}

void readiness_cancel(struct readiness_waiter *w)
{
    list_remove(&w->link);
}

static void retry_waiter(struct api *a, struct readiness_waiter *w)
{
    if (readiness_allows(a, w->local)) {
        w->done(w, ETCD_OK);
    } else if (a->readiness.stopping) {
        w->done(w, ETCD_STOPPED);
    } else if (refuses_at_once(a)) {
        w->done(w, ETCD_NO_LEADER);
    } else if (env_now_ns(a->opt.env) - w->since_ns >= WAIT_NS_MAX) {
        w->done(w, ETCD_TIMEOUT);
    } else {
        list_add_tail(&a->readiness.waiters, &w->link);
        retry_later(a);
    }
}

static void retry_all(struct api *a)
{
    struct list waiters;
    list_init(&waiters);
    list_move_all(&waiters, &a->readiness.waiters);
    for (struct list *item = list_pop(&waiters); item; item = list_pop(&waiters))
        retry_waiter(a, CONTAINER_OF(item, struct readiness_waiter, link));
    rpc_retry_deferred(a->rpc);
}

static void on_retry(struct timer *t)
{
    retry_all(CONTAINER_OF(t, struct api, readiness.retry));
}

void readiness_init(struct api *a)
{
    list_init(&a->readiness.waiters);
    a->readiness.retry.fire = on_retry;
}

void readiness_turn(struct api *a)
{
    bool before = a->readiness.all;
    a->readiness.all = member_service(a->member) == MEMBER_SERVES_ALL;
    if (a->readiness.all && !before)
        retry_all(a);
    /* End the clients' streams if the member is suspended during a switch from etcd, or if its disk
     * is stalled. Watches that stayed open would silently miss all events. */
    if (before && (readiness_is_suspended(a) || member_is_stalled(a->member)))
        rpc_end_streams(a->rpc, ETCD_STOPPED,
                        member_forwards_renewals(a->member) ? &lease_keep_alive : NULL);
}

void readiness_stop(struct api *a)
{
    a->readiness.stopping = true;
    retry_all(a);
    timer_stop(a->opt.env->timers, &a->readiness.retry);
}
