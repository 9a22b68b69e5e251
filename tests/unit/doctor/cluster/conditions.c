/* One member's metrics describe the others, and nothing in them is trusted. */
#include "doctor/cluster/conditions.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char page[] =
    "process_start_time_seconds 100\n"
    "moat_link_state{from=\"a\",to=\"c\",state=\"down\"} 1\n"
    "moat_member_disk_state{member=\"b\",state=\"hung\"} 1\n"
    "moat_member_disk_state{member=\"c\",state=\"new\"} 1\n"
    "moat_member_disk_state{member=\"d\",state=\"full\"} 1\n"
    "moat_link_state{from=\"c\",to=\"b\",state=\"one_way\"} 1\n"
    "moat_link_state{from=\"b\",to=\"c\",state=\"down\"} 1\n"
    "moat_link_state{from=\"c\",to=\"d\",state=\"down\"} 1\n"
    "moat_link_round_trip_seconds{from=\"a\",to=\"b\"} 0.25\n"
    "moat_link_round_trip_seconds{from=\"a\",to=\"b\"} +Inf\n"
    "moat_leader_move_age_seconds{reason=\"link_down\",from=\"b\",to=\"a\",peer=\"c\"} 7";

static struct conditions read_page(size_t bytes, uint64_t leader, struct arena *arena)
{
    const struct pb_member listed[] = {{.id = 0xa}, {.id = 0xb}, {.id = 0xc}};
    const struct survey_server server = {.metrics = slice_of(page, bytes)};
    const struct survey_member members[] = {
        {&listed[0], &server, true}, {&listed[1]}, {&listed[2]}};
    const struct survey_result r = {
        .members = members, .members_n = 3, .leader = leader, .now_s = 100 + CONDITIONS_SETTLE_S};
    return conditions_read(&r, arena);
}

static void test_one_member_describes_the_others(void **state)
{
    AUTO(arena_fini) struct arena arena = {0};
    const struct conditions c = read_page(strlen(page), 0xa, &arena);
    (void)state;
    assert_int_equal(c.disks[1].state, SEEN_DISK_HUNG);
    assert_int_equal(c.disks[2].state, SEEN_DISK_UNKNOWN);
    assert_int_equal(conditions_link(&c, 1, 2)->state, SEEN_LINK_ONE_WAY);
    assert_int_equal(conditions_link(&c, 1, 2)->from, 2);
    assert_int_equal(conditions_link(&c, 0, 2)->state, SEEN_LINK_UNKNOWN); /* a has just started */
    assert_true(conditions_link(&c, 1, 0)->round_trip_s == 0.25);
    assert_true(c.move.why && c.move.from == 1 && c.move.peer == 2 && c.move.age_s == 7);
}

static void test_an_outdated_or_truncated_move_is_ignored(void **state)
{
    AUTO(arena_fini) struct arena arena = {0};
    (void)state;
    assert_null(read_page(strlen(page), 0xc, &arena).move.why);
    for (size_t bytes = 0; bytes < strlen(page); bytes++)
        assert_null(read_page(bytes, 0xa, &arena).move.why);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_member_describes_the_others),
        cmocka_unit_test(test_an_outdated_or_truncated_move_is_ignored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
