/* Calls that need values from the disk wait for them, while other calls are answered. */
#include "lab.h"

#include "db/mvcc/map_storage.h"
#include "server/v3/preload.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct pb_range_request get_cold = {.key = {(const uint8_t *)"cold", 4}};

static void open_cold(struct lab *l)
{
    lab_open(l, &(struct lab_options){0});
    lab_put(l, "cold", "old");
    lab_pass_ms(l, 1000);
    map_storage_evict(l->storage);
}

static void run_loads(struct lab *l)
{
    worker_drain(&l->workers.workers, QUEUE_READ);
    lab_run(l);
}

static void close_cold(struct lab *l)
{
    assert_int_equal(map_storage_blocked(l->storage), 0);
    lab_close(l);
}

static void has_value(struct lab *l, const struct caller_reply *r, const char *value)
{
    struct pb_range_response response;
    lab_response(l, r, &wire_range_response, &response);
    assert_int_equal(response.kvs_n, 1);
    assert_true(slice_is(response.kvs[0].value, value));
}

static void test_a_waiting_get_delays_no_other_call_and_reads_the_newest_state(void **state)
{
    struct lab l;
    (void)state;
    open_cold(&l);
    struct caller_reply *waiting = lab_range(&l, &get_cold);
    lab_put(&l, "cold", "new");
    has_value(&l, lab_range(&l, &get_cold), "new");
    assert_false(waiting->ended);
    run_loads(&l);
    has_value(&l, waiting, "new");
    close_cold(&l);
}

static void test_a_get_ends_although_its_value_is_always_evicted_again(void **state)
{
    struct lab l;
    unsigned loads = 0;
    (void)state;
    open_cold(&l);
    map_storage_set_eviction(l.storage, 1000000, 1);
    struct caller_reply *r = lab_range(&l, &get_cold);
    while (loads <= PRELOAD_LOADS_MAX && sim_workers_run_one(&l.workers, QUEUE_READ))
        loads++;
    assert_int_equal(loads, PRELOAD_LOADS_MAX);
    lab_run(&l);
    has_value(&l, r, "old");
    close_cold(&l);
}

static void succeeds(struct lab *l, const char *path, const struct wire_message *m, const void *r)
{
    assert_int_equal(lab_call(l, path, m, r)->grpc_status, 0);
}

static void test_a_waiting_get_is_authorized_again(void **state)
{
    struct lab l;
    const struct slice root = SLICE_LIT("root");
    struct pb_user_add_options options = {.no_password = true};
    (void)state;
    open_cold(&l);
    struct caller_reply *waiting = lab_range(&l, &get_cold);
    succeeds(&l, "/etcdserverpb.Auth/UserAdd", &wire_auth_user_add_request,
             &(struct pb_auth_user_add_request){.name = root, .options = &options});
    succeeds(&l, "/etcdserverpb.Auth/UserGrantRole", &wire_auth_user_grant_role_request,
             &(struct pb_auth_user_grant_role_request){.user = root, .role = root});
    struct caller_reply *enable =
        caller_call(&l.caller, "/etcdserverpb.Auth/AuthEnable", (struct slice){0});
    lab_run(&l);
    assert_int_equal(enable->grpc_status, 0);
    run_loads(&l);
    caller_refused(waiting, 3, "etcdserver: user name is empty");
    close_cold(&l);
}

static void test_a_write_is_proposed_when_the_values_that_it_reads_are_in_memory(void **state)
{
    struct lab l;
    struct pb_put_response response;
    const struct pb_put_request put = {.key = get_cold.key, .prev_kv = true};
    (void)state;
    open_cold(&l);
    struct caller_reply *r = lab_call(&l, "/etcdserverpb.KV/Put", &wire_put_request, &put);
    assert_false(r->ended);
    run_loads(&l);
    lab_response(&l, r, &wire_put_response, &response);
    assert_true(slice_is(response.prev_kv->value, "old"));
    close_cold(&l);
}

static void test_a_canceled_call_is_dropped_and_a_stop_ends_the_waiting_calls(void **state)
{
    struct lab l;
    (void)state;
    open_cold(&l);
    caller_cancel(&l.caller, lab_range(&l, &get_cold));
    run_loads(&l);
    assert_int_equal(api_open_calls(l.api), 0);
    map_storage_evict(l.storage);
    assert_false(lab_range(&l, &get_cold)->ended);
    close_cold(&l);
}

static void test_only_cold_calls_are_rejected_when_too_many_wait(void **state)
{
    struct lab l;
    (void)state;
    open_cold(&l);
    lab_put(&l, "warm", "v");
    l.api->preloads_n += PRELOAD_CALLS_MAX - 1;
    assert_false(lab_range(&l, &get_cold)->ended);
    caller_refused(lab_range(&l, &get_cold), 8, "etcdserver: too many requests");
    has_value(&l, lab_range(&l, &(struct pb_range_request){.key = SLICE_LIT("warm")}), "v");
    close_cold(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_waiting_get_delays_no_other_call_and_reads_the_newest_state),
        cmocka_unit_test(test_a_get_ends_although_its_value_is_always_evicted_again),
        cmocka_unit_test(test_a_waiting_get_is_authorized_again),
        cmocka_unit_test(test_a_write_is_proposed_when_the_values_that_it_reads_are_in_memory),
        cmocka_unit_test(test_a_canceled_call_is_dropped_and_a_stop_ends_the_waiting_calls),
        cmocka_unit_test(test_only_cold_calls_are_rejected_when_too_many_wait),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
