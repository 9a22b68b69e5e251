/* The ranges found for a key are exactly those that have it, whatever came and went before. */
#include "db/mvcc/interval_tree.h"
#include "unit/seeds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

struct found {
    unsigned n;
    unsigned right;
    struct slice key;
    struct slice last; /* where the one found before begins */
};

static void see(void *arg, struct interval *interval)
{
    struct found *f = arg;
    f->n++;
    f->right += interval_has(interval, f->key);
    assert_true(slice_cmp(f->last, interval->from) <= 0);
    f->last = interval->from;
}

static struct found find(const struct interval_tree *s, struct slice key)
{
    struct found f = {.key = key};
    interval_tree_find(s, key, see, &f);
    return f;
}

static struct interval *take(struct interval_tree *s, const char *from, const char *to)
{
    struct slice end = slice_eq(slice_str(to), SLICE_LIT("*")) ? SLICE_LIT("\0") : slice_str(to);
    return interval_tree_take(s, slice_str(from), end, 0);
}

static void ranges_are_read_as_etcd_reads_them(void **state)
{
    (void)state;
    struct interval_tree s;
    interval_tree_init(&s, 1);
    struct interval *point = take(&s, "b", "");
    struct interval *range = take(&s, "a", "c");
    struct interval *rest = take(&s, "bb", "*");
    assert_int_equal(find(&s, SLICE_LIT("")).n, 0);
    assert_int_equal(find(&s, SLICE_LIT("a")).n, 1);
    assert_int_equal(find(&s, SLICE_LIT("b")).n, 2);
    assert_int_equal(find(&s, SLICE_LIT("b\0")).n, 1);
    assert_int_equal(find(&s, SLICE_LIT("bb")).n, 2);
    assert_int_equal(find(&s, SLICE_LIT("c")).n, 1);
    assert_int_equal(find(&s, SLICE_LIT("\xff\xff")).n, 1);
    interval_tree_drop(&s, range);
    assert_int_equal(find(&s, SLICE_LIT("a")).n, 0);
    interval_tree_drop(&s, point);
    interval_tree_drop(&s, rest);
    interval_tree_fini(&s);
}

static void equal_ranges_are_one(void **state)
{
    (void)state;
    struct interval_tree s;
    interval_tree_init(&s, 2);
    struct interval *a = take(&s, "a", "b");
    assert_ptr_equal(take(&s, "a", "b"), a);
    assert_ptr_not_equal(take(&s, "a", ""), a);
    struct interval *other = interval_tree_take(&s, SLICE_LIT("a"), SLICE_LIT("b"), 1);
    assert_ptr_not_equal(other, a);
    assert_int_equal(s.n, 3);
    assert_int_equal(find(&s, SLICE_LIT("a")).n, 3);
    interval_tree_drop(&s, a);
    assert_int_equal(s.n, 3);
    interval_tree_drop(&s, a);
    assert_int_equal(s.n, 2);
    interval_tree_drop(&s, other);
    interval_tree_drop(&s, s.root);
    interval_tree_fini(&s);
}

/* A key of 0 to 3 letters out of "ab\0". */
static struct slice some_key(struct rng *rng, uint8_t out[3])
{
    size_t n = rng_below(rng, 4);
    for (size_t i = 0; i < n; i++)
        out[i] = (uint8_t) "ab\0"[rng_below(rng, 3)];
    return slice_of(out, n);
}

static void found_are_those_that_have_the_key(void **state)
{
    (void)state;
    enum { MAX = 300 };
    for (uint64_t seed = 1; seed <= seed_count(30); seed++) {
        struct interval *held[MAX] = {0};
        struct interval_tree s;
        struct rng rng;
        uint8_t a[3];
        uint8_t b[3];
        interval_tree_init(&s, seed);
        rng_seed(&rng, seed);
        for (unsigned step = 0; step < 2000; step++) {
            size_t i = rng_below(&rng, MAX);
            if (held[i]) {
                interval_tree_drop(&s, held[i]);
                held[i] = NULL;
            } else {
                struct slice from = some_key(&rng, a);
                struct slice to = rng_chance(&rng, 300000) ? (struct slice){0} : some_key(&rng, b);
                held[i] = interval_tree_take(&s, from, to, (uint8_t)rng_below(&rng, 2));
            }
            struct slice key = some_key(&rng, a);
            struct found f = find(&s, key);
            unsigned right = 0;
            for (size_t j = 0; j < MAX; j++) {
                bool seen = false;
                for (size_t k = 0; k < j; k++)
                    seen = seen || held[k] == held[j];
                right += held[j] && !seen && interval_has(held[j], key);
            }
            assert_int_equal(f.n, right);
            assert_int_equal(f.right, right);
            const struct interval *behind = interval_tree_after(&s, key);
            assert_true(!behind || slice_cmp(key, behind->from) < 0);
            for (size_t j = 0; j < MAX; j++)
                assert_true(!held[j] || slice_cmp(held[j]->from, key) <= 0 ||
                            (behind && slice_cmp(behind->from, held[j]->from) <= 0));
            if (step % 100 != 0)
                continue;
            interval_tree_check(&s);
            struct found all = {0};
            interval_tree_each(&s, see, &all); /* in order */
            assert_int_equal(all.n, s.n);
        }
        for (size_t i = 0; i < MAX; i++)
            if (held[i])
                interval_tree_drop(&s, held[i]);
        interval_tree_fini(&s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ranges_are_read_as_etcd_reads_them),
        cmocka_unit_test(equal_ranges_are_one),
        cmocka_unit_test(found_are_those_that_have_the_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
