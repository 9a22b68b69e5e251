/* Whether there is room for more is told by what the state holds, wherever it is. */
#include "db/mvcc/map_storage.h"
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void the_quota_counts_flushed_unflushed_and_new(void **state)
{
    (void)state;
    const uint64_t quota = 1u << 20;
    struct lab l = {.quota = (int64_t)quota};
    struct storage_stats stats;
    lab_open(&l);
    storage_stats(l.storage, &stats);
    uint64_t held = stats.used_bytes;
    assert_false(state_over_quota(l.state, quota - held - 1));
    assert_true(state_over_quota(l.state, quota - held));
    lab_put(&l, "k", "a value of some length");
    held += kv_unflushed_bytes(state_kv(l.state));
    assert_true(held > stats.used_bytes);
    assert_false(state_over_quota(l.state, quota - held - 1));
    assert_true(state_over_quota(l.state, quota - held));
    assert_int_equal(state_sync(l.state), RC_OK);
    storage_stats(l.storage, &stats);
    assert_true(state_over_quota(l.state, quota - stats.used_bytes));
    assert_false(state_over_quota(l.state, quota - stats.used_bytes - 1));
    assert_int_equal(lab_restart(&l), RC_OK);
    assert_true(state_over_quota(l.state, quota - stats.used_bytes));
    lab_close(&l);
    l.quota = -1;
    lab_open(&l);
    assert_false(state_over_quota(l.state, SIZE_MAX / 4));
    lab_close(&l);
}

/* What a delete takes is free again only after a compaction, which takes some itself. */
static void deletes_leave_room_for_a_compaction(void **state)
{
    (void)state;
    struct lab l = {0};
    lab_open(&l);
    const uint64_t keys = 2 * STATE_DELETES_FREE;
    const uint64_t need = keys * STATE_TOMBSTONE_BYTES + STATE_COMPACTION_BYTES;
    struct storage_stats stats;
    lab_put(&l, "k", "v");
    assert_int_equal(state_sync(l.state), RC_OK);
    storage_stats(l.storage, &stats);
    map_storage_set_capacity(l.storage, stats.used_bytes + need);
    assert_int_equal(lab_restart(&l), RC_OK);
    assert_true(state_can_delete(l.state, keys));
    assert_false(state_can_delete(l.state, keys + 1));
    lab_put(&l, "k", "waits for storage");
    assert_false(state_can_delete(l.state, keys));
    assert_true(state_can_delete(l.state, STATE_DELETES_FREE));
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_quota_counts_flushed_unflushed_and_new),
        cmocka_unit_test(deletes_leave_room_for_a_compaction),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
