/* What changes most is found, however many other prefixes change a little, and forgotten when it
 * cools. */
#include "db/mvcc/hot_prefixes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static void note(struct hot_prefixes *h, const char *key, unsigned times)
{
    for (unsigned i = 0; i < times; i++)
        hot_prefixes_count(h, slice_str(key));
}

static void expect(const struct hot_prefix *p, const char *prefix, uint64_t changes)
{
    assert_true(slice_eq(p->prefix, slice_str(prefix)));
    assert_int_equal(p->changes, changes);
}

static void changes_count_for_the_prefix(void **state)
{
    (void)state;
    struct hot_prefixes h = {0};
    struct hot_prefix top[4];
    hot_prefixes_rotate(&h, 1);
    assert_int_equal(hot_prefixes_top(&h, top, 4), 0);
    note(&h, "/a/x", 2);
    note(&h, "/a/y", 1);
    note(&h, "/b/c/x", 5);
    note(&h, "none", 1);
    assert_int_equal(hot_prefixes_top(&h, top, 4), 3);
    expect(&top[0], "/b/c/", 5);
    expect(&top[1], "/a/", 3);
    expect(&top[2], "", 1);
    assert_int_equal(hot_prefixes_top(&h, top, 1), 1);
}

static void the_last_whole_window_is_told_and_then_forgotten(void **state)
{
    (void)state;
    struct hot_prefixes h = {0};
    struct hot_prefix top[4];
    hot_prefixes_rotate(&h, 1);
    note(&h, "/a/x", 7);
    hot_prefixes_rotate(&h, 1 + HOT_PREFIXES_WINDOW_NS);
    note(&h, "/b/x", 100);
    assert_int_equal(hot_prefixes_top(&h, top, 4), 1);
    expect(&top[0], "/a/", 7);
    assert_int_equal(hot_prefixes_window_ns(&h, 2 + HOT_PREFIXES_WINDOW_NS),
                     HOT_PREFIXES_WINDOW_NS);
    hot_prefixes_rotate(&h, 1 + 2 * HOT_PREFIXES_WINDOW_NS);
    assert_int_equal(hot_prefixes_top(&h, top, 4), 1);
    expect(&top[0], "/b/", 100);
    hot_prefixes_rotate(&h, 1 + 5 * HOT_PREFIXES_WINDOW_NS);
    assert_int_equal(hot_prefixes_top(&h, top, 4), 0);
}

/* While there is no whole window, and after one that nobody ended in time. */
static void the_length_of_the_window_is_told(void **state)
{
    (void)state;
    struct hot_prefixes h = {0};
    hot_prefixes_rotate(&h, 1);
    note(&h, "/a/x", 1);
    assert_int_equal(hot_prefixes_window_ns(&h, 1 + HOT_PREFIXES_WINDOW_NS / 4),
                     HOT_PREFIXES_WINDOW_NS / 4);
    hot_prefixes_rotate(&h, 1 + HOT_PREFIXES_WINDOW_NS + 5);
    assert_int_equal(hot_prefixes_window_ns(&h, 7 + HOT_PREFIXES_WINDOW_NS),
                     HOT_PREFIXES_WINDOW_NS + 5);
    hot_prefixes_rotate(&h, 1 + 4 * HOT_PREFIXES_WINDOW_NS);
    note(&h, "/a/x", 1);
    assert_int_equal(hot_prefixes_window_ns(&h, 4 + 4 * HOT_PREFIXES_WINDOW_NS), 3);
}

static void a_crowd_does_not_hide_what_is_hot(void **state)
{
    (void)state;
    struct hot_prefixes h = {0};
    struct hot_prefix top[2];
    char key[32];
    hot_prefixes_rotate(&h, 1);
    for (unsigned i = 0; i < 20000; i++) {
        snprintf(key, sizeof(key), "/crowd/%u/k", i);
        note(&h, key, 1);
        if (i % 10 == 0)
            note(&h, "/hot/k", 5);
    }
    assert_int_equal(hot_prefixes_top(&h, top, 2), 2);
    assert_true(slice_eq(top[0].prefix, SLICE_LIT("/hot/")));
    assert_true(top[0].changes >= 10000 && top[0].changes < 10000 + 30000 / HOT_PREFIXES_SLOTS);
}

static void a_long_prefix_is_cut(void **state)
{
    (void)state;
    struct hot_prefixes h = {0};
    struct hot_prefix top[1];
    uint8_t key[1000];
    memset(key, '/', sizeof(key));
    hot_prefixes_count(&h, slice_of(key, sizeof(key)));
    assert_int_equal(hot_prefixes_top(&h, top, 1), 1);
    assert_int_equal(top[0].prefix.n, HOT_PREFIXES_PREFIX_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(changes_count_for_the_prefix),
        cmocka_unit_test(the_last_whole_window_is_told_and_then_forgotten),
        cmocka_unit_test(the_length_of_the_window_is_told),
        cmocka_unit_test(a_crowd_does_not_hide_what_is_hot),
        cmocka_unit_test(a_long_prefix_is_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
