/* What is no message is refused in the words of grpc-go, which clients look for, and so is an
 * answer that the server has no memory for. */
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static void test_what_cannot_be_read_is_refused(void **state)
{
    (void)state;
    static const char *const paths[] = {"Range", "Put", "DeleteRange", "Txn", "Compact"};
    struct lab l;
    lab_open(&l, NULL);
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        char path[64];
        snprintf(path, sizeof(path), "/etcdserverpb.KV/%s", paths[i]);
        caller_refused(caller_call(&l.caller, path, SLICE_LIT("\x0a\x7fx")), GRPC_INTERNAL,
                       "grpc: error unmarshalling request: proto: cannot parse invalid wire-format "
                       "data");
    }
    caller_refused(caller_call(&l.caller, "/etcdserverpb.Auth/UserGet", SLICE_LIT("\x0a\1\xff")),
                   GRPC_INTERNAL,
                   "grpc: error unmarshalling request: string field contains invalid UTF-8");
    assert_int_equal(api_open_calls(l.api), 0);
    lab_close(&l);
}

/* A transaction that reads has its answer built at once. */
static void test_an_answer_meets_the_budget(void **state)
{
    (void)state;
    struct lab l;
    static char value[40001];
    struct pb_range_request get = {.key = SLICE_LIT("k")};
    struct pb_request_op op = {.request_case = PB_OP_RANGE, .request_range = &get};
    const struct pb_txn_request txn = {.success = &op, .success_n = 1};
    memset(value, 'v', sizeof(value) - 1);
    lab_open(&l, NULL);
    lab_put(&l, "k", value);
    lab_put(&l, "small", "v");
    caller_message(lab_call(&l, "/etcdserverpb.KV/Txn", &wire_txn_request, &txn));
    uint64_t held = l.budget.max - 20000 - l.budget.used; /* a call must still be taken */
    l.budget.used += held;
    caller_refused(lab_call(&l, "/etcdserverpb.KV/Txn", &wire_txn_request, &txn),
                   GRPC_RESOURCE_EXHAUSTED, "etcdserver: response is too large");
    get.key = SLICE_LIT("small");
    caller_message(lab_call(&l, "/etcdserverpb.KV/Txn", &wire_txn_request, &txn));
    l.budget.used -= held;
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_cannot_be_read_is_refused),
        cmocka_unit_test(test_an_answer_meets_the_budget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
