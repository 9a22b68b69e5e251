/* One slow, hung or full disk does not reach the clients of the other members, and a slow one not
 * even those of its own member. All times are simulated. */
#include "db/mvcc/map_storage.h"
#include "unit/sim/scenario.h"

#define SLOW_MS 300u

/* ---- Slow disks ---- */

static void expect_prompt_with_slow(struct scenario *s, struct site *slow)
{
    scenario_slow_disk(slow, s->c->opt.seed % 2 ? SITE_DISK : SITE_WAL, SLOW_MS);
    scenario_measure(s, 30000);
    assert_in_range(scenario_worst_percent(s), 90, 100);
    assert_int_equal(scenario_failures(s), 0);
}

static void slow_follower(struct scenario *s)
{
    expect_prompt_with_slow(s, s->followers[0]);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void a_follower_with_a_slow_disk_is_prompt(void **state)
{
    (void)state;
    scenario_run(3, slow_follower);
    scenario_run(5, slow_follower);
}

static void slow_leader(struct scenario *s)
{
    expect_prompt_with_slow(s, s->leader);
    assert_in_range(scenario_new_terms(s), 0, 1);
}

static void a_leader_with_a_slow_disk_is_prompt(void **state)
{
    (void)state;
    scenario_run(3, slow_leader);
    scenario_run(5, slow_leader);
}

static void recover(struct scenario *s)
{
    scenario_slow_disk(s->followers[0], SITE_DISK, SLOW_MS);
    scenario_pass(s, 5000);
    scenario_slow_disk(s->followers[0], 0, 0);
    scenario_pass(s, 15000);
    uint64_t ahead = s->result.applied_ahead;
    scenario_pass(s, 10000);
    assert_true(ahead > 0);
    assert_int_equal(s->result.applied_ahead, ahead);
}

static void a_member_waits_for_its_disk_again_when_the_disk_has_recovered(void **state)
{
    (void)state;
    scenario_run(3, recover);
}

static void expect_slow_puts(struct scenario *s)
{
    scenario_measure(s, 60000);
    assert_int_equal(scenario_failures(s), 0);
    for (size_t i = 0; i < s->n; i++)
        assert_in_range(s->clients[i].writes.fastest_ns, MS(SLOW_MS), 2 * MS(SLOW_MS));
}

static void slow_quorum(struct scenario *s)
{
    scenario_slow_disk(s->followers[0], SITE_DISK, SLOW_MS);
    scenario_slow_disk(s->c->opt.seed % 2 ? s->followers[1] : s->leader, SITE_DISK, SLOW_MS);
    expect_slow_puts(s);
}

static void with_two_slow_disks_of_three_every_put_waits_for_a_slow_sync(void **state)
{
    (void)state;
    scenario_run(3, slow_quorum);
}

static void slow_all(struct scenario *s)
{
    EACH_SITE (site, s)
        scenario_slow_disk(site, SITE_DISK, SLOW_MS + rng_below(&s->c->rng, SLOW_MS / 5));
    expect_slow_puts(s);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void slow_disks_on_all_members_cause_no_move(void **state)
{
    (void)state;
    scenario_run(3, slow_all);
    scenario_run(5, slow_all);
}

/* ---- Hung disks ---- */

static void expect_prompt_with_hung(struct scenario *s, struct site *hung)
{
    scenario_grant_leases(s, 5);
    trouble_hang(hung, SITE_DISK, MS(10000));
    scenario_measure(s, 10000);
    assert_in_range(scenario_worst_percent(s), 90, 100);
    assert_int_equal(scenario_failures(s), 0);
    scenario_measure(s, 10000);
    assert_int_equal(scenario_worst_percent(s), 100);
    assert_int_equal(scenario_lost_leases(s), 0);
}

static void hang_leader(struct scenario *s)
{
    expect_prompt_with_hung(s, s->leader);
    assert_int_equal(member_move_count(s->leader->node.member, MOVE_DISK_HUNG), 1);
    assert_int_equal(scenario_new_terms(s), 1);
}

static void a_leader_with_a_hung_disk_stays_prompt_and_keeps_its_lease(void **state)
{
    (void)state;
    scenario_run(3, hang_leader);
    scenario_run(5, hang_leader);
}

static void hang_follower(struct scenario *s)
{
    expect_prompt_with_hung(s, s->followers[0]);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void a_follower_with_a_hung_disk_stays_prompt_and_keeps_its_lease(void **state)
{
    (void)state;
    scenario_run(3, hang_follower);
    scenario_run(5, hang_follower);
}

static void hang_all(struct scenario *s)
{
    EACH_SITE (site, s)
        trouble_hang(site, SITE_DISK, MS(10000));
    scenario_pass(s, 9900);
    for (size_t i = 0; i < s->n; i++)
        assert_int_equal(s->clients[i].writes.succeeded, 0);
    scenario_pass(s, 1000);
    scenario_measure(s, 10000);
    assert_int_equal(scenario_worst_percent(s), 100);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void hung_disks_on_all_members_cause_no_move(void **state)
{
    (void)state;
    scenario_run(3, hang_all);
}

static void pending_requests_fail_as_soon_as_their_member_stalls(void **state)
{
    (void)state;
    struct scenario s;
    scenario_init(&s, 3, 1);
    scenario_start(&s);
    struct site *hung = s.followers[0];
    const struct scenario_client *client = &s.clients[hung->at];
    trouble_hang(hung, SITE_DISK, MS(600000));
    for (size_t i = 0; i < 20; i++) { /* more than a member applies ahead of its WAL */
        scenario_put(&s, s.leader, MEGABYTE);
        scenario_pass(&s, 10);
    }
    scenario_forget(&s);
    scenario_pass(&s, 1000);
    s.pause_ms = 0;
    for (unsigned ms = 0; !member_is_stalled(hung->node.member); ms++) {
        assert_in_range(ms, 0, 5000);
        assert_int_equal(client->writes.failed + client->reads.failed, 0);
        scenario_pass(&s, 1);
    }
    assert_int_equal(client->writes.error, ETCD_TIMEOUT);
    assert_true(client->reads.sent > 0);
    assert_int_equal(client->writes.failed, client->writes.sent);
    assert_int_equal(client->reads.failed, client->reads.sent);
    scenario_fini(&s);
}

static void applying_ahead_stops_at_the_limit_of_the_write_buffer(void **state)
{
    (void)state;
    struct scenario s;
    scenario_init(&s, 3, 1);
    scenario_start(&s);
    struct site *slow = s.followers[0];
    s.pause_ms = 0;
    scenario_slow_disk(slow, SITE_WAL, SLOW_MS);
    trouble_hang(slow, SITE_DATABASE, MS(600000));
    for (size_t i = 0; i < STATE_UNFLUSHED_MAX / MEGABYTE + 8; i++) {
        scenario_put(&s, s.leader, MEGABYTE);
        scenario_pass(&s, SLOW_MS);
    }
    assert_int_equal(scenario_failures(&s), 0);
    assert_in_range(state_unflushed_bytes(slow->node.state), STATE_UNFLUSHED_MAX,
                    STATE_UNFLUSHED_MAX + 2 * MEGABYTE);
    scenario_fini(&s);
}

/* ---- Full disks ---- */

/* Only the database's reserve is left. The member notices that at its next commits. */
static void fill(struct site *site)
{
    map_storage_set_low(site->storage, true);
    sim_disk_set_capacity(site->disk, sim_disk_used(site->disk));
}

static void await_full(struct scenario *s, const struct site *site)
{
    for (unsigned ms = 0; member_has_room(site->node.member); ms++) {
        assert_in_range(ms, 0, 2 * STATE_DELAY_MS);
        scenario_pass(s, 1);
    }
}

static void fill_leader(struct scenario *s)
{
    fill(s->leader);
    await_full(s, s->leader);
    scenario_pass(s, 3000);
    scenario_forget(s);
    scenario_pass(s, 20000);
    scenario_await(s);
    assert_int_equal(scenario_worst_percent(s), 100); /* the full member forwards its writes */
    assert_int_equal(member_move_count(s->leader->node.member, MOVE_DISK_FULL), 1);
    assert_int_equal(scenario_new_terms(s), 1);
}

static void writes_continue_within_three_seconds_if_the_leader_has_no_room(void **state)
{
    (void)state;
    scenario_run(3, fill_leader);
    scenario_run(5, fill_leader);
}

static void fill_all(struct scenario *s)
{
    EACH_SITE (site, s)
        fill(site);
    EACH_SITE (site, s)
        await_full(s, site);
    scenario_measure(s, 60000);
    for (size_t i = 0; i < s->n; i++) {
        assert_int_equal(s->clients[i].writes.error, ETCD_NO_SPACE);
        assert_int_equal(s->clients[i].reads.prompt, s->clients[i].reads.sent);
    }
    scenario_forget(s);
    EACH_SITE (site, s)
        scenario_delete(s, site);
    scenario_await(s);
    assert_int_equal(scenario_failures(s), 0);
    assert_int_equal(scenario_new_terms(s), 0);
}

static void full_disks_on_all_members_cause_no_move_and_allow_deletes(void **state)
{
    (void)state;
    scenario_run(3, fill_all);
    scenario_run(5, fill_all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_follower_with_a_slow_disk_is_prompt),
        cmocka_unit_test(a_leader_with_a_slow_disk_is_prompt),
        cmocka_unit_test(a_member_waits_for_its_disk_again_when_the_disk_has_recovered),
        cmocka_unit_test(with_two_slow_disks_of_three_every_put_waits_for_a_slow_sync),
        cmocka_unit_test(slow_disks_on_all_members_cause_no_move),
        cmocka_unit_test(a_leader_with_a_hung_disk_stays_prompt_and_keeps_its_lease),
        cmocka_unit_test(a_follower_with_a_hung_disk_stays_prompt_and_keeps_its_lease),
        cmocka_unit_test(hung_disks_on_all_members_cause_no_move),
        cmocka_unit_test(pending_requests_fail_as_soon_as_their_member_stalls),
        cmocka_unit_test(applying_ahead_stops_at_the_limit_of_the_write_buffer),
        cmocka_unit_test(writes_continue_within_three_seconds_if_the_leader_has_no_room),
        cmocka_unit_test(full_disks_on_all_members_cause_no_move_and_allow_deletes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
