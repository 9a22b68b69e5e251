#include "server/v3/api.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "server/v3/access.h"
#include "server/v3/inner.h"
#include "server/v3/latency.h"
#include "server/v3/lock_waiter.h"
#include "server/v3/postpone.h"
#include "server/v3/preload.h"
#include "server/v3/token_cache.h"
#include "server/v3/watch.h"

#include <stdlib.h>

/* End a streaming or waiting call if its user has lost the permission for it. Watch and Observe
 * also check the permission before each event, but that is not enough. By the next event, a deleted
 * user's name may belong to a new user, who would pass that check. */
static void recheck_stream(void *arg, struct rpc_call *call)
{
    static const struct slice none = {0};
    struct api *a = arg;
    const struct user_load *u = call->gated.owner;
    bool allowed = true;
    if (call_is_method(call, METHOD_WATCH)) {
        watch_recheck_user(call);
    } else if (u && call_is_method(call, METHOD_OBSERVE)) {
        allowed = auth_has_user(state_auth(a->state), u->name);
    } else if (u && call_is_method(call, METHOD_RANGE_STREAM)) {
        const struct pb_range_request *r = api_range_stream_request(call);
        allowed = access_still_allows(a, u->name, AUTH_READ, r->key, r->range_end);
    } else if (u && call->method->stream == &lock_ops) {
        const struct lock_waiter *w = call->user;
        allowed =
            w->key.n == 0 || access_still_allows(a, u->name, AUTH_WRITE, buf_slice(&w->key), none);
    } else if (u && call->method->spec->guard == WIRE_SNAPSHOT) {
        allowed = access_still_allows(a, u->name, AUTH_SNAPSHOT, none, none);
    }
    if (!allowed)
        rpc_gate_reject(call, ETCD_PERMISSION_DENIED,
                        "the user has lost the permission for this call");
}

static bool admit(void *arg, struct rpc_call *call, struct slice message)
{
    return access_admit(arg, call, message) && user_share_admit(arg, call, message);
}

static void applied(struct member_observer *o, struct state *s, const struct wal_entry *e,
                    struct member_proposal *p, const struct state_reply *reply, uint64_t took_ns)
{
    struct api *a = CONTAINER_OF(o, struct api, observer);
    (void)s;
    (void)e;
    if (api_is_write(p))
        latency_apply(a, p->field, took_ns, reply->error == ETCD_OK);
    if (throttle_applied(&a->throttle) && access_has_users(a))
        rpc_gate_each_stream(a->rpc, recheck_stream);
    if (a->hooks)
        a->hooks->applied(a->hooks);
}

static struct api_moment now(const struct api *a)
{
    struct clock *clock = a->opt.env->clock;
    return (struct api_moment){clock->mono_ns(clock), clock->wall_ns(clock)};
}

static void led(struct member_observer *o, uint64_t leader)
{
    struct api *a = CONTAINER_OF(o, struct api, observer);
    a->led = now(a);
    if (a->hooks)
        a->hooks->leader_changed(a->hooks);
    api_led(o, leader);
}

static const char *explain_stall(void *arg)
{
    struct api *a = arg;
    if (!readiness_allows(a, false))
        return readiness_explain(a);
    if (api_lacks_quorum(a))
        return api_explain_voters(a);
    if (!member_has_room(a->member) && member_pending(a->member) > 0)
        return api_explain_late(a, MEMBER_WHY_DISK_FULL);
    return NULL;
}

struct api *api_new(const struct api_options *opt)
{
    struct api *a = mem_zalloc(sizeof(*a));
    a->opt = *opt;
    a->member = opt->member;
    a->state = member_state(a->member);
    a->consensus = member_consensus(a->member);
    list_init(&a->defrags);
    list_init(&a->hashing);
    list_init(&a->moving);
    user_queue_init(&a->passwords);
    log_limit_init(&a->denials, a->opt.env, "auth.denied");
    log_limit_init(&a->failed_logins, a->opt.env, "auth.login_failed");
    list_init(&a->views);
    a->view_growth_max = API_VIEW_GROWTH_MAX;
    list_init(&a->range_streams);
    range_cursors_init(&a->cursors, opt->env, opt->budget, opt->spool_path, opt->storage);
    a->cursors.kv = state_kv(a->state);
    a->leaderless.fire = api_leaderless;
    preloads_init(a);
    list_init(&a->postponed);
    readiness_init(a);
    throttle_init(&a->throttle, a);
    probes_init(a);
    a->backups = backup_reports_open(opt->env, opt->backups_path);
    a->rpc = rpc_server_new(&(struct rpc_options){
        .env = opt->env,
        .methods = api_methods,
        .method_count = METHOD_COUNT,
        .routes = opt->routes,
        .route_count = opt->route_count,
        .route_arg = opt->route_arg,
        .json = opt->json,
        .v3alpha = opt->v3alpha,
        .access = opt->access,
        .arg = a,
        .has_users = access_has_users,
        .defers = readiness_defers,
        .gate = &a->throttle.gate,
        .admit = admit,
        .stalled = explain_stall,
        .message_max = opt->request_bytes_max + RPC_MESSAGE_OVERHEAD,
        .budget = opt->budget,
        .slow = latency_slow_request,
        .slow_ns = opt->request_warn_ns,
        .method_seconds = opt->method_seconds,
    });
    a->started = now(a);
    a->observer = (struct member_observer){.applied = applied, .led = led};
    member_observe(a->member, &a->observer);
    return a;
}

void api_set_hooks(struct api *a, struct api_hooks *hooks)
{
    must(!a->hooks);
    a->hooks = hooks;
}

struct http_handler *api_handler(struct api *a, enum rpc_protocols protocols)
{
    return rpc_server_handler(a->rpc, protocols);
}

size_t api_open_calls(const struct api *a)
{
    return rpc_server_calls(a->rpc);
}

void api_turn(struct api *a)
{
    readiness_turn(a);
    probes_turn(a);
    postponed_turn(a);
    rpc_server_turn(a->rpc);
    api_begin_views(a);
    api_end_defrags(a, false);
}

void api_end_streams(struct api *a)
{
    readiness_stop(a);
    probes_stop(a);
    rpc_end_streams(a->rpc, ETCD_STOPPED, NULL);
    if (a->hooks)
        a->hooks->stopping(a->hooks);
}

void api_free(struct api *a)
{
    if (!a)
        return;
    list_remove(&a->observer.link);
    timer_stop(a->opt.env->timers, &a->leaderless);
    readiness_stop(a);
    probes_stop(a);
    preloads_stop(a);
    postponed_stop(a);
    atomic_store(&a->closing, true);
    worker_drain(a->opt.env->workers, QUEUE_POOL);
    api_stop_passwords(a);
    api_stop_maintenance(a);
    api_end_defrags(a, true);
    api_stop_diagnoses(a);
    api_stop_views(a);
    api_stop_range_streams(a);
    backup_reports_close(a->backups);
    range_cursors_fini(&a->cursors);
    rpc_server_free(a->rpc);
    throttle_fini(&a->throttle);
    buf_fini(&a->space.text);
    buf_fini(&a->missing);
    buf_fini(&a->full_disks);
    token_cache_free(a);
    log_limit_fini(&a->denials);
    log_limit_fini(&a->failed_logins);
    free(a);
}

const char *api_raft_state(const struct api *a)
{
    return consensus_is_leader(a->consensus) ? "StateLeader"
           : consensus_leader(a->consensus)  ? "StateFollower"
                                             : "StateCandidate";
}
