/* A lease lasts while its renewals reach the leader, and an abandoned one expires on time, also if
 * the leadership is transferred. All times are simulated. */
#include "db/member/lease_messages.h"
#include "unit/sim/scenario.h"
#include "wire/raft_request.h"

#define ABANDONED 100 /* a lease ID */
#define GRACE_MS  1500u

/* ---- Steps ---- */

static bool exists(const struct scenario *s, int64_t id)
{
    return model_lease_find(&s->c->checker.model, id);
}

static void pass_until(struct scenario *s, uint64_t ns)
{
    assert_true(ns >= s->c->now_ns);
    scenario_pass(s, (ns - s->c->now_ns) / NS_PER_MS);
}

/* Returns the time of the request. */
static uint64_t abandon(struct scenario *s, int64_t ttl)
{
    uint64_t asked_ns = s->c->now_ns;
    scenario_grant(s, scenario_leader(s), ABANDONED, ttl);
    scenario_pass(s, 20);
    assert_true(exists(s, ABANDONED));
    return asked_ns;
}

/* Call `meanwhile` every millisecond until the lease expires, which it must between the limits. */
static void expect_expiry(struct scenario *s, uint64_t since_ns, uint64_t min_ms, uint64_t max_ms,
                          void (*meanwhile)(struct scenario *s))
{
    while (exists(s, ABANDONED) && s->c->now_ns <= since_ns + MS(max_ms)) {
        if (meanwhile)
            meanwhile(s);
        scenario_pass(s, 1);
    }
    assert_in_range((s->c->now_ns - since_ns) / NS_PER_MS, min_ms, max_ms - 1);
}

static struct site *find_leader(struct scenario *s)
{
    EACH_SITE (site, s)
        if (site->up && consensus_is_leader(site->node.consensus))
            return site;
    return NULL;
}

/* Stop at the event with which `to` becomes the leader, before it asks for the remaining times. */
static void transfer(struct scenario *s, struct site *to)
{
    struct site *from = scenario_leader(s);
    uint64_t until_ns = s->c->now_ns + MS(1000);
    assert_int_equal(member_transfer(from->node.member, to->links.id, MOVE_OPERATOR), RC_OK);
    from->busy = true;
    cluster_end_turns(s->c);
    while (!consensus_is_leader(to->node.consensus) && s->c->now_ns < until_ns)
        cluster_step(s->c, until_ns);
    assert_true(consensus_is_leader(to->node.consensus));
}

static void step_until_set(struct scenario *s, const uint64_t *value, uint64_t least)
{
    uint64_t until_ns = s->c->now_ns + MS(1000);
    while (*value < least && s->c->now_ns < until_ns)
        cluster_step(s->c, until_ns);
    assert_true(*value >= least);
}

static void write_bulk(struct scenario *s, size_t bytes)
{
    for (size_t i = 0; i < bytes / 30000; i++) {
        scenario_put(s, s->leader, 30000);
        scenario_pass(s, 2);
    }
}

static bool lags(const struct site *site, uint64_t index)
{
    return state_applied(site->node.state) < index;
}

/* ---- Renewed leases ---- */

static void expect_leases_kept_while_behind(struct scenario *s, const struct site *site,
                                            uint64_t ms)
{
    uint64_t index = s->c->checker.applied;
    scenario_pass(s, ms);
    assert_true(lags(site, index));
    assert_int_equal(scenario_lost_leases(s), 0);
    scenario_pass(s, 15000);
    assert_false(lags(site, index));
    assert_int_equal(scenario_lost_leases(s), 0);
}

static void fall_behind(struct scenario *s)
{
    scenario_grant_leases(s, 10);
    scenario_set_links(s, s->followers[0], (struct tcp_link){.bytes_per_s = 40000});
    write_bulk(s, 1200000);
    expect_leases_kept_while_behind(s, s->followers[0], 25000);
}

static void a_lease_is_kept_at_a_member_that_is_25_seconds_behind(void **state)
{
    (void)state;
    scenario_run(3, fall_behind);
}

static void return_from_outage(struct scenario *s)
{
    struct site *site = s->followers[0];
    scenario_grant_leases(s, 10);
    site_stop(site, false);
    site->start_ns = s->c->now_ns + MS(3000);
    scenario_set_links(s, site, (struct tcp_link){.bytes_per_s = 40000});
    write_bulk(s, 900000);
    expect_leases_kept_while_behind(s, site, 20000);
}

static void a_lease_is_kept_at_a_member_that_catches_up_after_an_outage(void **state)
{
    (void)state;
    scenario_run(3, return_from_outage);
}

/* A member applies a change of roles only after its own sync. */
static void add_role_during_hang(struct scenario *s)
{
    AUTO(buf_fini) struct buf body = {0};
    scenario_grant_leases(s, 5);
    trouble_hang(s->followers[0], SITE_DISK, MS(20000));
    wire_encode(&wire_auth_role_add_request,
                &(struct pb_auth_role_add_request){.name = auth_model_role(0)}, &body);
    scenario_write(
        s, s->leader,
        &(struct member_request){.field = RAFT_REQUEST_AUTH_ROLE_ADD, .body = buf_slice(&body)});
    scenario_pass(s, 100);
    expect_leases_kept_while_behind(s, s->followers[0], 19000);
}

static void a_lease_is_kept_at_a_member_whose_disk_hangs_during_a_role_change(void **state)
{
    (void)state;
    scenario_run(3, add_role_during_hang);
}

/* The leader needs 200 ms to confirm its quorum, so the deadline passes meanwhile. */
static void renew_at_the_last_moment(struct scenario *s, bool reconnect)
{
    s->pause_ms = 0;
    uint64_t granted_ns = abandon(s, 3);
    scenario_set_links(s, s->leader, (struct tcp_link){.delay_ns = MS(100)});
    pass_until(s, granted_ns + MS(2995));
    s->leader->busy = true;
    renewals_begin(s->leader, ABANDONED, (struct auth_who){0}, NULL, NULL);
    for (unsigned ms = 0; reconnect && ms < 20; ms++) {
        scenario_pass(s, 1);
        if (state_lessor(s->leader->node.state)->confirming)
            break;
    }
    if (reconnect)
        net_lose(s->leader, s->followers[0]);
    expect_expiry(s, granted_ns, 6000, 7500, NULL);
}

static void renew_late(struct scenario *s)
{
    renew_at_the_last_moment(s, false);
}

static void renew_late_and_reconnect(struct scenario *s)
{
    renew_at_the_last_moment(s, true);
}

static void a_renewal_counts_from_its_arrival_at_the_leader(void **state)
{
    (void)state;
    scenario_run(3, renew_late);
}

static void a_renewal_keeps_its_turn_if_a_connection_breaks(void **state)
{
    (void)state;
    scenario_run(3, renew_late_and_reconnect);
}

/* The leader moves about 3 s after the cut, when the lease may have only a moment left. */
static void cut_link_to_leader(struct scenario *s)
{
    scenario_grant_leases(s, 5);
    scenario_cut(s->leader, s->followers[0], true);
    scenario_pass(s, 20000);
    assert_ptr_equal(scenario_leader(s), s->followers[1]);
    assert_int_equal(scenario_lost_leases(s), 0);
}

static void block_until_the_last_moment(struct scenario *s)
{
    struct site *site = s->followers[0];
    uint64_t granted_ns = abandon(s, 3);
    pass_until(s, granted_ns + MS(2000));
    scenario_cut(s->leader, site, true);
    pass_until(s, granted_ns + MS(2900));
    transfer(s, s->followers[1]);
    scenario_pass(s, 1000);
    site->busy = true;
    renewals_begin(site, ABANDONED, (struct auth_who){0}, NULL, NULL);
    expect_expiry(s, granted_ns, 6900, 7000, NULL);
}

static void a_lease_whose_renewals_a_cut_link_blocked_can_be_renewed_after_the_move(void **state)
{
    (void)state;
    scenario_run(3, cut_link_to_leader);
    scenario_run(3, block_until_the_last_moment);
}

/* ---- Abandoned leases under repeated transfers ---- */

static void ask_for_transfer(struct scenario *s)
{
    struct site *leader = find_leader(s);
    if (leader && member_transfer(leader->node.member, 0, MOVE_OPERATOR) == RC_OK)
        leader->busy = true;
}

static void transfer_in_a_loop(struct scenario *s)
{
    expect_expiry(s, abandon(s, 5), 5000, 5000 + GRACE_MS + 500, ask_for_transfer);
    assert_true(scenario_new_terms(s) > 50);
}

static void an_abandoned_lease_expires_while_an_operator_transfers_in_a_loop(void **state)
{
    (void)state;
    scenario_run(3, transfer_in_a_loop);
    scenario_run(5, transfer_in_a_loop);
}

static void stop_leader_every_second(struct scenario *s)
{
    struct site *leader = find_leader(s);
    EACH_SITE (site, s)
        if (!site->up)
            site->start_ns = s->c->now_ns;
    if (!leader || s->c->now_ns / NS_PER_MS % 1000 != 0)
        return;
    leader->busy = true;
    site_notify(leader, LIFE_STOP);
}

static void stop_each_leader(struct scenario *s)
{
    expect_expiry(s, abandon(s, 10), 10000, 10000 + GRACE_MS + 100, stop_leader_every_second);
    assert_true(s->result.shutdowns >= 9);
}

static void an_abandoned_lease_expires_while_each_leader_is_stopped(void **state)
{
    (void)state;
    scenario_run(3, stop_each_leader);
}

static void hang_leader(struct scenario *s)
{
    struct site *leader = find_leader(s);
    EACH_SITE (site, s)
        if (site->schedule.hung_until_ns + MS(500) > s->c->now_ns)
            return;
    if (leader)
        trouble_hang(leader, SITE_DISK, MS(4000));
}

static void hang_each_leader(struct scenario *s)
{
    expect_expiry(s, abandon(s, 15), 15000, 15000 + GRACE_MS + 100, hang_leader);
    assert_true(scenario_new_terms(s) >= 3);
}

static void an_abandoned_lease_expires_while_disks_hang_in_turn(void **state)
{
    (void)state;
    scenario_run(3, hang_each_leader);
}

/* ---- The handover ---- */

static size_t count_leases(const struct site *site)
{
    return leases_count(state_leases(site->node.state));
}

static void hand_over_many(struct scenario *s)
{
    enum { LEASES = LEASE_TIMES_MAX + 100 };
    uint64_t granted_ns = s->c->now_ns;
    s->c->losses.unjudged = true; /* the model has room for only a few leases */
    for (int64_t id = 1; id <= LEASES; id++) {
        scenario_grant(s, s->leader, id, 10);
        if (id % 200 == 0)
            scenario_pass(s, 10);
    }
    pass_until(s, granted_ns + MS(5000));
    transfer(s, s->followers[0]);
    pass_until(s, granted_ns + MS(10000));
    assert_int_equal(count_leases(s->followers[0]), LEASES);
    scenario_pass(s, 500);
    assert_int_equal(count_leases(s->followers[0]), 0);
}

static void more_leases_than_one_message_holds_keep_their_times(void **state)
{
    (void)state;
    struct scenario s;
    scenario_init(&s, 3, 1);
    scenario_start(&s);
    hand_over_many(&s);
    scenario_fini(&s);
}

static uint64_t abandon_and_transfer(struct scenario *s)
{
    uint64_t granted_ns = abandon(s, 10);
    pass_until(s, granted_ns + MS(5000));
    transfer(s, s->followers[0]);
    return granted_ns;
}

static void lose_request(struct scenario *s)
{
    uint64_t granted_ns = abandon_and_transfer(s);
    step_until_set(s, &s->c->deadlines.term, s->first_term + 1);
    net_lose(s->followers[0], s->leader);
    scenario_pass(s, 500);
    assert_false(member_has_handed_over(s->leader->node.member));
    expect_expiry(s, granted_ns, 10000, 10100, NULL);
}

static void lose_answer(struct scenario *s)
{
    uint64_t granted_ns = abandon_and_transfer(s);
    step_until_set(s, &s->c->deadlines.term, s->first_term + 1);
    step_until_set(s, &s->c->deadlines.handover.asked_ns, 1);
    net_lose(s->leader, s->followers[0]);
    scenario_pass(s, 500);
    assert_false(member_has_handed_over(s->leader->node.member));
    expect_expiry(s, granted_ns, 10000, 10100, NULL);
}

static void a_lost_request_or_answer_of_the_handover_is_repeated(void **state)
{
    (void)state;
    scenario_run(3, lose_request);
    scenario_run(3, lose_answer);
}

static void kill_former_leader(struct scenario *s)
{
    abandon_and_transfer(s);
    site_stop(s->leader, true);
    expect_expiry(s, s->c->now_ns, 11000, 11100, NULL);
}

static void a_lease_gets_its_full_ttl_if_the_former_leader_dies(void **state)
{
    (void)state;
    scenario_run(3, kill_former_leader);
}

static void revoke(struct scenario *s, struct site *via)
{
    AUTO(buf_fini) struct buf body = {0};
    wire_encode(&wire_lease_revoke_request, &(struct pb_lease_revoke_request){.id = ABANDONED},
                &body);
    scenario_write(
        s, via,
        &(struct member_request){.field = RAFT_REQUEST_LEASE_REVOKE, .body = buf_slice(&body)});
}

/* The former leader never applies the last two entries, so it hands over the first lease's time. */
static void grant_again(struct scenario *s, bool before_transfer)
{
    struct site *next = s->followers[0];
    abandon(s, 3);
    uint64_t granted_ns = s->c->now_ns;
    if (before_transfer) {
        trouble_hang(s->leader, SITE_WAL, MS(100));
        revoke(s, s->leader);
        scenario_grant(s, s->leader, ABANDONED, 10);
    }
    transfer(s, next);
    if (!before_transfer) {
        s->leader->still_until_ns = s->c->now_ns + MS(100);
        revoke(s, next);
        scenario_grant(s, next, ABANDONED, 10);
    }
    scenario_pass(s, 200);
    assert_true(member_has_handed_over(s->leader->node.member));
    expect_expiry(s, granted_ns, 10000, 11200, NULL);
}

static void grant_again_before(struct scenario *s)
{
    grant_again(s, true);
}

static void grant_again_after(struct scenario *s)
{
    grant_again(s, false);
}

static void a_lease_does_not_inherit_the_time_of_an_earlier_lease_with_its_id(void **state)
{
    (void)state;
    scenario_run(3, grant_again_before);
    scenario_run(3, grant_again_after);
}

/* The first leader's times become outdated when the second leader renews the lease. */
static void answer_in_a_later_term(struct scenario *s)
{
    struct site *first = s->leader;
    struct site *second = s->followers[0];
    uint64_t granted_ns = abandon(s, 10);
    pass_until(s, granted_ns + MS(7000));
    transfer(s, second);
    step_until_set(s, &s->c->deadlines.term, s->first_term + 1);
    step_until_set(s, &s->c->deadlines.handover.asked_ns, 1);
    net_lose(first, second);
    scenario_pass(s, 500);
    granted_ns = s->c->now_ns;
    second->busy = true;
    renewals_begin(second, ABANDONED, (struct auth_who){0}, NULL, NULL);
    scenario_pass(s, 10);
    site_stop(second, false);
    second->start_ns = s->c->now_ns;
    expect_expiry(s, granted_ns, 10000, 14000, NULL);
}

static void the_times_of_a_transfer_are_not_used_in_a_later_term(void **state)
{
    (void)state;
    scenario_run(3, answer_in_a_later_term);
}

/* ---- Peer protocol 3 ---- */

static void downgrade(struct scenario *s, struct site *site)
{
    site->lacks_handover = true;
    site_stop(site, false);
    site->start_ns = s->c->now_ns;
    scenario_pass(s, 2000);
}

static void transfer_to_and_from_older(struct scenario *s)
{
    downgrade(s, s->followers[0]);
    scenario_grant_leases(s, 5);
    abandon_and_transfer(s);
    scenario_pass(s, 8000);
    transfer(s, s->followers[1]);
    expect_expiry(s, s->c->now_ns, 11000, 11100, NULL);
    assert_int_equal(scenario_lost_leases(s), 0);
    assert_true(s->result.older_renewals > 0);
}

static void transfer_past_older(struct scenario *s)
{
    downgrade(s, s->followers[1]);
    scenario_grant_leases(s, 5);
    expect_expiry(s, abandon_and_transfer(s), 10000, 10100, NULL);
    assert_int_equal(scenario_lost_leases(s), 0);
}

static void only_a_transfer_to_or_from_protocol_3_restarts_the_ttls(void **state)
{
    (void)state;
    scenario_run(3, transfer_to_and_from_older);
    scenario_run(3, transfer_past_older);
}

/* The simulator fails if the older member gets the new reason. */
static void starve_leader_of_older(struct scenario *s)
{
    downgrade(s, s->followers[0]);
    for (unsigned ms = 0; ms < 30000; ms += 5) {
        if (s->leader->still_until_ns == 0)
            s->leader->still_until_ns = s->c->now_ns + odds_within_ms(&s->c->rng, 150);
        scenario_pass(s, 5);
    }
    assert_int_equal(member_move_count(s->leader->node.member, MOVE_CPU_SLOW), 1);
}

static void protocol_3_gets_no_report_of_a_move_because_of_the_processor(void **state)
{
    (void)state;
    scenario_run(3, starve_leader_of_older);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lease_is_kept_at_a_member_that_is_25_seconds_behind),
        cmocka_unit_test(a_lease_is_kept_at_a_member_that_catches_up_after_an_outage),
        cmocka_unit_test(a_lease_is_kept_at_a_member_whose_disk_hangs_during_a_role_change),
        cmocka_unit_test(a_renewal_counts_from_its_arrival_at_the_leader),
        cmocka_unit_test(a_renewal_keeps_its_turn_if_a_connection_breaks),
        cmocka_unit_test(a_lease_whose_renewals_a_cut_link_blocked_can_be_renewed_after_the_move),
        cmocka_unit_test(an_abandoned_lease_expires_while_an_operator_transfers_in_a_loop),
        cmocka_unit_test(an_abandoned_lease_expires_while_each_leader_is_stopped),
        cmocka_unit_test(an_abandoned_lease_expires_while_disks_hang_in_turn),
        cmocka_unit_test(more_leases_than_one_message_holds_keep_their_times),
        cmocka_unit_test(a_lost_request_or_answer_of_the_handover_is_repeated),
        cmocka_unit_test(a_lease_gets_its_full_ttl_if_the_former_leader_dies),
        cmocka_unit_test(a_lease_does_not_inherit_the_time_of_an_earlier_lease_with_its_id),
        cmocka_unit_test(the_times_of_a_transfer_are_not_used_in_a_later_term),
        cmocka_unit_test(only_a_transfer_to_or_from_protocol_3_restarts_the_ttls),
        cmocka_unit_test(protocol_3_gets_no_report_of_a_move_because_of_the_processor),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
