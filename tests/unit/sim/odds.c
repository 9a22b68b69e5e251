/* The options of the cluster simulation are validated, and decide what happens in a run. */
#include "sim/lib/cluster.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void an_unknown_name_or_a_bad_value_is_refused(void **state)
{
    static const char *const refused[] = {
        "hang=1",      "hang_ms",    "hang_ms=",         "hang_ms=0",
        "hang_ms=10s", "hang_ms=-1", "read_ppm=1000001", ""};
    struct odds o = odds_defaults;
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(refused); i++)
        assert_int_not_equal(odds_set(&o, refused[i], NULL), RC_OK);
    assert_memory_equal(&o, &odds_defaults, sizeof(o));
}

static void a_choice_skips_the_weight_zero(void **state)
{
    static const uint32_t weights[] = {0, 0, 3, 0, 1};
    unsigned chosen = 0;
    struct rng rng;
    (void)state;
    rng_seed(&rng, 1);
    for (int i = 0; i < 100; i++)
        chosen |= 1u << odds_choose(&rng, weights, ARRAY_LEN(weights));
    assert_int_equal(chosen, 1u << 2 | 1u << 4);
    assert_int_equal(odds_choose(&rng, weights, 2), 2);
}

static void settings_reach_the_run(void **state)
{
    struct odds o = odds_defaults;
    struct cluster_result r;
    (void)state;
    assert_int_equal(odds_set(&o, "stop_weight=1000", NULL), RC_OK);
    assert_int_equal(odds_set(&o, "renewal_ppm=0", NULL), RC_OK);
    assert_int_equal(odds_set(&o, "transfers_ms=1", NULL), RC_OK);
    assert_int_equal(odds_set(&o, "mistakes_ppm=0", NULL), RC_OK);
    cluster_run(&(struct cluster_options){.seed = 1, .seconds = 10, .odds = &o}, &r);
    assert_string_equal(r.text, "");
    assert_true(r.shutdowns > 2);
    assert_int_equal(r.renewals + r.cuts, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_unknown_name_or_a_bad_value_is_refused),
                                       cmocka_unit_test(a_choice_skips_the_weight_zero),
                                       cmocka_unit_test(settings_reach_the_run)};
    return cmocka_run_group_tests_name("sim/odds", tests, NULL, NULL);
}
