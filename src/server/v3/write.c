/* Proposes clients' writes to the member, and answers each with its result or with etcd's error. */
#include "db/member/monitor.h"
#include "db/member/size.h"
#include "db/state/auth.h"
#include "server/v3/access.h"
#include "server/v3/inner.h"
#include "server/v3/latency.h"
#include "wire/raft_request.h"

#include <inttypes.h>
#include <string.h>

#define OUTCOME_UNKNOWN                                                                            \
    "; a request that timed out may still take effect, so check its result on another member"

struct write { /* allocated in the call's arena */
    struct member_proposal proposal;
    struct api *api;
    struct rpc_call *call;
    void (*then)(void *arg, struct state_reply *reply); /* if NULL, write_done answers the call */
    void *arg;
    uint64_t begun_ns;
    bool timed; /* the write's latency has been recorded */
};

const char *api_explain_refusal(struct api *a, struct rpc_call *call, enum member_why why)
{
    if (why == MEMBER_WHY_VOTERS && member_is_stalled(a->member))
        return member_has_room(a->member) ? "this member's disk does not respond" OUTCOME_UNKNOWN
                                          : "this member's disk is full" OUTCOME_UNKNOWN;
    if (why == MEMBER_WHY_SLOW_DISK && member_is_stalled(a->member))
        return member_restriction(a->member);
    switch (why) {
    case MEMBER_WHY_ERROR:
        return NULL;
    case MEMBER_WHY_TOO_LARGE:
        return "the request is larger than --max-request-bytes";
    case MEMBER_WHY_STOPPED:
        return member_stopped(a->member);
    case MEMBER_WHY_DISK_FULL:
        return api_explain_full_disks(a);
    case MEMBER_WHY_DELETES:
        return "there is not enough disk space to delete this many keys: compact, or delete fewer "
               "keys at once";
    case MEMBER_WHY_QUOTA:
        return api_explain_space(a, call);
    case MEMBER_WHY_SLOW_DISK:
        return "the request was not written: the disk cannot keep up with the write rate";
    case MEMBER_WHY_MANY_KEYS:
        return "an earlier request that deletes many keys is still running";
    case MEMBER_WHY_VOTERS:
        return api_explain_voters(a);
    case MEMBER_WHY_USER_BYTES:
    case MEMBER_WHY_USER_KEYS:
    case MEMBER_WHY_USER_LEASES:
        return "the request exceeds one of its user's limits";
    case MEMBER_WHY_RESERVE:
        return "the database has nearly reached --quota-backend-bytes, and the rest is kept for "
               "users who have written little since the last compaction; no alarm was raised; ask "
               "the operator to compact";
    case MEMBER_WHY_SWITCH:
        return "the cluster is switching from etcd to moat, and this request must wait for the "
               "takeover (see `moat ctl level`); to add or promote a member or update a learner "
               "now, "
               "use a member that runs etcd";
    }
    return NULL;
}

const char *api_explain_late(struct api *a, enum member_why why)
{
    return why == MEMBER_WHY_DISK_FULL ? "the disk is full; the request stays in the Raft log and "
                                         "may still take effect when space is freed"
                                       : api_explain_refusal(a, NULL, why);
}

static void write_begin(struct member_proposal *p, struct state_reply *reply)
{
    const struct write *w = CONTAINER_OF(p, struct write, proposal);
    reply->room = api_call_room(w->api, w->call);
    reply->skip_body = rpc_gone(w->call);
    rpc_body_begin(&reply->body);
}

static void count_duration(struct write *w, bool success)
{
    if (!w->timed)
        latency_write(w->api, w->proposal.field, w->begun_ns, success);
    w->timed = true;
}

static void write_late(struct member_proposal *p, enum member_why why)
{
    struct write *w = CONTAINER_OF(p, struct write, proposal);
    count_duration(w, false);
    rpc_fail_early(w->call, ETCD_TIMEOUT, api_explain_late(w->api, why));
}

/* Build the details of an exceeded user limit: the user and the limit's value. When the leader
 * refuses to propose a request, it reports only the kind of limit. */
static struct limit_excess excess_of(const struct write *w, enum member_why why)
{
    struct auth_who who;
    struct limit_excess e = {.refused = true,
                             .kind = why == MEMBER_WHY_USER_BYTES  ? PB_LIMIT_KIND_BYTES
                                     : why == MEMBER_WHY_USER_KEYS ? PB_LIMIT_KIND_KEYS
                                                                   : PB_LIMIT_KIND_LEASES};
    if (access_caller(w->api, w->call, &who) != ETCD_OK)
        return (struct limit_excess){0};
    e.user = who.user;
    e.limit = limits_of(w->api->state, who.user).max[e.kind];
    return e.limit == LIMIT_NONE ? (struct limit_excess){0} : e;
}

static void refuse_excess(const struct write *w, const struct limit_excess *e)
{
    AUTO(buf_fini) struct buf text = {0};
    struct user_usage used = limits_usage(w->api->state, e->user);
    bool leases = e->kind == PB_LIMIT_KIND_LEASES;
    /* Always a plural. Its final "s" is cut off below if the limit is 1. */
    const char *unit = limit_kind_name(e->kind);
    buf_append_str(&text, "user ");
    access_append_quoted(&text, e->user);
    buf_printf(&text,
               " would exceed its limit of %" PRIu64 " %.*s (%" PRIu64 " in use); no alarm was "
               "raised; %s, or ask the operator to raise the limit",
               e->limit, (int)strlen(unit) - (e->limit == 1), unit,
               leases                          ? used.leases
               : e->kind == PB_LIMIT_KIND_KEYS ? used.keys
                                               : used.bytes,
               leases ? "revoke leases" : "delete keys");
    buf_append_u8(&text, 0);
    rpc_fail_etcd(w->call, ETCD_NO_SPACE, (const char *)text.p);
}

/* Report a write that exceeded its user's limits. Returns true if the write was refused and the
 * call has been answered. */
static bool handle_excess(const struct write *w, struct state_reply *reply, enum member_why why)
{
    bool early = why >= MEMBER_WHY_USER_BYTES && why <= MEMBER_WHY_USER_LEASES;
    struct limit_excess e = early ? excess_of(w, why) : reply->excess;
    if (e.user.n == 0)
        return false;
    limits_report(w->api->state, &e);
    if (!e.refused)
        return false;
    buf_fini(&reply->body);
    refuse_excess(w, &e);
    return true;
}

/* Charge the user for the stored values that puts with ignore_value wrote again. Look up the user
 * again, because the client may have disconnected. */
static void count_rewritten(const struct write *w, uint64_t bytes)
{
    struct auth_who who;
    if (bytes > 0 && access_caller(w->api, w->call, &who) == ETCD_OK && who.user.n > 0)
        user_load_count_rewritten(user_load_of(&w->api->throttle.users, who.user), bytes);
}

static void write_done(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct write *w = CONTAINER_OF(p, struct write, proposal);
    count_duration(w, why == MEMBER_WHY_ERROR && reply->error != ETCD_LEADER_CHANGED);
    count_rewritten(w, reply->rewritten);
    if (handle_excess(w, reply, why))
        return;
    if (w->then)
        w->then(w->arg, reply);
    else if (why != MEMBER_WHY_ERROR)
        rpc_fail_etcd(w->call, reply->error, api_explain_refusal(w->api, w->call, why));
    else if (reply->error != ETCD_OK || reply->too_large)
        api_refuse_reply(w->api, w->call, reply);
    else
        rpc_reply(w->call, &reply->body);
}

static bool write_gone(struct member_proposal *p)
{
    return rpc_gone(CONTAINER_OF(p, struct write, proposal)->call);
}

static const struct member_proposal_ops ops = {
    .done = write_done, .late = write_late, .begin = write_begin, .gone = write_gone};

bool api_is_write(const struct member_proposal *p)
{
    return p && p->ops == &ops;
}

static struct write *make_write(struct api *a, struct rpc_call *call)
{
    struct write *w = arena_alloc(&call->arena, sizeof(*w));
    *w = (struct write){
        .proposal.ops = &ops, .api = a, .call = call, .begun_ns = env_now_ns(a->opt.env)};
    return w;
}

static void propose(struct write *w, const struct auth_who *who, uint32_t field,
                    struct slice request, size_t new_bytes, uint64_t deletes)
{
    struct auth_who caller = {0};
    /* Look up the caller, to name it as the request's author. Skip this for Authenticate: it
     * changes no data, and the lookup must not renew an auth token that was sent with it. */
    bool names_caller = !who && field != RAFT_REQUEST_AUTHENTICATE &&
                        access_caller(w->api, w->call, &caller) == ETCD_OK;
    const struct member_request r = {.field = field,
                                     .body = request,
                                     .who = who,
                                     .author = names_caller ? caller.user : (struct slice){0},
                                     .new_bytes = new_bytes,
                                     .deletes = deletes,
                                     .origin = rpc_call_origin(w->call)};
    struct rpc_call *call = w->call;
    /* If member_propose succeeds, it has copied the request, so free the message. If it fails, the
     * call has already ended. */
    if (member_propose(w->api->member, &w->proposal, &r))
        rpc_message_done(call);
}

/* Check the request's size including the user name. etcd counts the name from a client's
 * certificate even while authentication is off. */
static bool fits_with_name(struct api *a, const struct rpc_call *call, uint32_t field,
                           struct slice request)
{
    if (call->name.n == 0 || access_has_users(a))
        return true;
    const struct auth_who who = {.user = call->name,
                                 .revision = auth_revision(state_auth(a->state))};
    return size_is_allowed(a->member, &who, field, request);
}

/* Exempt a client that authenticates only by certificate from the auth revision check. This applies
 * only with --grpc-gateway-cert-auth; without that flag, moat behaves like etcd.
 *
 * The check fails a write if any user or role changes before the write is applied. A normal client
 * then logs in again, but a certificate client has no login to repeat. Users also change often,
 * because every invitation creates one. An exempt write is still checked against the permissions in
 * force when it is applied. */
static void exempt_certificate(const struct api *a, const struct rpc_call *call,
                               struct auth_who *who)
{
    if (a->opt.access.json_as_name && !call->token.p && who->revision != 0)
        who->revision = UINT64_MAX;
}

/* Propose the client's request unchanged, as the call's user. write_done answers the call later. */
void api_propose_deletes(struct api *a, struct rpc_call *call, uint32_t field, struct slice request,
                         size_t new_bytes, uint64_t deletes)
{
    struct auth_who who;
    enum etcd_error e = access_caller(a, call, &who);
    exempt_certificate(a, call, &who);
    if (e != ETCD_OK)
        access_deny(a, call, e, NULL);
    else if (!fits_with_name(a, call, field, request))
        rpc_fail_etcd(call, ETCD_REQUEST_TOO_LARGE,
                      api_explain_refusal(a, call, MEMBER_WHY_TOO_LARGE));
    else
        propose(make_write(a, call), &who, field, request, new_bytes, deletes);
}

void api_propose(struct api *a, struct rpc_call *call, uint32_t field, struct slice request,
                 size_t new_bytes)
{
    api_propose_deletes(a, call, field, request, new_bytes, 0);
}

void api_propose_then(struct api *a, struct rpc_call *call, uint32_t field, struct slice request,
                      void (*then)(void *arg, struct state_reply *reply), void *arg)
{
    struct write *w = make_write(a, call);
    w->then = then;
    w->arg = arg;
    propose(w, NULL, field, request, 0, 0);
}
