#include "server/v3/request_cost.h"

#include "core/base/compare.h"
#include "wire/scan.h"

/* Field numbers in etcd's rpc.proto. */
enum {
    PUT_KEY = 1,
    PUT_IGNORE_VALUE = 5,
    COMPARE_RANGE_END = 64,
    TXN_COMPARE = 1,
    TXN_SUCCESS = 2,
    TXN_FAILURE = 3,
    OP_RANGE = 1,
    OP_PUT = 2,
    OP_DELETE_RANGE = 3,
    OP_TXN = 4,
    WATCH_CREATE = 1,
};

struct operations {
    uint64_t writes;
    uint64_t reads;
    uint64_t rewritten; /* bytes of stored values that puts with ignore_value write again */
    bool puts;
    bool nested;
};

/* A put with ignore_value is tiny, but adds the whole stored value to the history. */
static uint64_t rewritten_bytes(struct slice put, const struct stored_sizes *stored)
{
    struct slice key = {0};
    struct scan_field f;
    bool keeps_value = false;
    while (scan_next(&put, &f) == RC_OK) {
        if (f.tag == SCAN_TAG(PUT_KEY, SCAN_BYTES))
            key = f.bytes;
        else if (f.tag == SCAN_TAG(PUT_IGNORE_VALUE, SCAN_VARINT))
            keeps_value = f.value != 0;
    }
    return keeps_value && key.n > 0 ? stored->size_of(stored->arg, key) : 0;
}

static bool compares_range(struct slice compare)
{
    struct scan_field f;
    while (scan_next(&compare, &f) == RC_OK)
        if (f.tag == SCAN_TAG(COMPARE_RANGE_END, SCAN_BYTES) && f.bytes.n > 0)
            return true;
    return false;
}

static void add_txn(struct slice txn, const struct stored_sizes *stored, unsigned depth,
                    struct operations *sum);

/* NOLINTNEXTLINE(misc-no-recursion): add_txn limits the depth */
static void add_operation(struct slice op, const struct stored_sizes *stored, unsigned depth,
                          struct operations *sum)
{
    struct scan_field f;
    while (scan_next(&op, &f) == RC_OK) {
        if (f.tag == SCAN_TAG(OP_RANGE, SCAN_BYTES)) {
            sum->reads++;
        } else if (f.tag == SCAN_TAG(OP_DELETE_RANGE, SCAN_BYTES)) {
            sum->writes++;
        } else if (f.tag == SCAN_TAG(OP_PUT, SCAN_BYTES)) {
            sum->writes++;
            sum->rewritten += rewritten_bytes(f.bytes, stored);
            sum->puts = true;
        } else if (f.tag == SCAN_TAG(OP_TXN, SCAN_BYTES)) {
            sum->nested = true;
            add_txn(f.bytes, stored, depth + 1, sum);
        }
    }
}

/* NOLINTNEXTLINE(misc-no-recursion): a deeper request is rejected when it is decoded */
static void add_txn(struct slice txn, const struct stored_sizes *stored, unsigned depth,
                    struct operations *sum)
{
    struct operations success = {0};
    struct operations failure = {0};
    struct scan_field f;
    while (depth < WIRE_DEPTH_MAX && scan_next(&txn, &f) == RC_OK) {
        if (f.tag == SCAN_TAG(TXN_COMPARE, SCAN_BYTES))
            sum->reads += compares_range(f.bytes);
        else if (f.tag == SCAN_TAG(TXN_SUCCESS, SCAN_BYTES))
            add_operation(f.bytes, stored, depth, &success);
        else if (f.tag == SCAN_TAG(TXN_FAILURE, SCAN_BYTES))
            add_operation(f.bytes, stored, depth, &failure);
    }
    sum->writes += max_u64(success.writes, failure.writes);
    sum->reads += max_u64(success.reads, failure.reads);
    sum->rewritten += max_u64(success.rewritten, failure.rewritten);
    sum->puts = sum->puts || success.puts || failure.puts;
    sum->nested = sum->nested || success.nested || failure.nested;
}

/* Compute the cost of a transaction. A nested transaction counts as a write, because it goes
 * through the Raft log even if it only reads (txn_is_read_only). */
static struct request_cost cost_of_txn(struct slice txn, const struct stored_sizes *stored)
{
    struct operations ops = {0};
    add_txn(txn, stored, 0, &ops);
    if (ops.writes == 0 && !ops.nested)
        return (struct request_cost){.amount[RATE_READS] = max_u64(ops.reads, 1)};
    return (struct request_cost){
        .amount = {max_u64(ops.writes, 1), txn.n + ops.rewritten, ops.reads},
        .adds = ops.puts ? ADDS_DATA : ADDS_NOTHING,
        .rewritten = ops.rewritten};
}

static bool creates_watch(struct slice request)
{
    struct scan_field f;
    while (scan_next(&request, &f) == RC_OK)
        if (f.tag == SCAN_TAG(WATCH_CREATE, SCAN_BYTES))
            return true;
    return false;
}

struct request_cost request_cost_of(const struct wire_method *method, struct slice request,
                                    const struct stored_sizes *stored)
{
    if (method == &wire_methods[METHOD_TXN])
        return cost_of_txn(request, stored);
    if (method == &wire_methods[METHOD_WATCH] && !creates_watch(request))
        return (struct request_cost){0};
    struct request_cost cost = request_cost_estimate(method, request.n);
    if (method == &wire_methods[METHOD_PUT])
        cost.rewritten = rewritten_bytes(request, stored);
    cost.amount[RATE_WRITE_BYTES] += cost.rewritten;
    return cost;
}

struct request_cost request_cost_estimate(const struct wire_method *method, size_t bytes)
{
    switch (method->cost) {
    case COST_ADD_DATA:
        return (struct request_cost){{1, bytes, 0}, ADDS_DATA};
    case COST_READ:
        return (struct request_cost){{0, 0, 1}};
    case COST_ADD_WATCH:
        return (struct request_cost){{0, 0, 1}, ADDS_WATCH};
    case COST_EXEMPT:
        return (struct request_cost){.exempt = true};
    case COST_WRITE:
        break;
    }
    return (struct request_cost){{1, bytes, 0}};
}
