/* The Lock service: one holder at a time in the order of arrival, nothing for a session that has
 * ended, nothing left behind by a client that goes. */
#include "server/v3/lock_waiter.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct caller_reply *lock(struct lab *l, int64_t lease)
{
    const struct pb_lock_request r = {.name = SLICE_LIT("l"), .lease = lease};
    return lab_call(l, "/v3lockpb.Lock/Lock", &wire_lock_request, &r);
}

static struct caller_reply *unlock(struct lab *l, const char *key)
{
    const struct pb_unlock_request r = {.key = slice_str(key)};
    return lab_call(l, "/v3lockpb.Lock/Unlock", &wire_unlock_request, &r);
}

static void holds(struct lab *l, const struct caller_reply *r, const char *key)
{
    struct pb_lock_response out;
    lab_response(l, r, &wire_lock_response, &out);
    assert_true(slice_eq(out.key, slice_str(key)));
}

static bool exists(struct lab *l, const char *key)
{
    return kv_exists(state_kv(l->state), slice_str(key));
}

static void test_a_lock_goes_to_whoever_came_first(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l, NULL);
    for (int64_t id = 0xa; id <= 0xc; id++)
        lab_grant(&l, id);
    holds(&l, lock(&l, 0xa), "l/a");
    holds(&l, lock(&l, 0xa), "l/a"); /* the same session has it already */
    struct caller_reply *second = lock(&l, 0xb);
    struct caller_reply *third = lock(&l, 0xc);
    assert_false(second->ended || third->ended);
    caller_message(unlock(&l, "l/a"));
    holds(&l, second, "l/b");
    assert_false(third->ended);
    lab_revoke(&l, 0xb); /* a session that ends lets go, too */
    holds(&l, third, "l/c");
    assert_int_equal(api_open_calls(l.api), 0);
    lab_close(&l);
}

static void test_without_a_lease_the_server_makes_a_session(void **state)
{
    (void)state;
    struct lab l;
    struct pb_lock_response out;
    lab_open(&l, NULL);
    lab_response(&l, lock(&l, 0), &wire_lock_response, &out);
    assert_true(slice_has_prefix(out.key, SLICE_LIT("l/")));
    lab_pass_ms(&l, LOCK_SESSION_TTL * 1000 - 1);
    assert_int_equal(lab_count(&l), 1);
    lab_pass_ms(&l, 1);
    assert_int_equal(lab_count(&l), 0);
    caller_refused(lock(&l, 0x77), GRPC_UNKNOWN, "etcdserver: requested lease not found");
    lab_grant(&l, -3);
    holds(&l, lock(&l, -3), "l/-3");
    lab_close(&l);
}

/* A lock whose session's key is gone is not granted, whoever let go before. */
static void test_a_session_that_ended_while_it_waited_gets_nothing(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l, NULL);
    lab_grant(&l, 0xa);
    lab_grant(&l, 0xb);
    lock(&l, 0xa);
    struct caller_reply *waits = lock(&l, 0xb);
    lab_revoke(&l, 0xb);
    caller_refused(waits, GRPC_UNKNOWN, "mutex: session is expired");
    lab_grant(&l, 0xb);
    waits = lock(&l, 0xb);
    caller_message(unlock(&l, "l/b"));
    caller_refused(waits, GRPC_UNKNOWN, "mutex: session is expired");
    assert_true(exists(&l, "l/a"));
    assert_int_equal(api_open_calls(l.api), 0);
    lab_close(&l);
}

/* Both keys go in one transaction: the predecessor's, and the own one. */
static void test_the_own_key_is_looked_at_again(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l, NULL);
    lab_grant(&l, 0xa);
    lab_grant(&l, 0xb);
    lock(&l, 0xa);
    struct caller_reply *waits = lock(&l, 0xb);
    const struct pb_delete_range_request all = {.key = SLICE_LIT("l/"),
                                                .range_end = SLICE_LIT("l0")};
    lab_call(&l, "/etcdserverpb.KV/DeleteRange", &wire_delete_range_request, &all);
    caller_refused(waits, GRPC_UNKNOWN, "mutex: session is expired");
    lab_close(&l);
}

static void test_who_goes_leaves_the_queue(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l, NULL);
    for (int64_t id = 0xa; id <= 0xc; id++)
        lab_grant(&l, id);
    lock(&l, 0xa);
    struct caller_reply *second = lock(&l, 0xb);
    struct caller_reply *third = lock(&l, 0xc);
    caller_cancel(&l.caller, second);
    lab_run(&l);
    assert_false(exists(&l, "l/b"));
    assert_false(third->ended);
    caller_message(unlock(&l, "l/a"));
    holds(&l, third, "l/c");
    lab_close(&l);
}

static void test_unlocking_is_deleting(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l, NULL);
    caller_message(unlock(&l, "nothing"));
    caller_refused(unlock(&l, ""), GRPC_UNKNOWN, "etcdserver: key is not provided");
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_lock_goes_to_whoever_came_first),
        cmocka_unit_test(test_without_a_lease_the_server_makes_a_session),
        cmocka_unit_test(test_a_session_that_ended_while_it_waited_gets_nothing),
        cmocka_unit_test(test_the_own_key_is_looked_at_again),
        cmocka_unit_test(test_who_goes_leaves_the_queue),
        cmocka_unit_test(test_unlocking_is_deleting),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
