/* While the keys of an ended lease get their tombstones, only reads of many of them wait. */
#include "db/state/inner.h"
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define TXNS     10u
#define TXN_PUTS 100u

#define RANGE_STREAM "/etcdserverpb.KV/RangeStream"
#define TXN          "/etcdserverpb.KV/Txn"

static struct pb_range_request leased(void)
{
    return (struct pb_range_request){.key = SLICE_LIT("k"), .range_end = SLICE_LIT("l")};
}

static void attach_keys(struct lab *l, unsigned first)
{
    char keys[TXN_PUTS][16];
    struct pb_put_request puts[TXN_PUTS];
    struct pb_request_op ops[TXN_PUTS];
    for (unsigned i = 0; i < TXN_PUTS; i++) {
        snprintf(keys[i], sizeof(keys[i]), "k%04u", first + i);
        puts[i] = (struct pb_put_request){.key = slice_str(keys[i]), .lease = 1};
        ops[i] = (struct pb_request_op){.request_case = PB_OP_PUT, .request_put = &puts[i]};
    }
    caller_message(lab_call(l, TXN, &wire_txn_request,
                            &(struct pb_txn_request){.success = ops, .success_n = TXN_PUTS}));
}

/* Each call of the lab runs 100 turns, and the tombstones need about 2000. */
static void open_and_revoke(struct lab *l)
{
    lab_open(l, NULL);
    l->state->opt.keys_at_once = 1;
    lab_grant(l, 1);
    for (unsigned i = 0; i < TXNS; i++)
        attach_keys(l, i * TXN_PUTS);
    lab_revoke(l, 1);
}

static void test_only_reads_of_many_deleted_keys_wait(void **state)
{
    (void)state;
    struct lab l;
    struct pb_range_request all = leased();
    struct pb_request_op op = {.request_case = PB_OP_RANGE, .request_range = &all};
    struct pb_range_response got;
    open_and_revoke(&l);
    struct caller_reply *waiting[] = {
        lab_range(&l, &all), lab_call(&l, RANGE_STREAM, &wire_range_request, &all),
        lab_call(&l, TXN, &wire_txn_request,
                 &(struct pb_txn_request){.success = &op, .success_n = 1}),
        lab_call(&l, "/moatpb.Inspect/Usage", &wire_usage_request, &(struct pb_usage_request){0})};
    caller_message(lab_put(&l, "other", "v"));
    lab_response(&l, lab_range(&l, &(struct pb_range_request){.key = SLICE_LIT("k0999")}),
                 &wire_range_response, &got);
    assert_int_equal(got.count, 0);
    for (size_t i = 0; i < ARRAY_LEN(waiting); i++)
        assert_false(waiting[i]->ended);
    while (kv_is_deferring(state_kv(l.state)))
        lab_run(&l);
    lab_run(&l);
    for (size_t i = 0; i < ARRAY_LEN(waiting); i++)
        caller_message(waiting[i]);
    lab_response(&l, waiting[0], &wire_range_response, &got);
    assert_int_equal(got.count, 0);
    lab_close(&l);
}

static void test_waiting_reads_end_with_their_client_or_the_server(void **state)
{
    (void)state;
    struct lab l;
    const struct pb_range_request all = leased();
    open_and_revoke(&l);
    caller_cancel(&l.caller, lab_call(&l, RANGE_STREAM, &wire_range_request, &all));
    caller_cancel(&l.caller, lab_range(&l, &all));
    assert_false(lab_call(&l, RANGE_STREAM, &wire_range_request, &all)->ended);
    assert_false(lab_range(&l, &all)->ended);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_reads_of_many_deleted_keys_wait),
        cmocka_unit_test(test_waiting_reads_end_with_their_client_or_the_server),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
