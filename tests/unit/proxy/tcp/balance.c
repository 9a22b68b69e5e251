/* Connections are shared as SRV records say. */
#include "proxy/tcp/balance.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void share(struct balance *b, uint64_t candidates, unsigned counts[4])
{
    struct rng rng;
    rng_seed(&rng, 1);
    for (unsigned i = 0; i < 12000; i++)
        counts[balance_pick(b, candidates, &rng)]++;
}

static void test_weights_count_within_the_best_priority(void **state)
{
    struct balance b = {{{2, 9}, {1, 1}, {1, 3}, {1, 0}}, 4};
    unsigned counts[4] = {0};
    (void)state;
    share(&b, 0xf, counts);
    assert_int_equal(counts[0], 0);
    assert_in_range(counts[1], 2700, 3200);
    assert_in_range(counts[2], 8600, 9200);
    assert_in_range(counts[3], 60, 180);
}

static void test_candidates_without_weights_take_turns(void **state)
{
    struct balance b = {{{1, 5}, {2, 0}, {3, 0}, {2, 0}}, 4};
    unsigned counts[4] = {0};
    (void)state;
    share(&b, 0xe, counts);
    assert_int_equal(counts[1], 6000);
    assert_int_equal(counts[3], 6000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_weights_count_within_the_best_priority),
        cmocka_unit_test(test_candidates_without_weights_take_turns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
