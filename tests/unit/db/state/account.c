/* The corner cases of the limits on bytes and keys. The simulator compares the rest with a model.
 */
#include "db/state/account.h"

#include "limited.h"

#include <stdio.h>

#define ALICE SLICE_LIT("alice")

static const uint8_t filler[2000];

static void limit(struct lab *l, int32_t kind, uint64_t max)
{
    limited_set(
        l, (struct pb_limits_document){.defaults = &(struct pb_limit){kind, max}, .defaults_n = 1});
}

static struct pb_put_request put_of(const char *key, size_t size)
{
    return (struct pb_put_request){.key = slice_str(key), .value = slice_of(filler, size)};
}

static enum etcd_error put(struct lab *l, const char *who, struct pb_put_request r)
{
    return lab_apply_as(l, who, RAFT_REQUEST_PUT, &wire_put_request, &r);
}

static enum etcd_error txn(struct lab *l, struct pb_request_op *ops, size_t n)
{
    return lab_apply_as(l, "alice", RAFT_REQUEST_TXN, &wire_txn_request,
                        &(struct pb_txn_request){.success = ops, .success_n = n});
}

static void a_full_user_may_rewrite_a_value_while_its_revisions_grow(void **state)
{
    struct lab l = {0};
    (void)state;
    limited_open(&l);
    assert_int_equal(put(&l, "alice", put_of("inbox/a", 100)), ETCD_OK);
    limit(&l, PB_LIMIT_KIND_BYTES, limits_usage(l.state, ALICE).bytes);
    assert_int_equal(put(&l, "alice", put_of("inbox/a", 101)), ETCD_NO_SPACE);
    assert_true(l.reply.excess.refused && l.reply.excess.kind == PB_LIMIT_KIND_BYTES);
    for (int i = 0; i < 200; i++)
        assert_int_equal(put(&l, "alice", put_of("inbox/a", 100)), ETCD_OK);
    struct pb_put_request touch = {.key = SLICE_LIT("inbox/a"), .ignore_value = true};
    assert_int_equal(put(&l, "alice", touch), ETCD_OK);
    lab_close(&l);
}

static void a_range_that_a_transaction_deletes_twice_is_credited_once(void **state)
{
    struct pb_delete_range_request remove = {SLICE_INIT("inbox/a"), SLICE_INIT("inbox/b")};
    struct pb_put_request larger = put_of("inbox/b", 1500);
    struct pb_request_op ops[] = {
        {.request_case = PB_OP_DELETE_RANGE, .request_delete_range = &remove},
        {.request_case = PB_OP_DELETE_RANGE, .request_delete_range = &remove},
        {.request_case = PB_OP_PUT, .request_put = &larger}};
    struct lab l = {.keys_at_once = 1};
    (void)state;
    limited_open(&l);
    limit(&l, PB_LIMIT_KIND_BYTES, 1000);
    assert_int_equal(put(&l, "alice", put_of("inbox/a1", 450)), ETCD_OK);
    assert_int_equal(put(&l, "alice", put_of("inbox/a2", 450)), ETCD_OK);
    assert_int_equal(txn(&l, ops, 3), ETCD_NO_SPACE);
    assert_int_equal(limits_usage(l.state, ALICE).keys, 2);
    larger.value.n = 950;
    assert_int_equal(txn(&l, ops, 3), ETCD_OK);
    assert_int_equal(limits_usage(l.state, ALICE).keys, 1);
    lab_close(&l);
}

static void add_writer(struct lab *l, const char *name, struct slice key, struct slice range_end)
{
    users_user(l, "root", name);
    users_role(l, "root", name);
    users_permit(l, "root", name, PB_PERMISSION_TYPE_WRITE, key, range_end);
    users_grant(l, "root", name, name);
}

/* Write a new key below the prefix as long as that is allowed, and return how often it was. */
static int fill(struct lab *l, const char *who, const char *prefix, int max)
{
    char key[64];
    int n = 0;
    do
        snprintf(key, sizeof(key), "%s%llu", prefix, (unsigned long long)l->index);
    while (put(l, who, put_of(key, 1)) == ETCD_OK && ++n < max);
    return n;
}

static void writes_of_others_into_a_users_ranges_count_for_that_user(void **state)
{
    struct lab l = {0};
    (void)state;
    limited_open(&l);
    add_writer(&l, "bob", SLICE_LIT("inbox/b"), SLICE_LIT("inbox/c"));
    add_writer(&l, "eve", SLICE_LIT("x"), SLICE_LIT("\0"));
    limit(&l, PB_LIMIT_KIND_KEYS, 10);
    for (int i = 0; i < 10; i++) /* so many weighings that the overlaps are looked for */
        assert_int_equal(fill(&l, "eve", "x", 20), i == 0 ? 10 : 0);
    assert_int_equal(fill(&l, "alice", "inbox/a", 2), 2);
    assert_int_equal(fill(&l, "bob", "inbox/b", 3), 3);
    assert_int_equal(fill(&l, "root", "inbox/r", 1), 1);
    assert_int_equal(fill(&l, "alice", "inbox/a", 20), 4);
    lab_close(&l);
}

static void writes_while_authentication_was_off_count_afterwards(void **state)
{
    struct lab l = {0};
    (void)state;
    limited_open(&l);
    limit(&l, PB_LIMIT_KIND_KEYS, 10);
    assert_int_equal(fill(&l, "alice", "inbox/", 2), 2);
    users_ok(&l, "root", DISABLE, disable, 0);
    assert_int_equal(fill(&l, NULL, "inbox/", 7), 7);
    users_ok(&l, NULL, ENABLE, enable, 0);
    assert_int_equal(fill(&l, "alice", "inbox/", 20), 1);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_user_may_rewrite_a_value_while_its_revisions_grow),
        cmocka_unit_test(a_range_that_a_transaction_deletes_twice_is_credited_once),
        cmocka_unit_test(writes_of_others_into_a_users_ranges_count_for_that_user),
        cmocka_unit_test(writes_while_authentication_was_off_count_afterwards),
    };
    return cmocka_run_group_tests_name("state/account", tests, NULL, NULL);
}
