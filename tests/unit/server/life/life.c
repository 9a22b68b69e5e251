/* Every combination of a state, events and facts leads to a safe sequence of steps. */
#include "server/life/life.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define STEPS_MAX 6u
#define UNUSABLE  (LIFE_LOST_DATA | LIFE_FOREIGN | LIFE_REMOVED)

struct situation {
    enum life_state state;
    unsigned events;
    struct life_facts facts;
};

/* What happens until the server runs its event loop or exits, if no further event occurs. */
struct course {
    struct life_step steps[STEPS_MAX];
    size_t n;
    unsigned actions; /* bit set */
    enum life_state end;
};

static void apply(struct situation *s, const struct life_step *step)
{
    s->events &= ~step->handled;
    s->state = step->next;
    if (step->action == LIFE_END_SWITCH)
        s->facts.switching = LIFE_SWITCH_NONE;
    if (step->action == LIFE_DISCARD_CACHE)
        s->facts.switching = LIFE_SWITCH_REBUILT;
    if (step->action == LIFE_GIVE_UP)
        s->events |= LIFE_FAILED;
    if (step->action == LIFE_ADOPT)
        s->facts.empty = false;
}

static struct course follow(struct situation s)
{
    struct course c = {0};
    while (!(c.actions & (1u << LIFE_RUN | 1u << LIFE_EXIT))) {
        assert_true(c.n < STEPS_MAX);
        const struct life_step step = life_next(s.state, s.events, &s.facts);
        c.steps[c.n++] = step;
        c.actions |= 1u << step.action;
        apply(&s, &step);
    }
    c.end = s.state;
    return c;
}

static bool does(const struct course *c, enum life_action action)
{
    return c->actions >> action & 1;
}

static bool has_member(enum life_state state)
{
    return state == LIFE_SWITCHING || state == LIFE_SERVING || state == LIFE_REPAIRING;
}

static void check_all(void (*check)(const struct situation *s, const struct course *c))
{
    for (enum life_state state = 0; state <= LIFE_STOPPING; state++)
        for (unsigned events = 0; events <= LIFE_EVENTS_ALL; events++)
            for (unsigned i = 0; i < 8 * (LIFE_SWITCH_TAKEN_OVER + 1); i++) {
                const struct situation s = {state,
                                            events,
                                            {.has_members_file = i & 1,
                                             .empty = i & 2,
                                             .needs_snapshot = i & 4,
                                             .switching = (enum life_switch)(i / 8)}};
                const struct course c = follow(s);
                check(&s, &c);
            }
}

/* ---- Rules for all situations ---- */

static void check_closing(const struct situation *s, const struct course *c)
{
    bool is_open = has_member(s->state);
    for (const struct life_step *step = c->steps; step < c->steps + c->n; step++) {
        enum life_action action = step->action;
        is_open = is_open && step->close == LIFE_CLOSE_NONE;
        if (action != LIFE_RUN && action != LIFE_DECLINE && action != LIFE_END_SWITCH)
            assert_false(is_open);
        is_open = is_open || action == LIFE_OPEN || action == LIFE_REPAIR;
        assert_int_equal(is_open, has_member(step->next));
    }
}

static void the_member_is_closed_before_its_files_change_or_it_is_opened_again(void **state)
{
    (void)state;
    check_all(check_closing);
}

static void check_stop(const struct situation *s, const struct course *c)
{
    if (s->events & (LIFE_FAILED | LIFE_STOP) || s->state == LIFE_STOPPING)
        assert_int_equal(c->actions, 1u << LIFE_EXIT);
    if (s->events & LIFE_EVENTS_FATAL)
        assert_false(c->steps[0].hands_over);
}

static void a_stop_comes_first_and_a_failed_member_does_not_run_again(void **state)
{
    (void)state;
    check_all(check_stop);
}

static void check_unusable(const struct situation *s, const struct course *c)
{
    if (!(s->events & UNUSABLE) || s->state == LIFE_WAITING)
        return;
    bool waits = s->facts.has_members_file && !(s->events & (LIFE_FAILED | LIFE_STOP)) &&
                 s->state != LIFE_STOPPING;
    assert_int_equal(c->actions, waits ? 1u << LIFE_LEAVE | 1u << LIFE_RUN : 1u << LIFE_EXIT);
}

static void a_removed_or_foreign_member_ends_whatever_else_happens(void **state)
{
    (void)state;
    check_all(check_unusable);
}

static void check_damage(const struct situation *s, const struct course *c)
{
    bool has_database = s->state == LIFE_SERVING || s->state == LIFE_SWITCHING ||
                        (s->state == LIFE_STARTING && !s->facts.empty);
    if (!(s->events & LIFE_DAMAGED) || !has_database)
        return;
    assert_false(does(c, LIFE_INSTALL));
    if (does(c, LIFE_OPEN))
        assert_int_equal(c->steps[0].action, LIFE_DISCARD_CACHE);
    if (does(c, LIFE_DISCARD_CACHE))
        assert_int_equal(s->facts.switching, LIFE_SWITCH_CACHED);
    assert_int_not_equal(c->end, LIFE_SERVING);
}

static void a_damaged_database_is_not_opened_again_and_only_a_cache_is_deleted(void **state)
{
    (void)state;
    check_all(check_damage);
}

static void check_snapshot(const struct situation *s, const struct course *c)
{
    if (does(c, LIFE_INSTALL))
        assert_true(s->events & LIFE_SNAPSHOT && s->facts.needs_snapshot && does(c, LIFE_OPEN));
    if (s->events == LIFE_SNAPSHOT && has_member(s->state))
        assert_true(does(c, s->facts.needs_snapshot ? LIFE_INSTALL : LIFE_DECLINE));
}

static void only_a_needed_snapshot_is_installed(void **state)
{
    (void)state;
    check_all(check_snapshot);
}

static void check_reconciler(const struct situation *s, const struct course *c)
{
    for (const struct life_step *step = c->steps; step < c->steps + c->n; step++)
        if (step->action == LIFE_OPEN || step->action == LIFE_REPAIR)
            assert_int_equal(step->reconciles, s->facts.has_members_file);
    if (does(c, LIFE_RETIRE) || does(c, LIFE_ADOPT))
        assert_int_equal(s->state, LIFE_WAITING);
}

static void the_reconciler_gets_every_member_and_replaces_none_that_is_open(void **state)
{
    (void)state;
    check_all(check_reconciler);
}

/* ---- Single situations ---- */

static void damage_after_the_takeover_ends_the_switch_and_is_repaired(void **state)
{
    const enum life_state states[] = {LIFE_STARTING, LIFE_SWITCHING};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(states); i++) {
        const struct course c = follow(
            (struct situation){states[i], LIFE_DAMAGED, {.switching = LIFE_SWITCH_TAKEN_OVER}});
        assert_int_equal(c.steps[0].action, LIFE_END_SWITCH);
        assert_int_equal(c.steps[1].action, LIFE_REPAIR);
    }
}

static void a_snapshot_survives_the_end_of_the_switch(void **state)
{
    (void)state;
    const struct course c =
        follow((struct situation){LIFE_SWITCHING,
                                  LIFE_SWITCHED | LIFE_SNAPSHOT,
                                  {.switching = LIFE_SWITCH_TAKEN_OVER, .needs_snapshot = true}});
    assert_true(does(&c, LIFE_END_SWITCH) && does(&c, LIFE_INSTALL));
    assert_int_equal(c.end, LIFE_SERVING);
}

static void a_waiting_server_reports_the_most_serious_reason(void **state)
{
    const struct life_facts facts = {.has_members_file = true};
    (void)state;
    assert_int_equal(life_next(LIFE_SERVING, UNUSABLE, &facts).waits_as, SERVER_LOST);
    assert_int_equal(life_next(LIFE_SERVING, LIFE_FOREIGN | LIFE_REMOVED, &facts).waits_as,
                     SERVER_BLOCKED);
    assert_int_equal(life_next(LIFE_REPAIRING, LIFE_REMOVED, &facts).waits_as, SERVER_REMOVED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_member_is_closed_before_its_files_change_or_it_is_opened_again),
        cmocka_unit_test(a_stop_comes_first_and_a_failed_member_does_not_run_again),
        cmocka_unit_test(a_removed_or_foreign_member_ends_whatever_else_happens),
        cmocka_unit_test(a_damaged_database_is_not_opened_again_and_only_a_cache_is_deleted),
        cmocka_unit_test(only_a_needed_snapshot_is_installed),
        cmocka_unit_test(the_reconciler_gets_every_member_and_replaces_none_that_is_open),
        cmocka_unit_test(damage_after_the_takeover_ends_the_switch_and_is_repaired),
        cmocka_unit_test(a_snapshot_survives_the_end_of_the_switch),
        cmocka_unit_test(a_waiting_server_reports_the_most_serious_reason)};
    return cmocka_run_group_tests_name("server/life", tests, NULL, NULL);
}
