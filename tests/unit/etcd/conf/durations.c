/* Times round up, fit where they go, and follow etcd's rules. */
#include "etcd/conf/durations.h"

#include "core/env/env.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void milliseconds_round_up_and_fit(void **state)
{
    (void)state;
    assert_int_equal(durations_ms(-1), 0);
    assert_int_equal(durations_ms(0), 0);
    assert_int_equal(durations_ms(1), 1);
    assert_int_equal(durations_ms(NS_PER_MS), 1);
    assert_int_equal(durations_ms(NS_PER_MS + 1), 2);
    assert_int_equal(durations_ms(INT64_MAX), UINT32_MAX);
}

static void leases_outlive_an_election(void **state)
{
    (void)state;
    struct conf c = {.heartbeat_interval_ms = 100, .election_timeout_ms = 1000};
    assert_int_equal(durations_lease_ttl_min(&c), 2); /* 1.5 s */
    c.election_timeout_ms = 50000;
    assert_int_equal(durations_lease_ttl_min(&c), 75);
    c.heartbeat_interval_ms = 333; /* 150 of them, and 225 */
    assert_int_equal(durations_lease_ttl_min(&c), 75);
}

static void tokens_that_are_signed_have_their_own_end(void **state)
{
    (void)state;
    char method[] = "HS256";
    struct conf c = {.auth_token_ttl_s = 300};
    assert_int_equal(durations_token_ttl_ns(&c), c.auth_token_ttl_s * NS_PER_S);
    c.jwt.sign_method = method;
    assert_int_equal(durations_token_ttl_ns(&c), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(milliseconds_round_up_and_fit),
        cmocka_unit_test(leases_outlive_an_election),
        cmocka_unit_test(tokens_that_are_signed_have_their_own_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
