/* A member moves only if it is complete, runs here, and leaves a quorum behind. */
#include "setup/decide/move.h"

#include "facts.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void only_a_complete_member_can_move(void **state)
{
    (void)state;
    for (unsigned i = 0; i < DIR_COMBINATIONS; i++) {
        const struct dir_facts f = take_dir(&(unsigned){i});
        assert_int_equal(move_is_possible(dir_classify(&f)), is_written_by_a_release(&f) &&
                                                                 is_startable(&f) &&
                                                                 (!f.is_join || has_joined(&f)));
    }
}

static void the_voters_that_stay_up_must_be_a_quorum(void **state)
{
    (void)state;
    static const struct {
        size_t others, up;
        bool is_learner;
        enum move_refusal want;
    } cases[] = {
        {1, 1, false, MOVE_LOSES_QUORUM}, {2, 2, false, MOVE_ACCEPTED},
        {2, 1, false, MOVE_LOSES_QUORUM}, {3, 3, false, MOVE_ACCEPTED},
        {3, 2, false, MOVE_LOSES_QUORUM}, {4, 3, false, MOVE_ACCEPTED},
        {4, 2, false, MOVE_LOSES_QUORUM}, {1, 1, true, MOVE_ACCEPTED},
        {3, 2, true, MOVE_ACCEPTED},      {3, 1, true, MOVE_LOSES_QUORUM},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const struct move_facts f = {.members = cases[i].others + 1,
                                     .is_learner = cases[i].is_learner,
                                     .other_voters = cases[i].others,
                                     .other_voters_up = cases[i].up};
        assert_int_equal(move_decide(&f), cases[i].want);
    }
}

static void a_copy_cannot_move_the_member(void **state)
{
    (void)state;
    struct move_facts f = {.members = 3, .other_voters = 2, .other_voters_up = 2};
    f.location = RUNS_UNSEEN;
    assert_int_equal(move_decide(&f), MOVE_ACCEPTED);
    f.location = RUNS_ELSEWHERE;
    assert_int_equal(move_decide(&f), MOVE_NOT_HERE);
    f.location = RUNS_UNCLEAR;
    assert_int_equal(move_decide(&f), MOVE_NOT_HERE);
}

static void the_address_family_changes_only_alone_or_over_ssh(void **state)
{
    (void)state;
    struct move_facts f = {
        .members = 1, .is_only_voter = true, .changes_family = true, .has_ca = true};
    assert_int_equal(move_decide(&f), MOVE_ACCEPTED);
    f.members = 2;
    assert_int_equal(move_decide(&f), MOVE_OTHER_FAMILY);
    f.over_ssh = true;
    assert_int_equal(move_decide(&f), MOVE_ACCEPTED);
}

static void the_only_voter_needs_the_ca_on_its_machine(void **state)
{
    (void)state;
    const struct move_facts f = {.members = 1, .is_only_voter = true};
    assert_int_equal(move_decide(&f), MOVE_NEEDS_CA);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_complete_member_can_move),
        cmocka_unit_test(the_voters_that_stay_up_must_be_a_quorum),
        cmocka_unit_test(a_copy_cannot_move_the_member),
        cmocka_unit_test(the_address_family_changes_only_alone_or_over_ssh),
        cmocka_unit_test(the_only_voter_needs_the_ca_on_its_machine),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
