/* Clusters in which some members never have a link. The first leader is the centre of a star, or
 * one of the two reachable members of five. All times are simulated. */
#include "db/member/reach.h"
#include "db/member/serving.h"
#include "db/mvcc/map_storage.h"
#include "unit/sim/scenario.h"

/* ---- Layouts ---- */

/* Cut all links between the followers from `first` on, and wait until they count as missing. */
static void make_leaves(struct scenario *s, size_t first)
{
    for (size_t a = first; a + 1 < s->n; a++)
        for (size_t b = first; b < a; b++)
            scenario_cut(s->followers[a], s->followers[b], true);
    scenario_pass(s, 15000);
    scenario_forget(s);
}

static void make_layout(struct scenario *s)
{
    make_leaves(s, s->n == 3 ? 0 : 1);
}

static struct site *leaf_of(const struct scenario *s)
{
    return s->followers[s->n - 2];
}

static bool reaches_all(const struct scenario *s, const struct site *site)
{
    return site == s->leader || (s->n == 5 && site == s->followers[0]);
}

static bool all_follow(struct scenario *s, const struct site *leader)
{
    EACH_SITE (site, s)
        if (!site->up || consensus_connected_leader(site->node.consensus) != leader->links.id)
            return false;
    return true;
}

static void move_leader(struct scenario *s, const struct site *to)
{
    struct site *leader = scenario_leader(s);
    assert_int_equal(member_transfer(leader->node.member, to->links.id, MOVE_OPERATOR), RC_OK);
    leader->busy = true;
    scenario_pass(s, 500);
    assert_ptr_equal(scenario_leader(s), to);
}

/* ---- move-leader ---- */

static void ask_each_to_lead(struct scenario *s)
{
    make_layout(s);
    EACH_SITE (site, s) {
        scenario_forget(s);
        move_leader(s, site);
        scenario_pass(s, 2500);
        assert_true(reaches_all(s, scenario_leader(s)));
        scenario_await(s);
        assert_int_equal(scenario_failures(s), 0);
        scenario_measure(s, 5000);
        assert_int_equal(scenario_worst_percent(s), 100);
    }
}

static void every_member_serves_after_each_was_asked_to_lead(void **state)
{
    (void)state;
    scenario_run(3, ask_each_to_lead);
    scenario_run(5, ask_each_to_lead);
}

static void ask_leaf_with_lossy_links(struct scenario *s)
{
    make_layout(s);
    scenario_set_link(s->leader, s->followers[0],
                      (struct tcp_link){.delay_ns = MS(10), .loss_ppm = 50000});
    scenario_pass(s, 15000);
    move_leader(s, leaf_of(s));
    scenario_pass(s, 4000);
    assert_ptr_equal(scenario_leader(s), s->leader);
}

static void packet_loss_does_not_delay_the_return_to_the_centre(void **state)
{
    (void)state;
    scenario_run(3, ask_leaf_with_lossy_links);
}

/* ---- Restarts of the centre ---- */

static void restart_centre(struct scenario *s)
{
    unsigned leaf_wins = 0;
    make_layout(s);
    for (size_t i = 0; i < 20; i++) {
        bool has_won = false;
        uint64_t leaf_led_ms = 0;
        site_stop(s->leader, i % 2);
        s->leader->start_ns = s->c->now_ns + MS(rng_below(&s->c->rng, 3000));
        while (!s->leader->up)
            scenario_pass(s, 10);
        for (uint64_t ms = 0; !all_follow(s, s->leader); ms += 10) {
            assert_in_range(ms, 0, 5000);
            scenario_pass(s, 10);
            bool leaf_leads = consensus_is_leader(s->followers[0]->node.consensus) ||
                              consensus_is_leader(s->followers[1]->node.consensus);
            has_won = has_won || leaf_leads;
            leaf_led_ms += leaf_leads ? 10 : 0;
        }
        assert_in_range(leaf_led_ms, 0, 1500);
        leaf_wins += has_won;
        scenario_measure(s, 2000);
        assert_int_equal(scenario_failures(s), 0);
    }
    assert_true(leaf_wins > 0);
}

static void a_leaf_that_wins_after_a_restart_of_the_centre_hands_over_at_once(void **state)
{
    (void)state;
    scenario_run(3, restart_centre);
}

static void stop_first_leader(struct scenario *s)
{
    make_layout(s);
    enum rc rc = member_transfer(s->leader->node.member, 0, MOVE_LEAVING);
    s->leader->busy = true;
    scenario_pass(s, 500);
    assert_int_equal(rc, s->n == 3 ? RC_NOT_FOUND : RC_OK);
    assert_ptr_equal(scenario_leader(s), s->n == 3 ? s->leader : s->followers[0]);
}

static void a_stopping_leader_hands_over_only_to_a_member_that_can_lead_without_it(void **state)
{
    (void)state;
    scenario_run(3, stop_first_leader);
    scenario_run(5, stop_first_leader);
}

/* ---- Disks ---- */

static void expect_prompt_reads(struct scenario *s)
{
    scenario_measure(s, 30000);
    assert_ptr_equal(scenario_leader(s), s->leader);
    for (size_t i = 0; i < s->n; i++) {
        assert_int_equal(s->clients[i].reads.prompt, s->clients[i].reads.sent);
        assert_int_equal(s->clients[i].writes.error, ETCD_NO_SPACE);
    }
}

static void fill_centre(struct scenario *s)
{
    make_layout(s);
    map_storage_set_low(s->leader->storage, true);
    scenario_pass(s, 3000);
    expect_prompt_reads(s);
    assert_int_equal(scenario_new_terms(s), 0);
    move_leader(s, leaf_of(s));
    scenario_pass(s, 6000); /* the other leaf needs a snapshot, because the centre keeps no log */
    expect_prompt_reads(s);
}

static void the_centre_leads_with_a_full_disk_and_every_member_reads(void **state)
{
    (void)state;
    scenario_run(3, fill_centre);
}

/* Three members on one LAN form a quorum, and only the leader reaches the fifth member. */
static void stall_only_link(struct scenario *s)
{
    for (size_t i = 0; i < 3; i++)
        scenario_cut(s->followers[i], s->followers[3], true);
    scenario_pass(s, 15000);
    trouble_hang(s->leader, SITE_DISK, MS(4000));
    for (size_t i = 0; i < 60; i++) {
        scenario_pass(s, 100);
        assert_ptr_equal(scenario_leader(s), s->leader);
    }
    trouble_hang(s->leader, SITE_DISK, MS(20000));
    scenario_pass(s, 8000);
    assert_ptr_not_equal(scenario_leader(s), s->leader);
}

static void the_only_link_to_a_site_hands_over_only_after_a_long_hang(void **state)
{
    (void)state;
    scenario_run(5, stall_only_link);
}

static void hang_reachable_member(struct scenario *s)
{
    make_layout(s);
    trouble_hang(s->leader, SITE_DISK, MS(20000));
    scenario_pass(s, 5000);
    assert_ptr_equal(scenario_leader(s), s->followers[0]);
    scenario_measure(s, 30000);
    assert_int_equal(scenario_failures(s), 0);
    assert_int_equal(scenario_new_terms(s), 1);
}

static void a_hung_disk_moves_the_lead_to_the_other_reachable_member(void **state)
{
    (void)state;
    scenario_run(5, hang_reachable_member);
}

/* ---- A new learner ---- */

static void add_learner(struct scenario *s)
{
    struct slice url = SLICE_INIT("http://learner:2380");
    AUTO(buf_fini) struct buf body = {0};
    struct slice own = slice_str(s->leader->address);
    struct pb_member self = {.id = s->leader->links.id, .peer_urls = &own, .peer_urls_n = 1};
    struct pb_member learner = {
        .id = s->c->next_member++, .peer_urls = &url, .peer_urls_n = 1, .is_learner = true};
    const struct pb_member_change_request r = {
        .self = &self, .member = &learner, .max_learners = 1};
    wire_encode(&wire_member_change_request, &r, &body);
    scenario_write(
        s, s->leader,
        &(struct member_request){.field = RAFT_REQUEST_MEMBER_ADD, .body = buf_slice(&body)});
}

static void join_through_a_follower(struct scenario *s)
{
    struct site *reachable = s->followers[0];
    const struct site *learner = &s->c->sites[s->n];
    EACH_SITE (site, s) {
        net_cut(s->c, site->at, s->n, site != reachable);
        net_cut(s->c, s->n, site->at, site != reachable);
    }
    add_learner(s);
    scenario_pass(s, 6000);
    assert_ptr_equal(scenario_leader(s), reachable);
    assert_true(learner->up && member_has_joined(learner->node.member));
    scenario_pass(s, 30000);
    assert_int_equal(scenario_new_terms(s), 1);
}

static void the_lead_moves_to_the_only_voter_that_a_new_learner_reaches(void **state)
{
    (void)state;
    scenario_run(3, join_through_a_follower);
}

/* ---- What each member knows of the others ---- */

static void count_reach(struct scenario *s)
{
    make_layout(s);
    EACH_SITE (site, s) {
        const struct member *m = site->node.member;
        assert_int_equal(member_best_reach(m, 0), s->n);
        assert_int_equal(member_best_reach(m, leaf_of(s)->links.id), s->n - 1);
        assert_int_equal(member_best_reach(m, s->leader->links.id), s->n == 3 ? 1 : 4);
        assert_true(member_is_running(m, leaf_of(s)->links.id));
    }
    site_stop(leaf_of(s), false);
    leaf_of(s)->start_ns = UINT64_MAX;
    scenario_pass(s, 2000);
    EACH_SITE (site, s) {
        if (!site->up)
            continue;
        assert_int_equal(member_best_reach(site->node.member, 0), s->n - 1);
        assert_false(member_is_running(site->node.member, leaf_of(s)->links.id));
    }
}

static void every_member_counts_the_same_reachable_voters(void **state)
{
    (void)state;
    scenario_run(3, count_reach);
    scenario_run(5, count_reach);
}

static void crash_follower(struct scenario *s)
{
    const struct member *m = s->leader->node.member;
    uint64_t id = s->followers[0]->links.id;
    site_stop(s->followers[0], false);
    s->followers[0]->start_ns = UINT64_MAX;
    while (member_reaches(m, id))
        scenario_pass(s, 1);
    assert_false(member_is_running(m, id));
    assert_int_equal(member_best_reach(m, s->followers[1]->links.id), 1);
}

static void an_outdated_report_does_not_hide_a_crash(void **state)
{
    (void)state;
    scenario_run(3, crash_follower);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_member_serves_after_each_was_asked_to_lead),
        cmocka_unit_test(packet_loss_does_not_delay_the_return_to_the_centre),
        cmocka_unit_test(a_leaf_that_wins_after_a_restart_of_the_centre_hands_over_at_once),
        cmocka_unit_test(a_stopping_leader_hands_over_only_to_a_member_that_can_lead_without_it),
        cmocka_unit_test(the_centre_leads_with_a_full_disk_and_every_member_reads),
        cmocka_unit_test(the_only_link_to_a_site_hands_over_only_after_a_long_hang),
        cmocka_unit_test(a_hung_disk_moves_the_lead_to_the_other_reachable_member),
        cmocka_unit_test(the_lead_moves_to_the_only_voter_that_a_new_learner_reaches),
        cmocka_unit_test(every_member_counts_the_same_reachable_voters),
        cmocka_unit_test(an_outdated_report_does_not_hide_a_crash),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
