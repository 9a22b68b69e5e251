/* Whoever floods the queue waits behind everybody else, and is the first to lose a place. */
#include "server/v3/user_queue.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define MANY 200

static const struct slice flooded = {(const uint8_t *)"alice", 5};
static const struct slice modest = {(const uint8_t *)"root", 4};

static void flood(struct user_queue *t, struct user_queue_item *turns, uint64_t origin)
{
    for (size_t i = 0; i < MANY; i++)
        user_queue_add(t, &turns[i], flooded, origin);
}

static size_t turns_before(struct user_queue *t, const struct user_queue_item *wanted)
{
    size_t n = 0;
    for (struct user_queue_item *next; (next = user_queue_next(t)) != wanted; n++)
        assert_non_null(next);
    return n;
}

static void one_line_is_served_in_order(void **state)
{
    (void)state;
    struct user_queue t;
    struct user_queue_item turns[MANY];
    user_queue_init(&t);
    assert_null(user_queue_next(&t));
    assert_null(user_queue_excess(&t));
    flood(&t, turns, 1);
    for (size_t i = 0; i < MANY; i++)
        assert_ptr_equal(user_queue_next(&t), &turns[i]);
    assert_null(user_queue_next(&t));
}

static void another_user_waits_for_one_turn(void **state)
{
    (void)state;
    struct user_queue t;
    struct user_queue_item turns[MANY];
    struct user_queue_item late[3];
    user_queue_init(&t);
    flood(&t, turns, 1);
    for (size_t i = 0; i < 10; i++)
        assert_non_null(user_queue_next(&t));
    for (size_t i = 0; i < 3; i++) { /* also by the same connection, and again and again */
        user_queue_add(&t, &late[i], modest, 1);
        assert_true(turns_before(&t, &late[i]) <= 1);
    }
}

static void who_goes_counts_no_more(void **state)
{
    (void)state;
    struct user_queue t;
    struct user_queue_item gone[3];
    struct user_queue_item stays;
    user_queue_init(&t);
    for (size_t i = 0; i < 3; i++)
        user_queue_add(&t, &gone[i], flooded, 1);
    user_queue_add(&t, &stays, flooded, 2);
    for (size_t i = 0; i < 3; i++)
        user_queue_remove(&t, &gone[i]);
    assert_int_equal(stays.user_waits, 1);
    assert_ptr_equal(user_queue_next(&t), &stays);
    assert_null(user_queue_next(&t));
}

static void the_users_other_connection_does_as_well(void **state)
{
    (void)state;
    struct user_queue t;
    struct user_queue_item turns[MANY];
    struct user_queue_item own;
    user_queue_init(&t);
    flood(&t, turns, 1);
    assert_non_null(user_queue_next(&t));
    user_queue_add(&t, &own, flooded, 2);
    assert_true(turns_before(&t, &own) <= 1);
}

static void a_crowd_of_users_gets_one_turn_each(void **state)
{
    (void)state;
    struct user_queue t;
    struct user_queue_item turns[MANY];
    struct user_queue_item crowd[26][2];
    struct user_queue_item own;
    user_queue_init(&t);
    flood(&t, turns, 1);
    for (size_t round = 0; round < 2; round++)
        for (size_t i = 0; i < 26; i++)
            user_queue_add(&t, &crowd[i][round],
                           slice_of((const uint8_t *)"abcdefghijklmnopqrstuvwxyz" + i, 1), 1);
    user_queue_add(&t, &own, modest, 3);
    assert_int_equal(turns_before(&t, &own), 27); /* each user's first, and alice's */
}

static void who_has_most_loses_the_newest(void **state)
{
    (void)state;
    struct user_queue t;
    struct user_queue_item turns[MANY];
    struct user_queue_item other[2];
    struct user_queue_item own;
    user_queue_init(&t);
    user_queue_add(&t, &own, flooded, 2);
    flood(&t, turns, 1);
    user_queue_add(&t, &other[0], modest, 1);
    user_queue_add(&t, &other[1], modest, 2);
    for (size_t i = MANY; i-- > 1;)
        assert_ptr_equal(user_queue_excess(&t), &turns[i]);
    assert_ptr_equal(user_queue_next(&t), &own); /* the first that came, and nobody was served */
    assert_ptr_equal(user_queue_excess(&t), &other[1]);
    assert_ptr_equal(user_queue_excess(&t), &other[0]);
    assert_ptr_equal(user_queue_excess(&t), &turns[0]);
    assert_null(user_queue_excess(&t));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_line_is_served_in_order),
        cmocka_unit_test(who_goes_counts_no_more),
        cmocka_unit_test(another_user_waits_for_one_turn),
        cmocka_unit_test(the_users_other_connection_does_as_well),
        cmocka_unit_test(a_crowd_of_users_gets_one_turn_each),
        cmocka_unit_test(who_has_most_loses_the_newest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
