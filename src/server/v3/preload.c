#include "server/v3/preload.h"

struct preload { /* allocated in the call's arena */
    struct kv_load load;
    struct list link; /* in api.preloads */
    struct api *api;
    struct rpc_call *call;
    preload_attempt *attempt;
    void *request;
    unsigned loads;
};

void preloads_init(struct api *a)
{
    list_init(&a->preloads);
    kv_loads_enable(state_kv(a->state));
}

static void end_waiting(struct preload *p)
{
    list_remove(&p->link);
    p->api->preloads_n--;
}

void preloads_stop(struct api *a)
{
    while (!list_empty(&a->preloads)) {
        struct preload *p = CONTAINER_OF(a->preloads.next, struct preload, link);
        kv_load_cancel(&p->load);
        end_waiting(p);
        rpc_fail_etcd(p->call, ETCD_STOPPED, NULL);
    }
}

static void loaded(struct kv_load *load);

static void begin_waiting(struct preload *p, const struct kv_load *noted)
{
    p->load = *noted;
    p->load.done = loaded;
    p->loads++;
    list_add_tail(&p->api->preloads, &p->link);
    p->api->preloads_n++;
    kv_load_start(state_kv(p->api->state), &p->load);
}

static void loaded(struct kv_load *load)
{
    struct preload *p = CONTAINER_OF(load, struct preload, load);
    struct kv_load next = {0}; /* on the stack, because answering the call frees p */
    end_waiting(p);
    if (rpc_gone(p->call)) {
        rpc_fail_etcd(p->call, ETCD_STOPPED, NULL); /* frees the call; nobody receives the error */
        return;
    }
    p->attempt(p->api, p->call, p->request, p->loads < PRELOAD_LOADS_MAX ? &next : NULL);
    if (kv_load_is_needed(&next))
        begin_waiting(p, &next);
}

void preload_run(struct api *a, struct rpc_call *call, preload_attempt *attempt, void *request)
{
    struct kv_load load = {0};
    attempt(a, call, request, &load);
    if (!kv_load_is_needed(&load))
        return;
    if (a->preloads_n >= PRELOAD_CALLS_MAX) {
        kv_load_cancel(&load);
        rpc_fail_etcd(call, ETCD_REQUEST_TOO_MANY_REQUESTS,
                      "too many requests are waiting for values from the disk; try again, or give "
                      "the server more memory for the page cache");
        return;
    }
    struct preload *p = arena_alloc(&call->arena, sizeof(*p));
    *p = (struct preload){.api = a, .call = call, .attempt = attempt, .request = request};
    begin_waiting(p, &load);
}

/* ---- Finding the values that a request reads ---- */

static void check_keys(struct kv *kv, struct kv_load *load, struct slice key,
                       struct slice range_end)
{
    kv_load_check_range(kv, load, &(struct pb_range_request){.key = key, .range_end = range_end});
}

void preload_check_op(struct kv *kv, struct kv_load *load, const struct pb_request_op *op)
{
    if (op->request_case == PB_OP_RANGE)
        kv_load_check_range(kv, load, op->request_range);
    else if (op->request_case == PB_OP_TXN)
        preload_check_txn(kv, load, op->request_txn);
    else if (op->request_case == PB_OP_PUT && preload_put_reads(op->request_put))
        check_keys(kv, load, op->request_put->key, (struct slice){0});
    else if (op->request_case == PB_OP_DELETE_RANGE && op->request_delete_range->prev_kv)
        check_keys(kv, load, op->request_delete_range->key, op->request_delete_range->range_end);
}

void preload_check_txn(struct kv *kv, struct kv_load *load, const struct pb_txn_request *r)
{
    for (size_t i = 0; i < r->compare_n; i++) {
        const struct pb_compare *c = &r->compare[i];
        /* Only comparisons of the value or the lease need the stored value. Comparisons of a
         * revision or the version use the key index. */
        if (c->target == PB_COMPARE_TARGET_VALUE || c->target == PB_COMPARE_TARGET_LEASE)
            check_keys(kv, load, c->key, c->range_end);
    }
    for (size_t i = 0; i < r->success_n; i++)
        preload_check_op(kv, load, &r->success[i]);
    for (size_t i = 0; i < r->failure_n; i++)
        preload_check_op(kv, load, &r->failure[i]);
}
