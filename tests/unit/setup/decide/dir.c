/* The decisions of init and join agree with the conditions of release 0.5.0 for all facts. */
#include "setup/decide/dir.h"

#include "facts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void expect_decision(unsigned combination, struct dir_decision got, struct dir_decision want)
{
    if (got.action != want.action || got.files != want.files || got.data != want.data ||
        got.stops_server != want.stops_server || got.drops_keys != want.drops_keys ||
        got.repeats_request != want.repeats_request)
        fail_msg("combination %u: action %d, files %d, data %d; expected %d, %d, %d", combination,
                 got.action, got.files, got.data, want.action, want.files, want.data);
}

static void only_the_states_that_no_release_writes_are_impossible(void **state)
{
    (void)state;
    unsigned seen = 0;
    for (unsigned i = 0; i < DIR_COMBINATIONS; i++) {
        const struct dir_facts f = take_dir(&(unsigned){i});
        const enum dir_state got = dir_classify(&f);
        assert_int_equal(got != DIR_IMPOSSIBLE, is_written_by_a_release(&f));
        assert_int_equal(dir_is_startable(got), is_written_by_a_release(&f) && is_startable(&f));
        seen |= 1u << got;
    }
    assert_int_equal(seen, (2u << DIR_IMPOSSIBLE) - 1);
}

static void nothing_begins_or_resumes_in_an_impossible_state(void **state)
{
    (void)state;
    for (unsigned i = 0; i < DIR_COMBINATIONS * 8; i++) {
        unsigned rest = i;
        const struct dir_facts f = take_dir(&rest);
        if (is_written_by_a_release(&f))
            continue;
        const struct init_facts init = {f, rest & 1, rest & 2, rest & 4};
        const struct join_facts join = {f, rest & 1, rest & 2, rest & 4};
        assert_true(dir_decide_init(&init).action < DIR_RESUME);
        assert_true(dir_decide_join(&join).action < DIR_RESUME);
    }
}

/* ---- moat init ---- */

static struct dir_decision released_init(const struct init_facts *all)
{
    const struct dir_facts *f = &all->dir;
    const bool exists = f->progress != PLAN_NONE;
    const bool failed = f->progress == PLAN_FAILED;
    const bool same = all->command_restores ? all->same_source
                                            : !all->plan_restores || f->progress >= PLAN_STAGED;
    if (exists && !failed && !same)
        return (struct dir_decision){all->plan_restores && f->progress != PLAN_DONE
                                         ? DIR_REFUSE_OTHER_RESTORE
                                         : DIR_REFUSE_RESTORE_MEMBER};
    const bool unused =
        !exists || failed || (f->progress == PLAN_BEGUN && (f->is_join || !f->has_ca));
    if (!unused)
        return (struct dir_decision){f->is_join ? DIR_REFUSE_JOINED : DIR_RESUME};
    struct dir_decision d = {DIR_BEGIN, .drops_keys = f->is_join};
    bool untouched = !exists;
    if (failed && f->has_member_id) {
        d.stops_server = true;
        d.data = DATA_DELETE;
    } else if (f->is_join && f->has_data) {
        untouched = true;
        d.drops_keys = false;
    }
    d.files = untouched ? FILES_OF_OPERATOR : FILES_OF_SETUP;
    return d;
}

static void init_decides_as_released(void **state)
{
    (void)state;
    for (unsigned i = 0; i < DIR_COMBINATIONS * 8; i++) {
        unsigned rest = i;
        struct init_facts f = {take_dir(&rest)};
        f.plan_restores = take(&rest, 2);
        f.command_restores = take(&rest, 2);
        f.same_source = take(&rest, 2);
        if (is_written_by_a_release(&f.dir) && !(f.dir.is_join && f.plan_restores))
            expect_decision(i, dir_decide_init(&f), released_init(&f));
    }
}

/* ---- moat join ---- */

static bool released_is_gone(const struct join_facts *f)
{
    return f->same_cluster && f->dir.progress >= PLAN_CONFIGURED &&
           (f->dir.progress == PLAN_FAILED || !f->is_listed);
}

static struct dir_decision released_join(const struct join_facts *all)
{
    const struct dir_facts *f = &all->dir;
    const bool failed = f->progress == PLAN_FAILED;
    const bool awaits = f->progress == PLAN_CONFIGURED;
    const bool never_started =
        f->is_join && (f->progress == PLAN_BEGUN || (awaits && !f->has_data));
    if (all->same_token && (has_joined(f) || (awaits && f->has_data)))
        return (struct dir_decision){DIR_RESUME};
    if (f->progress == PLAN_NONE)
        return (struct dir_decision){DIR_BEGIN, FILES_OF_OPERATOR};
    if (!failed && !never_started && !released_is_gone(all))
        return (struct dir_decision){DIR_REFUSE_OCCUPIED};
    struct dir_decision d = {DIR_BEGIN, .stops_server = true, .drops_keys = !all->same_token,
                             .repeats_request = never_started && all->same_token};
    if (f->progress == PLAN_BEGUN || (failed && !f->has_member_id))
        d.files = FILES_OF_OPERATOR_IF_USED;
    if (failed && f->has_member_id)
        d.data = DATA_DELETE;
    else if (f->progress >= PLAN_CONFIGURED && f->has_data)
        d.data = DATA_SET_ASIDE;
    return d;
}

static void join_decides_as_released(void **state)
{
    (void)state;
    for (unsigned i = 0; i < DIR_COMBINATIONS * 8; i++) {
        unsigned rest = i;
        struct join_facts f = {take_dir(&rest)};
        f.same_token = take(&rest, 2) && f.dir.is_join;
        f.same_cluster = take(&rest, 2);
        f.is_listed = take(&rest, 2);
        if (!is_written_by_a_release(&f.dir))
            continue;
        expect_decision(i, dir_decide_join(&f), released_join(&f));
        assert_int_equal(dir_member_is_removed(&f), released_is_gone(&f));
        assert_int_equal(dir_may_have_left_learner(&f),
                         f.dir.is_join && !f.same_token && !has_joined(&f.dir) &&
                             f.dir.progress != PLAN_FAILED && f.same_cluster);
    }
}

static void only_the_data_of_a_removed_learner_is_deleted_unexamined(void **state)
{
    (void)state;
    for (unsigned i = 0; i < DIR_COMBINATIONS * 8; i++) {
        unsigned rest = i;
        const struct dir_facts f = take_dir(&rest);
        const struct init_facts init = {f, rest & 1, rest & 2, rest & 4};
        const struct join_facts join = {f, rest & 1, rest & 2, rest & 4};
        const bool worthless = f.is_join && f.progress == PLAN_FAILED && f.has_member_id;
        assert_int_equal(dir_decide_init(&init).data == DATA_DELETE, worthless);
        assert_int_equal(dir_decide_join(&join).data == DATA_DELETE, worthless);
    }
}

/* ---- The CA of a new cluster ---- */

static struct new_ca_decision released_new_ca(const struct new_ca_facts *f)
{
    struct new_ca_decision d = {.sets_ca_aside = f->keeps_ca && !f->is_of_backup && f->is_retired};
    if (!f->keeps_ca && f->has_left) {
        if (f->is_container && !f->restores)
            return (struct new_ca_decision){NEW_CA_CONTAINER_HAS_LEFT};
        d.sets_ca_aside = f->is_retired;
        d.sets_recovery_key_aside = !f->names_recovery_key && (!f->has_ca || d.sets_ca_aside);
    }
    if (!f->keeps_ca && f->has_ca && !d.sets_ca_aside)
        d.refusal = NEW_CA_DIR_IN_USE;
    return d;
}

static void a_ca_is_set_aside_or_refused_as_released(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 256; i++) {
        const struct new_ca_facts f = {i & 1, i & 2, i & 4, i & 8, i & 16, i & 32, i & 64, i & 128};
        if (f.is_retired && !f.has_left)
            continue;
        const struct new_ca_decision got = dir_decide_new_ca(&f);
        const struct new_ca_decision want = released_new_ca(&f);
        assert_int_equal(got.refusal, want.refusal);
        assert_int_equal(got.sets_ca_aside, want.sets_ca_aside);
        assert_int_equal(got.sets_recovery_key_aside, want.sets_recovery_key_aside);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_states_that_no_release_writes_are_impossible),
        cmocka_unit_test(nothing_begins_or_resumes_in_an_impossible_state),
        cmocka_unit_test(init_decides_as_released),
        cmocka_unit_test(join_decides_as_released),
        cmocka_unit_test(only_the_data_of_a_removed_learner_is_deleted_unexamined),
        cmocka_unit_test(a_ca_is_set_aside_or_refused_as_released),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
