#include "server/v2/list.h"

struct lister { /* allocated in the call's arena */
    struct v2_call *call;
    struct v2_listing *listing;
    struct timer soon; /* continues the listing without waiting for the client to read */
};

static void end(struct lister *l, bool complete)
{
    timer_stop(l->call->api->opt.env->timers, &l->soon);
    v2_listing_free(l->listing);
    v2_call_end(l->call, complete);
}

static void on_closed(struct v2_call *call)
{
    end(call->user, false);
}

static void schedule_next_part(void *lister)
{
    struct lister *l = lister;
    env_after(l->call->api->opt.env, &l->soon, 0);
}

static void send_next_part(struct v2_call *call)
{
    AUTO(buf_fini) struct buf part = {0};
    struct lister *l = call->user;
    timer_stop(call->api->opt.env->timers, &l->soon);
    enum rc rc = v2_listing_read(l->listing, V2_LIST_PART_BYTES, &part);
    if (part.n > 0)
        rpc_http_send(call->http, buf_slice(&part));
    if (rc != RC_OK)
        end(l, rc == RC_END);
    else if (part.n == 0)
        schedule_next_part(l);
}

static void on_soon(struct timer *t)
{
    send_next_part(CONTAINER_OF(t, struct lister, soon)->call);
}

void v2_list_answer(struct v2_call *call, struct v2_listing *listing)
{
    struct v2_reply reply = {.status = 200,
                             .cluster = true,
                             .indexed = true,
                             .raft = true,
                             .index = v2_index(state_v2(call->api->state))};
    if (v2_listing_read(listing, V2_LIST_PART_BYTES, &reply.body) == RC_END) {
        v2_listing_free(listing);
        v2_call_answer(call, &reply);
        return;
    }
    struct lister *l = arena_alloc(&call->arena, sizeof(*l));
    *l = (struct lister){.call = call, .listing = listing, .soon.fire = on_soon};
    v2_listing_on_lost(listing, schedule_next_part,
                       /* If the store aborts the listing to limit memory use, this callback ends
                        * the response without waiting for the client. */
                       l);
    call->user = l;
    call->closed = on_closed;
    call->drained = send_next_part;
    v2_call_begin(call, &reply);
}
