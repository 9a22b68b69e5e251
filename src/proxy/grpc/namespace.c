#include "proxy/grpc/namespace.h"

#include "core/base/must.h"
#include "etcd/client/calls.h"

struct space {
    struct slice prefix;
    struct arena arena;
    bool keyless; /* an operation in the request has an empty key */
};

/* ---- Keys ---- */

static struct slice join(struct slice prefix, struct arena *arena, struct slice key)
{
    uint8_t *p = arena_alloc(arena, prefix.n + key.n);
    memcpy(p, prefix.p, prefix.n);
    if (key.n > 0)
        memcpy(p + prefix.n, key.p, key.n);
    return slice_of(p, prefix.n + key.n);
}

void namespace_enter(struct slice prefix, struct arena *arena, struct slice *key, struct slice *end)
{
    if (prefix.n == 0)
        return;
    *key = join(prefix, arena, *key);
    if (end && end->n > 0)
        *end = slice_eq(*end, SLICE_LIT("\0")) ? calls_prefix_end(arena, prefix)
                                               : join(prefix, arena, *end);
}

static void strip(struct slice prefix, struct slice *key)
{
    *key = slice_has_prefix(*key, prefix) ? slice_skip(*key, prefix.n) : (struct slice){0};
}

void namespace_leave(struct slice prefix, struct pb_key_value *kv)
{
    if (kv)
        strip(prefix, &kv->key);
}

/* ---- Requests ---- */

static void enter_keys(struct space *s, struct slice *key, struct slice *end)
{
    s->keyless = s->keyless || key->n == 0;
    namespace_enter(s->prefix, &s->arena, key, end);
}

static void enter_name(struct space *s, struct slice *name)
{
    namespace_enter(s->prefix, &s->arena, name, NULL);
}

static void in_range(struct space *s, void *message)
{
    struct pb_range_request *r = message;
    enter_keys(s, &r->key, &r->range_end);
}

static void in_put(struct space *s, void *message)
{
    enter_keys(s, &((struct pb_put_request *)message)->key, NULL);
}

static void in_delete(struct space *s, void *message)
{
    struct pb_delete_range_request *r = message;
    enter_keys(s, &r->key, &r->range_end);
}

/* NOLINTNEXTLINE(misc-no-recursion): no deeper than WIRE_DEPTH_MAX */
static void in_txn(struct space *s, void *message)
{
    struct pb_txn_request *r = message;
    for (size_t i = 0; i < r->compare_n; i++)
        enter_keys(s, &r->compare[i].key, &r->compare[i].range_end);
    for (size_t i = 0; i < r->success_n + r->failure_n; i++) {
        struct pb_request_op *op =
            i < r->success_n ? &r->success[i] : &r->failure[i - r->success_n];
        if (op->request_range)
            in_range(s, op->request_range);
        if (op->request_put)
            in_put(s, op->request_put);
        if (op->request_delete_range)
            in_delete(s, op->request_delete_range);
        if (op->request_txn)
            in_txn(s, op->request_txn);
    }
}

static void in_lock(struct space *s, void *message)
{
    enter_name(s, &((struct pb_lock_request *)message)->name);
}

static void in_unlock(struct space *s, void *message)
{
    enter_name(s, &((struct pb_unlock_request *)message)->key);
}

static void in_campaign(struct space *s, void *message)
{
    enter_name(s, &((struct pb_campaign_request *)message)->name);
}

static void in_leader(struct space *s, void *message)
{
    enter_name(s, &((struct pb_leader_request *)message)->name);
}

static void enter_leader(struct space *s, struct pb_leader_key *leader)
{
    if (!leader)
        return;
    enter_name(s, &leader->name);
    enter_name(s, &leader->key);
}

static void in_proclaim(struct space *s, void *message)
{
    enter_leader(s, ((struct pb_proclaim_request *)message)->leader);
}

static void in_resign(struct space *s, void *message)
{
    enter_leader(s, ((struct pb_resign_request *)message)->leader);
}

static void in_usage(struct space *s, void *message)
{
    enter_name(s, &((struct pb_usage_request *)message)->prefix);
}

/* ---- Responses ---- */

static void out_range(struct space *s, void *message)
{
    struct pb_range_response *r = message;
    for (size_t i = 0; r && i < r->kvs_n; i++)
        namespace_leave(s->prefix, &r->kvs[i]);
}

static void out_range_stream(struct space *s, void *message)
{
    out_range(s, ((struct pb_range_stream_response *)message)->range_response);
}

static void out_put(struct space *s, void *message)
{
    namespace_leave(s->prefix, ((struct pb_put_response *)message)->prev_kv);
}

static void out_delete(struct space *s, void *message)
{
    struct pb_delete_range_response *r = message;
    for (size_t i = 0; i < r->prev_kvs_n; i++)
        namespace_leave(s->prefix, &r->prev_kvs[i]);
}

/* NOLINTNEXTLINE(misc-no-recursion): no deeper than WIRE_DEPTH_MAX */
static void out_txn(struct space *s, void *message)
{
    struct pb_txn_response *r = message;
    for (size_t i = 0; i < r->responses_n; i++) {
        struct pb_response_op *op = &r->responses[i];
        out_range(s, op->response_range);
        if (op->response_put)
            out_put(s, op->response_put);
        if (op->response_delete_range)
            out_delete(s, op->response_delete_range);
        if (op->response_txn)
            out_txn(s, op->response_txn);
    }
}

static void out_lease(struct space *s, void *message)
{
    struct pb_lease_time_to_live_response *r = message;
    size_t kept = 0;
    for (size_t i = 0; i < r->keys_n; i++)
        if (slice_has_prefix(r->keys[i], s->prefix))
            r->keys[kept++] = slice_skip(r->keys[i], s->prefix.n);
    r->keys_n = kept;
}

static void out_lock(struct space *s, void *message)
{
    strip(s->prefix, &((struct pb_lock_response *)message)->key);
}

static void out_campaign(struct space *s, void *message)
{
    struct pb_leader_key *leader = ((struct pb_campaign_response *)message)->leader;
    if (!leader)
        return;
    strip(s->prefix, &leader->name);
    strip(s->prefix, &leader->key);
}

static void out_leader(struct space *s, void *message)
{
    namespace_leave(s->prefix, ((struct pb_leader_response *)message)->kv);
}

static void out_usage(struct space *s, void *message)
{
    struct pb_usage_response *r = message;
    strip(s->prefix, &r->prefix);
    for (size_t i = 0; i < r->groups_n; i++)
        strip(s->prefix, &r->groups[i].prefix);
}

/* ---- Methods ---- */

typedef void rewrite_fn(struct space *s, void *message);

static const struct {
    rewrite_fn *request;
    rewrite_fn *response;
} rewrites[METHOD_COUNT] = {
    [METHOD_RANGE] = {in_range, out_range},
    [METHOD_RANGE_STREAM] = {in_range, out_range_stream},
    [METHOD_PUT] = {in_put, out_put},
    [METHOD_DELETE_RANGE] = {in_delete, out_delete},
    [METHOD_TXN] = {in_txn, out_txn},
    [METHOD_LEASE_TIME_TO_LIVE] = {NULL, out_lease},
    [METHOD_LOCK] = {in_lock, out_lock},
    [METHOD_UNLOCK] = {in_unlock, NULL},
    [METHOD_CAMPAIGN] = {in_campaign, out_campaign},
    [METHOD_LEADER] = {in_leader, out_leader},
    [METHOD_OBSERVE] = {in_leader, out_leader},
    [METHOD_PROCLAIM] = {in_proclaim, NULL},
    [METHOD_RESIGN] = {in_resign, NULL},
    [METHOD_USAGE] = {in_usage, out_usage},
};

static enum rc rewrite(struct slice prefix, const struct wire_message *type, rewrite_fn *fn,
                       struct slice in, struct buf *out)
{
    struct space s = {.prefix = prefix};
    void *message = arena_alloc(&s.arena, wire_size(type));
    enum rc rc = wire_decode(type, in, &s.arena, message);
    if (rc == RC_OK && fn)
        fn(&s, message);
    if (rc == RC_OK && s.keyless)
        rc = RC_NOT_FOUND;
    if (rc == RC_OK)
        wire_encode(type, message, out);
    arena_fini(&s.arena);
    return rc;
}

enum rc namespace_request(struct slice prefix, enum wire_method_id m, struct slice in,
                          struct buf *out)
{
    /* Every method that needs rewriting must have an entry in `rewrites`. Otherwise, its keys would
     * silently escape the namespace. */
    must(wire_methods[m].namespace_rule != NAMESPACE_REWRITE || rewrites[m].request ||
         rewrites[m].response);
    return rewrite(prefix, wire_methods[m].request, rewrites[m].request, in, out);
}

enum rc namespace_response(struct slice prefix, enum wire_method_id m, struct slice in,
                           struct buf *out)
{
    return rewrite(prefix, wire_methods[m].response, rewrites[m].response, in, out);
}
