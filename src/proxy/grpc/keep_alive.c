/* Renews the leases of many clients over a few streams to the cluster.
 *
 * A client's request is always answered by a renewal that was sent after the request arrived.
 * Requests that arrive while a renewal of their lease is in flight share the next renewal. If
 * several clients renew one lease, the next renewal is delayed slightly, so that the load on the
 * cluster does not grow with their number. Responses for different leases may be reordered, as in
 * etcd's proxy.
 *
 * A struct keepalive_upstream is a stream to the cluster for some of the leases of one caller. A
 * server answers the requests on a stream in order, so an error that ends the stream belongs to the
 * oldest unanswered request. */
#include "core/base/mem.h"
#include "proxy/grpc/inner.h"

#include <stdlib.h>

#define KEEP_ALIVE_LANES     8u    /* of one caller */
#define KEEP_ALIVE_OPEN_MAX  1024u /* requests of one client's stream without an answer */
#define KEEP_ALIVE_GATHER_MS 500u  /* at most, and a twentieth of the TTL */

struct lane {
    struct keyed name; /* caller and number */
    struct grpcproxy *proxy;
    struct leg leg;
    struct map renewals;
    struct list sent; /* in order */
    struct timer linger;
};

/* A lease that is being renewed, or just was. */
struct renewal {
    struct keyed name; /* its ID */
    struct lane *lane;
    int64_t id;
    struct list sent;
    struct list served;  /* wishes that the renewal under way answers, … */
    struct list waiting; /* … and those for the next */
    uint64_t sole;       /* the keeper who alone has asked for the last one; 0: several have */
    struct timer gather;
    size_t charged;
};

/* A client's stream. */
struct keeper {
    struct grpcproxy *proxy;
    struct rpc_call *call;
    uint64_t number; /* from 1 */
    struct list wishes;
    size_t open;
    size_t charged;
    bool ended; /* the client sends no more */
};

struct wish {
    struct keeper *keeper;
    struct list of_keeper;
    struct list link;
};

/* ---- Clients ---- */

static void wish_free(struct keeper *k, struct wish *w)
{
    k->open--;
    list_remove(&w->of_keeper);
    list_remove(&w->link);
    free(w);
}

static void keeper_free(struct keeper *k)
{
    list_each (item, &k->wishes)
        wish_free(k, CONTAINER_OF(item, struct wish, of_keeper));
    grpcproxy_charge(k->proxy, &k->charged, 0);
    free(k);
}

/* It may be freed, or take further requests. */
static void keeper_go_on(struct keeper *k)
{
    struct rpc_call *call = k->call;
    grpcproxy_charge(k->proxy, &k->charged, k->open * sizeof(struct wish));
    if (k->ended && k->open == 0) {
        keeper_free(k);
        rpc_end(call);
    } else if (k->open >= KEEP_ALIVE_OPEN_MAX) {
        rpc_hold(call);
    } else {
        rpc_unhold(call);
    }
}

static void fail_wishes(struct list *wishes, const struct client_status *status)
{
    for (struct list *item; (item = list_pop(wishes));) {
        struct keeper *k = CONTAINER_OF(item, struct wish, link)->keeper;
        struct rpc_call *call = k->call;
        keeper_free(k);
        grpcproxy_fail(call, status);
    }
}

/* ---- Renewals ---- */

static void renewal_free(struct renewal *r)
{
    struct lane *l = r->lane;
    list_remove(&r->sent);
    timer_stop(l->proxy->env->timers, &r->gather);
    map_remove(&l->renewals, &r->name.node);
    grpcproxy_charge(l->proxy, &r->charged, 0);
    buf_fini(&r->name.key);
    free(r);
    if (l->renewals.n == 0)
        env_after(l->proxy->env, &l->linger, GRPCPROXY_LINGER_MS * (uint64_t)NS_PER_MS);
}

static void write_request(const struct renewal *r)
{
    client_send(r->lane->leg.call, METHOD_LEASE_KEEP_ALIVE,
                &(struct pb_lease_keep_alive_request){r->id});
}

static void renew(struct renewal *r)
{
    struct lane *l = r->lane;
    timer_stop(l->proxy->env->timers, &r->gather);
    list_move_all(&r->served, &r->waiting);
    list_add_tail(&l->sent, &r->sent);
    if (l->leg.call)
        write_request(r);
    else if (!l->leg.active)
        upstream_stream_open(&l->leg);
}

static void on_gathered(struct timer *t)
{
    struct renewal *r = CONTAINER_OF(t, struct renewal, gather);
    if (list_empty(&r->waiting))
        renewal_free(r);
    else
        renew(r);
}

/* A lease's only client does not wait for others. */
static void renew_if_alone(struct renewal *r)
{
    if (!list_empty(&r->sent) || list_empty(&r->waiting))
        return;
    const struct wish *first = CONTAINER_OF(r->waiting.next, struct wish, link);
    if (!timer_active(&r->gather) || first->keeper->number == r->sole)
        renew(r);
}

static void on_renewed(struct renewal *r, const struct pb_lease_keep_alive_response *answer)
{
    struct grpcproxy *p = r->lane->proxy;
    uint64_t gather_ms = answer->ttl <= 0 ? 0 : KEEP_ALIVE_GATHER_MS;
    if (answer->ttl > 0 && answer->ttl < 20 * KEEP_ALIVE_GATHER_MS / 1000)
        gather_ms = (uint64_t)answer->ttl * 1000 / 20;
    uint64_t served = 0;
    /* r stays among the sent meanwhile, so requests that are taken now wait for the next one. */
    for (struct list *item; (item = list_pop(&r->served)); served++) {
        struct wish *w = CONTAINER_OF(item, struct wish, link);
        struct keeper *k = w->keeper;
        bool alone = served == 0 || r->sole == k->number;
        r->sole = alone ? k->number : 0;
        p->counts.renewals_shared += served > 0;
        wish_free(k, w);
        grpcproxy_send(k->call, answer);
        keeper_go_on(k);
    }
    list_remove(&r->sent);
    env_after(p->env, &r->gather, gather_ms * NS_PER_MS);
    renew_if_alone(r);
}

static void fail_first(struct lane *l, const struct client_status *status)
{
    struct renewal *r = CONTAINER_OF(list_pop(&l->sent), struct renewal, sent);
    fail_wishes(&r->served, status);
    fail_wishes(&r->waiting, status);
    renewal_free(r);
}

/* ---- Lanes ---- */

static struct lane *lane_of(struct leg *leg)
{
    return CONTAINER_OF(leg, struct lane, leg);
}

static void on_opened(struct leg *leg)
{
    list_each (item, &lane_of(leg)->sent)
        write_request(CONTAINER_OF(item, struct renewal, sent));
}

static void on_failed(struct leg *leg, const struct client_status *status)
{
    leg->failures = 0;
    while (!list_empty(&lane_of(leg)->sent))
        fail_first(lane_of(leg), status);
}

static enum rc take_answer(struct lane *l, struct buf *message)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_lease_keep_alive_response answer;
    enum rc rc = client_call_next(l->leg.call, message);
    if (rc != RC_OK)
        return rc;
    if (wire_decode(&wire_lease_keep_alive_response, buf_slice(message), &arena, &answer) != RC_OK)
        return RC_MALFORMED;
    /* By its ID, since the endpoint may be a proxy, too. */
    struct keyed *found = keyed_find(&l->renewals, slice_of(&answer.id, sizeof(answer.id)));
    struct renewal *r = found ? CONTAINER_OF(found, struct renewal, name) : NULL;
    l->leg.failures = 0;
    if (r && !list_empty(&r->sent))
        on_renewed(r, &answer);
    return RC_OK;
}

static void on_left_behind(struct leg *leg)
{
    upstream_stream_close(leg);
    if (!list_empty(&lane_of(leg)->sent))
        upstream_stream_open(leg);
}

static void on_news(struct leg *leg)
{
    struct lane *l = lane_of(leg);
    AUTO(buf_fini) struct buf message = {0};
    AUTO(client_status_fini) struct client_status status = {0};
    enum rc rc;
    while ((rc = take_answer(l, &message)) == RC_OK)
        ;
    if (rc == RC_AGAIN)
        return;
    client_status_copy(&status, client_call_status(leg->call));
    if (rc == RC_MALFORMED)
        client_status_set(&status, GRPC_INTERNAL,
                          "grpc-proxy: the cluster's response is malformed");
    if (rc == RC_END && upstream_stream_retry(leg, true))
        return;
    upstream_stream_close(leg);
    if (status.code == GRPC_UNAVAILABLE)
        on_failed(leg, &status);
    else if (!list_empty(&l->sent))
        fail_first(l, &status);
    on_left_behind(leg);
}

static void lane_free(struct lane *l)
{
    upstream_stream_close(&l->leg);
    for (struct map_node *n = map_after(&l->renewals, NULL), *next; n; n = next) {
        next = map_after(&l->renewals, n);
        renewal_free(CONTAINER_OF(n, struct renewal, name.node));
    }
    timer_stop(l->proxy->env->timers, &l->linger);
    map_remove(&l->proxy->lanes, &l->name.node);
    map_fini(&l->renewals);
    buf_fini(&l->name.key);
    free(l);
}

static void on_linger(struct timer *t)
{
    lane_free(CONTAINER_OF(t, struct lane, linger));
}

static struct lane *lane_for(struct keeper *k, int64_t id)
{
    static const struct upstream_stream_ops ops = {on_opened, on_news, on_failed, on_left_behind};
    struct grpcproxy *p = k->proxy;
    const struct caller who = caller_of(k->call);
    struct buf key = {0};
    caller_write(&who, &key);
    buf_append_u8(&key,
                  (uint8_t)(map_hash(&p->lanes, slice_of(&id, sizeof(id))) % KEEP_ALIVE_LANES));
    struct keyed *found = keyed_find(&p->lanes, buf_slice(&key));
    if (found) {
        buf_fini(&key);
        return CONTAINER_OF(found, struct lane, name);
    }
    struct lane *l = mem_alloc(sizeof(*l));
    *l = (struct lane){.name.key = key,
                       .proxy = p,
                       .leg = {.up = &p->up,
                               .ops = &ops,
                               .lasts = true,
                               .method = &wire_methods[METHOD_LEASE_KEEP_ALIVE],
                               .who = caller_read(buf_slice(&key))},
                       .linger.fire = on_linger};
    map_init(&l->renewals, p->env->rng);
    list_init(&l->sent);
    keyed_add(&p->lanes, &l->name);
    return l;
}

void lanes_fini(struct grpcproxy *p)
{
    for (struct map_node *n = map_after(&p->lanes, NULL), *next; n; n = next) {
        next = map_after(&p->lanes, n);
        lane_free(CONTAINER_OF(n, struct lane, name.node));
    }
    map_fini(&p->lanes);
}

/* ---- Requests ---- */

static struct renewal *renewal_for(struct lane *l, int64_t id)
{
    struct keyed *found = keyed_find(&l->renewals, slice_of(&id, sizeof(id)));
    if (found)
        return CONTAINER_OF(found, struct renewal, name);
    struct renewal *r = mem_alloc(sizeof(*r));
    *r = (struct renewal){.lane = l, .id = id, .gather.fire = on_gathered};
    list_init(&r->sent);
    list_init(&r->served);
    list_init(&r->waiting);
    buf_append(&r->name.key, &id, sizeof(id));
    keyed_add(&l->renewals, &r->name);
    grpcproxy_charge(l->proxy, &r->charged, sizeof(*r) + r->name.key.cap);
    timer_stop(l->proxy->env->timers, &l->linger);
    return r;
}

static void on_open(void *arg, struct rpc_call *call)
{
    struct keeper *k = mem_alloc(sizeof(*k));
    *k = (struct keeper){.proxy = arg, .call = call};
    k->number = ++k->proxy->keepers;
    list_init(&k->wishes);
    call->user = k;
}

static void on_message(void *arg, struct rpc_call *call, struct slice message)
{
    struct keeper *k = call->user;
    struct pb_lease_keep_alive_request request;
    (void)arg;
    if (wire_decode(&wire_lease_keep_alive_request, message, &call->arena, &request) != RC_OK) {
        keeper_free(k);
        grpcproxy_bad_message(call);
        return;
    }
    struct renewal *r = renewal_for(lane_for(k, request.id), request.id);
    struct wish *w = mem_alloc(sizeof(*w));
    w->keeper = k;
    k->open++;
    list_add_tail(&k->wishes, &w->of_keeper);
    list_add_tail(&r->waiting, &w->link);
    renew_if_alone(r);
    keeper_go_on(k);
}

static void on_half_close(void *arg, struct rpc_call *call)
{
    struct keeper *k = call->user;
    (void)arg;
    k->ended = true;
    keeper_go_on(k);
}

static void on_closed(void *arg, struct rpc_call *call)
{
    (void)arg;
    keeper_free(call->user);
}

const struct rpc_stream_ops grpcproxy_keep_alive_ops = {.open = on_open,
                                                        .message = on_message,
                                                        .half_close = on_half_close,
                                                        .closed = on_closed,
                                                        .urgent = true};
