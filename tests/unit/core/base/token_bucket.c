/* A bucket allows its rate and one burst, and an oversized amount at the price of a debt. */
#include "core/base/token_bucket.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MS UINT64_C(1000000)

static void a_greedy_taker_gets_the_burst_and_the_rate(void **state)
{
    struct token_bucket b = token_bucket_full(50, 0);
    unsigned taken = 0;
    (void)state;
    for (uint64_t now = 60000 * MS; now <= 70010 * MS; now += MS) { /* after an idle minute */
        token_bucket_refill(&b, now);
        for (; token_bucket_wait_ns(&b, 1) == 0; taken++)
            token_bucket_take(&b, 1);
    }
    assert_int_equal(taken, 50 + 500);
}

static void an_oversized_amount_needs_a_full_bucket_and_leaves_a_debt(void **state)
{
    struct token_bucket b = token_bucket_full(1000, 0);
    (void)state;
    assert_int_equal(token_bucket_wait_ns(&b, 5000), 0);
    token_bucket_take(&b, 5000);
    assert_in_range(token_bucket_wait_ns(&b, 1), 4001 * MS, 4002 * MS);
    uint64_t wait_ns = token_bucket_wait_ns(&b, 5000);
    assert_in_range(wait_ns, 5000 * MS, 5001 * MS);
    token_bucket_refill(&b, wait_ns);
    assert_int_equal(token_bucket_wait_ns(&b, 5000), 0);
}

static void returned_tokens_do_not_exceed_the_burst(void **state)
{
    struct token_bucket b = token_bucket_full(10, 0);
    (void)state;
    token_bucket_take(&b, -100);
    token_bucket_take(&b, 10);
    assert_in_range(token_bucket_wait_ns(&b, 1), 100 * MS, 101 * MS);
}

static void draining_stops_at_the_given_wait(void **state)
{
    struct token_bucket b = token_bucket_full(10, 0);
    (void)state;
    token_bucket_drain(&b, 11, 900 * MS);
    assert_in_range(token_bucket_wait_ns(&b, 1), 199 * MS, 201 * MS);
    token_bucket_drain(&b, UINT64_MAX, 900 * MS);
    assert_in_range(token_bucket_wait_ns(&b, 1), 899 * MS, 901 * MS);
}

static void extreme_rates_do_not_overflow(void **state)
{
    struct token_bucket b = token_bucket_full(0, 0);
    (void)state;
    assert_int_equal(token_bucket_wait_ns(&b, 1), TOKEN_BUCKET_NEVER);
    b = token_bucket_full(1, 0);
    token_bucket_take(&b, 1e19);
    assert_in_range(token_bucket_wait_ns(&b, 1), 1000000 * MS, UINT64_MAX / 2);
    b = token_bucket_full(INT64_MAX, 0);
    token_bucket_refill(&b, UINT64_MAX);
    assert_int_equal(token_bucket_wait_ns(&b, UINT64_MAX), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_greedy_taker_gets_the_burst_and_the_rate),
        cmocka_unit_test(an_oversized_amount_needs_a_full_bucket_and_leaves_a_debt),
        cmocka_unit_test(returned_tokens_do_not_exceed_the_burst),
        cmocka_unit_test(draining_stops_at_the_given_wait),
        cmocka_unit_test(extreme_rates_do_not_overflow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
