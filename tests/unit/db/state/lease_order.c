/* The keys of a lease are sorted in steps of any length, and each step does limited work. */
#include "db/state/lease_order.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

/* Sort n keys with `keys_per_step`, check the result, and return the number of steps. */
static size_t sort_in_steps(unsigned n, bool shuffled, size_t keys_per_step)
{
    struct leases ls;
    struct rng rng;
    struct lease_order o;
    size_t steps = 1;
    rng_seed(&rng, n);
    leases_init(&ls, &rng);
    const struct lease *l = leases_add(&ls, 1, 60, 1);
    for (unsigned i = 0; i < n; i++) {
        char text[64]; /* some keys differ only after their abbreviation */
        snprintf(text, sizeof(text), "/a/%u/%.*s%05u", shuffled ? (unsigned)rng_below(&rng, 9) : 0,
                 shuffled ? (int)rng_below(&rng, 20) : 0, "a long way to differ", i);
        leases_bind(&ls, slice_str(text), 1);
    }
    lease_order_init(&o, l);
    while (!lease_order_step(&o, keys_per_step))
        steps++;
    for (size_t i = 1; i < n; i++)
        assert_true(slice_cmp(lease_order_key(&o, i - 1), lease_order_key(&o, i)) < 0);
    lease_order_fini(&o);
    leases_fini(&ls);
    return steps;
}

static void any_number_of_keys_is_sorted_in_steps_of_any_length(void **state)
{
    (void)state;
    for (unsigned n = 0; n < 140; n++)
        for (size_t keys = 1; keys < 5; keys++)
            (void)sort_in_steps(n, true, keys);
}

/* Two passes over the keys, and 12 merge passes that each cost a sixteenth of that. */
static void a_step_does_limited_work(void **state)
{
    (void)state;
    assert_in_range(sort_in_steps(4000, true, 100), 110, 111);
    assert_in_range(sort_in_steps(4000, false, 100), 40, 41);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_number_of_keys_is_sorted_in_steps_of_any_length),
        cmocka_unit_test(a_step_does_limited_work),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
