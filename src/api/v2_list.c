#include "api/v2_list.h"

static void end(struct v2_call *call, bool complete)
{
    v2_listing_free(call->user);
    v2_call_end(call, complete);
}

static void on_closed(struct v2_call *call)
{
    end(call, false);
}

static void go_on(struct v2_call *call)
{
    AUTO(buf_fini) struct buf part = {0};
    enum rc rc = v2_listing_read(call->user, V2_LIST_PART_BYTES, &part);
    rpc_http_send(call->http, buf_slice(&part));
    if (rc != RC_OK)
        end(call, rc == RC_END);
}

unsigned v2_list_answer(struct v2_call *call, struct v2_listing *listing)
{
    struct v2_reply reply = {.status = 200,
                             .cluster = true,
                             .indexed = true,
                             .raft = true,
                             .index = v2_index(state_v2(call->api->state))};
    enum rc rc = v2_listing_read(listing, V2_LIST_PART_BYTES, &reply.body);
    if (rc == RC_OK) {
        call->user = listing;
        call->closed = on_closed;
        call->drained = go_on;
        v2_call_begin(call, &reply);
        return reply.status;
    }
    v2_listing_free(listing);
    if (rc != RC_END) {
        reply.status = v2_status(&(struct v2_outcome){.code = V2_RAFT_INTERNAL});
        reply.raft = false;
        buf_clear(&reply.body);
        v2_error_json(&reply.body, V2_RAFT_INTERNAL,
                      slice_str(etcd_error_text(ETCD_REQUEST_TOO_MANY_REQUESTS)), reply.index);
    }
    v2_call_answer(call, &reply);
    return reply.status;
}
