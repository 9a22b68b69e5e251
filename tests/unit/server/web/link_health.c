/* Only a fault of the link itself makes a link bad. */
#include "server/web/link_health.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct member_report reports[3];
static struct member_reports all;

static struct condition_link *link_of(uint64_t by, uint64_t peer)
{
    return &reports[by - 1].condition.links[peer - 1 - (peer > by)];
}

static void set_link(uint64_t a, uint64_t b, enum link_state state, uint32_t ms, uint32_t high_ms)
{
    *link_of(a, b) = (struct condition_link){b, state, ms * 1000, high_ms * 1000};
    *link_of(b, a) = (struct condition_link){a, state, ms * 1000, high_ms * 1000};
}

static void three_sites(void)
{
    for (size_t i = 0; i < 3; i++)
        reports[i] = (struct member_report){i + 1, {.link_n = 2}};
    all = (struct member_reports){reports, 3};
    set_link(1, 2, LINK_UP, 2, 30);
    set_link(2, 3, LINK_UP, 150, 190);
    set_link(1, 3, LINK_UP, 230, 320);
}

static void assert_link(uint64_t a, uint64_t b, const char *wanted)
{
    const char *state = link_health_of(&all, a, b).state;
    assert_string_equal(state ? state : "none", wanted);
}

static void test_distance_is_no_fault_unless_a_detour_is_much_faster(void **state)
{
    (void)state;
    three_sites();
    assert_link(1, 2, "up");
    assert_link(2, 3, "up");
    assert_link(1, 3, "up");
    set_link(2, 3, LINK_UP, 88, 88);
    assert_link(1, 3, "up");
    set_link(2, 3, LINK_UP, 87, 87);
    assert_link(1, 3, "slow");
    set_link(2, 3, LINK_UP, 0, 0); /* not measured yet */
    assert_link(1, 3, "up");
    set_link(2, 3, LINK_UP, 2, 2);
    set_link(1, 3, LINK_UP, 230, 2); /* load does not excuse it */
    assert_link(1, 3, "slow");
}

static void test_both_ends_must_see_the_loss(void **state)
{
    (void)state;
    three_sites();
    link_of(1, 2)->rtt_high_us = 54000;
    assert_link(1, 2, "up");
    link_of(2, 1)->rtt_high_us = 54000;
    assert_link(1, 2, "lossy");
}

static void test_a_dead_member_has_no_bad_links(void **state)
{
    (void)state;
    three_sites();
    set_link(1, 3, LINK_DOWN, 0, 0);
    all.n = 2;
    assert_link(1, 3, "down");
    set_link(2, 3, LINK_DOWN, 0, 0);
    assert_link(1, 3, "none");
    assert_link(2, 3, "none");
    assert_link(1, 2, "up");
}

static void test_a_link_between_sites_is_down_if_one_end_expects_it(void **state)
{
    (void)state;
    three_sites();
    set_link(1, 3, LINK_DOWN, 0, 0);
    link_of(1, 3)->between_sites = true;
    assert_link(1, 3, "down");
    link_of(3, 1)->between_sites = true;
    assert_link(1, 3, "between_sites");
    all.n = 1; /* the centre of the star has stopped */
    link_of(1, 2)->state = LINK_DOWN;
    assert_link(1, 3, "between_sites");
}

static void test_a_missing_report_does_not_make_a_link_one_way(void **state)
{
    (void)state;
    three_sites();
    all.n = 2;
    link_of(1, 3)->state = LINK_ONE_WAY;
    assert_link(1, 3, "none");
}

static void test_a_one_way_link_has_a_direction(void **state)
{
    (void)state;
    for (uint64_t sender = 1; sender <= 2; sender++) {
        three_sites();
        link_of(sender, 3 - sender)->state = LINK_ONE_WAY;
        assert_link(1, 2, "none");
        link_of(3 - sender, sender)->state = LINK_DOWN;
        assert_link(1, 2, "one_way");
        assert_int_equal(link_health_of(&all, 1, 2).from, sender);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_distance_is_no_fault_unless_a_detour_is_much_faster),
        cmocka_unit_test(test_both_ends_must_see_the_loss),
        cmocka_unit_test(test_a_dead_member_has_no_bad_links),
        cmocka_unit_test(test_a_link_between_sites_is_down_if_one_end_expects_it),
        cmocka_unit_test(test_a_missing_report_does_not_make_a_link_one_way),
        cmocka_unit_test(test_a_one_way_link_has_a_direction),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
