#include "server/v3/level.h"

#include "db/member/level.h"
#include "db/member/reach.h"
#include "server/v3/access.h"
#include "server/v3/inner.h"
#include "switch/engine/engine.h"

#include <inttypes.h>

static const struct pb_level_feature features[] = {
    {LEVEL_4, SLICE_INIT("login tokens are not written to the Raft log, and using a token extends "
                         "its lifetime on every member")},
    {LEVEL_4, SLICE_INIT("members detect when their data differs from each other's, even in a "
                         "cluster created by moat 0.2")},
    {LEVEL_4, SLICE_INIT("an access file can set limits per user, tenants and audit")},
    {LEVEL_5, SLICE_INIT("checksums also detect damaged revision numbers and outdated pages")},
};

/* Return the release that introduced a feature level, or "" if the level is newer than this
 * program. */
static struct slice release_of(unsigned level)
{
    const char *release = level_release(level);
    return slice_str(release ? release : "");
}

static void describe_switch(const struct switch_status *status, struct pb_level_response *out)
{
    static const char *const programs[] = {
        [SWITCH_UNREACHABLE] = "", [SWITCH_ETCD] = "etcd", [SWITCH_MOAT] = "moat"};
    out->switching = true;
    out->blocker = slice_str(status->blocker);
    out->suspension = slice_str(status->suspension);
    /* Leave the list of members that the next feature level waits for empty. The level rises
     * automatically when moat takes over from etcd. */
    out->waiting_n = 0;
    for (size_t i = 0; i < out->members_n; i++) {
        struct pb_level_member *m = &out->members[i];
        for (size_t k = 0; k < status->member_n; k++) {
            const struct switch_member *known = &status->members[k];
            if (known->id != m->id)
                continue;
            m->program = slice_str(programs[known->program]);
            m->holds = known->program == SWITCH_MOAT && known->holds;
            m->suspended = known->program == SWITCH_MOAT && known->suspended;
            m->locked = known->program == SWITCH_MOAT && known->locked;
        }
    }
}

/* Collects the level that each member supports. Allocated in the call's arena. */
struct survey {
    struct leader_rpc ask;
    struct api *api;
    struct rpc_call *call;
    struct pb_level_member *members;
    size_t n;
    size_t next; /* the member to examine next */
};

static void finish_survey(const struct survey *s)
{
    struct api *a = s->api;
    struct pb_response_header header = api_header(a);
    struct pb_level_feature waiting[ARRAY_LEN(features)];
    unsigned level = state_level(a->state);
    struct pb_level_response out = {.header = &header,
                                    .level = level,
                                    .release = release_of(level),
                                    .members = s->members,
                                    .members_n = s->n,
                                    .waiting = waiting};
    for (size_t i = 0; i < s->n; i++)
        s->members[i].release = release_of((unsigned)s->members[i].supported_level);
    for (size_t i = 0; i < ARRAY_LEN(features); i++)
        if (features[i].level > level)
            waiting[out.waiting_n++] = features[i];
    struct switch_status status;
    if (switch_status(a->member, &status))
        describe_switch(&status, &out);
    api_reply(s->call, &wire_level_response, &out);
}

/* Ask the leader about each member that runs, but has no link to this one. */
static void continue_survey(struct survey *s)
{
    struct member *m = s->api->member;
    for (; s->next < s->n; s->next++) {
        struct pb_level_member *next = &s->members[s->next];
        if (member_reaches(m, next->id)) {
            next->supported_level = member_support(m, next->id).level;
        } else if (member_is_running(m, next->id)) {
            leader_rpc(m, MEMBER_LINKED_LEVEL, (int64_t)next->id, &s->ask);
            return;
        }
    }
    finish_survey(s);
}

static void on_linked_level(struct leader_rpc *ask, enum rc rc, int64_t level)
{
    struct survey *s = CONTAINER_OF(ask, struct survey, ask);
    if (rc == RC_TIMEOUT || rc == RC_CLOSED) {
        rpc_fail_etcd(s->call, rc == RC_TIMEOUT ? ETCD_TIMEOUT : ETCD_STOPPED,
                      api_explain_voters(s->api));
        return;
    }
    s->members[s->next++].supported_level = rc == RC_OK ? (uint64_t)level : 0;
    continue_survey(s);
}

static void reply_level(struct api *a, struct rpc_call *call, void *request)
{
    struct survey *s = arena_alloc(&call->arena, sizeof(*s));
    *s = (struct survey){.ask.done = on_linked_level, .api = a, .call = call};
    const struct pb_member *members = api_members(a, &call->arena, &s->n);
    (void)request;
    s->members = arena_alloc(&call->arena, s->n * sizeof(*s->members));
    /* Copy the names, because the member list can change while the leader is asked. */
    for (size_t i = 0; i < s->n; i++)
        s->members[i] = (struct pb_level_member){
            .id = members[i].id, .name = slice_str(arena_string(&call->arena, members[i].name))};
    continue_survey(s);
}

void serve_level_get(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_level_request r;
    if (!api_decode(call, &wire_level_request, message, &r))
        return;
    /* While the cluster is switching from etcd to moat, answer from local state, so that the status
     * is available without a quorum. */
    if (state_etcd_version(a->state) != 0)
        reply_level(a, call, NULL);
    else
        api_read(a, call, false, reply_level, NULL);
}

/* ---- Raising the feature level ---- */

struct raise { /* allocated in the call's arena */
    struct member_proposal proposal;
    struct api *api;
    struct rpc_call *call;
    unsigned level;
};

static void refuse_raise(const struct raise *r)
{
    struct err why = {0};
    if (member_check_raise(r->api->member, r->level, &why) == RC_OK)
        err_set(&why, RC_AGAIN,
                "cannot raise the feature level to %u: the leader is not connected to every "
                "member, or a member must be upgraded first; run `moat ctl level` against the "
                "leader to see which member",
                r->level);
    rpc_fail(r->call, GRPC_FAILED_PRECONDITION, why.text, NULL);
}

static void on_late(struct member_proposal *p, enum member_why why)
{
    struct raise *r = CONTAINER_OF(p, struct raise, proposal);
    rpc_fail_early(r->call, ETCD_TIMEOUT, api_explain_late(r->api, why));
}

static void on_done(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct raise *r = CONTAINER_OF(p, struct raise, proposal);
    buf_fini(&reply->body);
    if (reply->error == ETCD_OK)
        reply_level(r->api, r->call, NULL);
    else if (reply->error == ETCD_NOT_CAPABLE)
        refuse_raise(r);
    else
        rpc_fail_etcd(r->call, reply->error, api_explain_refusal(r->api, r->call, why));
}

static void raise_now(struct api *a, struct rpc_call *call, void *request)
{
    static const struct member_proposal_ops ops = {.done = on_done, .late = on_late};
    const struct pb_level_raise_request *wanted = request;
    unsigned level = state_level(a->state);
    struct err why = {0};
    if (state_etcd_version(a->state) != 0)
        err_set(&why, RC_AGAIN,
                "cannot raise the feature level during a switch from etcd: the takeover raises it; "
                "run `moat ctl level` to see what the takeover waits for");
    else if (wanted->level < level)
        err_set(&why, RC_INVALID,
                "the cluster is at feature level %u, which cannot be lowered; to go back to an "
                "older release, restore a snapshot with that release",
                level);
    else if (wanted->level > LEVEL_NEWEST)
        err_set(&why, RC_VERSION,
                "cannot raise the feature level to %" PRIu64
                ": this member supports only level %u; upgrade all members first",
                wanted->level, LEVEL_NEWEST);
    if (why.rc != RC_OK) {
        rpc_fail(call, GRPC_FAILED_PRECONDITION, why.text, NULL);
    } else if (wanted->level == level) {
        reply_level(a, call, NULL);
    } else {
        struct raise *r = arena_alloc(&call->arena, sizeof(*r));
        *r = (struct raise){
            .proposal.ops = &ops, .api = a, .call = call, .level = (unsigned)wanted->level};
        struct auth_who who;
        bool known = access_caller(a, call, &who) == ETCD_OK;
        (void)member_raise_level(a->member, &r->proposal, r->level,
                                 known ? who.user : (struct slice){0});
    }
}

void serve_level_raise(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_level_raise_request *r = arena_alloc(&call->arena, sizeof(*r));
    if (api_decode(call, &wire_level_raise_request, message, r))
        api_read(arg, call, false, raise_now, r);
}
