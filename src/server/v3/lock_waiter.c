#include "server/v3/lock_waiter.h"

#include "server/v3/inner.h"

#define PATH_GRANT "/etcdserverpb.Lease/LeaseGrant"
#define PATH_RANGE "/etcdserverpb.KV/Range"
#define PATH_TXN   "/etcdserverpb.KV/Txn"

/* Number of copies of the lock's name that a waiter holds: in the prefix, the range end and the
 * watched keys. */
#define NAME_COPIES 5u

void lock_waiter_prefix(struct slice name, struct buf *prefix, struct buf *end)
{
    buf_append_slice(prefix, name);
    buf_append_u8(prefix, '/');
    buf_append_slice(end, name);
    buf_append_u8(end, '/' + 1);
}

struct pb_range_request lock_waiter_first(const struct buf *prefix, const struct buf *end)
{
    return (struct pb_range_request){.key = buf_slice(prefix),
                                     .range_end = buf_slice(end),
                                     .limit = 1,
                                     .sort_order = PB_SORT_ORDER_ASCEND,
                                     .sort_target = PB_SORT_TARGET_CREATE};
}

static void call_kv(struct lock_waiter *c, const char *path, const struct wire_message *m,
                    const void *request, void (*step)(struct lock_waiter *c, struct slice message))
{
    c->step = step;
    internal_call_begin(&c->internal_call, c->api, c->client, path, m, request);
}

static void stop_listening(struct lock_waiter *c)
{
    listener_end(&c->before);
    listener_end(&c->own);
}

/* Delete the waiter's key, but only if it still has the same create revision. A key that was
 * deleted and created again is left alone. */
void lock_waiter_withdraw(struct lock_waiter *c)
{
    if (c->revision == 0)
        return;
    struct pb_compare same = {.target = PB_COMPARE_TARGET_CREATE,
                              .key = buf_slice(&c->key),
                              .target_union_case = PB_TARGET_CREATE_REVISION,
                              .create_revision = c->revision};
    struct pb_delete_range_request remove = {.key = buf_slice(&c->key)};
    struct pb_request_op op = {.request_case = PB_OP_DELETE_RANGE, .request_delete_range = &remove};
    const struct pb_txn_request txn = {
        .compare = &same, .compare_n = 1, .success = &op, .success_n = 1};
    internal_call_send(c->api, c->client, PATH_TXN, &wire_txn_request, &txn);
}

static void finish(struct lock_waiter *c, const char *error, const char *explain)
{
    stop_listening(c);
    c->done(c, error, explain);
}

static void fail(struct lock_waiter *c, const char *error, const char *explain)
{
    lock_waiter_withdraw(c);
    finish(c, error, explain);
}

static void on_answer(struct internal_call *e, const struct internal_answer *answer)
{
    struct lock_waiter *c = CONTAINER_OF(e, struct lock_waiter, internal_call);
    if (answer->code == GRPC_OK)
        c->step(c, answer->message);
    else
        fail(c, answer->text, answer->explain);
}

static const char *lost_text(const struct lock_waiter *c)
{
    return etcd_error_text(c->proclaim ? ETCD_ELECTION_NOT_LEADER : ETCD_LOCK_SESSION_EXPIRED);
}

/* Decode the response to an internal call. On an error, fail the waiter and return false. */
static bool decode(struct lock_waiter *c, const struct wire_message *m, struct slice in,
                   struct arena *a, void *out)
{
    if (wire_decode(m, in, a, out) == RC_OK)
        return true;
    arena_fini(a);
    fail(c, etcd_error_text(ETCD_CORRUPT), NULL);
    return false;
}

/* ---- Waiting ---- */

static void find_predecessor(struct lock_waiter *c);

static void before_changed(struct listener *l, const struct change *change)
{
    struct lock_waiter *c = CONTAINER_OF(l, struct lock_waiter, before);
    if (!change->deleted)
        return;
    listener_end(l);
    find_predecessor(c);
}

static void own_changed(struct listener *l, const struct change *change)
{
    struct lock_waiter *c = CONTAINER_OF(l, struct lock_waiter, own);
    if (!change->deleted)
        return;
    internal_call_cancel(&c->internal_call);
    finish(c, lost_text(c), NULL);
}

static void own_seen(struct lock_waiter *c, struct slice message)
{
    struct arena a = {0};
    struct pb_range_response r;
    if (!decode(c, &wire_range_response, message, &a, &r))
        return;
    bool there = r.kvs_n == 1 && r.kvs[0].create_revision == c->revision;
    c->checked = *r.header;
    arena_fini(&a);
    finish(c, there ? NULL : lost_text(c), NULL);
}

static void read_own_key(struct lock_waiter *c)
{
    const struct pb_range_request r = {.key = buf_slice(&c->key)};
    call_kv(c, PATH_RANGE, &wire_range_request, &r, own_seen);
}

static void before_seen(struct lock_waiter *c, struct slice message)
{
    struct arena a = {0};
    struct pb_range_response r;
    struct kv *kv = state_kv(c->api->state);
    if (!decode(c, &wire_range_response, message, &a, &r))
        return;
    if (r.kvs_n > 0) {
        c->before.changed = before_changed;
        c->own.changed = own_changed;
        listener_begin(&c->before, kv, r.kvs[0].key, (struct slice){0});
        if (!c->own.kv)
            listener_begin(&c->own, kv, buf_slice(&c->key), (struct slice){0});
        arena_fini(&a);
        return;
    }
    arena_fini(&a);
    read_own_key(c);
}

/* Find the newest key that was created before the waiter's key. A serializable read is enough,
 * because no key with an older create revision can appear later. */
static void find_predecessor(struct lock_waiter *c)
{
    struct pb_range_request r = lock_waiter_first(&c->prefix, &c->prefix_end);
    r.sort_order = PB_SORT_ORDER_DESCEND;
    r.max_create_revision = c->revision - 1;
    r.serializable = true;
    r.keys_only = true;
    call_kv(c, PATH_RANGE, &wire_range_request, &r, before_seen);
}

/* ---- Joining the queue ---- */

static void proclaimed(struct lock_waiter *c, struct slice message)
{
    struct arena a = {0};
    struct pb_txn_response r;
    if (!decode(c, &wire_txn_response, message, &a, &r))
        return;
    bool ours = r.succeeded;
    arena_fini(&a);
    if (ours)
        find_predecessor(c);
    else
        finish(c, etcd_error_text(ETCD_ELECTION_NOT_LEADER), NULL);
}

static void proclaim(struct lock_waiter *c)
{
    struct pb_compare same = {.target = PB_COMPARE_TARGET_CREATE,
                              .key = buf_slice(&c->key),
                              .target_union_case = PB_TARGET_CREATE_REVISION,
                              .create_revision = c->revision};
    struct pb_put_request put = {.key = buf_slice(&c->key), .value = c->value, .lease = c->lease};
    struct pb_request_op op = {.request_case = PB_OP_PUT, .request_put = &put};
    const struct pb_txn_request txn = {
        .compare = &same, .compare_n = 1, .success = &op, .success_n = 1};
    call_kv(c, PATH_TXN, &wire_txn_request, &txn, proclaimed);
}

/* Handle the result of the transaction in join(). The waiter's key now exists, created now or
 * earlier by the same session. The transaction also read the oldest key; if that is the waiter's
 * key, the waiter has won. */
static void joined(struct lock_waiter *c, struct slice message)
{
    struct arena a = {0};
    struct pb_txn_response r;
    if (!decode(c, &wire_txn_response, message, &a, &r))
        return;
    c->joined = c->checked = *r.header;
    c->revision = r.header->revision;
    bool other_value = false;
    if (!r.succeeded) {
        const struct pb_key_value *own = &r.responses[0].response_range->kvs[0];
        c->revision = own->create_revision;
        other_value = !slice_eq(own->value, c->value);
    }
    const struct pb_range_response *first = r.responses[1].response_range;
    bool won = first->kvs_n == 0 || first->kvs[0].create_revision == c->revision;
    arena_fini(&a);
    if (c->proclaim && other_value)
        proclaim(c);
    else if (won)
        finish(c, NULL, NULL);
    else
        find_predecessor(c);
}

static void join(struct lock_waiter *c)
{
    /* The key ends with the lease ID in hex. Write a negative ID as Go does: "-" and the absolute
     * value. */
    bool negative = c->lease < 0;
    uint64_t id = negative ? -(uint64_t)c->lease : (uint64_t)c->lease;
    buf_append_slice(&c->key, buf_slice(&c->prefix));
    buf_printf(&c->key, "%s%llx", negative ? "-" : "", (unsigned long long)id);
    struct pb_compare none = {.target = PB_COMPARE_TARGET_CREATE,
                              .key = buf_slice(&c->key),
                              .target_union_case = PB_TARGET_CREATE_REVISION};
    struct pb_put_request put = {.key = buf_slice(&c->key), .value = c->value, .lease = c->lease};
    struct pb_range_request own = {.key = buf_slice(&c->key)};
    struct pb_range_request first = lock_waiter_first(&c->prefix, &c->prefix_end);
    struct pb_request_op then[2] = {{.request_case = PB_OP_PUT, .request_put = &put},
                                    {.request_case = PB_OP_RANGE, .request_range = &first}};
    struct pb_request_op otherwise[2] = {{.request_case = PB_OP_RANGE, .request_range = &own},
                                         {.request_case = PB_OP_RANGE, .request_range = &first}};
    const struct pb_txn_request txn = {.compare = &none,
                                       .compare_n = 1,
                                       .success = then,
                                       .success_n = 2,
                                       .failure = otherwise,
                                       .failure_n = 2};
    call_kv(c, PATH_TXN, &wire_txn_request, &txn, joined);
}

static void granted(struct lock_waiter *c, struct slice message)
{
    struct arena a = {0};
    struct pb_lease_grant_response r;
    if (!decode(c, &wire_lease_grant_response, message, &a, &r))
        return;
    c->lease = r.id;
    arena_fini(&a);
    join(c);
}

void lock_waiter_begin(struct lock_waiter *c)
{
    const struct pb_lease_grant_request session = {.ttl = LOCK_SESSION_TTL};
    c->internal_call.done = on_answer;
    user_share_hold(c->api, c->client, &c->charged, sizeof(*c) + NAME_COPIES * c->name.n);
    lock_waiter_prefix(c->name, &c->prefix, &c->prefix_end);
    if (c->lease == 0)
        call_kv(c, PATH_GRANT, &wire_lease_grant_request, &session, granted);
    else
        join(c);
}

void lock_waiter_end(struct lock_waiter *c)
{
    internal_call_cancel(&c->internal_call);
    stop_listening(c);
    user_share_release(c->api, &c->charged);
    buf_fini(&c->key);
    buf_fini(&c->prefix);
    buf_fini(&c->prefix_end);
}
