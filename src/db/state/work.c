#include "db/state/work.h"

#include "core/base/compare.h"
#include "db/mvcc/usage.h"

struct work {
    const struct kv *kv;
    uint64_t dead; /* deleted keys that the index still holds, in all ranges together */
    uint64_t max;  /* stop estimating once the number of visited keys exceeds this */
};

static bool has_filters(const struct pb_range_request *r)
{
    return r->min_mod_revision != 0 || r->max_mod_revision != 0 || r->min_create_revision != 0 ||
           r->max_create_revision != 0;
}

static uint64_t range_visits(const struct work *w, const struct pb_range_request *r)
{
    if (kv_range_is_point(r->range_end))
        return 1;
    uint64_t keys = kv_count_at_most(w->kv, r->key, r->range_end);
    if (r->revision > 0)
        return keys + w->dead + 1;
    bool all = r->sort_order != PB_SORT_ORDER_NONE || r->sort_target != PB_SORT_TARGET_KEY ||
               has_filters(r);
    /* The index stores key counts, so a plain count visits no keys. */
    if (r->count_only && !all)
        return 1;
    return 1 + (all || r->limit <= 0 || keys < (uint64_t)r->limit ? keys : (uint64_t)r->limit);
}

static uint64_t visits(const struct work *w, const struct pb_txn_request *r);

static uint64_t op_visits(const struct work *w, const struct pb_request_op *op)
{
    switch (op->request_case) {
    case PB_OP_RANGE:
        return range_visits(w, op->request_range);
    case PB_OP_TXN:
        return visits(w, op->request_txn);
    default:
        /* Count a write as one visit. This includes range deletes, because all of them together
         * visit each key at most once. */
        return 1;
    }
}

static uint64_t branch_visits(const struct work *w, const struct pb_request_op *ops, size_t n)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < n && sum <= w->max; i++)
        sum += op_visits(w, &ops[i]);
    return sum;
}

static uint64_t compare_visits(const struct work *w, const struct pb_compare *c)
{
    return kv_range_is_point(c->range_end) ? 1 : 1 + kv_count_at_most(w->kv, c->key, c->range_end);
}

static uint64_t visits(const struct work *w, const struct pb_txn_request *r)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < r->compare_n && sum <= w->max; i++)
        sum += compare_visits(w, &r->compare[i]);
    uint64_t yes = branch_visits(w, r->success, r->success_n);
    uint64_t no = branch_visits(w, r->failure, r->failure_n);
    return sum + (yes > no ? yes : no);
}

bool work_is_within_limit(const struct kv *kv, const struct pb_txn_request *r)
{
    struct kv_stats stats;
    kv_stats(kv, &stats);
    struct work w = {.kv = kv,
                     .dead = stats.index.keys - stats.index.alive,
                     .max = WORK_VISITS_MIN + stats.index.keys * WORK_VISITS_PER_KEY};
    return visits(&w, r) <= w.max;
}

uint64_t work_deletions_of(const struct kv *kv, const struct pb_delete_range_request *r)
{
    return kv_range_is_point(r->range_end) ? 1 : kv_count_at_most(kv, r->key, r->range_end);
}

static uint64_t branch_deletions(const struct kv *kv, const struct pb_request_op *ops, size_t n)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < n; i++)
        if (ops[i].request_case == PB_OP_DELETE_RANGE)
            sum += work_deletions_of(kv, ops[i].request_delete_range);
        else if (ops[i].request_case == PB_OP_TXN)
            sum += work_deletions(kv, ops[i].request_txn);
    return sum;
}

uint64_t work_deletions(const struct kv *kv, const struct pb_txn_request *r)
{
    uint64_t yes = branch_deletions(kv, r->success, r->success_n);
    uint64_t no = branch_deletions(kv, r->failure, r->failure_n);
    return yes > no ? yes : no;
}

/* ---- The cost for a user ---- */

/* Return the number and size of the keys in a range. If the range may have keys of a revoked lease
 * that have no tombstones yet, computing the size is slow. The keys are then only counted, and the
 * size is 0. */
static struct index_weight weight_of(const struct kv *kv, struct slice key, struct slice end)
{
    if (kv_range_is_point(end))
        return (struct index_weight){
            1, usage_of_put(kv, &(struct pb_put_request){.key = key}, 0).before, 1};
    if (kv_deferred_overlap(kv, key, end) == 0)
        return usage_of_range(kv, key, kv_range_is_open(end) ? (struct slice){0} : end);
    uint64_t keys = kv_count_at_most(kv, key, end);
    return (struct index_weight){keys, 0, keys};
}

/* Estimate the cost of scanning a range. The scan must also skip deleted keys. The index does not
 * count those per range, so an upper bound is used. */
static struct work_cost scan_cost(const struct work *in, struct index_weight w, uint64_t visits,
                                  bool reads_values)
{
    visits += min_u64(in->dead, w.revisions - w.keys) / WORK_VISIT_SKIPS;
    visits += reads_values ? w.bytes / WORK_VISIT_BYTES : 0;
    return (struct work_cost){visits, visits};
}

static struct work_cost range_cost(const struct work *in, const struct pb_range_request *r)
{
    const struct index_weight w = weight_of(in->kv, r->key, r->range_end);
    bool sorted = r->sort_target != PB_SORT_TARGET_KEY || r->sort_order == PB_SORT_ORDER_DESCEND;
    bool all = r->revision > 0 || has_filters(r) || r->sort_target != PB_SORT_TARGET_KEY;
    uint64_t pairs = r->count_only  ? 0
                     : r->limit > 0 ? min_u64((uint64_t)r->limit, w.keys)
                                    : w.keys;
    bool reads_values =
        r->sort_target == PB_SORT_TARGET_VALUE || (sorted && r->keys_only && pairs > 1);
    struct work_cost cost = scan_cost(in, w, all ? w.keys : pairs, reads_values);
    if (pairs > 0 && !has_filters(r))
        cost.response = pairs * (r->keys_only ? r->key.n : w.bytes / w.keys + 1);
    return cost;
}

static void add_cost(struct work_cost *sum, struct work_cost more)
{
    sum->visits += more.visits;
    sum->widest = max_u64(sum->widest, more.widest);
    sum->response += more.response;
}

static struct work_cost op_cost(const struct work *in, const struct pb_request_op *op);

static struct work_cost txn_work_cost(const struct work *in, const struct pb_txn_request *r)
{
    struct work_cost yes = {0};
    struct work_cost no = {0};
    for (size_t i = 0; i < r->success_n; i++)
        add_cost(&yes, op_cost(in, &r->success[i]));
    for (size_t i = 0; i < r->failure_n; i++)
        add_cost(&no, op_cost(in, &r->failure[i]));
    struct work_cost sum = {max_u64(yes.visits, no.visits), max_u64(yes.widest, no.widest),
                            max_u64(yes.response, no.response)};
    for (size_t i = 0; i < r->compare_n; i++) {
        const struct pb_compare *c = &r->compare[i];
        bool values = c->target == PB_COMPARE_TARGET_VALUE || c->target == PB_COMPARE_TARGET_LEASE;
        struct index_weight w = {1, 0, 1};
        if (values || !kv_range_is_point(c->range_end))
            w = weight_of(in->kv, c->key, c->range_end);
        add_cost(&sum, scan_cost(in, w, w.keys, values));
    }
    return sum;
}

static struct work_cost op_cost(const struct work *in, const struct pb_request_op *op)
{
    struct work_cost cost = {0};
    if (op->request_case == PB_OP_RANGE)
        return range_cost(in, op->request_range);
    if (op->request_case == PB_OP_TXN)
        return txn_work_cost(in, op->request_txn);
    if (op->request_case == PB_OP_PUT && op->request_put->prev_kv)
        cost.response = weight_of(in->kv, op->request_put->key, (struct slice){0}).bytes;
    if (op->request_case == PB_OP_DELETE_RANGE && op->request_delete_range->prev_kv)
        cost.response =
            weight_of(in->kv, op->request_delete_range->key, op->request_delete_range->range_end)
                .bytes;
    return cost;
}

struct work_cost work_cost_of(const struct kv *kv, const struct pb_request_op *op)
{
    struct kv_stats stats;
    kv_stats(kv, &stats);
    return op_cost(&(struct work){.kv = kv, .dead = stats.index.keys - stats.index.alive}, op);
}
