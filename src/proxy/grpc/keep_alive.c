/* Renews the leases of many clients over a few streams to the cluster.
 *
 * A client's request is always answered by a renewal that was sent after the request arrived.
 * Requests that arrive while a renewal of their lease is in flight share the next renewal. If
 * several clients renew one lease, the next renewal is delayed slightly, so that the load on the
 * cluster does not grow with their number. Responses for different leases may be reordered, as in
 * etcd's proxy.
 *
 * Each caller (client identity) has its own streams to the cluster, and its leases are spread over
 * them. A struct keepalive_upstream is one such stream. A server answers the requests on a stream
 * in order, so an error that ends the stream belongs to the oldest unanswered request. */
#include "core/base/mem.h"
#include "proxy/grpc/inner.h"

#include <stdlib.h>

#define KEEP_ALIVE_LANES    8u    /* maximum number of streams to the cluster per caller */
#define KEEP_ALIVE_OPEN_MAX 1024u /* maximum number of unanswered requests on one client stream */
/* Maximum delay for collecting requests into one renewal. The delay is also limited to 1/20 of the
 * lease's TTL. */
#define KEEP_ALIVE_GATHER_MS 500u

struct keepalive_upstream {
    struct keyed name; /* map key: the caller's identity and the stream's index */
    struct grpcproxy *proxy;
    struct upstream_stream stream;
    struct map renewals;
    struct list sent; /* unanswered renewals, oldest first */
    struct timer linger;
};

/* A lease that is being renewed or was renewed very recently. */
struct renewal {
    struct keyed name; /* map key: the lease ID */
    struct keepalive_upstream *upstream;
    int64_t id;
    struct list sent;
    struct list served;  /* requests that the renewal in flight answers */
    struct list waiting; /* requests that wait for the next renewal */
    /* The `number` of the client stream that requested the last renewal, or 0 if several streams
     * requested it. */
    uint64_t sole;
    struct timer gather;
    size_t charged;
};

/* A client's LeaseKeepAlive stream. */
struct keepalive_stream {
    struct grpcproxy *proxy;
    struct rpc_call *call;
    uint64_t number; /* unique, starting at 1 */
    struct list requests;
    size_t open;
    size_t charged;
    bool ended; /* the client has half-closed the stream */
};

struct renew_request {
    struct keepalive_stream *client;
    struct list of_client;
    struct list link;
};

/* ---- Client streams ---- */

static void renew_request_free(struct keepalive_stream *k, struct renew_request *w)
{
    k->open--;
    list_remove(&w->of_client);
    list_remove(&w->link);
    free(w);
}

static void keepalive_stream_free(struct keepalive_stream *k)
{
    list_each (item, &k->requests)
        renew_request_free(k, CONTAINER_OF(item, struct renew_request, of_client));
    grpcproxy_charge(k->proxy, &k->charged, 0);
    free(k);
}

/* Update the stream after its number of unanswered requests has changed: end it, pause it or resume
 * it. This call may free k, or may process further requests from the client. */
static void keepalive_stream_resume(struct keepalive_stream *k)
{
    struct rpc_call *call = k->call;
    grpcproxy_charge(k->proxy, &k->charged, k->open * sizeof(struct renew_request));
    if (k->ended && k->open == 0) {
        keepalive_stream_free(k);
        rpc_end(call);
    } else if (k->open >= KEEP_ALIVE_OPEN_MAX) {
        rpc_hold(call);
    } else {
        rpc_unhold(call);
    }
}

static void fail_requests(struct list *requests, const struct client_status *status)
{
    for (struct list *item; (item = list_pop(requests));) {
        struct keepalive_stream *k = CONTAINER_OF(item, struct renew_request, link)->client;
        struct rpc_call *call = k->call;
        keepalive_stream_free(k);
        grpcproxy_fail(call, status);
    }
}

/* ---- Renewals ---- */

static void renewal_free(struct renewal *r)
{
    struct keepalive_upstream *l = r->upstream;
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
    client_send(r->upstream->stream.call, METHOD_LEASE_KEEP_ALIVE,
                &(struct pb_lease_keep_alive_request){r->id});
}

static void renew(struct renewal *r)
{
    struct keepalive_upstream *l = r->upstream;
    timer_stop(l->proxy->env->timers, &r->gather);
    list_move_all(&r->served, &r->waiting);
    list_add_tail(&l->sent, &r->sent);
    if (l->stream.call)
        write_request(r);
    else if (!l->stream.active)
        upstream_stream_open(&l->stream);
}

static void on_gathered(struct timer *t)
{
    struct renewal *r = CONTAINER_OF(t, struct renewal, gather);
    if (list_empty(&r->waiting))
        renewal_free(r);
    else
        renew(r);
}

/* Send the next renewal if requests are waiting and no renewal is in flight. While the `gather`
 * timer runs, delay the renewal to collect requests from other clients. Do not delay it if the
 * first waiting request is from the client that alone requested the previous renewal. */
static void renew_if_alone(struct renewal *r)
{
    if (!list_empty(&r->sent) || list_empty(&r->waiting))
        return;
    const struct renew_request *first = CONTAINER_OF(r->waiting.next, struct renew_request, link);
    if (!timer_active(&r->gather) || first->client->number == r->sole)
        renew(r);
}

static void on_renewed(struct renewal *r, const struct pb_lease_keep_alive_response *answer)
{
    struct grpcproxy *p = r->upstream->proxy;
    uint64_t gather_ms = answer->ttl <= 0 ? 0 : KEEP_ALIVE_GATHER_MS;
    if (answer->ttl > 0 && answer->ttl < 20 * KEEP_ALIVE_GATHER_MS / 1000)
        gather_ms = (uint64_t)answer->ttl * 1000 / 20;
    uint64_t served = 0;
    /* Answering a client can cause its next request to be read during this loop. Keep r in the
     * `sent` list until the loop ends, so that the new request waits for the next renewal. */
    for (struct list *item; (item = list_pop(&r->served)); served++) {
        struct renew_request *w = CONTAINER_OF(item, struct renew_request, link);
        struct keepalive_stream *k = w->client;
        bool alone = served == 0 || r->sole == k->number;
        r->sole = alone ? k->number : 0;
        p->counts.renewals_shared += served > 0;
        renew_request_free(k, w);
        grpcproxy_send(k->call, answer);
        keepalive_stream_resume(k);
    }
    list_remove(&r->sent);
    env_after(p->env, &r->gather, gather_ms * NS_PER_MS);
    renew_if_alone(r);
}

static void fail_first(struct keepalive_upstream *l, const struct client_status *status)
{
    struct renewal *r = CONTAINER_OF(list_pop(&l->sent), struct renewal, sent);
    fail_requests(&r->served, status);
    fail_requests(&r->waiting, status);
    renewal_free(r);
}

/* ---- Streams to the cluster ---- */

static struct keepalive_upstream *keepalive_upstream_of(struct upstream_stream *stream)
{
    return CONTAINER_OF(stream, struct keepalive_upstream, stream);
}

static void on_opened(struct upstream_stream *stream)
{
    list_each (item, &keepalive_upstream_of(stream)->sent)
        write_request(CONTAINER_OF(item, struct renewal, sent));
}

static void on_failed(struct upstream_stream *stream, const struct client_status *status)
{
    stream->failures = 0;
    while (!list_empty(&keepalive_upstream_of(stream)->sent))
        fail_first(keepalive_upstream_of(stream), status);
}

static enum rc take_answer(struct keepalive_upstream *l, struct buf *message)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_lease_keep_alive_response answer;
    enum rc rc = client_call_next(l->stream.call, message);
    if (rc != RC_OK)
        return rc;
    if (wire_decode(&wire_lease_keep_alive_response, buf_slice(message), &arena, &answer) != RC_OK)
        return RC_MALFORMED;
    /* Match the response by lease ID and not by order, because the endpoint may be another proxy,
     * which reorders responses. */
    struct keyed *found = keyed_find(&l->renewals, slice_of(&answer.id, sizeof(answer.id)));
    struct renewal *r = found ? CONTAINER_OF(found, struct renewal, name) : NULL;
    l->stream.failures = 0;
    if (r && !list_empty(&r->sent))
        on_renewed(r, &answer);
    return RC_OK;
}

static void on_endpoint_changed(struct upstream_stream *stream)
{
    upstream_stream_close(stream);
    if (!list_empty(&keepalive_upstream_of(stream)->sent))
        upstream_stream_open(stream);
}

static void on_changed(struct upstream_stream *stream)
{
    struct keepalive_upstream *l = keepalive_upstream_of(stream);
    AUTO(buf_fini) struct buf message = {0};
    AUTO(client_status_fini) struct client_status status = {0};
    enum rc rc;
    while ((rc = take_answer(l, &message)) == RC_OK)
        ;
    if (rc == RC_AGAIN)
        return;
    client_status_copy(&status, client_call_status(stream->call));
    if (rc == RC_MALFORMED)
        client_status_set(&status, GRPC_INTERNAL,
                          "grpc-proxy: the cluster's response is malformed");
    if (rc == RC_END && upstream_stream_retry(stream, true))
        return;
    upstream_stream_close(stream);
    if (status.code == GRPC_UNAVAILABLE)
        on_failed(stream, &status);
    else if (!list_empty(&l->sent))
        fail_first(l, &status);
    on_endpoint_changed(stream);
}

static void keepalive_upstream_free(struct keepalive_upstream *l)
{
    upstream_stream_close(&l->stream);
    for (struct map_node *n = map_after(&l->renewals, NULL), *next; n; n = next) {
        next = map_after(&l->renewals, n);
        renewal_free(CONTAINER_OF(n, struct renewal, name.node));
    }
    timer_stop(l->proxy->env->timers, &l->linger);
    map_remove(&l->proxy->keepalive_upstreams, &l->name.node);
    map_fini(&l->renewals);
    buf_fini(&l->name.key);
    free(l);
}

static void on_linger(struct timer *t)
{
    keepalive_upstream_free(CONTAINER_OF(t, struct keepalive_upstream, linger));
}

static struct keepalive_upstream *keepalive_upstream_for(struct keepalive_stream *k, int64_t id)
{
    static const struct upstream_stream_ops ops = {on_opened, on_changed, on_failed,
                                                   on_endpoint_changed};
    struct grpcproxy *p = k->proxy;
    const struct caller who = caller_of(k->call);
    struct buf key = {0};
    caller_write(&who, &key);
    buf_append_u8(&key, (uint8_t)(map_hash(&p->keepalive_upstreams, slice_of(&id, sizeof(id))) %
                                  KEEP_ALIVE_LANES));
    struct keyed *found = keyed_find(&p->keepalive_upstreams, buf_slice(&key));
    if (found) {
        buf_fini(&key);
        return CONTAINER_OF(found, struct keepalive_upstream, name);
    }
    struct keepalive_upstream *l = mem_alloc(sizeof(*l));
    *l = (struct keepalive_upstream){.name.key = key,
                                     .proxy = p,
                                     .stream = {.up = &p->up,
                                                .ops = &ops,
                                                .lasts = true,
                                                .method = &wire_methods[METHOD_LEASE_KEEP_ALIVE],
                                                .who = caller_read(buf_slice(&key))},
                                     .linger.fire = on_linger};
    map_init(&l->renewals, p->env->rng);
    list_init(&l->sent);
    keyed_add(&p->keepalive_upstreams, &l->name);
    return l;
}

void keepalive_upstreams_fini(struct grpcproxy *p)
{
    for (struct map_node *n = map_after(&p->keepalive_upstreams, NULL), *next; n; n = next) {
        next = map_after(&p->keepalive_upstreams, n);
        keepalive_upstream_free(CONTAINER_OF(n, struct keepalive_upstream, name.node));
    }
    map_fini(&p->keepalive_upstreams);
}

/* ---- Client requests ---- */

static struct renewal *renewal_for(struct keepalive_upstream *l, int64_t id)
{
    struct keyed *found = keyed_find(&l->renewals, slice_of(&id, sizeof(id)));
    if (found)
        return CONTAINER_OF(found, struct renewal, name);
    struct renewal *r = mem_alloc(sizeof(*r));
    *r = (struct renewal){.upstream = l, .id = id, .gather.fire = on_gathered};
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
    struct keepalive_stream *k = mem_alloc(sizeof(*k));
    *k = (struct keepalive_stream){.proxy = arg, .call = call};
    k->number = ++k->proxy->keepalive_streams;
    list_init(&k->requests);
    call->user = k;
}

static void on_message(void *arg, struct rpc_call *call, struct slice message)
{
    struct keepalive_stream *k = call->user;
    struct pb_lease_keep_alive_request request;
    (void)arg;
    if (wire_decode(&wire_lease_keep_alive_request, message, &call->arena, &request) != RC_OK) {
        keepalive_stream_free(k);
        grpcproxy_bad_message(call);
        return;
    }
    struct renewal *r = renewal_for(keepalive_upstream_for(k, request.id), request.id);
    struct renew_request *w = mem_alloc(sizeof(*w));
    w->client = k;
    k->open++;
    list_add_tail(&k->requests, &w->of_client);
    list_add_tail(&r->waiting, &w->link);
    renew_if_alone(r);
    keepalive_stream_resume(k);
}

static void on_half_close(void *arg, struct rpc_call *call)
{
    struct keepalive_stream *k = call->user;
    (void)arg;
    k->ended = true;
    keepalive_stream_resume(k);
}

static void on_closed(void *arg, struct rpc_call *call)
{
    (void)arg;
    keepalive_stream_free(call->user);
}

const struct rpc_stream_ops grpcproxy_keep_alive_ops = {.open = on_open,
                                                        .message = on_message,
                                                        .half_close = on_half_close,
                                                        .closed = on_closed,
                                                        .urgent = true};
