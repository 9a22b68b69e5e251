/* The leadership moves only for a reason, and not too often. All times are simulated. */
#include "db/member/placement.h"
#include "unit/seeds.h"
#include "unit/sim/scenario.h"

#define MINUTE_MS ((uint64_t)60000)

/* ---- Equal members ---- */

static void stay_healthy(struct scenario *s)
{
    scenario_measure(s, MINUTE_MS);
    assert_int_equal(scenario_worst_percent(s), 100);
    assert_int_equal(s->result.applied_ahead, 0);
    s->pause_ms = 0;
    scenario_pass(s, MINUTE_MS);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void a_healthy_cluster_keeps_its_leader_and_applies_nothing_ahead(void **state)
{
    (void)state;
    scenario_run(3, stay_healthy);
    scenario_run(5, stay_healthy);
}

static void expect_no_move(struct scenario *s, struct tcp_link link)
{
    EACH_SITE (site, s)
        scenario_set_links(s, site, link);
    scenario_measure(s, 3 * MINUTE_MS);
    assert_int_equal(scenario_failures(s), 0);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void spread_evenly(struct scenario *s)
{
    expect_no_move(s, (struct tcp_link){.delay_ns = MS(40)});
}

static void equally_distant_members_keep_their_leader(void **state)
{
    (void)state;
    scenario_run(3, spread_evenly);
}

static void lose_evenly(struct scenario *s)
{
    expect_no_move(s, (struct tcp_link){.delay_ns = MS(2), .loss_ppm = 20000});
}

static void equally_lossy_links_cause_no_move(void **state)
{
    (void)state;
    scenario_run(3, lose_evenly);
}

static void lose_at_one_member(struct scenario *s)
{
    scenario_set_links(s, s->followers[0], (struct tcp_link){.delay_ns = MS(2), .loss_ppm = 50000});
    scenario_measure(s, 3 * MINUTE_MS);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void one_member_whose_links_all_lose_packets_causes_no_move(void **state)
{
    (void)state;
    scenario_run(3, lose_at_one_member);
}

/* Only the leader's links carry the load, so they look worse than those between the followers. */
static void saturate_links(struct scenario *s)
{
    const struct tally *writes = &s->clients[s->leader->at].writes;
    size_t value_bytes = (size_t)1000 << 2 * (s->c->opt.seed % 4);
    s->pause_ms = 0;
    EACH_SITE (site, s)
        scenario_set_links(s, site, (struct tcp_link){.bytes_per_s = MBIT(1), .delay_ns = MS(1)});
    for (uint64_t ms = 0; ms < MINUTE_MS; ms += 10) {
        while (writes->failed == 0 && writes->sent - writes->succeeded < 8)
            scenario_put(s, s->leader, value_bytes);
        scenario_pass(s, 10);
    }
    assert_int_equal(scenario_new_terms(s), 0);
    assert_int_equal(writes->failed, 0);
    assert_in_range(writes->succeeded * value_bytes, 45 * MBIT(1), 60 * MBIT(1));
}

static void load_that_saturates_equal_links_causes_no_move(void **state)
{
    (void)state;
    scenario_run(3, saturate_links);
}

static void load_slow_links_lightly(struct scenario *s)
{
    s->pause_ms = 0;
    EACH_SITE (site, s)
        scenario_set_links(s, site, (struct tcp_link){.bytes_per_s = MBIT(1), .delay_ns = MS(1)});
    for (size_t i = 0; i < 300; i++) {
        scenario_put(s, &s->c->sites[i % s->n], 4000);
        scenario_pass(s, rng_between(&s->c->rng, 100, 300));
    }
    scenario_await(s);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void light_load_on_equally_slow_links_causes_no_move(void **state)
{
    (void)state;
    scenario_run(3, load_slow_links_lightly);
}

static void stall_in_turn(struct scenario *s)
{
    for (size_t i = 0; i < 20; i++) {
        trouble_hang(&s->c->sites[i % s->n], SITE_DISK, MS(800));
        scenario_pass(s, 3000);
    }
    scenario_await(s);
    assert_in_range(scenario_worst_percent(s), 95, 100);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void disks_that_stall_in_turn_cause_no_move(void **state)
{
    (void)state;
    scenario_run(3, stall_in_turn);
}

static void hang_each_leader_then_delay(struct scenario *s)
{
    for (size_t i = 0; i <= PLACEMENT_STREAK_MAX; i++) {
        trouble_hang(scenario_leader(s), SITE_DISK, MS(5000));
        scenario_pass(s, 10000);
    }
    assert_int_equal(scenario_new_terms(s), PLACEMENT_STREAK_MAX + 1);
    struct site *distant = scenario_leader(s);
    scenario_set_links(s, distant, (struct tcp_link){.delay_ns = MS(75)});
    scenario_pass(s, 20000);
    assert_ptr_not_equal(scenario_leader(s), distant);
}

static void moves_because_of_disks_do_not_delay_a_move_because_of_links(void **state)
{
    (void)state;
    scenario_run(3, hang_each_leader_then_delay);
}

/* The members in the bit set wait for a processor for most of the time. */
static void starve(struct scenario *s, unsigned members)
{
    struct cluster *c = s->c;
    for (uint64_t ms = 0; ms < MINUTE_MS; ms += 5) {
        EACH_SITE (site, s)
            if (members >> site->at & 1 && site->still_until_ns == 0)
                site->still_until_ns = c->now_ns + odds_within_ms(&c->rng, 150);
        scenario_pass(s, 5);
    }
    scenario_await(s);
    assert_int_equal(scenario_failures(s), 0);
}

static void starve_leader(struct scenario *s)
{
    starve(s, 1u << s->leader->at);
    assert_int_equal(member_move_count(s->leader->node.member, MOVE_CPU_SLOW), 1);
    assert_int_equal(scenario_new_terms(s), 1);
}

static void a_leader_that_is_short_of_cpu_time_hands_over(void **state)
{
    (void)state;
    scenario_run(3, starve_leader);
}

static void starve_follower(struct scenario *s)
{
    starve(s, 1u << s->followers[0]->at);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void a_busy_processor_of_a_follower_causes_no_move(void **state)
{
    (void)state;
    scenario_run(3, starve_follower);
}

static void starve_all(struct scenario *s)
{
    starve(s, s->c->existing);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void busy_processors_of_all_members_cause_no_move(void **state)
{
    (void)state;
    scenario_run(3, starve_all);
    scenario_run(5, starve_all);
}

/* ---- Priorities and the operator ---- */

static void restart_with_priority(struct scenario *s, struct site *site, int32_t priority)
{
    site->links.leader_priority = priority;
    site_stop(site, false);
    site->start_ns = s->c->now_ns;
}

static void move_leader(struct scenario *s, const struct site *to)
{
    struct site *leader = scenario_leader(s);
    assert_int_equal(member_transfer(leader->node.member, to->links.id, MOVE_OPERATOR), RC_OK);
    leader->busy = true;
    scenario_pass(s, 1000);
    assert_ptr_equal(scenario_leader(s), to);
}

static void prefer_follower(struct scenario *s)
{
    restart_with_priority(s, s->followers[1], 1);
    scenario_pass(s, 9000);
    assert_int_equal(scenario_new_terms(s), 0);
    scenario_measure(s, 6000);
    assert_int_equal(scenario_worst_percent(s), 100);
    assert_ptr_equal(scenario_leader(s), s->followers[1]);
    assert_int_equal(member_last_move(s->followers[1]->node.member).reason, MOVE_PRIORITY);
}

static void the_member_with_the_highest_priority_leads_after_ten_seconds(void **state)
{
    (void)state;
    scenario_run(3, prefer_follower);
    scenario_run(5, prefer_follower);
}

/* The members in the bit set stall for 150 ms in each second, like a throttled virtual machine. */
static void prefer_follower_with_stalls(struct scenario *s, unsigned members)
{
    restart_with_priority(s, s->followers[1], 1);
    for (uint64_t ms = 0; ms < MINUTE_MS; ms += 1000) {
        EACH_SITE (site, s)
            if (members >> site->at & 1)
                site->still_until_ns = s->c->now_ns + MS(150);
        scenario_pass(s, 1000);
    }
}

static void prefer_follower_while_all_stall(struct scenario *s)
{
    prefer_follower_with_stalls(s, s->c->existing);
    assert_ptr_equal(scenario_leader(s), s->followers[1]);
    assert_int_equal(scenario_new_terms(s), 1);
}

static void prefer_follower_that_stalls(struct scenario *s)
{
    prefer_follower_with_stalls(s, 1u << s->followers[1]->at);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void stalls_override_a_priority_only_if_the_leader_has_none(void **state)
{
    (void)state;
    scenario_run(3, prefer_follower_that_stalls);
    scenario_run(3, prefer_follower_while_all_stall);
}

static void lose_first_transfer(struct scenario *s)
{
    struct site *preferred = s->followers[1];
    scenario_set_links(s, preferred, (struct tcp_link){.delay_ns = MS(5)});
    restart_with_priority(s, preferred, 1);
    for (unsigned ms = 0; consensus_transferee(s->leader->node.consensus) == 0; ms++) {
        assert_in_range(ms, 0, 15000);
        scenario_pass(s, 1);
    }
    site_stop(preferred, false);
    preferred->start_ns = s->c->now_ns + MS(CONSENSUS_ELECTION_MS + 200);
    scenario_pass(s, 2000);
    assert_int_equal(scenario_new_terms(s), 0);
    scenario_measure(s, 6000);
    assert_ptr_equal(scenario_leader(s), preferred);
}

static void a_failed_transfer_does_not_restart_the_wait(void **state)
{
    (void)state;
    scenario_run(3, lose_first_transfer);
}

static void cut_between_two_sites(struct scenario *s)
{
    struct site *arbiter = s->followers[1];
    restart_with_priority(s, arbiter, -1);
    scenario_pass(s, 5000);
    scenario_cut(s->leader, s->followers[0], true);
    scenario_pass(s, 5000);
    scenario_measure(s, MINUTE_MS);
    assert_int_equal(scenario_worst_percent(s), 100);
    assert_ptr_equal(scenario_leader(s), arbiter);
    scenario_cut(s->leader, s->followers[0], false);
    s->pause_ms = 5000;
    scenario_pass(s, 10 * MINUTE_MS);
    assert_ptr_not_equal(scenario_leader(s), arbiter);
    assert_int_equal(scenario_new_terms(s), 2);
}

static void a_member_with_a_low_priority_leads_only_while_it_must(void **state)
{
    (void)state;
    scenario_run(3, cut_between_two_sites);
}

static void choose_bad_leader(struct scenario *s)
{
    struct site *chosen = s->followers[0];
    restart_with_priority(s, chosen, -1);
    scenario_set_links(s, chosen, (struct tcp_link){.delay_ns = MS(50)});
    scenario_pass(s, 5000);
    move_leader(s, chosen);
    scenario_pass(s, 3 * MINUTE_MS);
    assert_int_equal(scenario_new_terms(s), 1);
    scenario_cut(chosen, s->leader, true);
    scenario_pass(s, 5000);
    assert_ptr_equal(scenario_leader(s), s->followers[1]);
}

static void the_leader_that_an_operator_chose_stays_until_a_link_is_cut(void **state)
{
    (void)state;
    scenario_run(3, choose_bad_leader);
}

/* ---- A star: the followers have no link to each other ---- */

static void make_star(struct scenario *s)
{
    scenario_cut(s->followers[0], s->followers[1], true);
    scenario_pass(s, 3000);
    scenario_forget(s);
}

static void degrade_centre(struct scenario *s)
{
    make_star(s);
    trouble_hang(s->leader, SITE_DISK, MS(10000));
    scenario_pass(s, 15000);
    scenario_slow_disk(s->leader, SITE_DISK, 300);
    scenario_pass(s, MINUTE_MS);
    scenario_await(s);
    assert_int_equal(scenario_failures(s), 0);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void the_centre_of_a_star_keeps_the_lead_with_a_hung_or_slow_disk(void **state)
{
    (void)state;
    scenario_run(3, degrade_centre);
}

static void restart_centre(struct scenario *s)
{
    make_star(s);
    for (size_t i = 0; i < 10; i++) {
        restart_with_priority(s, s->leader, 0);
        scenario_pass(s, 8000);
        assert_ptr_equal(scenario_leader(s), s->leader);
    }
}

static void the_centre_of_a_star_regains_the_lead_after_each_restart(void **state)
{
    (void)state;
    scenario_run(3, restart_centre);
}

/* ---- A flapping link ---- */

static void flap_for_an_hour(uint64_t down_ms, uint64_t up_ms, int32_t priority)
{
    struct scenario s;
    scenario_init(&s, 3, down_ms + up_ms);
    scenario_start(&s);
    s.pause_ms = 10000;
    restart_with_priority(&s, s.followers[1], priority);
    scenario_pass(&s, 1000);
    scenario_grant_leases(&s, 10);
    for (uint64_t ms = 0; ms < 60 * MINUTE_MS; ms += down_ms + up_ms) {
        scenario_cut(s.leader, s.followers[0], true);
        scenario_pass(&s, down_ms);
        scenario_cut(s.leader, s.followers[0], false);
        scenario_pass(&s, up_ms);
    }
    assert_in_range(scenario_new_terms(&s), 0, 6);
    assert_int_equal(scenario_lost_leases(&s), 0);
    scenario_fini(&s);
}

static void flap_with_several_periods(int32_t priority)
{
    static const uint64_t ms[][2] = {
        {15000, 45000}, {1500, 1500}, {5000, 15000}, {60000, 240000}, {30000, 690000}};
    for (size_t i = 0; i < seed_count(ARRAY_LEN(ms)) && i < ARRAY_LEN(ms); i++)
        flap_for_an_hour(ms[i][0], ms[i][1], priority);
}

static void a_flapping_link_causes_at_most_six_moves_in_an_hour(void **state)
{
    (void)state;
    flap_with_several_periods(0);
}

static void a_flapping_link_between_preferred_members_causes_at_most_six_moves(void **state)
{
    (void)state;
    flap_with_several_periods(-1);
}

/* ---- Members without reports ---- */

/* Run the test with each nonempty set of members that have only peer protocol 2. */
static void in_mixed_clusters(void (*test)(struct scenario *s))
{
    for (unsigned older = 1; older < 1u << 3; older++) {
        struct scenario s;
        scenario_init(&s, 3, 1);
        EACH_SITE (site, &s)
            site->lacks_reports = older >> site->at & 1;
        scenario_start(&s);
        test(&s);
        scenario_fini(&s);
    }
}

static void a_healthy_mixed_cluster_keeps_its_leader(void **state)
{
    (void)state;
    in_mixed_clusters(stay_healthy);
}

static void cut_and_move_by_hand(struct scenario *s)
{
    scenario_cut(s->leader, s->followers[0], true);
    scenario_measure(s, 20000);
    assert_in_range(scenario_new_terms(s), 0, 1);
    assert_int_equal(scenario_prompt_percent(s, s->leader), 100);
    assert_int_equal(scenario_prompt_percent(s, s->followers[1]), 100);
    if (scenario_leader(s) != s->followers[1])
        move_leader(s, s->followers[1]);
    scenario_measure(s, 20000);
    assert_int_equal(scenario_worst_percent(s), 100);
}

static void a_cut_link_in_a_mixed_cluster_affects_only_one_member(void **state)
{
    (void)state;
    in_mixed_clusters(cut_and_move_by_hand);
}

static void hang_leader(struct scenario *s)
{
    trouble_hang(s->leader, SITE_DISK, MS(20000));
    scenario_pass(s, 4500);
    assert_ptr_not_equal(scenario_leader(s), s->leader);
    scenario_measure(s, 5000);
    assert_int_equal(scenario_prompt_percent(s, s->followers[0]), 100);
    assert_int_equal(scenario_prompt_percent(s, s->followers[1]), 100);
}

static void a_leader_with_a_hung_disk_hands_over_in_a_mixed_cluster(void **state)
{
    (void)state;
    in_mixed_clusters(hang_leader);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_healthy_cluster_keeps_its_leader_and_applies_nothing_ahead),
        cmocka_unit_test(equally_distant_members_keep_their_leader),
        cmocka_unit_test(equally_lossy_links_cause_no_move),
        cmocka_unit_test(light_load_on_equally_slow_links_causes_no_move),
        cmocka_unit_test(load_that_saturates_equal_links_causes_no_move),
        cmocka_unit_test(one_member_whose_links_all_lose_packets_causes_no_move),
        cmocka_unit_test(disks_that_stall_in_turn_cause_no_move),
        cmocka_unit_test(moves_because_of_disks_do_not_delay_a_move_because_of_links),
        cmocka_unit_test(a_leader_that_is_short_of_cpu_time_hands_over),
        cmocka_unit_test(a_busy_processor_of_a_follower_causes_no_move),
        cmocka_unit_test(the_centre_of_a_star_keeps_the_lead_with_a_hung_or_slow_disk),
        cmocka_unit_test(the_centre_of_a_star_regains_the_lead_after_each_restart),
        cmocka_unit_test(busy_processors_of_all_members_cause_no_move),
        cmocka_unit_test(the_member_with_the_highest_priority_leads_after_ten_seconds),
        cmocka_unit_test(stalls_override_a_priority_only_if_the_leader_has_none),
        cmocka_unit_test(a_failed_transfer_does_not_restart_the_wait),
        cmocka_unit_test(a_member_with_a_low_priority_leads_only_while_it_must),
        cmocka_unit_test(the_leader_that_an_operator_chose_stays_until_a_link_is_cut),
        cmocka_unit_test(a_flapping_link_causes_at_most_six_moves_in_an_hour),
        cmocka_unit_test(a_flapping_link_between_preferred_members_causes_at_most_six_moves),
        cmocka_unit_test(a_healthy_mixed_cluster_keeps_its_leader),
        cmocka_unit_test(a_cut_link_in_a_mixed_cluster_affects_only_one_member),
        cmocka_unit_test(a_leader_with_a_hung_disk_hands_over_in_a_mixed_cluster),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
