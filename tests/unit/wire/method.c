/* Each RPC has its record, where a search finds it, with the messages of the service it belongs to;
 * what reads passwords is wiped, and what changes something is not asked for twice. */
#include "wire/method.h"

#include "method_set.h"

static void records_are_whole_and_in_order(void **state)
{
    size_t paths = 0;
    (void)state;
    for (size_t i = 0; i < METHOD_COUNT; i++) {
        const struct wire_method *m = &wire_methods[i];
        if (i > 0)
            assert_true(strcmp(wire_methods[i - 1].path, m->path) < 0);
        /* of the method's own package, and both of it */
        assert_memory_equal(m->path + 1, wire_name(m->request), strcspn(m->path, "."));
        assert_memory_equal(m->path + 1, wire_name(m->response), strcspn(m->path, "."));
        assert_non_null(strstr(wire_name(m->request), "Request"));
        assert_non_null(strstr(wire_name(m->response), "Response"));
        for (size_t k = 0; k < WIRE_JSON_PATHS_MAX; k++)
            paths += m->json[k] != NULL;
    }
    assert_int_equal(paths, 51); /* etcd's gateway has so many */
}

static void passwords_are_secret(void **state)
{
    (void)state;
    for (size_t i = 0; i < METHOD_COUNT; i++)
        assert_int_equal(wire_methods[i].secret, i == METHOD_AUTHENTICATE || i == METHOD_USER_ADD ||
                                                     i == METHOD_USER_CHANGE_PASSWORD);
}

static void reads_may_be_repeated_and_writes_may_not(void **state)
{
    (void)state;
    assert_true(wire_methods[METHOD_RANGE].repeatable);
    assert_true(wire_methods[METHOD_MEMBER_LIST].repeatable);
    assert_true(wire_methods[METHOD_USAGE].repeatable);
    assert_false(wire_methods[METHOD_PUT].repeatable);
    assert_false(wire_methods[METHOD_TXN].repeatable);
    assert_false(wire_methods[METHOD_LEASE_GRANT].repeatable);
}

static bool has_flag(enum wire_method_id id, int offset)
{
    return *((const bool *)&wire_methods[id] + offset);
}

static void proxies_and_clients_treat_only_these_specially(void **state)
{
    (void)state;
    assert_methods(has_flag, offsetof(struct wire_method, keeps_cache),
                   "Auth: AuthStatus Authenticate RoleGet RoleList UserGet UserList; Cluster: "
                   "MemberList; KV: Range RangeStream; Lease: LeaseGrant LeaseKeepAlive "
                   "LeaseLeases LeaseTimeToLive; Maintenance: HashKV Status; Watch: Watch; "
                   "Health: Check; Backup: List Meta; Inspect: Diagnose Top Usage; Level: Get; "
                   "Limits: Get Usage; Election: Leader");
    assert_methods(has_flag, offsetof(struct wire_method, reconfigures),
                   "Cluster: MemberAdd MemberPromote MemberRemove");
    assert_methods(has_flag, offsetof(struct wire_method, raw_names),
                   "Auth: RoleList UserGet UserList");
}

/* A row that says nothing is root's: what is new is closed until somebody has thought about it. */
static void silence_means_root(void **state)
{
    static const struct wire_method silent = {.path = "/etcdserverpb.New/Thing"};
    (void)state;
    assert_int_equal(silent.guard, WIRE_ROOT);
    assert_int_equal(wire_methods[METHOD_SNAPSHOT].guard, WIRE_SNAPSHOT);
    assert_int_equal(wire_methods[METHOD_RANGE].guard, WIRE_OPEN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(records_are_whole_and_in_order),
        cmocka_unit_test(passwords_are_secret),
        cmocka_unit_test(reads_may_be_repeated_and_writes_may_not),
        cmocka_unit_test(proxies_and_clients_treat_only_these_specially),
        cmocka_unit_test(silence_means_root),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
