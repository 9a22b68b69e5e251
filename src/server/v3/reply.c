/* Helpers that answer a call: with a message, or with an error if the request is malformed or there
 * is no memory for the response. */
#include "core/base/compare.h"
#include "server/v3/access.h"

#include <stdio.h>

struct pb_response_header api_header(const struct api *a)
{
    return state_header(a->state, consensus_term(a->consensus));
}

void api_reply(struct rpc_call *call, const struct wire_message *m, const void *msg)
{
    struct buf body = {0};
    rpc_body_begin(&body);
    wire_encode(m, msg, &body);
    rpc_reply(call, &body);
}

/* The error texts match grpc-go, which uses a different text for streaming methods. */
void api_bad_message(struct rpc_call *call, enum rc rc)
{
    char text[128];
    snprintf(text, sizeof(text), "grpc: %s: %s",
             rpc_method_streams(call->method) ? "failed to unmarshal the received message"
                                              : "error unmarshalling request",
             rc == RC_INVALID ? "string field contains invalid UTF-8"
                              : "proto: cannot parse invalid wire-format data");
    rpc_fail(call, GRPC_INTERNAL, text,
             rc == RC_LIMIT ? "the message is nested too deeply, or has too many fields" : NULL);
}

bool api_decode(struct rpc_call *call, const struct wire_message *m, struct slice in, void *out)
{
    enum rc rc = wire_decode(m, in, &call->arena, out);
    if (rc != RC_OK)
        api_bad_message(call, rc);
    return rc == RC_OK;
}

size_t api_reply_room(const struct api *a)
{
    const struct http_budget *budget = a->opt.budget;
    if (!budget)
        return STATE_REPLY_BYTES_MAX;
    uint64_t used = budget->used;
    if (used + API_WHOLE_BYTES_MAX < http_budget_large_max(budget))
        return min_u64(http_budget_large_max(budget) - used, STATE_REPLY_BYTES_MAX);
    return used < budget->max ? min_u64(budget->max - used, API_WHOLE_BYTES_MAX) : 1;
}

size_t api_call_room(const struct api *a, const struct rpc_call *call)
{
    return min_u64(api_reply_room(a),
                   max_u64(user_share_room(a, call, SHARE_LARGE), API_WHOLE_BYTES_MAX));
}

bool api_has_room(struct api *a, struct rpc_call *call, size_t bytes)
{
    struct state_reply none = {.too_large = true};
    if (bytes <= API_WHOLE_BYTES_MAX || bytes <= api_reply_room(a))
        return user_share_admit_bytes(a, call, bytes);
    api_refuse_reply(a, call, &none);
    return false;
}

void api_refuse_reply(struct api *a, struct rpc_call *call, struct state_reply *reply)
{
    /* the discarded response still counts against the user's limits */
    call->gated.sent += reply->body.n;
    buf_fini(&reply->body);
    if (reply->error == ETCD_NO_SPACE) /* the NOSPACE alarm was raised after the proposal */
        rpc_fail_etcd(call, reply->error, api_explain_space(a, call));
    else if (reply->error != ETCD_OK)
        access_deny(a, call, reply->error, &reply->denial);
    else /* response too large; rpc_reply_source uses this text for ranges over 4 GiB */
        rpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "etcdserver: response is too large",
                 "the request's writes were applied, but its response is too large; request less "
                 "data at once");
}
