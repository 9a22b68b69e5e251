/* What is counted of messages with entries, against figures worked out by hand. */
#include "db/raft/traffic.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define S 1000000000ull

static void test_a_rate_is_that_of_the_last_whole_second(void **state)
{
    struct traffic t = {0};
    (void)state;
    traffic_received(&t, 10, 5 * S);
    traffic_received(&t, 20, 5 * S + 1);
    assert_int_equal(traffic_rate(&t.received, 5 * S + 2).messages, 0);
    assert_int_equal(traffic_rate(&t.received, 6 * S).bytes, 30);
    traffic_received(&t, 5, 6 * S);
    assert_int_equal(traffic_rate(&t.received, 6 * S + 1).messages, 2);
    assert_int_equal(traffic_rate(&t.received, 7 * S).bytes, 5);
    assert_int_equal(traffic_rate(&t.received, 8 * S).messages, 0);
    assert_int_equal(t.received.messages, 3);
}

static void test_latency_runs_from_sending_to_confirming(void **state)
{
    static const uint64_t took[] = {2000, 4000, 4000, 4000, 5000, 5000, 9000, 7000};
    struct traffic t = {0};
    (void)state;
    for (uint64_t i = 0; i < 8; i++) {
        traffic_sent(&t, 7, 10 * i + 5, 1, i * S);
        traffic_sent(&t, 7, 10 * i + 6, 1, i * S + 1);
        traffic_confirmed(&t, 7, 10 * i + 4, i * S + 2);
        traffic_confirmed(&t, 7, 10 * i + 5, i * S + took[i]);
    }
    traffic_lost(&t, 7, 9 * S);
    struct traffic_follower f = traffic_follower(&t, 7);
    assert_true(f.sent == 16 && f.lost == 1);
    assert_true(f.least_ns == 2000 && f.most_ns == 9000 && f.last_ns == 7000);
    assert_int_equal((uint64_t)(f.mean_ns + 0.5), 5000);
    assert_int_equal((uint64_t)(traffic_deviation_ns(&f) + 0.5), 2000);
}

static void test_former_members_make_room(void **state)
{
    struct traffic t = {0};
    (void)state;
    for (uint64_t id = 1; id <= TRAFFIC_FOLLOWERS_MAX + 1; id++)
        traffic_sent(&t, id, 1, 1, id);
    assert_int_equal(traffic_follower(&t, 1).sent, 0);
    assert_int_equal(traffic_follower(&t, 2).sent, 1);
    assert_int_equal(traffic_follower(&t, TRAFFIC_FOLLOWERS_MAX + 1).sent, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_rate_is_that_of_the_last_whole_second),
        cmocka_unit_test(test_latency_runs_from_sending_to_confirming),
        cmocka_unit_test(test_former_members_make_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
