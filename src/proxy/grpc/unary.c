/* Forwards calls that have a single request.
 *
 * A short call, such as Put, is not canceled when its client disconnects. The cache needs to know
 * when a write has finished. Also, a server limits the cancellations per connection, and all short
 * calls share one connection (proxy/grpc/upstream.h). */
#include "core/base/mem.h"
#include "proxy/grpc/inner.h"
#include "proxy/grpc/namespace.h"
#include "wire/kv_codec.h"
#include "wire/scan.h"

#include <stdio.h>
#include <stdlib.h>

/* If a transaction has more writes than this, clear the whole cache instead of invalidating each
 * written key range. */
#define INVALIDATED_MAX 128u

struct relay {
    struct upstream_call upstream_call;
    struct list link;
    struct grpcproxy *proxy;
    struct rpc_call *call;
    enum wire_method_id method;
    bool rewrites;
    struct slice request; /* the request as sent to the cluster, after any rewriting */
    struct buf rewritten;
    struct cache_ticket ticket;
    int64_t revision_min;
    size_t charged;
    uint64_t begun_ns;
};

static struct relay *relay_of(struct upstream_call *a)
{
    return CONTAINER_OF(a, struct relay, upstream_call);
}

static void relay_free(struct relay *r)
{
    upstream_call_fini(&r->upstream_call);
    cache_fill(&r->proxy->cache, &r->ticket, (struct slice){0});
    grpcproxy_charge(r->proxy, &r->charged, 0);
    list_remove(&r->link);
    r->proxy->relay_count--;
    buf_fini(&r->rewritten);
    free(r);
}

static void reject_call(struct relay *r, enum etcd_error e, const char *explain)
{
    struct rpc_call *call = r->call;
    relay_free(r);
    rpc_fail_etcd(call, e, explain);
}

/* ---- Cache invalidation ---- */

/* Count the writes in both branches of a transaction. If c is not NULL, also invalidate their keys
 * in that cache. */
/* NOLINTNEXTLINE(misc-no-recursion): no deeper than WIRE_DEPTH_MAX */
static size_t visit_writes(const struct pb_txn_request *t, struct cache *c)
{
    size_t n = 0;
    for (size_t i = 0; i < t->success_n + t->failure_n; i++) {
        const struct pb_request_op *op =
            i < t->success_n ? &t->success[i] : &t->failure[i - t->success_n];
        if (c && op->request_put)
            cache_invalidate(c, op->request_put->key, (struct slice){0});
        if (c && op->request_delete_range)
            cache_invalidate(c, op->request_delete_range->key, op->request_delete_range->range_end);
        n += op->request_txn ? visit_writes(op->request_txn, c) : !op->request_range;
    }
    return n;
}

/* Invalidate the cache entries that the call may have changed. This is also done after an error,
 * because a write that timed out may still have been applied. */
static void invalidate(struct relay *r)
{
    struct cache *c = &r->proxy->cache;
    struct arena *arena = &r->call->arena;
    struct pb_put_request put;
    struct pb_delete_range_request removal;
    struct pb_txn_request txn;
    if (c->by_key.n == 0 || wire_methods[r->method].keeps_cache)
        return;
    cache_expire(c, env_now_ns(r->proxy->env));
    if (r->method == METHOD_PUT && codec_put_request_parse(r->request, &put) == RC_OK)
        cache_invalidate(c, put.key, (struct slice){0});
    else if (r->method == METHOD_DELETE_RANGE &&
             wire_decode(&wire_delete_range_request, r->request, arena, &removal) == RC_OK)
        cache_invalidate(c, removal.key, removal.range_end);
    else if (r->method == METHOD_TXN &&
             wire_decode(&wire_txn_request, r->request, arena, &txn) == RC_OK &&
             visit_writes(&txn, NULL) <= INVALIDATED_MAX)
        (void)visit_writes(&txn, c);
    else
        cache_clear(c);
}

/* ---- Ordered reads: never return an older revision than an earlier read ---- */

static int64_t revision_of(struct slice answer)
{
    struct scan_field f;
    if (scan_next(&answer, &f) != RC_OK || f.tag != SCAN_TAG(1, SCAN_BYTES))
        return 0;
    for (struct slice header = f.bytes; scan_next(&header, &f) == RC_OK;)
        if (f.tag == SCAN_TAG(3, SCAN_VARINT))
            return (int64_t)f.value;
    return 0;
}

static bool is_fresh(struct upstream_call *a)
{
    struct relay *r = relay_of(a);
    struct pb_txn_request txn;
    int64_t revision = revision_of(buf_slice(&a->answer));
    if (revision > r->proxy->revision)
        r->proxy->revision = revision;
    if (revision >= r->revision_min || r->method == METHOD_RANGE)
        return revision >= r->revision_min;
    return wire_decode(&wire_txn_request, r->request, &r->call->arena, &txn) != RC_OK ||
           visit_writes(&txn, NULL) > 0;
}

/* ---- Responses ---- */

static bool make_body(const struct relay *r, struct slice answer, struct buf *body)
{
    buf_reserve(body, RPC_FRAME_LEN + answer.n);
    rpc_body_begin(body);
    if (!r->rewrites)
        buf_append_slice(body, answer);
    else if (namespace_response(r->proxy->opt.prefix, r->method, answer, body) != RC_OK)
        buf_fini(body);
    return body->n > 0;
}

static void reply(struct relay *r, struct slice answer)
{
    struct rpc_call *call = r->call;
    struct buf body = {0};
    bool good = make_body(r, answer, &body);
    relay_free(r);
    if (good)
        rpc_reply(call, &body);
    else
        rpc_fail(call, GRPC_INTERNAL, "grpc-proxy: the cluster's response is malformed", NULL);
}

static void charge(struct relay *r, size_t answer_bytes)
{
    /* Count the request too, because the connection holds a copy until it is sent. */
    grpcproxy_charge(r->proxy, &r->charged,
                     sizeof(*r) + r->rewritten.cap + r->request.n + answer_bytes);
}

/* Return true if there is memory to buffer the response. A single response may exceed the budget if
 * everything else uses at most half of the budget. */
static bool affords(struct upstream_call *a, size_t bytes)
{
    struct relay *r = relay_of(a);
    const struct http_budget *budget = r->proxy->opt.budget;
    charge(r, bytes);
    return bytes <= RPC_QUEUED_MAX || !grpcproxy_is_full(r->proxy) ||
           budget->used - bytes <= budget->max / 2;
}

static bool on_part(struct upstream_call *a)
{
    struct relay *r = relay_of(a);
    struct buf body = {0};
    if (!make_body(r, buf_slice(&a->answer), &body))
        return false;
    rpc_send(r->call, &body);
    a->paused = rpc_queued(r->call) > RPC_QUEUED_MAX;
    return true;
}

static void on_done(struct upstream_call *a, const struct client_status *status)
{
    struct relay *r = relay_of(a);
    struct grpcproxy *p = r->proxy;
    struct rpc_call *call = r->call;
    if (p->opt.log_calls)
        log_info(p->env->log, "grpc_proxy.call", "method", STR(call->method->spec->path), "code",
                 U64(status->code), "error", BYTES(buf_slice(&status->text)), "took",
                 NS(env_now_ns(p->env) - r->begun_ns));
    invalidate(r);
    if (status->code != GRPC_OK || a->part) {
        relay_free(r);
        grpcproxy_fail(call, status);
        return;
    }
    cache_fill(&p->cache, &r->ticket, buf_slice(&a->answer));
    reply(r, buf_slice(&a->answer));
}

/* ---- Requests ---- */

static void pass_on(struct relay *r)
{
    r->upstream_call.stream.method = r->call->method->spec;
    r->upstream_call.request = r->request;
    r->upstream_call.done = on_done;
    upstream_call_begin(&r->upstream_call);
}

static void on_lease_keys(struct upstream_call *a, const struct client_status *status)
{
    struct relay *r = relay_of(a);
    struct pb_lease_time_to_live_response lease;
    if (status->code != GRPC_OK) {
        on_done(a, status);
        return;
    }
    bool inside = upstream_call_read(a, &r->call->arena, &lease);
    for (size_t i = 0; inside && i < lease.keys_n; i++)
        inside = slice_has_prefix(lease.keys[i], r->proxy->opt.prefix);
    if (inside)
        pass_on(r);
    else
        reject_call(r, ETCD_PERMISSION_DENIED,
                    "the lease has keys outside the proxy's --namespace");
}

/* Before forwarding LeaseRevoke, look up the lease's keys to check that all are inside the
 * namespace. Leases have no namespace, and revoking a lease deletes its keys. */
static void vet_revoke(struct relay *r)
{
    struct pb_lease_revoke_request revoke;
    struct rpc_call *call = r->call;
    if (wire_decode(&wire_lease_revoke_request, r->request, &call->arena, &revoke) != RC_OK) {
        relay_free(r);
        grpcproxy_bad_message(call);
        return;
    }
    wire_encode(&wire_lease_time_to_live_request,
                &(struct pb_lease_time_to_live_request){.id = revoke.id, .keys = true},
                &r->upstream_call.own);
    r->upstream_call.stream.method = &wire_methods[METHOD_LEASE_TIME_TO_LIVE];
    r->upstream_call.request = buf_slice(&r->upstream_call.own);
    r->upstream_call.done = on_lease_keys;
    upstream_call_begin(&r->upstream_call);
}

/* Apply --namespace to the request. Returns false if this function has ended the call, which must
 * then not be forwarded. check_size, look_in_cache and check_loop also return false in that
 * case. */
static bool enter_namespace(struct relay *r)
{
    struct rpc_call *call = r->call;
    enum wire_namespace rule = wire_methods[r->method].namespace_rule;
    if (rule == NAMESPACE_REFUSE) {
        reject_call(
            r, ETCD_PERMISSION_DENIED,
            "this request would reveal keys outside the proxy's --namespace: send it directly "
            "to a member");
        return false;
    }
    if (rule == NAMESPACE_PASS)
        return true;
    enum rc rc = namespace_request(r->proxy->opt.prefix, r->method, r->request, &r->rewritten);
    r->rewrites = true;
    r->request = buf_slice(&r->rewritten);
    if (rc == RC_NOT_FOUND) {
        reject_call(r, ETCD_EMPTY_KEY, NULL);
    } else if (rc != RC_OK) {
        relay_free(r);
        grpcproxy_bad_message(call);
    }
    return rc == RC_OK;
}

static bool check_size(struct relay *r)
{
    struct rpc_call *call = r->call;
    char text[96];
    if (r->request.n <= r->proxy->opt.send_max)
        return true;
    snprintf(text, sizeof(text), "trying to send message larger than max (%zu vs. %zu)",
             r->request.n, r->proxy->opt.send_max);
    relay_free(r);
    rpc_fail(call, GRPC_RESOURCE_EXHAUSTED, text, "the proxy's --max-send-bytes sets this limit");
    return false;
}

static bool look_in_cache(struct relay *r)
{
    struct grpcproxy *p = r->proxy;
    struct pb_range_request range;
    if (codec_range_request_parse(r->request, &range) != RC_OK || !range.serializable)
        return true;
    const struct cache_question q = {r->upstream_call.stream.who, r->request, range.key,
                                     range.range_end};
    struct slice answer = cache_find(&p->cache, &q, env_now_ns(p->env), &r->ticket);
    if (!answer.p || revision_of(answer) < r->revision_min) {
        p->counts.cache_misses++;
        return true;
    }
    p->counts.cache_hits++;
    reply(r, answer);
    return false;
}

/* Detect a loop of proxies. A proxy tests each new connection with a health check, and every proxy
 * on the way appends its ID to the service name in that check. Reject the check if it already has
 * this proxy's ID; otherwise append the ID. */
static bool check_loop(struct relay *r)
{
    struct rpc_call *call = r->call;
    struct pb_health_check_request check;
    struct slice id = slice_str(r->proxy->up.id);
    if (wire_decode(&wire_health_check_request, r->request, &call->arena, &check) != RC_OK ||
        !slice_has_prefix(check.service, SLICE_LIT(UPSTREAM_PROBE)))
        return true;
    if (memmem(check.service.p, check.service.n, id.p, id.n)) {
        relay_free(r);
        rpc_fail(call, GRPC_FAILED_PRECONDITION, UPSTREAM_LOOP, NULL);
        return false;
    }
    namespace_enter(check.service, &call->arena, &id, NULL);
    wire_encode(&wire_health_check_request, &(struct pb_health_check_request){id}, &r->rewritten);
    r->request = buf_slice(&r->rewritten);
    r->upstream_call.stream.probe = true;
    return true;
}

void relay_serve(void *arg, struct rpc_call *call, struct slice message)
{
    struct grpcproxy *p = arg;
    if (p->relay_count >= GRPCPROXY_CALLS_MAX) {
        rpc_fail_etcd(call, ETCD_REQUEST_TOO_MANY_REQUESTS,
                      "too many requests in the proxy are waiting for the cluster");
        return;
    }
    struct relay *r = mem_alloc(sizeof(*r));
    *r =
        (struct relay){.upstream_call = {.stream = {.up = &p->up,
                                                    .who = caller_of(call),
                                                    .client = call,
                                                    .lasts = call->method->stream != NULL},
                                         .part = rpc_method_streams(call->method) ? on_part : NULL},
                       .proxy = p,
                       .call = call,
                       .method = (enum wire_method_id)(call->method - p->methods),
                       .request = message,
                       .revision_min = p->revision,
                       .begun_ns = p->opt.log_calls ? env_now_ns(p->env) : 0};
    call->user = r;
    list_add_tail(&p->relays, &r->link);
    p->relay_count++;
    if ((p->opt.prefix.n > 0 && !enter_namespace(r)) || !check_size(r) ||
        (r->method == METHOD_RANGE && !look_in_cache(r)) ||
        (r->method == METHOD_HEALTH_CHECK && !check_loop(r)))
        return;
    charge(r, 0);
    r->upstream_call.affords = affords;
    if (p->opt.ordering && (r->method == METHOD_RANGE || r->method == METHOD_TXN))
        r->upstream_call.is_fresh = is_fresh;
    if (p->opt.prefix.n > 0 && r->method == METHOD_LEASE_REVOKE)
        vet_revoke(r);
    else
        pass_on(r);
}

static void on_drained(void *arg, struct rpc_call *call)
{
    struct relay *r = call->user;
    (void)arg;
    r->upstream_call.paused = false;
    upstream_stream_wake(&r->upstream_call.stream);
}

static void on_closed(void *arg, struct rpc_call *call)
{
    (void)arg;
    relay_free(call->user);
}

const struct rpc_stream_ops relay_wait_ops = {.closed = on_closed, .unary = true};
const struct rpc_stream_ops relay_stream_ops = {.drained = on_drained, .closed = on_closed};

void relays_fini(struct grpcproxy *p)
{
    list_each (item, &p->relays)
        reject_call(CONTAINER_OF(item, struct relay, link), ETCD_STOPPED, NULL);
}
