/* What each kind of request counts towards the rate limits. */
#include "server/v3/request_cost.h"

#include "users.h"

/* Only the key "large" exists. */
static uint64_t size_of(void *arg, struct slice key)
{
    (void)arg;
    return slice_eq(key, SLICE_LIT("large")) ? 1000 : 0;
}

static const struct stored_sizes stored = {size_of, NULL};

static struct request_cost cost_of(enum wire_method_id id, const void *request)
{
    AUTO(buf_fini) struct buf message = {0};
    wire_encode(wire_methods[id].request, request, &message);
    for (size_t n = 0; n < message.n; n++) /* a truncated request is scanned, too */
        (void)request_cost_of(&wire_methods[id], slice_of(message.p, n), &stored);
    return request_cost_of(&wire_methods[id], buf_slice(&message), &stored);
}

static void a_transaction_counts_its_larger_branch(void **state)
{
    struct pb_put_request put = {.key = SLICE_LIT("k")};
    struct pb_range_request range = {.key = SLICE_LIT("k")};
    struct pb_request_op write = {.request_case = PB_OP_PUT, .request_put = &put};
    struct pb_request_op read = {.request_case = PB_OP_RANGE, .request_range = &range};
    struct pb_request_op reads[] = {read, read};
    struct pb_request_op writes[] = {write, write, write};
    struct pb_txn_request inner = {.failure = writes, .failure_n = 3};
    struct pb_request_op mixed[] = {{.request_case = PB_OP_TXN, .request_txn = &inner}, write};
    struct pb_txn_request txn = {.success = reads, .success_n = 2};
    (void)state;
    struct request_cost cost = cost_of(METHOD_TXN, &txn);
    assert_memory_equal(cost.amount, ((uint64_t[]){0, 0, 2}), sizeof(cost.amount));
    txn.failure = mixed;
    txn.failure_n = 2;
    cost = cost_of(METHOD_TXN, &txn);
    const uint64_t wanted[] = {4, wire_encoded_len(&wire_txn_request, &txn), 2};
    assert_memory_equal(cost.amount, wanted, sizeof(wanted));
    assert_int_equal(cost.adds, ADDS_DATA);
    inner.failure = reads;
    inner.failure_n = 1;
    txn.failure_n = 1;
    assert_int_equal(cost_of(METHOD_TXN, &txn).amount[RATE_WRITES], 1); /* it is a log entry */
}

static void a_put_that_keeps_the_value_counts_the_stored_bytes(void **state)
{
    struct pb_put_request put = {.key = SLICE_LIT("k"), .ignore_value = true};
    struct pb_request_op op = {.request_case = PB_OP_PUT, .request_put = &put};
    const struct pb_txn_request txn = {.success = &op, .success_n = 1};
    (void)state;
    assert_in_range(cost_of(METHOD_PUT, &put).amount[RATE_WRITE_BYTES], 1, 10);
    put.key = SLICE_LIT("large");
    assert_int_equal(cost_of(METHOD_PUT, &put).rewritten, 1000);
    assert_int_equal(cost_of(METHOD_TXN, &txn).rewritten, 1000);
    assert_in_range(cost_of(METHOD_PUT, &put).amount[RATE_WRITE_BYTES], 1000, 1050);
    assert_in_range(cost_of(METHOD_TXN, &txn).amount[RATE_WRITE_BYTES], 1000, 1050);
}

static void every_method_counts_or_is_exempt(void **state)
{
    (void)state;
    for (size_t id = 0; id < METHOD_COUNT; id++) {
        const struct request_cost cost = request_cost_estimate(&wire_methods[id], 10);
        assert_int_equal(cost.amount[RATE_WRITES] + cost.amount[RATE_READS], !cost.exempt);
    }
    assert_true(request_cost_estimate(&wire_methods[METHOD_LEASE_KEEP_ALIVE], 10).exempt);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_transaction_counts_its_larger_branch),
        cmocka_unit_test(a_put_that_keeps_the_value_counts_the_stored_bytes),
        cmocka_unit_test(every_method_counts_or_is_exempt),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
