/* A round trip is measured without comparing clocks. */
#include "db/member/round_trip.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define MS            1000000ull
#define PEER_CLOCK_NS (987654321 * MS)

struct ends {
    struct round_trip own, peer;
    uint64_t now_ns;
    bool one_period;
};

static void exchange(struct ends *e, unsigned times, uint64_t one_way_ms)
{
    for (unsigned i = 0; i < times; i++) {
        struct condition_ping ping = round_trip_ping(&e->own, e->now_ns += 70 * MS);
        round_trip_receive(&e->peer, &ping, PEER_CLOCK_NS + (e->now_ns += one_way_ms * MS));
        ping = round_trip_ping(&e->peer, PEER_CLOCK_NS + (e->now_ns += 30 * MS));
        round_trip_receive(&e->own, &ping, e->now_ns += one_way_ms * MS);
        if (e->one_period)
            continue;
        round_trip_end_period(&e->own);
        round_trip_end_period(&e->peer);
    }
}

static void repeated_delays_count_until_they_are_old(void **state)
{
    (void)state;
    struct ends e = {0};
    exchange(&e, SAMPLES_MAX, 1);
    exchange(&e, 3, 100);
    assert_int_equal(round_trip_high_us(&e.own, 0), 2000);
    exchange(&e, 1, 100);
    assert_int_equal(round_trip_high_us(&e.own, 0), 200000);
    assert_int_equal(samples_percentile(&e.own.recent, 50), 2000);
    exchange(&e, SAMPLES_MAX, 1);
    assert_int_equal(round_trip_high_us(&e.own, 0), 2000);
}

static void a_single_stall_does_not_count(void **state)
{
    (void)state;
    struct ends e = {0};
    exchange(&e, SAMPLES_MAX, 1);
    e.one_period = true;
    exchange(&e, 10, 400);
    assert_int_equal(round_trip_high_us(&e.own, 0), 2000);
    assert_int_equal(round_trip_peak_us(&e.own, 0), 2000);
}

static void late_timers_explain_delays_but_not_the_distance(void **state)
{
    (void)state;
    struct ends e = {0};
    exchange(&e, 2, 20);
    exchange(&e, SAMPLES_MAX, 100);
    assert_int_equal(round_trip_high_us(&e.own, 30000), 140000);
    assert_int_equal(round_trip_high_us(&e.own, 500000), 40000);
}

static void an_echo_for_an_earlier_process_is_ignored(void **state)
{
    (void)state;
    struct round_trip r = {0};
    (void)round_trip_ping(&r, 50 * MS);
    round_trip_receive(&r, &(struct condition_ping){.echo_ns = 49 * MS}, 60 * MS);
    round_trip_receive(&r, &(struct condition_ping){.echo_ns = 61 * MS}, 60 * MS);
    assert_int_equal(round_trip_high_us(&r, 0), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(repeated_delays_count_until_they_are_old),
        cmocka_unit_test(a_single_stall_does_not_count),
        cmocka_unit_test(late_timers_explain_delays_but_not_the_distance),
        cmocka_unit_test(an_echo_for_an_earlier_process_is_ignored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
