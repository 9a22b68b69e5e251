#include "server/v3/postpone.h"

struct postponed_call { /* allocated in the call's arena */
    struct postponed waiting;
    struct api *api;
    struct rpc_call *call;
    void (*fn)(struct api *a, struct rpc_call *call, void *request);
    void *request;
};

void postpone(struct api *a, struct postponed *p)
{
    list_add_tail(&a->postponed, &p->link);
}

static void resume_call(struct postponed *p, enum rc rc)
{
    struct postponed_call *c = CONTAINER_OF(p, struct postponed_call, waiting);
    if (rc == RC_OK && !rpc_gone(c->call))
        c->fn(c->api, c->call, c->request);
    else
        rpc_fail_etcd(c->call, ETCD_STOPPED, NULL);
}

void postpone_call(struct api *a, struct rpc_call *call,
                   void (*fn)(struct api *a, struct rpc_call *call, void *request), void *request)
{
    struct postponed_call *c = arena_alloc(&call->arena, sizeof(*c));
    *c = (struct postponed_call){
        .waiting.done = resume_call, .api = a, .call = call, .fn = fn, .request = request};
    postpone(a, &c->waiting);
}

struct request {
    void (*serve)(void *api, struct rpc_call *call, struct slice message);
    struct slice message;
};

static void serve_again(struct api *a, struct rpc_call *call, void *request)
{
    const struct request *r = request;
    r->serve(a, call, r->message);
}

bool postpone_request(struct api *a, struct rpc_call *call,
                      void (*serve)(void *api, struct rpc_call *call, struct slice message),
                      struct slice message)
{
    if (!kv_is_deferring(state_kv(a->state)))
        return false;
    struct request *r = arena_alloc(&call->arena, sizeof(*r));
    *r = (struct request){serve, message};
    postpone_call(a, call, serve_again, r);
    return true;
}

static void finish_first(struct api *a, enum rc rc)
{
    struct postponed *p = CONTAINER_OF(a->postponed.next, struct postponed, link);
    list_remove(&p->link);
    p->done(p, rc);
}

void postponed_turn(struct api *a)
{
    while (!list_empty(&a->postponed) && !kv_is_deferring(state_kv(a->state)))
        finish_first(a, RC_OK);
}

void postponed_stop(struct api *a)
{
    while (!list_empty(&a->postponed))
        finish_first(a, RC_CLOSED);
}
