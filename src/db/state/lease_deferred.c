#include "db/state/lease_deferred.h"

#include "db/mvcc/usage.h"
#include "db/state/inner.h"
#include "wire/kv_codec.h"

/* ---- Writing the tombstones ---- */

static bool had_key(const void *arg, struct slice key)
{
    const struct state *s = arg;
    return leases_had_key(&s->leases, s->deferred.order.lease, key);
}

static bool is_large(const struct state *s, const struct lease *l)
{
    return l && s->opt.keys_at_once > 0 && l->key_n > s->opt.keys_at_once;
}

/* Do not defer tombstones while per-user limits are active. Limit checks often need the total size
 * of a key range, which is slow to compute while deleted keys still lack their tombstones. */
bool deferred_begin(struct state *s, const struct lease *l)
{
    if (!is_large(s, l) || kv_is_deferring(s->kv) || kv_is_planned(s->kv) || limits_are_active(s))
        return false;
    AUTO(buf_fini) struct buf end = {0};
    usage_range_end(lease_prefix(l), &end);
    const struct kv_key_set keys = {lease_prefix(l), buf_slice(&end), l->key_n, had_key, s};
    lease_order_init(&s->deferred.order, l);
    s->deferred.written = 0;
    if (kv_delete_deferred(s->kv, &keys))
        return true;
    lease_order_fini(&s->deferred.order);
    return false;
}

static void step(struct state *s, size_t keys)
{
    struct deferred *d = &s->deferred;
    if (d->order.phase != ORDER_SORTED) {
        (void)lease_order_step(&d->order, keys);
        return;
    }
    for (; d->written < d->order.n && keys > 0; keys--)
        kv_write_deferred(s->kv, lease_order_key(&d->order, d->written++));
    if (d->written == d->order.n)
        lease_order_fini(&d->order);
}

bool deferred_turn(struct state *s)
{
    if (!kv_is_deferring(s->kv))
        return s->deferred.entry_waits;
    /* Write more tombstones. While a Raft entry waits for them, deferred_holds_entry does this
     * instead. */
    if (!s->deferred.entry_waits)
        step(s, s->opt.keys_at_once);
    return true;
}

void deferred_finish(struct state *s)
{
    while (kv_is_deferring(s->kv))
        step(s, SIZE_MAX);
}

/* ---- Which requests wait ---- */

/* State for deciding whether a request must wait until the keys of a revoked lease have their
 * tombstones. Both branches of a transaction are examined. */
struct examining {
    const struct state *s;
    uint64_t keys; /* number of keys that the request may have to visit */
};

static bool exceeds_slice(struct examining *e, uint64_t keys)
{
    e->keys += keys;
    return e->keys > e->s->opt.keys_at_once;
}

static bool read_waits(struct examining *e, struct slice key, struct slice range_end)
{
    return exceeds_slice(e, kv_deferred_overlap(e->s->kv, key, range_end));
}

static bool put_waits(const struct examining *e, const struct pb_put_request *r)
{
    return kv_has_pending(e->s->kv, r->key, (struct slice){0});
}

/* A delete waits if it would visit too many keys, or if its range has keys that are already deleted
 * but have no tombstone yet. */
static bool delete_waits(struct examining *e, const struct pb_delete_range_request *r)
{
    return read_waits(e, r->key, r->range_end) || exceeds_slice(e, plan_keys_of(e->s->kv, r)) ||
           kv_has_pending(e->s->kv, r->key, r->range_end);
}

static bool txn_waits(struct examining *e, const struct pb_txn_request *r);

static bool op_waits(struct examining *e, const struct pb_request_op *op)
{
    switch (op->request_case) {
    case PB_OP_RANGE:
        return read_waits(e, op->request_range->key, op->request_range->range_end);
    case PB_OP_PUT:
        return put_waits(e, op->request_put);
    case PB_OP_DELETE_RANGE:
        return delete_waits(e, op->request_delete_range);
    case PB_OP_TXN:
        return txn_waits(e, op->request_txn);
    default:
        return false;
    }
}

static bool txn_waits(struct examining *e, const struct pb_txn_request *r)
{
    bool waits = false;
    for (size_t i = 0; i < r->compare_n && !waits; i++)
        waits = read_waits(e, r->compare[i].key, r->compare[i].range_end);
    for (size_t i = 0; i < r->success_n && !waits; i++)
        waits = op_waits(e, &r->success[i]);
    for (size_t i = 0; i < r->failure_n && !waits; i++)
        waits = op_waits(e, &r->failure[i]);
    return waits;
}

bool deferred_slows_range(const struct state *s, const struct pb_range_request *r)
{
    return kv_is_deferring(s->kv) && read_waits(&(struct examining){.s = s}, r->key, r->range_end);
}

bool deferred_slows_txn(const struct state *s, const struct pb_txn_request *r)
{
    return kv_is_deferring(s->kv) && txn_waits(&(struct examining){.s = s}, r);
}

static bool expiry_waits(const struct state *s, const struct pb_lease_expire_request *r)
{
    for (size_t i = 0; i < r->ids_n; i++)
        if (is_large(s, leases_find(&s->leases, r->ids[i])))
            return true;
    return false;
}

/* Return true if the entry must wait until all keys of a revoked lease have their tombstones. An
 * entry that cannot be decoded waits too, and state_apply handles it later. */
static bool entry_waits(const struct state *s, const struct raft_request *r)
{
    AUTO(arena_fini) struct arena a = {0};
    struct examining e = {.s = s};
    union {
        struct pb_put_request put;
        struct pb_delete_range_request delete_range;
        struct pb_txn_request txn;
        struct pb_lease_revoke_request revoke;
        struct pb_lease_expire_request expire;
    } m;
    switch (r->field) {
    case RAFT_REQUEST_PUT:
        return codec_put_request_parse(r->body, &m.put) != RC_OK || put_waits(&e, &m.put);
    case RAFT_REQUEST_DELETE_RANGE:
        return wire_decode(&wire_delete_range_request, r->body, &a, &m.delete_range) != RC_OK ||
               delete_waits(&e, &m.delete_range);
    case RAFT_REQUEST_TXN:
        return wire_decode(&wire_txn_request, r->body, &a, &m.txn) != RC_OK ||
               txn_waits(&e, &m.txn);
    case RAFT_REQUEST_LEASE_REVOKE:
        return wire_decode(&wire_lease_revoke_request, r->body, &a, &m.revoke) != RC_OK ||
               is_large(s, leases_find(&s->leases, m.revoke.id));
    case RAFT_REQUEST_LEASE_EXPIRE:
        return wire_decode(&wire_lease_expire_request, r->body, &a, &m.expire) != RC_OK ||
               expiry_waits(s, &m.expire);
    case RAFT_REQUEST_COMPACTION: /* could cancel watchers that await the delete events */
    case RAFT_REQUEST_LIMITS_SET: /* this case and the next can activate per-user limits */
    case RAFT_REQUEST_AUTH_ENABLE:
        return true;
    default:
        return false;
    }
}

bool deferred_holds_entry(struct state *s, struct slice body)
{
    struct deferred *d = &s->deferred;
    struct raft_request r;
    if (!kv_is_deferring(s->kv) || body.n == 0)
        d->entry_waits = false;
    else if (!d->entry_waits)
        d->entry_waits = raft_request_parse(body, &r) != RC_OK || entry_waits(s, &r);
    if (d->entry_waits)
        step(s, s->opt.keys_at_once);
    return d->entry_waits;
}
