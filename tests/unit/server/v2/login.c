/* What passwords of the v2 API cost, and what becomes of requests that wait for the pool or the
 * log when their clients go, or the server does. */
#include "server/v2/login.h"

#include "../v3/v2_asker.h"
#include "server/v2/change.h"

#include <stdio.h>

#define LIST "GET /v2/auth/users"

static void a_right_password_is_compared_once(void **state)
{
    struct lab l;
    struct asker many[API_PASSWORDS_MAX + 1];
    (void)state;
    open_with_root(&l);
    l.pool_idle = true;
    for (size_t i = 0; i < ARRAY_LEN(many); i++)
        ask(&l, &many[i], LIST, "root:pw", "");
    assert_int_equal(l.api->pool_jobs, 1);
    assert_int_equal(leave(&many[0]), 0);
    l.pool_idle = false;
    lab_run(&l);
    for (size_t i = 1; i < ARRAY_LEN(many); i++)
        assert_int_equal(leave(&many[i]), 200);
    assert_int_equal(status_of(&l, LIST, "root:wrong", ""), 401);
    l.pool_idle = true;
    assert_int_equal(status_of(&l, LIST, "root:pw", ""), 200);
    assert_int_equal(status_of(&l, LIST, "root:wrong", ""), 0);
    l.pool_idle = false;
    assert_int_equal(status_of(&l, PUT_ROOT, "root:pw", "{\"user\":\"root\",\"password\":\"new\"}"),
                     200);
    assert_int_equal(status_of(&l, LIST, "root:pw", ""), 401);
    assert_int_equal(status_of(&l, LIST, "root:new", ""), 200);
    lab_close(&l);
}

static void too_many_wrong_passwords_do_not_keep_a_known_one_out(void **state)
{
    struct lab l;
    struct asker many[API_PASSWORDS_MAX];
    char who[32];
    (void)state;
    open_with_root(&l);
    assert_int_equal(status_of(&l, LIST, "root:pw", ""), 200);
    l.pool_idle = true;
    for (size_t i = 0; i < ARRAY_LEN(many); i++) {
        snprintf(who, sizeof(who), "root:%zu", i);
        ask(&l, &many[i], LIST, who, "");
    }
    assert_int_equal(status_of(&l, LIST, "root:more", ""), 503);
    assert_int_equal(status_of(&l, LIST, "root:pw", ""), 200);
    for (size_t i = 0; i < ARRAY_LEN(many); i++)
        assert_int_equal(leave(&many[i]), 0);
    lab_close(&l);
}

static void changes_whose_clients_go_leave_nothing_behind(void **state)
{
    struct lab l;
    struct asker a[3];
    (void)state;
    open_with_root(&l);
    assert_int_equal(status_of(&l, LIST, "root:pw", ""), 200);
    l.halted = l.pool_idle = true;
    ask(&l, &a[0], "PUT /v2/auth/roles/a", "root:pw", "{\"role\":\"a\"}");
    ask(&l, &a[1], "PUT /v2/auth/roles/b", "root:pw", "{\"role\":\"b\"}");
    ask(&l, &a[2], "PUT /v2/auth/users/c", "root:pw", "{\"user\":\"c\",\"password\":\"p\"}");
    for (size_t i = 0; i < ARRAY_LEN(a); i++)
        assert_int_equal(leave(&a[i]), 0);
    l.halted = l.pool_idle = false;
    lab_run(&l);
    assert_int_equal(status_of(&l, "GET /v2/auth/roles/a", "root:pw", ""), 200);
    assert_int_equal(status_of(&l, "GET /v2/auth/roles/b", "root:pw", ""), 404);
    assert_int_equal(status_of(&l, "GET /v2/auth/users/c", "root:pw", ""), 404);
    lab_close(&l);
}

static void changes_behind_a_log_that_stands_still_are_refused_in_time(void **state)
{
    struct lab l;
    struct asker a[2];
    (void)state;
    open_with_root(&l);
    l.halted = true;
    ask(&l, &a[0], "PUT /v2/auth/roles/a", "root:pw", "{\"role\":\"a\"}");
    ask(&l, &a[1], "PUT /v2/auth/roles/b", "root:pw", "{\"role\":\"b\"}");
    lab_pass_ms(&l, MEMBER_WAIT_MS_MAX + 2000);
    assert_int_equal(leave(&a[0]), 500);
    assert_int_equal(leave(&a[1]), 500);
    l.halted = false;
    lab_run(&l);
    assert_int_equal(status_of(&l, "PUT /v2/auth/roles/b", "root:pw", "{\"role\":\"b\"}"), 201);
    lab_close(&l);
}

static void the_password_not_used_for_longest_is_forgotten(void **state)
{
    struct lab l;
    (void)state;
    open_with_root(&l);
    v2_logins_limit(&l.services.v2, 2);
    assert_int_equal(
        status_of(&l, "PUT /v2/auth/users/a", "root:pw", "{\"user\":\"a\",\"password\":\"p\"}"),
        201);
    assert_int_equal(
        status_of(&l, "PUT /v2/auth/users/b", "root:pw", "{\"user\":\"b\",\"password\":\"q\"}"),
        201);
    assert_int_equal(status_of(&l, LIST, "a:p", ""), 401);
    assert_int_equal(status_of(&l, LIST, "root:pw", ""), 200);
    assert_int_equal(status_of(&l, LIST, "b:q", ""), 401);
    l.pool_idle = true;
    assert_int_equal(status_of(&l, LIST, "root:pw", ""), 200);
    assert_int_equal(status_of(&l, LIST, "b:q", ""), 401);
    assert_int_equal(status_of(&l, LIST, "a:p", ""), 0);
    lab_close(&l);
}

static void a_change_beyond_those_that_may_wait_is_refused(void **state)
{
    static struct asker a[1 + V2_CHANGES_MAX + 1]; /* the first is proposed */
    struct lab l;
    (void)state;
    open_with_root(&l);
    l.halted = true;
    for (size_t i = 0; i < ARRAY_LEN(a); i++)
        ask(&l, &a[i], "PUT /v2/auth/roles/a", "root:pw", "{\"role\":\"a\"}");
    assert_int_equal(leave_with(&a[V2_CHANGES_MAX + 1], "too many changes"), 500);
    l.halted = false;
    lab_run(&l);
    assert_int_equal(leave(&a[0]), 201);
    for (size_t i = 1; i <= V2_CHANGES_MAX; i++)
        assert_in_range(leave(&a[i]), 400, 409); /* each had its turn, and found the role */
    lab_close(&l);
}

static void a_change_that_gets_its_turn_too_late_is_not_made(void **state)
{
    struct lab l;
    struct asker a[3];
    (void)state;
    open_with_root(&l);
    l.halted = true;
    ask(&l, &a[0], "PUT /v2/auth/roles/a", "root:pw", "{\"role\":\"a\"}");
    ask(&l, &a[1], "PUT /v2/auth/roles/b", "root:pw", "{\"role\":\"b\"}");
    l.now_ns++;
    ask(&l, &a[2], "PUT /v2/auth/roles/c", "root:pw", "{\"role\":\"c\"}");
    l.now_ns += (uint64_t)V2_CHANGE_MS_MAX * NS_PER_MS; /* no timer runs, so no proposal is late */
    l.halted = false;
    lab_run(&l);
    assert_int_equal(leave(&a[0]), 201);
    assert_int_equal(leave_with(&a[1], "too many clients are changing"), 500);
    assert_int_equal(leave(&a[2]), 201);
    assert_int_equal(status_of(&l, "GET /v2/auth/roles/b", "root:pw", ""), 404);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_right_password_is_compared_once),
        cmocka_unit_test(too_many_wrong_passwords_do_not_keep_a_known_one_out),
        cmocka_unit_test(changes_whose_clients_go_leave_nothing_behind),
        cmocka_unit_test(changes_behind_a_log_that_stands_still_are_refused_in_time),
        cmocka_unit_test(the_password_not_used_for_longest_is_forgotten),
        cmocka_unit_test(a_change_beyond_those_that_may_wait_is_refused),
        cmocka_unit_test(a_change_that_gets_its_turn_too_late_is_not_made),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
