/* Key sets agree with the enumeration of all keys. */
#include "oracle.h"

#define SEEDS 1000

static void check_form(struct key_set s)
{
    for (size_t i = 0; i < s.n; i++) {
        assert_true(s.v[i].from.n > 0 && key_bound_compare(s.v[i].from, s.v[i].to) < 0);
        assert_true(i == 0 || key_bound_compare(s.v[i - 1].to, s.v[i].from) < 0);
    }
}

static void operations_agree_with_enumeration(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        AUTO(arena_fini) struct arena a = {0};
        struct rng rng;
        rng_seed(&rng, seed);
        struct patterns x = random_patterns(&rng, &a);
        struct patterns y = random_patterns(&rng, &a);
        struct key_set results[] = {x.set, key_set_union(&a, x.set, y.set),
                                    key_set_intersect(&a, x.set, y.set),
                                    key_set_subtract(&a, x.set, y.set)};
        bool equal = true;
        for (size_t k = 0; k < ORACLE_KEYS; k++) {
            struct slice key = oracle_key(k, (uint8_t[3]){0});
            bool in_x = patterns_have(&x, key);
            bool in_y = patterns_have(&y, key);
            bool wanted[] = {in_x, in_x || in_y, in_x && in_y, in_x && !in_y};
            for (size_t i = 0; i < ARRAY_LEN(results); i++)
                if (key_set_has(results[i], key) != wanted[i])
                    fail_msg("seed %d, operation %zu, key %zu", (int)seed, i, k);
            equal = equal && in_x == in_y;
        }
        assert_int_equal(key_set_equal(x.set, y.set), equal);
        for (size_t i = 0; i < ARRAY_LEN(results); i++) {
            check_form(results[i]);
            assert_true(results[i].n == 0 ||
                        key_set_has(results[i], key_set_example(&a, results[i])));
        }
    }
}

static void questions_about_an_interval_agree_with_enumeration(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        AUTO(arena_fini) struct arena a = {0};
        struct rng rng;
        rng_seed(&rng, seed);
        struct patterns x = random_patterns(&rng, &a);
        struct pattern p = random_pattern(&rng, &a);
        struct key_interval asked = pattern_interval(p, &a);
        struct key_set within = key_set_within(&a, x.set, asked);
        bool some = false;
        bool all = true;
        for (size_t k = 0; k < ORACLE_KEYS; k++) {
            struct slice key = oracle_key(k, (uint8_t[3]){0});
            bool both = pattern_has(p, key) && patterns_have(&x, key);
            assert_int_equal(key_set_has(within, key), both);
            some = some || both;
            all = all && both == pattern_has(p, key);
        }
        assert_int_equal(key_set_overlaps(x.set, asked), some);
        assert_int_equal(key_set_covers(x.set, asked), all);
        struct key_interval again;
        assert_true(key_interval_of_range(&a, asked.from, key_interval_range_end(asked), &again));
        assert_true(key_interval_equal(asked, again));
    }
}

static void cells_cover_all_keys_and_cross_no_bound(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        AUTO(arena_fini) struct arena a = {0};
        struct rng rng;
        rng_seed(&rng, seed);
        struct patterns x = random_patterns(&rng, &a);
        size_t n = 0;
        struct key_interval *cells = key_cells(&a, x.intervals, x.n, &n);
        assert_true(key_set_equal(key_set_of(&a, cells, n), key_set_all()));
        for (size_t c = 0; c < n; c++) {
            check_form((struct key_set){&cells[c], 1});
            assert_true(c == 0 || slice_eq(cells[c - 1].to, cells[c].from));
            for (size_t i = 0; i < x.n; i++) {
                struct key_set one = {&x.intervals[i], 1};
                assert_int_equal(key_set_overlaps(one, cells[c]), key_set_covers(one, cells[c]));
            }
        }
    }
}

static void ranges_without_keys_are_refused(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena a = {0};
    struct key_interval i;
    assert_false(key_interval_of_range(&a, SLICE_LIT(""), SLICE_LIT(""), &i));
    assert_false(key_interval_of_range(&a, SLICE_LIT("b"), SLICE_LIT("b"), &i));
    assert_false(key_interval_of_range(&a, SLICE_LIT("b"), SLICE_LIT("a"), &i));
    assert_true(key_interval_of_range(&a, SLICE_LIT(""), SLICE_LIT("\0"), &i));
    assert_true(key_interval_equal(i, key_interval_all()));
}

static void examples_are_printable_if_possible(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena a = {0};
    static const struct {
        struct key_interval keys;
        struct slice example;
    } cases[] = {
        {{SLICE_INIT("\0")}, SLICE_INIT("a")},
        {{SLICE_INIT("\0"), SLICE_INIT("/")}, SLICE_INIT("!")},
        {{SLICE_INIT("/app/"), SLICE_INIT("/app0")}, SLICE_INIT("/app/")},
        {{SLICE_INIT("/app/\0"), SLICE_INIT("/app0")}, SLICE_INIT("/app/a")},
        {{SLICE_INIT("a\xff"), SLICE_INIT("c")}, SLICE_INIT("b")},
        {{SLICE_INIT("a\0"), SLICE_INIT("a\1")}, SLICE_INIT("a\0")},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_true(slice_eq(key_interval_example(&a, cases[i].keys), cases[i].example));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(operations_agree_with_enumeration),
        cmocka_unit_test(questions_about_an_interval_agree_with_enumeration),
        cmocka_unit_test(cells_cover_all_keys_and_cross_no_bound),
        cmocka_unit_test(ranges_without_keys_are_refused),
        cmocka_unit_test(examples_are_printable_if_possible),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
