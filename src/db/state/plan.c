#include "db/state/plan.h"

#include "core/base/mem.h"
#include "db/state/inner.h"

#include <stdlib.h>

#define PLAN_PAIRS_MAX 1000000u /* maximum comparisons in deletes_own_put */

static bool deletes_many(const struct state *s, uint64_t keys)
{
    return s->opt.keys_at_once > 0 && keys > s->opt.keys_at_once && !kv_is_planned(s->kv);
}

static uint64_t txn_deletes(const struct state *s, struct path *path,
                            const struct pb_txn_request *r)
{
    bool success;
    struct branch b = next_branch(path, r, &success);
    uint64_t keys = 0;
    for (size_t i = 0; i < b.n; i++) {
        if (b.ops[i].request_case == PB_OP_DELETE_RANGE)
            keys += plan_keys_of(s->kv, b.ops[i].request_delete_range);
        else if (b.ops[i].request_case == PB_OP_TXN)
            keys += txn_deletes(s, path, b.ops[i].request_txn);
    }
    return keys;
}

/* Append pointers to the transaction's puts and deletes to `out`, in execution order. */
static void list_writes(struct path *path, const struct pb_txn_request *r, struct buf *out)
{
    bool success;
    struct branch b = next_branch(path, r, &success);
    for (size_t i = 0; i < b.n; i++) {
        const struct pb_request_op *op = &b.ops[i];
        if (op->request_case == PB_OP_TXN)
            list_writes(path, op->request_txn, out);
        else if (op->request_case != PB_OP_RANGE)
            buf_append(out, &op, sizeof(struct pb_request_op *));
    }
}

static bool covers(const struct pb_delete_range_request *r, struct slice key)
{
    int c = slice_cmp(r->key, key);
    if (kv_range_is_point(r->range_end))
        return c == 0;
    return c <= 0 && (kv_range_is_open(r->range_end) || slice_cmp(key, r->range_end) < 0);
}

/* Return true if the transaction puts a key and later deletes it. That can be valid
 * (db/state/check.h), but the delete then cannot be prepared before the transaction runs. Also
 * returns true if this check would take too long. */
static bool deletes_own_put(const struct pb_request_op *const *writes, size_t n)
{
    size_t pairs = 0;
    for (size_t i = 0; i < n; i++) {
        if (writes[i]->request_case != PB_OP_DELETE_RANGE)
            continue;
        for (size_t j = 0; j < i; j++)
            if (writes[j]->request_case == PB_OP_PUT &&
                (++pairs > PLAN_PAIRS_MAX ||
                 covers(writes[i]->request_delete_range, writes[j]->request_put->key)))
                return true;
    }
    return false;
}

static void add_delete(struct state *s, size_t puts, const struct pb_delete_range_request *r,
                       bool with_body)
{
    kv_plan_delete(s->kv, puts, r->key, r->range_end);
    s->previous.of[s->previous.n++].wanted = r->prev_kv && with_body;
}

bool plan_delete(struct state *s, const struct pb_delete_range_request *r, bool with_body)
{
    if (!deletes_many(s, plan_keys_of(s->kv, r)))
        return false;
    s->previous.of = mem_calloc(1, sizeof(*s->previous.of));
    add_delete(s, 0, r, with_body);
    return true;
}

/* For the deletes that are being prepared, read some more of the pairs that they must return as
 * prev_kv. Returns true when all are read, or when the response is known to be too large. The keys
 * come from each delete's prepared tombstones, which list exactly the keys that it removes, even if
 * the ranges overlap. */
static bool read_previous(struct state *s)
{
    struct previous *p = &s->previous;
    for (size_t left = s->opt.keys_at_once; p->at < p->n && p->bytes <= STATE_REPLY_BYTES_MAX;) {
        struct previous_pairs *d = &p->of[p->at];
        struct slice key;
        struct slice encoded;
        if (!d->wanted || d->rc != RC_OK || !kv_planned_key(s->kv, p->at, p->read, &key)) {
            p->at++;
            p->read = 0;
            continue;
        }
        if (left-- == 0)
            return false;
        size_t before = d->pairs.n;
        d->rc = kv_get(s->kv, key, &encoded);
        if (d->rc == RC_OK)
            append_message(&d->pairs, 3, encoded);
        p->bytes += d->pairs.n - before;
        p->read++;
    }
    return true;
}

bool plan_lease_end(struct state *s, struct lease *l, bool expired)
{
    struct ending *e = &s->ending;
    if (!deletes_many(s, l->key_n))
        return false;
    kv_plan_keys(s->kv);
    lease_order_init(&e->order, l);
    l->term.ending = true;
    e->expired = expired;
    e->reported = changes_audits_lease(s, l, expired) ? 0 : l->key_n;
    buf_append_slice(&e->author, s->author);
    return true;
}

static bool resume_lease_end(struct state *s)
{
    struct ending *e = &s->ending;
    size_t n = e->order.n;
    size_t left = s->opt.keys_at_once;
    if (e->order.phase != ORDER_SORTED) {
        (void)lease_order_step(&e->order, left);
        return false;
    }
    for (; e->staged < n && left > 0; left--)
        kv_stage_key(s->kv, lease_order_key(&e->order, e->staged++));
    s->author = buf_slice(&e->author);
    for (; e->reported < n && left > 0; left--) {
        if (e->reported == 0)
            changes_end_lease(s, e->order.lease, e->expired);
        changes_leased_key(s, e->order.lease, e->expired,
                           lease_order_key(&e->order, e->reported++));
    }
    return e->staged == n && e->reported == n;
}

bool plan_resume(struct state *s)
{
    if (s->ending.order.lease)
        return resume_lease_end(s);
    return kv_prepare(s->kv, s->opt.keys_at_once) && read_previous(s);
}

void plan_fini(struct state *s)
{
    for (size_t i = 0; i < s->previous.n; i++)
        buf_fini(&s->previous.of[i].pairs);
    free(s->previous.of);
    s->previous = (struct previous){0};
    lease_order_fini(&s->ending.order);
    buf_fini(&s->ending.author);
    s->ending = (struct ending){0};
}

bool plan_txn(struct state *s, struct path *path, const struct pb_txn_request *r, bool with_body)
{
    struct buf list = {0};
    path->at = 0;
    if (!deletes_many(s, txn_deletes(s, path, r)))
        return false;
    path->at = 0;
    list_writes(path, r, &list);
    const struct pb_request_op *const *writes = (const void *)list.p;
    size_t n = list.n / sizeof(struct pb_request_op *);
    bool plan = !deletes_own_put(writes, n);
    size_t puts = 0;
    if (plan)
        s->previous.of = mem_calloc(n, sizeof(*s->previous.of));
    for (size_t i = 0; i < n && plan; i++) {
        puts++;
        if (writes[i]->request_case == PB_OP_PUT)
            continue;
        add_delete(s, puts - 1, writes[i]->request_delete_range, with_body);
        puts = 0;
    }
    buf_fini(&list);
    return plan;
}
