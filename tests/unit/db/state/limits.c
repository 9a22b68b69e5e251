/* The limits document: who may set it, how it resolves, and how it is stored. */
#include "db/state/limits.h"

#include "db/state/meta.h"
#include "limited.h"

static void a_users_own_limits_override_the_defaults_which_spare_root(void **state)
{
    struct pb_limit defaults[] = {{PB_LIMIT_KIND_BYTES, 10}, {PB_LIMIT_KIND_KEYS, 20}};
    struct pb_limit own[] = {{PB_LIMIT_KIND_BYTES, 0, true}, {PB_LIMIT_KIND_READS, 30}};
    struct pb_user_limits alice = {SLICE_INIT("alice"), own, 2, PB_LIMIT_MODE_ENFORCE, true};
    struct lab l = {0};
    (void)state;
    limited_open(&l);
    limited_set(&l,
                (struct pb_limits_document){&alice, 1, defaults, 2, PB_LIMIT_MODE_REPORT, true});
    struct user_limits got = limits_of(l.state, alice.name);
    assert_true(got.enforce && got.max[PB_LIMIT_KIND_BYTES] == LIMIT_NONE);
    assert_true(got.max[PB_LIMIT_KIND_KEYS] == 20 && got.max[PB_LIMIT_KIND_READS] == 30);
    got = limits_of(l.state, SLICE_LIT("stranger"));
    assert_true(!got.enforce && got.max[PB_LIMIT_KIND_BYTES] == 10);
    assert_int_equal(limits_of(l.state, SLICE_LIT("root")).max[PB_LIMIT_KIND_KEYS], LIMIT_NONE);
    assert_true(limits_audits(l.state, alice.name) && !limits_audits(l.state, SLICE_LIT("root")));
    assert_true(limits_has_tenants(l.state));

    users_ok(&l, "root", DISABLE, disable, 0);
    assert_int_equal(limits_of(l.state, alice.name).max[PB_LIMIT_KIND_KEYS], LIMIT_NONE);
    assert_false(limits_has_tenants(l.state));
    lab_close(&l);
}

static void the_entry_needs_root_and_the_current_version_when_it_is_applied(void **state)
{
    const struct pb_limits_document d = {.audit = true};
    struct lab l = {0};
    (void)state;
    limited_open(&l);
    assert_int_equal(limited_set_as(&l, "alice", d, 0), ETCD_PERMISSION_DENIED);
    limited_set(&l, d);
    assert_int_equal(limits_version(l.state), l.index);
    assert_int_equal(limited_set_as(&l, "root", d, 0), LIMITS_VERSION_CHANGED);
    lab_close(&l);
}

static enum rc read_row(struct lab *l)
{
    struct slice row;
    assert_int_equal(state_sync(l->state), RC_OK);
    assert_int_equal(lab_restart(l), RC_OK);
    return storage_get(l->storage, TABLE_META, SLICE_LIT(META_LIMITS), &row);
}

static void only_a_document_with_settings_is_stored_and_a_damaged_one_stops_the_start(void **state)
{
    const struct storage_op damage = {TABLE_META, STORAGE_PUT, SLICE_INIT(META_LIMITS),
                                      SLICE_INIT("x")};
    struct lab l = {0};
    (void)state;
    limited_open(&l);
    uint64_t plain = state_hash(l.state);
    limited_set(&l, (struct pb_limits_document){.tenants = true});
    assert_int_equal(read_row(&l), RC_OK);
    assert_true(limits_has_tenants(l.state) && state_hash(l.state) != plain);
    limited_set(&l, (struct pb_limits_document){0});
    assert_int_equal(read_row(&l), RC_NOT_FOUND);
    assert_int_equal(state_hash(l.state), plain);
    assert_int_equal(storage_commit(l.storage, &damage, 1), RC_OK);
    assert_int_equal(lab_restart(&l), RC_CORRUPT);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_users_own_limits_override_the_defaults_which_spare_root),
        cmocka_unit_test(the_entry_needs_root_and_the_current_version_when_it_is_applied),
        cmocka_unit_test(only_a_document_with_settings_is_stored_and_a_damaged_one_stops_the_start),
    };
    return cmocka_run_group_tests_name("state/limits", tests, NULL, NULL);
}
