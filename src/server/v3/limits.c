#include "server/v3/limits.h"

#include "db/state/level.h"
#include "db/state/limits_document.h"
#include "server/v3/access.h"
#include "wire/raft_request.h"

static void reply_limits(struct api *a, struct rpc_call *call, void *request)
{
    struct pb_response_header header = api_header(a);
    struct pb_limits_document document = *limits_document(a->state);
    const struct pb_limits_response out = {.header = &header,
                                           .document = &document,
                                           .version = limits_version(a->state),
                                           .level = state_level(a->state)};
    (void)request;
    api_reply(call, &wire_limits_response, &out);
}

void serve_limits_get(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_limits_get_request r;
    if (api_decode(call, &wire_limits_get_request, message, &r))
        api_read(arg, call, false, reply_limits, NULL);
}

/* ---- Setting the limits ---- */

struct setting { /* allocated in the call's arena */
    struct member_proposal proposal;
    struct api *api;
    struct rpc_call *call;
};

static void refuse_version(struct rpc_call *call)
{
    rpc_fail(call, GRPC_ABORTED,
             "the limits were changed by another client since they were read; read them again",
             NULL);
}

static void refuse_level(const struct api *a, struct rpc_call *call)
{
    struct err why = {0};
    err_set(&why, RC_VERSION,
            "limits, tenants and audit need feature level %u, but the cluster is at level %u; "
            "upgrade all members, then run: moat ctl level raise %u",
            LEVEL_4, state_level(a->state), LEVEL_4);
    rpc_fail(call, GRPC_FAILED_PRECONDITION, why.text, NULL);
}

static void on_late(struct member_proposal *p, enum member_why why)
{
    struct setting *s = CONTAINER_OF(p, struct setting, proposal);
    rpc_fail_early(s->call, ETCD_TIMEOUT, api_explain_late(s->api, why));
}

static void on_done(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct setting *s = CONTAINER_OF(p, struct setting, proposal);
    buf_fini(&reply->body);
    if (reply->error == ETCD_OK)
        reply_limits(s->api, s->call, NULL);
    else if (reply->error == LIMITS_VERSION_CHANGED)
        refuse_version(s->call);
    else if (why != MEMBER_WHY_ERROR)
        rpc_fail_etcd(s->call, reply->error, api_explain_refusal(s->api, s->call, why));
    else
        access_deny(s->api, s->call, reply->error, &reply->denial);
}

static void propose(struct api *a, struct rpc_call *call, const struct pb_limits_set_request *r)
{
    static const struct member_proposal_ops ops = {.done = on_done, .late = on_late};
    AUTO(buf_fini) struct buf body = {0};
    struct auth_who who;
    enum etcd_error e = access_caller(a, call, &who);
    if (e != ETCD_OK) {
        access_deny(a, call, e, NULL);
        return;
    }
    struct setting *s = arena_alloc(&call->arena, sizeof(*s));
    *s = (struct setting){.proposal.ops = &ops, .api = a, .call = call};
    wire_encode(&wire_limits_set_request, r, &body);
    (void)member_propose(a->member, &s->proposal,
                         &(struct member_request){.field = RAFT_REQUEST_LIMITS_SET,
                                                  .body = buf_slice(&body),
                                                  .who = &who});
}

/* Set the limits. Setting an empty document when none is stored changes nothing, so it needs no log
 * entry and works at any feature level. */
static void set_now(struct api *a, struct rpc_call *call, void *request)
{
    const struct pb_limits_set_request *r = request;
    if (r->version != limits_version(a->state))
        refuse_version(call);
    else if (r->version == 0 && limits_document_is_empty(r->document))
        reply_limits(a, call, NULL);
    else if (state_etcd_version(a->state) != 0)
        rpc_fail_etcd(call, ETCD_NOT_CAPABLE, api_explain_refusal(a, call, MEMBER_WHY_SWITCH));
    else if (state_level(a->state) < LEVEL_4)
        refuse_level(a, call);
    else
        propose(a, call, r);
}

void serve_limits_set(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_limits_set_request *r = arena_alloc(&call->arena, sizeof(*r));
    struct err why = {0};
    if (!api_decode(call, &wire_limits_set_request, message, r))
        return;
    if (!r->document)
        err_set(&why, RC_INVALID, "the request has no document");
    if (r->document && limits_document_normalize(r->document, &why) == RC_OK) {
        api_read(arg, call, false, set_now, r);
        return;
    }
    struct err text = {0};
    err_set(&text, RC_INVALID, "invalid limits: %s", why.text);
    rpc_fail(call, GRPC_INVALID_ARGUMENT, text.text, NULL);
}
