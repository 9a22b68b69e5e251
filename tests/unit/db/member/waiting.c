/* A write waits only while there is no room for it, small ones before large ones, and no longer
 * than somebody is patient. */
#include "db/member/waiting.h"

#include "core/base/cc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define MIB 1048576u

static const struct waiting_load none = {0, 0};

static void add(struct waiting *w, struct waiter *waiter, size_t bytes)
{
    *waiter = (struct waiter){0};
    (void)buf_extend(&waiter->entry, bytes);
    waiting_add(w, waiter, 1);
    waiting_check(w);
}

static void release(struct waiter *waiter)
{
    buf_fini(&waiter->entry);
}

static void nothing_waits_while_there_is_room(void **state)
{
    (void)state;
    struct waiting w;
    waiting_init(&w, &waiting_defaults);
    assert_true(waiting_may_pass(&w, 100, none));
    assert_true(waiting_may_pass(&w, MIB, none));
    assert_true(waiting_may_pass(&w, MIB, (struct waiting_load){WAITING_LOG_LARGE - 1, 0}));
    assert_false(waiting_may_pass(&w, MIB, (struct waiting_load){WAITING_LOG_LARGE, 0}));
    assert_false(waiting_may_pass(&w, MIB, (struct waiting_load){0, WAITING_STORE_LARGE}));
    assert_true(
        waiting_may_pass(&w, 100, (struct waiting_load){WAITING_LOG_LARGE, WAITING_STORE_LARGE}));
    assert_false(waiting_may_pass(&w, 100, (struct waiting_load){WAITING_LOG_SMALL, 0}));
    assert_false(waiting_may_pass(&w, 100, (struct waiting_load){0, WAITING_STORE_SMALL}));
    assert_null(waiting_next(&w, none));
    assert_null(waiting_any(&w));
}

static void who_waits_again_keeps_his_turn(void **state)
{
    (void)state;
    struct waiting w;
    struct waiter v[5];
    static const size_t order[] = {1, 2, 3, 4, 0};
    waiting_init(&w, &waiting_defaults);
    add(&w, &v[0], 100); /* it came later than the others */
    for (size_t i = 1; i < ARRAY_LEN(v); i++) {
        v[i] = (struct waiter){0};
        waiting_add_again(&w, &v[i], 1);
        if (i != 2)
            continue;
        assert_ptr_equal(waiting_any(&w), &v[1]);
        assert_ptr_equal(waiting_any(&w), &v[2]);
        waiting_add_again(&w, &v[1], 1);
        waiting_add_again(&w, &v[2], 1);
    }
    for (size_t i = 0; i < ARRAY_LEN(v); i++)
        assert_ptr_equal(waiting_any(&w), &v[order[i]]);
    release(&v[0]);
}

static void small_ones_go_before_large_ones(void **state)
{
    (void)state;
    struct waiting w;
    struct waiter large;
    struct waiter small;
    const struct waiting_load much = {WAITING_LOG_LARGE, 0};
    waiting_init(&w, &waiting_defaults);
    add(&w, &large, MIB);
    assert_false(waiting_may_pass(&w, MIB, none)); /* not before those that wait */
    assert_true(waiting_may_pass(&w, 100, none));
    add(&w, &small, 100);
    assert_ptr_equal(waiting_next(&w, much), &small);
    assert_null(waiting_next(&w, much));
    assert_ptr_equal(waiting_next(&w, none), &large);
    assert_true(waiting_empty(&w));
    release(&large);
    release(&small);
}

static bool is_the_one(void *arg, struct waiter *waiter)
{
    return arg == waiter;
}

static void the_oldest_gives_up_first(void **state)
{
    (void)state;
    struct waiting w;
    struct waiter first;
    struct waiter second;
    waiting_init(&w, &waiting_defaults);
    assert_null(waiting_old(&w, is_the_one, NULL));
    add(&w, &first, MIB);
    add(&w, &second, 100);
    assert_null(waiting_old(&w, is_the_one, &second));
    assert_ptr_equal(waiting_old(&w, is_the_one, &first), &first);
    assert_ptr_equal(waiting_old(&w, is_the_one, &second), &second);
    waiting_check(&w);
    release(&first);
    release(&second);
}

static bool is_small(struct waiter *waiter)
{
    return waiter->entry.n <= 100;
}

static void the_oldest_of_a_kind_is_found(void **state)
{
    (void)state;
    struct waiting w;
    struct waiter v[3];
    waiting_init(&w, &waiting_defaults);
    add(&w, &v[0], MIB);
    add(&w, &v[1], 100);
    add(&w, &v[2], 100);
    assert_ptr_equal(waiting_pick(&w, is_small), &v[1]);
    assert_ptr_equal(waiting_pick(&w, is_small), &v[2]);
    assert_null(waiting_pick(&w, is_small));
    assert_ptr_equal(waiting_any(&w), &v[0]);
    for (size_t i = 0; i < ARRAY_LEN(v); i++)
        release(&v[i]);
}

static void too_much_is_taken_out_of_the_fuller_queue(void **state)
{
    (void)state;
    struct waiting w;
    struct waiter large;
    struct waiter small[3];
    struct waiting_limits limits = waiting_defaults;
    limits.bytes_max = MIB + 300;
    waiting_init(&w, &limits);
    add(&w, &large, MIB);
    for (size_t i = 0; i < ARRAY_LEN(small); i++)
        add(&w, &small[i], 100);
    assert_null(waiting_excess(&w));
    limits.bytes_max = 300;
    assert_ptr_equal(waiting_excess(&w), &large);
    assert_null(waiting_excess(&w));
    limits.bytes_max = 200;
    assert_ptr_equal(waiting_excess(&w), &small[2]);
    assert_null(waiting_excess(&w));
    assert_ptr_equal(waiting_any(&w), &small[0]);
    assert_ptr_equal(waiting_any(&w), &small[1]);
    assert_null(waiting_any(&w));
    release(&large);
    for (size_t i = 0; i < ARRAY_LEN(small); i++)
        release(&small[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_waits_while_there_is_room),
        cmocka_unit_test(who_waits_again_keeps_his_turn),
        cmocka_unit_test(small_ones_go_before_large_ones),
        cmocka_unit_test(the_oldest_gives_up_first),
        cmocka_unit_test(the_oldest_of_a_kind_is_found),
        cmocka_unit_test(too_much_is_taken_out_of_the_fuller_queue),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
