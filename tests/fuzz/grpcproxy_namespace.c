/* fuzz: proxy/grpc */
/* Any bytes as a request or an answer of any method, chosen by the first byte: whatever a
 * transaction becomes, all its keys are within the namespace. */
#include "core/base/must.h"
#include "proxy/grpc/namespace.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct slice prefix = SLICE_INIT("n/");

static void check_range(struct slice key, struct slice end)
{
    must(slice_has_prefix(key, prefix));
    must(end.n == 0 || slice_has_prefix(end, prefix) || slice_eq(end, SLICE_LIT("n0")));
}

static void check_txn(const struct pb_txn_request *t)
{
    for (size_t i = 0; i < t->compare_n; i++)
        check_range(t->compare[i].key, t->compare[i].range_end);
    for (size_t i = 0; i < t->success_n + t->failure_n; i++) {
        const struct pb_request_op *op =
            i < t->success_n ? &t->success[i] : &t->failure[i - t->success_n];
        if (op->request_range)
            check_range(op->request_range->key, op->request_range->range_end);
        if (op->request_put)
            check_range(op->request_put->key, (struct slice){0});
        if (op->request_delete_range)
            check_range(op->request_delete_range->key, op->request_delete_range->range_end);
        if (op->request_txn)
            check_txn(op->request_txn);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(buf_fini) struct buf out = {0};
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_txn_request txn;
    if (size == 0)
        return 0;
    enum wire_method_id m = (enum wire_method_id)(data[0] % METHOD_COUNT);
    struct slice in = slice_of(data + 1, size - 1);
    if (namespace_request(prefix, m, in, &out) == RC_OK && m == METHOD_TXN) {
        must(wire_decode(&wire_txn_request, buf_slice(&out), &arena, &txn) == RC_OK);
        check_txn(&txn);
    }
    (void)!namespace_response(prefix, m, in, &out);
    return 0;
}
