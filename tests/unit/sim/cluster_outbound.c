/* Outbound members: what the rules against copies cost, and cases that random seeds miss. */
#include "core/base/wr.h"
#include "db/member/clone.h"
#include "db/member/conflict.h"
#include "db/member/lineage.h"
#include "db/member/vote_relay.h"
#include "unit/sim/scenario.h"

enum { LINEAGE = 70 };

/* Member 0 is reachable. The other two share a LAN if `lan` is 1. Returns member 2. */
static struct site *start(struct scenario *s, unsigned lan, uint64_t seed)
{
    scenario_init(s, 3, seed);
    s->c->odds.reconnect_ms = 50;
    s->c->sites[0].links.leader_priority = 1;
    s->c->sites[1].lan = 1;
    s->c->sites[2].lan = lan;
    s->c->sites[2].start_ns = s->c->now_ns + MS(500); /* member 0 or 1 leads */
    scenario_pass(s, 15000);
    scenario_start(s);
    return &s->c->sites[2];
}

static void a_member_serves_soon_after_its_nat_has_changed_its_address(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 4; seed++) {
        struct scenario s;
        struct site *leaf = start(&s, 2, seed);
        net_change_address(leaf);
        scenario_pass(&s, 7500);
        scenario_measure(&s, 1000);
        assert_int_equal(scenario_worst_percent(&s), 100);
        scenario_fini(&s);
    }
}

static void a_restart_is_not_delayed_if_all_members_answer(void **state)
{
    (void)state;
    struct scenario s;
    struct site *leaf = start(&s, 1, 1);
    site_stop(leaf, false);
    leaf->start_ns = s.c->now_ns;
    scenario_pass(&s, 100);
    assert_false(clone_is_starting(leaf->node.member));
    scenario_fini(&s);
}

/* The leaves vote only for a log as long as theirs, and none of them has links to a quorum. */
static void five_members_elect_a_leader_although_the_only_hub_lags(void **state)
{
    (void)state;
    struct scenario s;
    scenario_init(&s, 5, 1);
    struct site *sites = s.c->sites;
    for (unsigned i = 2; i < 5; i++)
        sites[i].lan = i;
    scenario_pass(&s, 15000);
    scenario_start(&s);
    site_stop(&sites[1], false);
    sites[1].start_ns = UINT64_MAX;
    scenario_pass(&s, 5000);
    site_stop(&sites[0], false);
    sites[0].start_ns = UINT64_MAX;
    sites[1].start_ns = s.c->now_ns;
    scenario_pass(&s, 8000);
    scenario_measure(&s, 1000);
    assert_int_equal(scenario_worst_percent(&s), 100);
    scenario_fini(&s);
}

static enum rc receive(struct site *to, const struct site *from, struct buf *message)
{
    struct err err = {0};
    enum rc rc = member_receive(to->node.member, from->links.id, buf_slice(message), &err);
    buf_fini(message);
    return rc;
}

static enum rc answer(struct site *to, const struct site *from, uint64_t sent_ns, uint8_t yields)
{
    struct buf message = {0};
    buf_append_u8(&message, CLONE_MESSAGE_ANSWER);
    buf_append_u64(&message, sent_ns);
    buf_append_u8(&message, yields);
    return receive(to, from, &message);
}

static void a_server_that_has_lost_data_cannot_stop_a_newcomer(void **state)
{
    (void)state;
    struct scenario s;
    struct buf report = {0};
    struct site *leaf = start(&s, 2, 1);
    struct site *centre = &s.c->sites[0];
    const struct clone_hello hello = {leaf->links.id, 1, false, s.c->now_ns};
    const struct clone_connection first = {2, s.c->now_ns};
    buf_append_u8(&report, LINEAGE);
    lineage_encode(&(struct lineage){.unused = true, .runs.first = 1}, &report);
    assert_int_equal(receive(centre, leaf, &report), RC_OK);
    assert_true(member_peer_has_lost_data(centre->node.member, leaf->links.id));
    assert_int_equal(clone_check(centre->node.member, &hello, &first), CLONE_POSTPONED);
    assert_int_equal(answer(centre, leaf, s.c->now_ns, 0), RC_OK);
    assert_int_equal(clone_check(centre->node.member, &hello, &first), CLONE_ACCEPTED);
    scenario_fini(&s);
}

static void challenge(struct site *to, const struct site *from, uint8_t has_precedence)
{
    struct buf message = {0};
    buf_append_u8(&message, CLONE_MESSAGE_CHALLENGE);
    buf_append_u64(&message, to->c->now_ns);
    buf_append_u64(&message, 1);
    buf_append_u8(&message, has_precedence);
    assert_int_equal(receive(to, from, &message), RC_OK);
}

/* Returns a leaf of a star that the centre has accepted, and that is still starting. */
static struct site *restart_leaf(struct scenario *s)
{
    struct site *leaf = start(s, 2, 1);
    site_stop(leaf, false);
    leaf->start_ns = s->c->now_ns;
    while (!s->c->pipes[leaf->at][0].up)
        cluster_step(s->c, UINT64_MAX);
    assert_true(clone_is_starting(leaf->node.member));
    return leaf;
}

static void a_server_that_gave_way_starts_after_the_other_has_vanished(void **state)
{
    (void)state;
    struct scenario s;
    struct site *leaf = restart_leaf(&s);
    challenge(leaf, &s.c->sites[0], 1);
    scenario_pass(&s, 4000);
    assert_true(clone_is_starting(leaf->node.member));
    scenario_pass(&s, 4000);
    assert_false(clone_is_starting(leaf->node.member));
    scenario_fini(&s);
}

static void a_starting_server_does_not_wait_for_a_newcomer_without_precedence(void **state)
{
    (void)state;
    struct scenario s;
    struct site *leaf = restart_leaf(&s);
    challenge(leaf, &s.c->sites[0], 0);
    scenario_pass(&s, 2000);
    assert_false(clone_is_starting(leaf->node.member));
    scenario_fini(&s);
}

static void malformed_messages_are_refused(void **state)
{
    (void)state;
    enum { APPEND = 1 };
    struct scenario s;
    struct buf message = {0};
    struct site *leaf = start(&s, 2, 1);
    struct site *centre = &s.c->sites[0];
    assert_int_equal(answer(centre, leaf, s.c->now_ns, 3), RC_MALFORMED);
    assert_int_equal(answer(centre, leaf, s.c->now_ns + 1, 0), RC_MALFORMED);
    buf_append_u8(&message, CLONE_MESSAGE_CHALLENGE);
    buf_append_u64(&message, 1);
    assert_int_equal(receive(leaf, centre, &message), RC_MALFORMED);
    buf_append_u8(&message, RELAY_MESSAGE); /* a valid heartbeat, which must not be relayed */
    buf_append_u64(&message, s.c->sites[1].links.id);
    buf_append_u64(&message, leaf->links.id);
    buf_append_u8(&message, APPEND);
    for (size_t i = 0; i < 4; i++)
        buf_append_u64(&message, 1);
    buf_append_u32(&message, 0);
    assert_int_equal(receive(leaf, centre, &message), RC_MALFORMED);
    scenario_fini(&s);
}

/* A check that is excused too often finds nothing. */
static void most_copies_are_detectable(void **state)
{
    (void)state;
    struct odds odds = odds_defaults;
    struct cluster_result sum = {0};
    odds.outbound_ppm = 1000000;
    odds.mixed_ppm = odds.changes_ppm = odds.mistakes_ppm = odds.one_member_weight = 0;
    for (uint64_t seed = 1; seed <= 12; seed++) {
        struct cluster_result r;
        cluster_run(&(struct cluster_options){.seed = seed, .seconds = 4, .odds = &odds}, &r);
        assert_string_equal(r.text, "");
        sum.new_addresses += r.new_addresses;
        sum.copies += r.copies;
        sum.refused_copies += r.refused_copies;
        sum.undetectable_copies += r.undetectable_copies;
    }
    assert_true(sum.new_addresses > 10 && sum.copies > 30 && sum.refused_copies > 15);
    assert_true(sum.undetectable_copies < sum.copies / 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_serves_soon_after_its_nat_has_changed_its_address),
        cmocka_unit_test(a_restart_is_not_delayed_if_all_members_answer),
        cmocka_unit_test(five_members_elect_a_leader_although_the_only_hub_lags),
        cmocka_unit_test(a_server_that_has_lost_data_cannot_stop_a_newcomer),
        cmocka_unit_test(a_server_that_gave_way_starts_after_the_other_has_vanished),
        cmocka_unit_test(a_starting_server_does_not_wait_for_a_newcomer_without_precedence),
        cmocka_unit_test(malformed_messages_are_refused),
        cmocka_unit_test(most_copies_are_detectable),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
