#include "server/v2/stream.h"

#include "db/v2store/wait.h"
#include "server/v2/rights.h"

struct stream { /* allocated in the call's arena */
    struct v2_waiter waiter;
    struct v2_call *call;
    struct list link;
};

static void end(struct stream *s, bool complete)
{
    v2_wait_cancel(&s->waiter);
    list_remove(&s->link);
    s->call->v2->counts.waiting--;
    v2_call_end(s->call, complete);
}

/* Check the memory budget before sending an event. Each watcher gets its own copy, so a large event
 * with many watchers could otherwise use unlimited memory. */
static bool has_room(const struct api *a, size_t bytes)
{
    const struct http_budget *budget = a->opt.budget;
    return !budget || budget->used + bytes <= budget->max;
}

static bool on_event(struct v2_waiter *w, struct slice json)
{
    struct stream *s = CONTAINER_OF(w, struct stream, waiter);
    struct rpc_http_request *http = s->call->http;
    if (!has_room(s->call->api, json.n)) {
        end(s, false);
        return false;
    }
    rpc_http_send(http, json);
    if (w->stream)
        return rpc_http_queued(http) < RPC_QUEUED_MAX;
    end(s, true);
    return false;
}

static void on_closed(struct v2_call *call)
{
    end(call->user, false);
}

static void resume_stream(struct v2_call *call)
{
    struct stream *s = call->user;
    if (!v2_wait_resume(&s->waiter))
        /* Events that the client missed have left the history. As in etcd, end the stream; a retry
         * from the same index gets v2 error code 401 (event index cleared). */
        end(s, true);
}

void v2_stream_begin(struct v2_call *call, const struct v2_form *form)
{
    struct v2_api *v2 = call->v2;
    struct stream *s = arena_alloc(&call->arena, sizeof(*s));
    struct v2_reply reply = {.cluster = true, .indexed = true};
    struct v2_outcome outcome;
    *s = (struct stream){.waiter = {.event = on_event,
                                    .recursive = form->request.recursive,
                                    .stream = form->stream,
                                    .since = form->wait_index},
                         .call = call};
    v2->counts.waits++;
    v2_wait(state_v2(call->api->state), &s->waiter, call->path, &outcome, &reply.body);
    reply.status = v2_status(&outcome);
    reply.index = outcome.index;
    reply.raft = outcome.code == V2_OK;
    if (outcome.code != V2_OK) {
        v2_counts_end(&v2->counts, V2_COUNTED_GET, reply.status, 0);
        v2_call_answer(call, &reply);
        return;
    }
    list_add_tail(&v2->streams, &s->link);
    v2->counts.waiting++;
    call->user = s;
    call->closed = on_closed;
    call->drained = resume_stream;
    v2_call_begin(call, &reply);
    resume_stream(call);
}

void v2_streams_end(struct v2_api *v2)
{
    list_each (item, &v2->streams)
        end(CONTAINER_OF(item, struct stream, link), true);
}

void v2_streams_reauthorize(struct v2_api *v2)
{
    list_each (item, &v2->streams) {
        struct stream *s = CONTAINER_OF(item, struct stream, link);
        if (!v2_rights_key(s->call, s->waiter.recursive))
            end(s, true);
    }
}
