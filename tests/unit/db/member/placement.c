/* The ranking of voters. Each test begins with equal voters, of which A is the leader. */
#include "db/member/placement.h"

#include "core/env/env.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { A, B, C, VOTERS };

struct cluster {
    struct condition of[VOTERS];
    struct placement_view view;
};

static void set_link(struct cluster *c, size_t a, size_t b, enum link_state state, uint32_t ms)
{
    c->of[a].links[b] = (struct condition_link){b + 1, state, ms * 1000, ms * 1000};
    c->of[b].links[a] = (struct condition_link){a + 1, state, ms * 1000, ms * 1000};
}

static void set_slow(struct cluster *c, size_t at)
{
    c->of[at].disk = DISK_SLOW;
    c->of[at].sync_us = 300000;
}

static void begin(struct cluster *c)
{
    *c = (struct cluster){.view.n = VOTERS};
    for (size_t i = 0; i < VOTERS; i++) {
        c->of[i].sync_us = 1000;
        c->of[i].link_n = VOTERS;
        c->of[i].links[i] = (struct condition_link){i + 1, LINK_DOWN};
        c->view.voters[i] = (struct placement_voter){
            .id = i + 1, .condition = &c->of[i], .stored = 9, .connected = true};
        set_link(c, i, (i + 1) % VOTERS, LINK_UP, 1);
    }
}

static bool moves(const struct cluster *c, enum move_reason reason, size_t to)
{
    const struct leader_choice choice = placement_choose_leader(&c->view);
    return choice.reason == reason && choice.to == to + 1;
}

static bool stays(const struct cluster *c)
{
    return placement_choose_leader(&c->view).reason == MOVE_NONE;
}

static void a_cut_link_outranks_priority_and_the_operator(void **state)
{
    (void)state;
    struct cluster c;
    begin(&c);
    c.of[A].priority = 5;
    c.view.pinned = true;
    set_link(&c, A, B, LINK_ONE_WAY, 1);
    assert_true(moves(&c, MOVE_LINK_DOWN, C));
    assert_int_equal(placement_choose_leader(&c.view).peer, B + 1);
    assert_int_equal(placement_choose_leader(&c.view).patience_ms, PLACEMENT_REACH_MS);
    c.of[C].links[B].rtt_high_us = 100000;
    assert_int_equal(placement_choose_leader(&c.view).patience_ms, PLACEMENT_PREFERENCE_MS);
    set_link(&c, C, B, LINK_DOWN, 1); /* B is dead */
    assert_true(stays(&c));
}

static void only_a_much_better_latency_moves_the_leader(void **state)
{
    (void)state;
    struct cluster c;
    begin(&c);
    set_link(&c, A, B, LINK_UP, 20);
    assert_true(stays(&c));
    set_link(&c, A, B, LINK_UP, 150);
    assert_true(moves(&c, MOVE_LINK_SLOW, C));
    c.of[C].links[B].rtt_peak_us = 100000; /* B's other link loses packets too */
    assert_true(stays(&c));
    set_link(&c, A, C, LINK_UP, 60);
    set_link(&c, B, C, LINK_UP, 60);
    assert_true(stays(&c));
}

static void a_link_with_jitter_is_better_than_one_that_is_always_slow(void **state)
{
    (void)state;
    struct cluster c;
    begin(&c);
    set_link(&c, A, B, LINK_UP, 2000);
    c.of[C].links[B].rtt_peak_us = 150000;
    assert_true(moves(&c, MOVE_LINK_SLOW, C));
    c.of[B].links[C].rtt_peak_us = UINT32_MAX; /* it has failed a load test */
    assert_true(stays(&c));
}

static void a_leader_without_cpu_time_moves_unless_the_others_have_none(void **state)
{
    (void)state;
    struct cluster c;
    begin(&c);
    c.of[A].late_us = PLACEMENT_LATE_US - 1;
    assert_true(stays(&c));
    c.of[A].late_us = PLACEMENT_LATE_US;
    assert_true(moves(&c, MOVE_CPU_SLOW, B));
    c.of[B].late_us = PLACEMENT_LATE_US - 1;
    assert_true(moves(&c, MOVE_CPU_SLOW, C));
    c.of[C].late_us = PLACEMENT_LATE_US - 1;
    assert_true(stays(&c));
}

static void swap_leader(struct cluster *c, size_t at)
{
    const struct placement_voter leader = c->view.voters[0];
    c->view.voters[0] = c->view.voters[at];
    c->view.voters[at] = leader;
}

/* The quorum of each leaf needs the centre's disk. */
static void the_centre_of_a_star_leads_whatever_its_disk_does(void **state)
{
    (void)state;
    for (enum disk_state disk = DISK_OK; disk <= DISK_HUNG; disk++) {
        struct cluster c;
        begin(&c);
        set_link(&c, B, C, LINK_DOWN, 1);
        c.of[A].disk = disk;
        c.of[A].sync_us = disk == DISK_SLOW ? 300000 : 1000;
        c.of[B].priority = 1;
        assert_true(stays(&c));
        swap_leader(&c, B);
        assert_true(disk == DISK_HUNG ? stays(&c) : moves(&c, MOVE_LINK_DOWN, A));
    }
}

static void a_full_centre_keeps_the_lead_while_a_leaf_restarts(void **state)
{
    (void)state;
    struct cluster c;
    begin(&c);
    c.of[A].disk = DISK_FULL;
    c.view.voters[C].condition = NULL;
    c.view.voters[C].unreported = true;
    assert_true(moves(&c, MOVE_DISK_FULL, B));
    set_link(&c, B, C, LINK_DOWN, 1);
    assert_true(stays(&c));
    c.view.voters[C].unreported = false;
    set_link(&c, A, C, LINK_DOWN, 1);
    assert_int_equal(placement_choose_leader(&c.view).patience_ms, PLACEMENT_PREFERENCE_MS);
}

static void set_missing(struct cluster *c, size_t at)
{
    c->view.missing[c->view.missing_n++] = at + 1;
}

static void a_missing_link_moves_an_elected_leader_at_once(void **state)
{
    (void)state;
    struct cluster c;
    begin(&c);
    set_link(&c, A, B, LINK_DOWN, 1);
    c.of[C].links[B].rtt_high_us = 100000;
    c.view.elected = true;
    assert_int_equal(placement_choose_leader(&c.view).patience_ms, PLACEMENT_PREFERENCE_MS);
    set_missing(&c, B);
    assert_true(moves(&c, MOVE_LINK_DOWN, C));
    assert_int_equal(placement_choose_leader(&c.view).patience_ms, 0);
    c.view.elected = false;
    assert_int_equal(placement_choose_leader(&c.view).patience_ms, PLACEMENT_REACH_MS);
}

static void the_centre_of_a_star_leads_with_a_nearly_full_disk(void **state)
{
    (void)state;
    struct cluster c;
    begin(&c);
    set_link(&c, A, B, LINK_DOWN, 1);
    set_missing(&c, B);
    c.of[C].tight = true;
    assert_true(moves(&c, MOVE_LINK_DOWN, C));
    swap_leader(&c, C);
    c.view.missing_n = 0;
    assert_true(stays(&c));
}

static void a_leaving_centre_chooses_no_leaf_unless_links_may_still_come_up(void **state)
{
    (void)state;
    struct cluster c;
    begin(&c);
    c.view.leaving = true;
    set_link(&c, B, C, LINK_DOWN, 1);
    assert_true(stays(&c));
    c.view.voters[C].recent = true;
    assert_true(moves(&c, MOVE_LEAVING, B));
}

static void learners_count_after_voters(void **state)
{
    (void)state;
    enum { LEARNER = VOTERS + 1 };
    struct cluster c;
    begin(&c);
    for (size_t i = 0; i < VOTERS; i++)
        c.of[i].links[c.of[i].link_n++] =
            (struct condition_link){LEARNER, i == C ? LINK_UP : LINK_DOWN};
    assert_true(moves(&c, MOVE_LINK_DOWN, C));
    assert_int_equal(placement_choose_leader(&c.view).peer, LEARNER);
    set_link(&c, B, C, LINK_DOWN, 1);
    assert_true(stays(&c));
}

static void priority_needs_a_fit_voter_and_no_choice_of_the_operator(void **state)
{
    (void)state;
    struct cluster c;
    begin(&c);
    c.of[C].priority = 1;
    bool *obstacles[] = {
        &c.view.pinned,         &c.of[C].unready,          &c.of[C].tight,
        &c.view.voters[C].lags, &c.view.voters[C].removed, &c.view.voters[B].older};
    for (size_t i = 0; i < ARRAY_LEN(obstacles); i++) {
        assert_true(moves(&c, MOVE_PRIORITY, C));
        *obstacles[i] = true;
        assert_true(stays(&c));
        *obstacles[i] = false;
    }
    set_slow(&c, C);
    assert_true(stays(&c));
}

static void a_preferred_voter_may_stall_twice_as_long_as_the_leader(void **state)
{
    (void)state;
    struct cluster c;
    begin(&c);
    c.of[C].priority = 1;
    c.of[C].late_us = PLACEMENT_LATE_US;
    c.view.late_us = PLACEMENT_LATE_US - 1;
    assert_true(stays(&c));
    c.view.late_us++;
    c.of[C].late_us = 3 * PLACEMENT_LATE_US;
    assert_true(stays(&c));
    c.of[C].late_us = 2 * PLACEMENT_LATE_US;
    assert_true(moves(&c, MOVE_PRIORITY, C));
    set_slow(&c, C);
    assert_true(stays(&c));
}

static void a_full_leader_moves_only_to_a_disk_with_room(void **state)
{
    (void)state;
    struct cluster c;
    begin(&c);
    c.of[A].disk = c.of[B].disk = DISK_FULL;
    assert_true(moves(&c, MOVE_DISK_FULL, C));
    c.of[C].tight = true;
    assert_true(stays(&c));
}

static void a_slow_leader_stays_if_every_quorum_is_slow(void **state)
{
    (void)state;
    struct cluster c;
    begin(&c);
    set_slow(&c, A);
    assert_true(moves(&c, MOVE_DISK_SLOW, B));
    set_slow(&c, B);
    assert_true(stays(&c));
}

static void a_hung_wal_needs_a_quorum_of_others_and_a_faster_disk(void **state)
{
    (void)state;
    struct cluster c;
    begin(&c);
    c.of[A].disk = DISK_HUNG;
    c.view.wal_hung_us = 600000;
    assert_true(stays(&c));
    c.view.voters[C].stored++;
    assert_true(moves(&c, MOVE_DISK_HUNG, C));
    set_slow(&c, C);
    assert_true(stays(&c));
    c.view.voters[C].condition = NULL;
    c.view.voters[C].older = true;
    assert_true(moves(&c, MOVE_DISK_HUNG, C));
    c.view.voters[B].connected = false;
    assert_true(stays(&c));
}

static void a_leaving_leader_takes_the_best_voter_that_is_connected(void **state)
{
    (void)state;
    struct cluster c;
    begin(&c);
    c.view.leaving = true;
    c.view.voters[C].stored++;
    assert_true(moves(&c, MOVE_LEAVING, C));
    c.of[C].priority = -1;
    assert_true(moves(&c, MOVE_LEAVING, B));
    c.view.voters[B].connected = false;
    assert_true(moves(&c, MOVE_LEAVING, C));
}

/* Let each chosen voter lead in turn. Returns false if a voter becomes the leader twice. */
static bool settles(struct cluster *c)
{
    for (size_t move = 0; move < VOTERS; move++) {
        c->view.late_us = c->view.voters[0].condition->late_us;
        const struct leader_choice choice = placement_choose_leader(&c->view);
        if (choice.reason == MOVE_NONE)
            return true;
        swap_leader(c, c->view.voters[1].id == choice.to ? 1 : 2);
    }
    return false;
}

static void the_leadership_never_circles_under_constant_conditions(void **state)
{
    (void)state;
    struct rng rng;
    rng_seed(&rng, 1);
    for (unsigned round = 0; round < 20000; round++) {
        struct cluster c;
        begin(&c);
        for (size_t i = 0; i < VOTERS; i++) {
            c.of[i].disk = (enum disk_state)rng_below(&rng, DISK_DAMAGED);
            c.of[i].sync_us = 1u << rng_below(&rng, 20);
            c.of[i].late_us = 1u << rng_below(&rng, 19);
            c.of[i].tight = rng_below(&rng, 4) == 0;
            c.of[i].priority = (int32_t)rng_below(&rng, 2);
            enum link_state link = rng_below(&rng, 4) ? LINK_UP : LINK_DOWN;
            set_link(&c, i, (i + 1) % VOTERS, link, 1u << rng_below(&rng, 9));
        }
        assert_true(settles(&c));
    }
}

static void pauses_delay_a_return_but_not_an_escape(void **state)
{
    (void)state;
    static const uint32_t seconds[] = {0, 0, 20, 40, 80, 3600};
    for (unsigned streak = 0; streak < ARRAY_LEN(seconds); streak++) {
        assert_int_equal(placement_pause_ms(MOVE_PRIORITY, streak), seconds[streak] * 1000);
        assert_int_equal(placement_pause_ms(MOVE_LINK_DOWN, streak), 0);
    }
    assert_int_equal(placement_pause_ms(MOVE_LINK_DOWN, 255), 0);
    assert_int_equal(placement_pause_ms(MOVE_DISK_FULL, 255), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cut_link_outranks_priority_and_the_operator),
        cmocka_unit_test(only_a_much_better_latency_moves_the_leader),
        cmocka_unit_test(a_link_with_jitter_is_better_than_one_that_is_always_slow),
        cmocka_unit_test(a_leader_without_cpu_time_moves_unless_the_others_have_none),
        cmocka_unit_test(the_centre_of_a_star_leads_whatever_its_disk_does),
        cmocka_unit_test(a_full_centre_keeps_the_lead_while_a_leaf_restarts),
        cmocka_unit_test(a_missing_link_moves_an_elected_leader_at_once),
        cmocka_unit_test(the_centre_of_a_star_leads_with_a_nearly_full_disk),
        cmocka_unit_test(a_leaving_centre_chooses_no_leaf_unless_links_may_still_come_up),
        cmocka_unit_test(learners_count_after_voters),
        cmocka_unit_test(priority_needs_a_fit_voter_and_no_choice_of_the_operator),
        cmocka_unit_test(a_preferred_voter_may_stall_twice_as_long_as_the_leader),
        cmocka_unit_test(a_full_leader_moves_only_to_a_disk_with_room),
        cmocka_unit_test(a_slow_leader_stays_if_every_quorum_is_slow),
        cmocka_unit_test(a_hung_wal_needs_a_quorum_of_others_and_a_faster_disk),
        cmocka_unit_test(a_leaving_leader_takes_the_best_voter_that_is_connected),
        cmocka_unit_test(the_leadership_never_circles_under_constant_conditions),
        cmocka_unit_test(pauses_delay_a_return_but_not_an_escape),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
