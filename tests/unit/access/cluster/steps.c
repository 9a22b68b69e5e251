/* The planner's promises hold after every step, for random clusters and files. The rights are
 * checked key by key here, without the key sets that the planner uses. */
#include "access/cluster/steps.h"

#include "access/cluster/replay.h"
#include "core/base/rng.h"
#include "unit/seeds.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SEEDS seed_count(1500)

/* Each of these lists is sorted. */
static const char *const user_names[] = {"ann", "bob", "cy", "dan"};
static const char *const role_names[] = {
    "moat-apply-1-ann", "moat-user-ann", "moat-user-bob", "moat-user-cy", "moat-user2-ann",
    "moat:snapshot",    "root",          "shared",        "team"};
static const char *const bounds[] = {"a", "b", "c", "d"};
static const char *const keys[] = {"0", "a", "a1", "b", "b1", "c", "c1", "d", "d1"};

struct world {
    struct rng rng;
    struct arena arena;
    struct access_cluster cluster;
    struct access_model file;
    struct access_target_options options;
};

static void world_fini(struct world *w)
{
    arena_fini(&w->arena);
}

static bool one_in(struct world *w, uint64_t n)
{
    return rng_below(&w->rng, n) == 0;
}

/* Some of the ranges are inverted, as etcd 3.4 allows. */
static struct pb_permission random_permission(struct world *w)
{
    struct pb_permission p = {.perm_type = (int32_t)rng_below(&w->rng, 3),
                              .key = slice_str(bounds[rng_below(&w->rng, 3)])};
    if (!one_in(w, 4))
        p.range_end = one_in(w, 4) ? SLICE_LIT("\0") : slice_str(bounds[1 + rng_below(&w->rng, 3)]);
    return p;
}

static void make_cluster(struct world *w)
{
    struct access_cluster *c = &w->cluster;
    c->auth_enabled = true;
    c->roles = arena_zalloc(&w->arena, sizeof(*c->roles) * ARRAY_LEN(role_names));
    c->users = arena_zalloc(&w->arena, sizeof(*c->users) * ARRAY_LEN(user_names));
    for (size_t i = 0; i < ARRAY_LEN(role_names); i++) {
        if (one_in(w, 3))
            continue;
        struct access_role *r = &c->roles[c->roles_n++];
        r->name = slice_str(role_names[i]);
        bool plain = slice_is(r->name, "root") || slice_is(r->name, "moat:snapshot");
        r->perms_n = plain ? 0 : rng_below(&w->rng, 5);
        r->perms = arena_alloc(&w->arena, sizeof(*r->perms) * (r->perms_n + 1));
        for (size_t k = 0; k < r->perms_n; k++)
            r->perms[k] = random_permission(w);
    }
    for (size_t i = 0; i < ARRAY_LEN(user_names); i++) {
        if (one_in(w, 4))
            continue;
        struct access_account *u = &c->users[c->users_n++];
        u->name = slice_str(user_names[i]);
        u->roles = arena_alloc(&w->arena, sizeof(*u->roles) * ARRAY_LEN(role_names));
        for (size_t k = 0; k < c->roles_n; k++)
            if (one_in(w, slice_has_suffix(c->roles[k].name, u->name) ? 2 : 6))
                u->roles[u->roles_n++] = c->roles[k].name;
    }
}

static void make_file(struct world *w)
{
    w->file.users = arena_zalloc(&w->arena, sizeof(*w->file.users) * ARRAY_LEN(user_names));
    for (size_t i = 0; i < ARRAY_LEN(user_names); i++) {
        if (one_in(w, 4))
            continue;
        struct access_user *u = &w->file.users[w->file.users_n++];
        struct access_grant *grants = arena_alloc(&w->arena, sizeof(*grants) * 5);
        *u = (struct access_user){.name = slice_str(user_names[i]), .grants = grants};
        u->may[ACCESS_MAY_ROOT] = one_in(w, 8);
        u->may[ACCESS_MAY_SNAPSHOT] = one_in(w, 4);
        for (uint64_t left = rng_below(&w->rng, 6); left > 0; left--) {
            const struct pb_permission p = random_permission(w);
            u->grants_n += access_cluster_grant(&w->cluster, &p, &w->arena, &grants[u->grants_n]);
        }
    }
    access_model_finish(&w->file, &w->arena);
    w->options.prune = one_in(w, 2);
}

/* ---- Rights as bits: two for each key, and three for the user, root and snapshots ---- */

enum { EXISTS = 1 << 20, ROOT = 1 << 21, SNAPSHOT = 1 << 22, EVERY_KEY = (1 << 18) - 1 };

static unsigned key_bits(struct slice from, struct slice range_end, unsigned mode)
{
    unsigned bits = 0;
    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        struct slice key = slice_str(keys[i]);
        bool below_end = slice_eq(range_end, SLICE_LIT("\0")) || slice_cmp(key, range_end) < 0;
        if (range_end.n == 0 ? slice_eq(key, from) : slice_cmp(key, from) >= 0 && below_end)
            bits |= mode << (2 * i);
    }
    return bits;
}

static unsigned cluster_bits(const struct access_cluster *c, const char *name)
{
    const struct access_account *u = access_cluster_user(c, slice_str(name));
    unsigned bits = u ? EXISTS : 0;
    for (size_t i = 0; u && i < u->roles_n; i++) {
        const struct access_role *r = access_cluster_role(c, u->roles[i]);
        bits |= slice_is(u->roles[i], "root") ? ROOT | SNAPSHOT | EVERY_KEY : 0;
        bits |= slice_is(u->roles[i], "moat:snapshot") ? SNAPSHOT : 0;
        for (size_t k = 0; r && k < r->perms_n; k++)
            bits |= key_bits(r->perms[k].key, r->perms[k].range_end,
                             (unsigned)r->perms[k].perm_type + 1);
    }
    return bits;
}

static unsigned wanted_bits(const struct world *w, const char *name)
{
    const struct access_user *u = access_model_find(&w->file, slice_str(name));
    if (!u)
        return w->options.prune ? 0 : cluster_bits(&w->cluster, name);
    unsigned bits = EXISTS | (u->may[ACCESS_MAY_SNAPSHOT] ? SNAPSHOT : 0) |
                    (u->may[ACCESS_MAY_ROOT] ? ROOT | SNAPSHOT | EVERY_KEY : 0);
    for (size_t i = 0; i < u->grants_n; i++)
        bits |= key_bits(u->grants[i].keys.from, key_interval_range_end(u->grants[i].keys),
                         u->grants[i].mode);
    return bits;
}

/* ---- Running plans ---- */

static struct access_steps plan(struct world *w, const struct access_cluster *c)
{
    struct access_target *t = arena_alloc(&w->arena, sizeof(*t));
    struct access_steps steps = {0};
    *t = access_target_of(c, &w->file, w->options, &w->arena);
    assert_int_equal(access_steps_plan(c, t, (struct slice){0}, &w->arena, &steps, NULL), RC_OK);
    return steps;
}

/* etcd's sort of a role's permissions is unstable, so any entry of a key can be the first. */
static void shuffle(struct world *w, struct access_role *r)
{
    for (size_t i = r ? r->perms_n : 0; i > 1; i--) {
        size_t k = rng_below(&w->rng, i);
        const struct pb_permission moved = r->perms[k];
        r->perms[k] = r->perms[i - 1];
        r->perms[i - 1] = moved;
    }
}

static void run_step(struct world *w, struct access_cluster *c, const struct access_step *step)
{
    unsigned before[ARRAY_LEN(user_names)];
    for (size_t i = 0; i < ARRAY_LEN(user_names); i++)
        before[i] = cluster_bits(c, user_names[i]);
    shuffle(w, access_cluster_role(c, step->role));
    assert_true(access_replay_step(c, step));
    for (size_t i = 0; i < ARRAY_LEN(user_names); i++) {
        unsigned old = cluster_bits(&w->cluster, user_names[i]);
        unsigned wanted = wanted_bits(w, user_names[i]);
        unsigned now = cluster_bits(c, user_names[i]);
        assert_int_equal(now & ~(old | wanted), 0);
        assert_int_equal(old & wanted & ~now, 0);
        if (step->phase < ACCESS_PHASE_GRANT) /* so that these steps can be sent in groups */
            assert_int_equal(now | EXISTS, before[i] | EXISTS);
    }
}

static void finish(struct world *w, const struct access_cluster *interrupted)
{
    AUTO(access_cluster_fini) struct access_cluster c = {0};
    const struct access_steps steps = plan(w, interrupted);
    access_replay_init(&c, interrupted);
    for (size_t i = 0; i < steps.n; i++)
        run_step(w, &c, &steps.v[i]);
    for (size_t i = 0; i < ARRAY_LEN(user_names); i++)
        assert_int_equal(cluster_bits(&c, user_names[i]), wanted_bits(w, user_names[i]));
    for (size_t i = 0; i < c.roles_n; i++)
        assert_false(access_is_temporary(c.roles[i].name));
    assert_int_equal(plan(w, &c).n, 0);
}

static void test_every_interruption_is_safe_and_a_second_run_finishes(void **state)
{
    size_t bridges = 0;
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        AUTO(world_fini) struct world w = {0};
        AUTO(access_cluster_fini) struct access_cluster c = {0};
        rng_seed(&w.rng, seed);
        make_cluster(&w);
        make_file(&w);
        const struct access_steps steps = plan(&w, &w.cluster);
        access_replay_init(&c, &w.cluster);
        for (size_t i = 0; i < steps.n; i++) {
            run_step(&w, &c, &steps.v[i]);
            finish(&w, &c);
            bridges +=
                steps.v[i].kind == ACCESS_STEP_ROLE_ADD && access_is_temporary(steps.v[i].role);
        }
        finish(&w, &c);
    }
    assert_true(bridges > SEEDS / 75); /* the hardest case was reached */
}

static void test_runs_of_one_step_each_finish_too(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        AUTO(world_fini) struct world w = {0};
        AUTO(access_cluster_fini) struct access_cluster c = {0};
        rng_seed(&w.rng, seed);
        make_cluster(&w);
        make_file(&w);
        access_replay_init(&c, &w.cluster);
        struct access_steps steps = plan(&w, &c);
        for (size_t left = 2 * steps.n; steps.n > 0; steps = plan(&w, &c)) {
            assert_true(left-- > 0);
            run_step(&w, &c, &steps.v[0]);
        }
    }
}

static void test_a_cluster_needs_no_step_to_reach_its_own_rights(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        AUTO(world_fini) struct world w = {.options.prune = true};
        rng_seed(&w.rng, seed);
        make_cluster(&w);
        w.file = access_cluster_model(&w.cluster, &w.arena);
        if (!access_cluster_role(&w.cluster, SLICE_LIT("moat-apply-1-ann")))
            assert_int_equal(plan(&w, &w.cluster).n, 0);
    }
}

static void test_a_reserved_role_with_key_permissions_is_not_granted(void **state)
{
    AUTO(arena_fini) struct arena a = {0};
    struct pb_permission secret = {.key = SLICE_INIT("secret")};
    struct access_role role = {SLICE_INIT("moat:compact"), &secret, 1};
    struct access_user ann = {.name = SLICE_INIT("ann"), .may[ACCESS_MAY_COMPACT] = true};
    const struct access_cluster c = {.roles = &role, .roles_n = 1};
    const struct access_model file = {.users = &ann, .users_n = 1};
    const struct access_target t =
        access_target_of(&c, &file, (struct access_target_options){0}, &a);
    struct access_steps steps;
    struct err err = {0};
    (void)state;
    assert_int_equal(access_steps_plan(&c, &t, (struct slice){0}, &a, &steps, &err), RC_INVALID);
    assert_non_null(strstr(err.text, "moat ctl role delete moat:compact"));
}

static void test_a_pruned_user_stays_limited_until_it_is_deleted(void **state)
{
    AUTO(arena_fini) struct arena a = {0};
    struct access_account old = {.name = SLICE_INIT("old")};
    struct pb_user_limits audited = {.name = SLICE_INIT("old"), .audit = true};
    const struct access_cluster c = {.server = ACCESS_SERVER_MOAT,
                                     .users = &old,
                                     .users_n = 1,
                                     .limits = {.users = &audited, .users_n = 1}};
    const struct access_target t =
        access_target_of(&c, &(struct access_model){.tenants = true},
                         (struct access_target_options){.prune = true}, &a);
    struct access_steps steps;
    (void)state;
    assert_int_equal(access_steps_plan(&c, &t, (struct slice){0}, &a, &steps, NULL), RC_OK);
    assert_int_equal(steps.n, 3);
    assert_true(steps.v[0].limits->tenants && steps.v[0].limits->users_n == 1);
    assert_int_equal(steps.v[1].kind, ACCESS_STEP_USER_DELETE);
    assert_true(steps.v[2].limits->tenants && steps.v[2].limits->users_n == 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_interruption_is_safe_and_a_second_run_finishes),
        cmocka_unit_test(test_runs_of_one_step_each_finish_too),
        cmocka_unit_test(test_a_cluster_needs_no_step_to_reach_its_own_rights),
        cmocka_unit_test(test_a_reserved_role_with_key_permissions_is_not_granted),
        cmocka_unit_test(test_a_pruned_user_stays_limited_until_it_is_deleted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
