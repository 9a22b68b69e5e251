/* Distance costs the round trips that consensus needs, and no more. All times are simulated. */
#include "sim/lib/calm.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define TRIP_NS  UINT64_C(100000000)
#define DISKS_NS UINT64_C(20000000)

static const struct calm_options far = {.members = 3, .round_trip_ns = TRIP_NS};

static void takes_trips(const struct calm_result *r, enum calm_kind kind, uint64_t least,
                        uint64_t most)
{
    assert_string_equal(r->run.text, "");
    assert_in_range(r->took[kind].p50_ns, least * TRIP_NS, r->took[kind].p99_ns);
    assert_in_range(r->took[kind].p99_ns, least * TRIP_NS, most * TRIP_NS + DISKS_NS);
}

static void requests_take_few_round_trips(void **state)
{
    (void)state;
    struct calm_result r;
    calm_run(&far, &r);
    takes_trips(&r, CALM_LEADER_PUT, 1, 1);
    takes_trips(&r, CALM_FOLLOWER_PUT, 2, 2);
    takes_trips(&r, CALM_LEADER_GET, 1, 1);
    takes_trips(&r, CALM_FOLLOWER_GET, 1, 1);
    assert_in_range((uint64_t)r.bytes, 2 * 256, 4 * 256); /* once to each follower */
}

static void a_get_at_a_follower_of_five_waits_for_a_third_member(void **state)
{
    (void)state;
    struct calm_result r;
    calm_run(&(struct calm_options){.members = 5, .round_trip_ns = TRIP_NS}, &r);
    takes_trips(&r, CALM_FOLLOWER_GET, 2, 2);
}

/* R10 */
static void many_entries_travel_at_once(void **state)
{
    (void)state;
    struct calm_result r;
    calm_burst(&far, 10, &r);
    takes_trips(&r, CALM_LEADER_PUT, 1, 1);
}

/* R10: the simulated network refuses a message of much more than a MiB. */
static void many_bytes_travel_in_several_messages(void **state)
{
    (void)state;
    struct calm_result r;
    calm_burst(&far, 2000, &r);
    takes_trips(&r, CALM_LEADER_PUT, 1, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_take_few_round_trips),
        cmocka_unit_test(a_get_at_a_follower_of_five_waits_for_a_third_member),
        cmocka_unit_test(many_entries_travel_at_once),
        cmocka_unit_test(many_bytes_travel_in_several_messages),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
