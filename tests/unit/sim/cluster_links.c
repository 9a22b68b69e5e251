/* One bad link does not reach the clients. All times are simulated. */
#include "unit/sim/scenario.h"

static const struct tcp_link distant = {.delay_ns = MS(75)};

/* ---- Large messages ---- */

static void put_megabytes(struct scenario *s, struct tcp_link link)
{
    EACH_SITE (site, s)
        scenario_set_links(s, site, link);
    for (size_t i = 0; i < 4; i++) {
        scenario_put(s, i % 2 ? s->followers[0] : s->leader, MEGABYTE);
        scenario_pass(s, 1000);
        scenario_await(s);
    }
    scenario_pass(s, 15000);
    scenario_await(s);
    assert_int_equal(scenario_failures(s), 0);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void put_on_slow_links(struct scenario *s)
{
    put_megabytes(s, (struct tcp_link){.bytes_per_s = MBIT(5)});
}

static void large_puts_on_slow_links_cause_no_election(void **state)
{
    (void)state;
    scenario_run(3, put_on_slow_links);
    scenario_run(5, put_on_slow_links);
}

static void put_on_distant_links(struct scenario *s)
{
    put_megabytes(s, (struct tcp_link){.bytes_per_s = MBIT(20), .delay_ns = distant.delay_ns});
}

static void large_puts_on_distant_links_cause_no_election(void **state)
{
    (void)state;
    scenario_run(3, put_on_distant_links);
}

static void catch_up(struct scenario *s)
{
    enum { PUTS = 30, TOTAL = 3 * MEGABYTE };
    struct site *late = s->followers[0];
    s->pause_ms = 0;
    site_stop(late, false);
    late->start_ns = UINT64_MAX;
    for (size_t i = 0; i < PUTS; i++)
        scenario_put(s, s->leader, TOTAL / PUTS);
    scenario_await(s);
    scenario_set_links(s, late, (struct tcp_link){.bytes_per_s = MBIT(1)});
    const struct pipe *pipe = &s->c->pipes[s->leader->at][late->at];
    uint64_t before = pipe->bytes;
    late->start_ns = s->c->now_ns;
    scenario_pass(s, 35000);
    assert_int_equal(state_applied(late->node.state), s->c->checker.applied);
    assert_in_range(pipe->bytes - before, TOTAL, TOTAL + TOTAL / 5);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void a_member_that_catches_up_on_a_slow_link_gets_each_entry_once(void **state)
{
    (void)state;
    scenario_run(3, catch_up);
}

/* ---- A missing member ---- */

static void kill_follower(struct scenario *s)
{
    enum { SYNC_MS_MAX = 3 }; /* sim/lib/schedule.h */
    s->pause_ms = 0;
    site_stop(s->followers[0], false);
    s->followers[0]->start_ns = UINT64_MAX;
    for (size_t i = 0; i < 100; i++) {
        scenario_put(s, s->leader, 100);
        scenario_pass(s, rng_between(&s->c->rng, 200, 400));
    }
    assert_int_equal(scenario_failures(s), 0);
    assert_in_range(s->clients[s->leader->at].writes.slowest_ns, 1, 3 * MS(SYNC_MS_MAX));
}

static void a_missing_follower_delays_no_put(void **state)
{
    (void)state;
    scenario_run(3, kill_follower);
    scenario_run(5, kill_follower);
}

/* ---- A cut link ---- */

static void expect_move_around_cut(struct scenario *s)
{
    scenario_pass(s, 5000);
    scenario_measure(s, 30000);
    assert_int_equal(scenario_worst_percent(s), 100);
    assert_int_equal(scenario_lost_leases(s), 0);
    assert_int_equal(scenario_new_terms(s), 1);
    EACH_SITE (site, s) {
        struct leader_move move = member_last_move(site->node.member);
        assert_int_equal(move.reason, MOVE_LINK_DOWN);
        assert_int_equal(move.from, s->leader->links.id);
        assert_int_equal(move.peer, s->followers[0]->links.id);
    }
}

static void cut_link(struct scenario *s)
{
    scenario_grant_leases(s, 10);
    scenario_cut(s->leader, s->followers[0], true);
    expect_move_around_cut(s);
}

static void all_members_serve_after_a_link_of_the_leader_is_cut(void **state)
{
    (void)state;
    scenario_run(3, cut_link);
    scenario_run(5, cut_link);
}

static void cut_outgoing(struct scenario *s)
{
    scenario_grant_leases(s, 10);
    scenario_cut_one_way(s->leader, s->followers[0], true);
    expect_move_around_cut(s);
}

static void all_members_serve_if_a_follower_does_not_hear_the_leader(void **state)
{
    (void)state;
    scenario_run(3, cut_outgoing);
    scenario_run(5, cut_outgoing);
}

static void cut_incoming(struct scenario *s)
{
    scenario_grant_leases(s, 10);
    scenario_cut_one_way(s->followers[0], s->leader, true);
    expect_move_around_cut(s);
}

static void all_members_serve_if_the_leader_does_not_hear_a_follower(void **state)
{
    (void)state;
    scenario_run(3, cut_incoming);
    scenario_run(5, cut_incoming);
}

static void cut_followers(struct scenario *s)
{
    scenario_cut(s->followers[0], s->followers[1], true);
    scenario_measure(s, 30000);
    assert_int_equal(scenario_worst_percent(s), 100);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void a_cut_between_followers_changes_nothing(void **state)
{
    (void)state;
    scenario_run(3, cut_followers);
    scenario_run(5, cut_followers);
}

/* ---- Distance and loss ---- */

static void expect_prompt_followers(struct scenario *s, struct tcp_link link, uint64_t percent)
{
    scenario_set_links(s, s->leader, link);
    scenario_pass(s, 20000);
    scenario_measure(s, 30000);
    for (size_t i = 0; i < s->n - 1; i++)
        assert_in_range(scenario_prompt_percent(s, s->followers[i]), percent, 100);
    assert_int_equal(scenario_failures(s), 0);
    assert_int_equal(scenario_new_terms(s), 1);
}

static void move_leader_away(struct scenario *s)
{
    expect_prompt_followers(s, distant, 100);
    assert_int_equal(member_move_count(s->leader->node.member, MOVE_LINK_SLOW), 1);
}

static void a_distant_leader_hands_over(void **state)
{
    (void)state;
    scenario_run(3, move_leader_away);
    scenario_run(5, move_leader_away);
}

static void lose_packets(struct scenario *s)
{
    expect_prompt_followers(s, (struct tcp_link){.loss_ppm = 80000}, 97);
}

static void a_leader_whose_links_lose_packets_hands_over(void **state)
{
    (void)state;
    scenario_run(3, lose_packets);
}

/* Such links are also down now and then, so either reason can come first. */
static void moderate_load_does_not_hide_packet_loss(void **state)
{
    (void)state;
    struct scenario s;
    scenario_init(&s, 3, 4);
    scenario_start(&s);
    s.pause_ms = 10;
    scenario_set_links(&s, s.leader, (struct tcp_link){.loss_ppm = 30000});
    scenario_measure(&s, 25000);
    assert_int_equal(member_move_count(s.leader->node.member, MOVE_LINK_SLOW) +
                         member_move_count(s.leader->node.member, MOVE_LINK_DOWN),
                     1);
    scenario_fini(&s);
}

static void delay_one_link(struct scenario *s)
{
    scenario_set_link(s->leader, s->followers[0], (struct tcp_link){.delay_ns = MS(150)});
    scenario_measure(s, 20000);
    assert_int_equal(scenario_failures(s), 0);
    scenario_measure(s, 30000);
    assert_int_equal(scenario_worst_percent(s), 100);
    assert_int_equal(scenario_new_terms(s), 1);
}

static void the_leadership_moves_away_from_a_single_delayed_link(void **state)
{
    (void)state;
    scenario_run(3, delay_one_link);
    scenario_run(5, delay_one_link);
}

static void delay_one_of_the_imperfect_links(struct scenario *s)
{
    EACH_SITE (site, s)
        scenario_set_links(s, site, (struct tcp_link){.loss_ppm = 10000});
    scenario_set_link(s->leader, s->followers[0], (struct tcp_link){.delay_ns = MS(400)});
    scenario_measure(s, 40000);
    assert_int_equal(member_move_count(s->leader->node.member, MOVE_LINK_SLOW), 1);
    assert_int_equal(scenario_new_terms(s), 1);
}

static void slight_loss_on_other_links_does_not_hide_a_delayed_link(void **state)
{
    (void)state;
    scenario_run(3, delay_one_of_the_imperfect_links);
}

/* The link carries less than the clients write. */
static void throttle_one_link(struct scenario *s)
{
    scenario_set_link(s->leader, s->followers[0], (struct tcp_link){.bytes_per_s = MBIT(1)});
    for (size_t i = 0; i < 200; i++) {
        if (i == 150)
            scenario_forget(s);
        scenario_put(s, s->followers[1], 50000);
        scenario_pass(s, 200);
    }
    scenario_await(s);
    assert_int_equal(scenario_worst_percent(s), 100);
    assert_int_equal(scenario_new_terms(s), 1);
}

static void the_leadership_moves_away_from_a_single_overloaded_link(void **state)
{
    (void)state;
    scenario_run(3, throttle_one_link);
}

static void write_steadily(struct scenario *s, uint64_t bytes_per_s, unsigned seconds)
{
    enum { PUTS_PER_S = 5 };
    s->pause_ms = 0;
    for (unsigned i = 0; i < seconds * PUTS_PER_S; i++) {
        scenario_put(s, s->leader, bytes_per_s / PUTS_PER_S);
        scenario_pass(s, 1000 / PUTS_PER_S);
    }
    scenario_await(s);
}

static void restart_behind_throttled_link(struct scenario *s, unsigned down_s)
{
    struct site *late = s->followers[0];
    site_stop(late, false);
    late->start_ns = UINT64_MAX;
    write_steadily(s, MBIT(2), down_s);
    scenario_set_link(s->leader, late, (struct tcp_link){.bytes_per_s = MBIT(1)});
    late->start_ns = s->c->now_ns;
}

static void fall_behind(struct scenario *s)
{
    restart_behind_throttled_link(s, 3);
    write_steadily(s, MBIT(2), 40);
    assert_int_equal(state_applied(s->followers[0]->node.state), s->c->checker.applied);
    assert_int_equal(member_move_count(s->leader->node.member, MOVE_LINK_SLOW), 1);
    assert_int_equal(scenario_new_terms(s), 1);
}

static void the_leadership_moves_if_a_member_cannot_catch_up_on_its_link(void **state)
{
    (void)state;
    scenario_run(3, fall_behind);
}

static void catch_up_under_load(struct scenario *s)
{
    restart_behind_throttled_link(s, 15);
    scenario_set_links(s, s->followers[0], (struct tcp_link){.bytes_per_s = MBIT(1)});
    write_steadily(s, MBIT(1) / 2, 55);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void the_leader_stays_while_a_member_catches_up_on_equal_links(void **state)
{
    (void)state;
    scenario_run(3, catch_up_under_load);
}

static void throttle_two_members(struct scenario *s)
{
    for (size_t i = 0; i < 2; i++)
        scenario_set_links(s, s->followers[i], (struct tcp_link){.bytes_per_s = MBIT(1)});
    write_steadily(s, MBIT(1) * 3 / 2, 70);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void two_members_that_fall_behind_cause_no_move(void **state)
{
    (void)state;
    scenario_run(5, throttle_two_members);
}

/* ---- Load at every member ---- */

/* Each member writes five objects of the size of a Kubernetes pod per second. */
static void write_everywhere(struct scenario *s, unsigned seconds)
{
    for (size_t i = 0; i < seconds * s->n * 5; i++) {
        scenario_put(s, &s->c->sites[i % s->n], 6000);
        scenario_pass(s, 200 / s->n);
    }
}

static void expect_prompt_under_load(struct scenario *s)
{
    scenario_grant_leases(s, 10);
    write_everywhere(s, 25);
    scenario_forget(s);
    write_everywhere(s, 20);
    scenario_await(s);
    assert_int_equal(scenario_lost_leases(s), 0);
    assert_int_equal(scenario_new_terms(s), 1);
    for (size_t i = 0; i < s->n - 1; i++)
        assert_int_equal(scenario_prompt_percent(s, s->followers[i]), 100);
}

static const struct tcp_link bad_links[] = {{.bytes_per_s = MBIT(1) / 2}, {.delay_ns = MS(150)}};

static void degrade_one_loaded_link(struct scenario *s)
{
    scenario_set_link(s->leader, s->followers[0], bad_links[s->c->opt.seed % 2]);
    expect_prompt_under_load(s);
    assert_int_equal(scenario_prompt_percent(s, s->leader), 100);
}

static void writes_at_every_member_do_not_hide_a_bad_link(void **state)
{
    (void)state;
    scenario_run(3, degrade_one_loaded_link);
    scenario_run(5, degrade_one_loaded_link);
}

static void without_load_tests_a_link_that_is_slower_than_another_is_still_avoided(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 2; seed++) {
        struct scenario s;
        scenario_init(&s, 3, seed);
        EACH_SITE (site, &s)
            site->lacks_handover = true;
        scenario_start(&s);
        scenario_set_link(s.leader, s.followers[0], bad_links[seed % 2]);
        write_everywhere(&s, 25);
        assert_ptr_equal(scenario_leader(&s), s.followers[1]);
        scenario_fini(&s);
    }
}

static void move_loaded_leader_away(struct scenario *s)
{
    scenario_set_links(s, s->leader, distant);
    expect_prompt_under_load(s);
}

static void writes_at_every_member_do_not_hide_a_distant_leader(void **state)
{
    (void)state;
    scenario_run(3, move_loaded_leader_away);
}

static void overload_one_member(struct scenario *s)
{
    enum { SECONDS = 120 };
    const struct pipe *idle = &s->c->pipes[s->followers[1]->at][s->followers[0]->at];
    scenario_set_links(s, s->followers[0], (struct tcp_link){.bytes_per_s = MBIT(1)});
    write_steadily(s, MBIT(1) * 5 / 4, SECONDS);
    assert_int_equal(scenario_new_terms(s), 0);
    assert_in_range(idle->bytes, MBIT(1), SECONDS * MBIT(1) / 20);
}

static void load_tests_of_equal_links_add_little_traffic(void **state)
{
    (void)state;
    scenario_run(3, overload_one_member);
}

/* ---- A leader that cannot lead ---- */

static void expect_new_leader(struct scenario *s, uint64_t within_ms)
{
    scenario_pass(s, within_ms);
    assert_false(consensus_is_leader(s->leader->node.consensus));
    scenario_measure(s, 10000);
    for (size_t i = 0; i < s->n - 1; i++)
        assert_int_equal(scenario_prompt_percent(s, s->followers[i]), 100);
}

static void isolate_leader(struct scenario *s)
{
    for (size_t i = 0; i < s->n - 1; i++)
        scenario_cut(s->leader, s->followers[i], true);
    expect_new_leader(s, 2 * CONSENSUS_ELECTION_MS + 2 * CONSENSUS_HEARTBEAT_MS);
    assert_int_equal(s->clients[s->leader->at].writes.succeeded, 0);
    assert_int_equal(s->clients[s->leader->at].reads.succeeded, 0);
}

static void an_isolated_leader_loses_office(void **state)
{
    (void)state;
    scenario_run(3, isolate_leader);
    scenario_run(5, isolate_leader);
}

/* Two packets of a large message arrive in each election timeout. */
static void trickle(struct scenario *s)
{
    for (size_t i = 0; i < s->n - 1; i++)
        net_set_link(s->leader, s->followers[i], (struct tcp_link){.bytes_per_s = 3000});
    scenario_put(s, s->leader, MEGABYTE);
    expect_new_leader(s, 5000);
}

static void a_trickling_leader_loses_office(void **state)
{
    (void)state;
    scenario_run(3, trickle);
    scenario_run(5, trickle);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(large_puts_on_slow_links_cause_no_election),
        cmocka_unit_test(large_puts_on_distant_links_cause_no_election),
        cmocka_unit_test(a_member_that_catches_up_on_a_slow_link_gets_each_entry_once),
        cmocka_unit_test(a_missing_follower_delays_no_put),
        cmocka_unit_test(all_members_serve_after_a_link_of_the_leader_is_cut),
        cmocka_unit_test(all_members_serve_if_a_follower_does_not_hear_the_leader),
        cmocka_unit_test(all_members_serve_if_the_leader_does_not_hear_a_follower),
        cmocka_unit_test(a_cut_between_followers_changes_nothing),
        cmocka_unit_test(a_distant_leader_hands_over),
        cmocka_unit_test(a_leader_whose_links_lose_packets_hands_over),
        cmocka_unit_test(moderate_load_does_not_hide_packet_loss),
        cmocka_unit_test(the_leadership_moves_away_from_a_single_delayed_link),
        cmocka_unit_test(the_leadership_moves_away_from_a_single_overloaded_link),
        cmocka_unit_test(slight_loss_on_other_links_does_not_hide_a_delayed_link),
        cmocka_unit_test(the_leadership_moves_if_a_member_cannot_catch_up_on_its_link),
        cmocka_unit_test(the_leader_stays_while_a_member_catches_up_on_equal_links),
        cmocka_unit_test(writes_at_every_member_do_not_hide_a_bad_link),
        cmocka_unit_test(without_load_tests_a_link_that_is_slower_than_another_is_still_avoided),
        cmocka_unit_test(writes_at_every_member_do_not_hide_a_distant_leader),
        cmocka_unit_test(load_tests_of_equal_links_add_little_traffic),
        cmocka_unit_test(two_members_that_fall_behind_cause_no_move),
        cmocka_unit_test(an_isolated_leader_loses_office),
        cmocka_unit_test(a_trickling_leader_loses_office),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
