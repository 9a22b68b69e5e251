/* Proofs find exactly the users that the enumeration of all keys finds, with true counterexamples.
 */
#include "access/rights/proof.h"

#include "oracle.h"

#include <stdio.h>

#define USERS 8
#define TESTS 6

/* Grant k of user i is in line 10 * i + k + 1. */
struct world {
    struct access_user users[USERS];
    struct patterns patterns[USERS];
    struct access_grant grants[USERS][6];
    struct access_model model;
    struct access_test tests[TESTS];
    struct pattern asked[TESTS];
    const struct access_user *listed[TESTS][USERS];
};

static void random_world(struct world *w, struct rng *rng, struct arena *a)
{
    for (unsigned i = 0; i < USERS; i++) {
        struct patterns *p = &w->patterns[i];
        *p = random_patterns(rng, a);
        for (unsigned k = 0; k < p->n; k++)
            w->grants[i][k] =
                (struct access_grant){p->intervals[k], 1 + pick(rng, 3), 10 * i + k + 1};
        w->users[i] = (struct access_user){slice_of(&"abcdefgh"[i], 1), 10 * i, w->grants[i], p->n};
        for (size_t may = 0; may < ACCESS_MAY_COUNT; may++)
            w->users[i].may[may] = rng_below(rng, 12) == 0;
    }
    w->model = (struct access_model){w->users, USERS};
    access_model_finish(&w->model, a);
    for (size_t t = 0; t < TESTS; t++) {
        struct access_test *test = &w->tests[t];
        w->asked[t] = random_pattern(rng, a);
        *test = (struct access_test){pick(rng, 3), .users = w->listed[t], .users_n = 1};
        test->question = (struct access_question){pick(rng, 3), pattern_interval(w->asked[t], a),
                                                  pick(rng, ACCESS_MAY_COUNT)};
        size_t first = rng_below(rng, USERS);
        w->listed[t][0] = &w->users[first];
        for (size_t i = first + 1; test->kind == ACCESS_TEST_ONLY && i < USERS; i++)
            if (rng_below(rng, 2))
                w->listed[t][test->users_n++] = &w->users[i];
    }
}

static bool allows(const struct world *w, size_t i, const struct access_test *t, struct slice key)
{
    const struct access_user *u = &w->users[i];
    bool reads = t->question.kind == ACCESS_ASK_READ;
    if (t->question.kind == ACCESS_ASK_MAY)
        return u->may[ACCESS_MAY_ROOT] || u->may[t->question.may];
    for (size_t k = 0; k < u->grants_n; k++)
        if (u->grants[k].mode != (reads ? ACCESS_WRITE : ACCESS_READ) &&
            pattern_has(w->patterns[i].v[k], key))
            return true;
    return u->may[ACCESS_MAY_ROOT] ||
           (reads && t->kind != ACCESS_TEST_CAN && u->may[ACCESS_MAY_SNAPSHOT]);
}

static bool breaks(const struct world *w, size_t i, size_t t)
{
    const struct access_test *test = &w->tests[t];
    bool listed = false;
    for (size_t k = 0; k < test->users_n; k++)
        listed = listed || test->users[k] == &w->users[i];
    if (listed == (test->kind == ACCESS_TEST_ONLY))
        return false;
    for (size_t k = 0; k < ORACLE_KEYS; k++) {
        struct slice key = oracle_key(k, (uint8_t[3]){0});
        if (pattern_has(w->asked[t], key) &&
            allows(w, i, test, key) != (test->kind == ACCESS_TEST_CAN))
            return true;
    }
    return false;
}

static void check_counterexample(const struct world *w, const struct access_failure *f, size_t i,
                                 size_t t)
{
    bool can = f->test->kind == ACCESS_TEST_CAN;
    struct slice key = can ? f->answer.refused : f->answer.allowed;
    assert_ptr_equal(f->test, &w->tests[t]);
    assert_ptr_equal(f->user, &w->users[i]);
    if (f->test->question.kind == ACCESS_ASK_MAY)
        return;
    assert_true(pattern_has(w->asked[t], key));
    assert_int_equal(allows(w, i, f->test, key), !can);
    if (!can && strncmp(f->answer.rule, "may", 3) != 0)
        assert_true(pattern_has(w->patterns[i].v[f->answer.line - 10 * i - 1], key));
}

static void proofs_agree_with_enumeration(void **state)
{
    (void)state;
    size_t failed = 0;
    const size_t seeds = 1000;
    for (uint64_t seed = 0; seed < seeds; seed++) {
        AUTO(arena_fini) struct arena a = {0};
        struct rng rng;
        struct world w;
        struct access_proof proof;
        rng_seed(&rng, seed);
        random_world(&w, &rng, &a);
        const struct access_claims claims = {&w.model, w.tests, TESTS};
        assert_int_equal(access_prove(&claims, &a, &proof, NULL), RC_OK);
        size_t n = 0;
        for (size_t k = 0; k < (size_t)TESTS * USERS; k++) {
            if (!breaks(&w, k % USERS, k / USERS))
                continue;
            assert_true(n < proof.failures_n);
            check_counterexample(&w, &proof.failures[n++], k % USERS, k / USERS);
        }
        assert_int_equal(proof.failures_n, n);
        failed += proof.failed;
    }
    assert_in_range(failed, seeds * TESTS / 4, seeds * TESTS * 3 / 4);
}

static void the_failures_do_not_grow_with_users_times_tests(void **state)
{
    (void)state;
    enum { N = 1000 };
    AUTO(arena_fini) struct arena a = {0};
    struct access_model m = {arena_zalloc(&a, N * sizeof(*m.users)), N};
    struct access_test *tests = arena_zalloc(&a, N * sizeof(*tests));
    const struct access_user *first = m.users;
    for (int i = 0; i < N; i++) {
        char name[16];
        snprintf(name, sizeof(name), "u%d", i);
        m.users[i] = (struct access_user){arena_copy(&a, slice_str(name)), .may = {true}};
        tests[i] =
            (struct access_test){ACCESS_TEST_ONLY, 1, &first, 1, {.keys = key_interval_all()}};
    }
    access_model_finish(&m, &a);
    struct access_proof proof;
    assert_int_equal(access_prove(&(struct access_claims){&m, tests, N}, &a, &proof, NULL), RC_OK);
    assert_int_equal(proof.failed, N);
    assert_ptr_equal(proof.failures[N - 2].test, &tests[0]);
    assert_in_range(proof.failures_n, ACCESS_FAILURES_MAX,
                    ACCESS_FAILURES_MAX + N * (ACCESS_FAILURES_LATE_MAX + 2));
    assert_non_null(strstr(proof.failures[proof.failures_n - 1].text, "more users fail"));
}

static void check_fits(struct access_model *m, uint64_t quota, uint64_t retention_s,
                       const char *text)
{
    AUTO(arena_fini) struct arena a = {0};
    const struct access_test t = {ACCESS_TEST_FITS, .quota = quota, .retention_s = retention_s};
    struct access_proof proof;
    access_model_finish(m, &a);
    assert_int_equal(access_prove(&(struct access_claims){m, &t, 1}, &a, &proof, NULL), RC_OK);
    assert_int_equal(proof.failures_n, text != NULL);
    if (text && !strstr(proof.failures[0].text, text))
        fail_msg("%s", proof.failures[0].text);
}

static void fits_adds_up_the_limits_of_writers(void **state)
{
    (void)state;
    const struct access_grant reads = {key_interval_all(), ACCESS_READ};
    const struct access_grant writes = {key_interval_all(), ACCESS_WRITE};
    struct access_user users[] = {
        {SLICE_INIT("ann"), 2, &writes, 1, .limits.value[ACCESS_LIMIT_BYTES] = 2048},
        {SLICE_INIT("bob"), 3, &writes, 1},
        {SLICE_INIT("reader"), 4, &reads, 1},
        {SLICE_INIT("root"), 5, .may = {true}},
    };
    struct access_model m = {users, ARRAY_LEN(users)};
    m.defaults.value[ACCESS_LIMIT_BYTES] = 1024;
    m.defaults.value[ACCESS_LIMIT_WRITE_BYTES] = 512;
    m.defaults.value[ACCESS_LIMIT_LEASES] = 4; /* 4 * (83 + 83 + 86) bytes */
    check_fits(&m, 14320, 10, NULL);
    check_fits(&m, 14319, 10,
               "(3K of keys, 1008B of leases, and 1K/s of history for 10 s), which is 1B more");
    check_fits(&m, INT64_MAX, INT64_MAX, "more than the quota");
    check_fits(&m, INT64_MAX, 0, "nothing compacts");
    users[1].limits.enforce = ACCESS_OFF;
    check_fits(&m, INT64_MAX, 10, "only reported");
    users[1].limits = (struct access_limits){.value[ACCESS_LIMIT_WRITE_BYTES] = ACCESS_UNLIMITED};
    check_fits(&m, INT64_MAX, 10,
               "bob can fill any quota: the user in line 3 can write, but has no write-bytes");
}

static void test_fits_counts_the_leases_of_every_user(void **state)
{
    (void)state;
    const struct access_grant reads = {key_interval_all(), ACCESS_READ};
    struct access_user users[] = {{SLICE_INIT("reader"), 2, &reads, 1},
                                  {SLICE_INIT("root"), 3, .may = {true}}};
    struct access_model m = {users, ARRAY_LEN(users)};
    check_fits(&m, INT64_MAX, 10, "reader can fill the quota with leases: the user in line 2");
    users[0].limits.value[ACCESS_LIMIT_WRITE_BYTES] = 1;
    check_fits(&m, 86000000, 10, NULL);
    check_fits(&m, 85999999, 10, "give every user a leases limit");
    users[0].limits = (struct access_limits){.value[ACCESS_LIMIT_LEASES] = 10};
    check_fits(&m, 860, 0, NULL);
    check_fits(&m, 859, 0, "860B of leases");
    users[0].limits.enforce = ACCESS_OFF;
    check_fits(&m, INT64_MAX, 10, "only reported");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(proofs_agree_with_enumeration),
        cmocka_unit_test(the_failures_do_not_grow_with_users_times_tests),
        cmocka_unit_test(fits_adds_up_the_limits_of_writers),
        cmocka_unit_test(test_fits_counts_the_leases_of_every_user),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
