/* Whoever proposes something is told what became of it: once, and not before it is so. */
#include "db/mvcc/map_storage.h"
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static int64_t revision(const struct lab *l)
{
    return kv_revision(state_kv(l->node.state));
}

static void a_write_is_told_of_when_it_is_applied(void **state)
{
    (void)state;
    struct lab l;
    struct asker a;
    lab_open(&l);
    int64_t before = revision(&l);
    assert_true(lab_put(&l, &a, "k", 1));
    node_turn(&l.node); /* on its way to the disk */
    assert_int_equal(a.told, 0);
    assert_int_equal(revision(&l), before);
    assert_int_equal(member_pending(l.node.member), 1);
    lab_turn(&l);
    assert_int_equal(a.told, 1);
    assert_int_equal(a.error, ETCD_OK);
    assert_int_equal(revision(&l), before + 1);
    assert_int_equal(member_pending(l.node.member), 0);
    lab_close(&l);
    assert_int_equal(a.told, 1);
}

static void what_is_too_large_is_refused_at_once(void **state)
{
    (void)state;
    struct lab l;
    struct asker a;
    lab_open(&l);
    assert_false(lab_put(&l, &a, "k", 1u << 20));
    assert_int_equal(a.told, 1);
    assert_int_equal(a.error, ETCD_REQUEST_TOO_LARGE);
    assert_int_equal(a.why, MEMBER_WHY_TOO_LARGE);
    lab_close(&l);
}

static void what_has_no_room_waits_but_not_for_who_is_gone(void **state)
{
    (void)state;
    struct lab l;
    struct asker a[6];
    lab_open(&l);
    for (size_t i = 0; i < ARRAY_LEN(a); i++)
        assert_true(lab_put(&l, &a[i], "k", 500));
    assert_int_equal(member_pending(l.node.member), 2);
    a[5].gone = true;
    lab_run(&l);
    for (size_t i = 0; i < 5; i++) {
        assert_int_equal(a[i].told, 1);
        assert_int_equal(a[i].error, ETCD_OK);
    }
    assert_int_equal(a[5].told, 1);
    assert_int_equal(a[5].error, ETCD_CANCELED);
    lab_close(&l);
}

static void too_much_that_waits_is_refused(void **state)
{
    (void)state;
    struct lab l;
    struct asker a[20];
    lab_open(&l);
    for (size_t i = 0; i < ARRAY_LEN(a); i++)
        assert_true(lab_put(&l, &a[i], "k", 500));
    node_turn(&l.node);
    assert_int_equal(a[0].told, 0);
    assert_int_equal(a[19].told, 1); /* the newest */
    assert_int_equal(a[19].error, ETCD_REQUEST_TOO_MANY_REQUESTS);
    assert_int_equal(a[19].why, MEMBER_WHY_SLOW_DISK);
    lab_run(&l);
    for (size_t i = 0; i < ARRAY_LEN(a); i++)
        assert_int_equal(a[i].told, 1);
    lab_close(&l);
}

static void where_the_disk_is_full_nobody_waits_for_room(void **state)
{
    (void)state;
    struct lab l;
    struct asker a[6];
    lab_open(&l);
    for (size_t i = 0; i < ARRAY_LEN(a); i++) {
        l.new_bytes = i == 2 ? 0 : 500; /* one needs none */
        assert_true(lab_put(&l, &a[i], "k", 500));
    }
    sim_disk_set_capacity(l.disk, 0);
    map_storage_set_capacity(l.storage, 0);
    for (int i = 0; i < 30 && a[5].told == 0; i++)
        lab_pass_ms(&l, 100);
    assert_int_equal(a[5].error, ETCD_NO_SPACE);
    assert_int_equal(a[5].why, MEMBER_WHY_DISK_FULL);
    sim_disk_set_capacity(l.disk, UINT64_MAX);
    map_storage_set_capacity(l.storage, UINT64_MAX);
    lab_pass_ms(&l, 1000);
    lab_close(&l);
}

/* The second delete counts the first, which waits in the log. */
static void deletes_that_have_no_room_are_refused(void **state)
{
    (void)state;
    struct lab l;
    struct asker a[4];
    struct storage_stats stats;
    const uint64_t most = 2 * STATE_DELETES_FREE;
    lab_open(&l);
    storage_stats(l.storage, &stats);
    map_storage_set_capacity(l.storage, stats.used_bytes + STATE_COMPACTION_BYTES +
                                            (most + 10000) * STATE_TOMBSTONE_BYTES);
    assert_true(lab_put(&l, &a[0], "k", 1));
    lab_pass_ms(&l, 1000);
    assert_false(lab_delete(&l, &a[1], most + 10001));
    assert_int_equal(a[1].error, ETCD_NO_SPACE);
    assert_int_equal(a[1].why, MEMBER_WHY_DELETES);
    assert_true(lab_delete(&l, &a[1], most * 2 / 3));
    assert_false(lab_delete(&l, &a[2], most * 2 / 3));
    lab_run(&l);
    assert_int_equal(a[1].told, 1);
    assert_true(lab_delete(&l, &a[3], most * 2 / 3));
    lab_close(&l);
}

static void who_waits_too_long_is_told_so_and_others_are_refused(void **state)
{
    (void)state;
    struct lab l;
    struct asker slow;
    struct asker next;
    lab_open(&l);
    assert_true(lab_put(&l, &slow, "k", 1));
    node_turn(&l.node);
    l.node.now_ns += (MEMBER_WAIT_MS_MAX + 1000ull) * NS_PER_MS;
    timers_run(&l.node.timers, l.node.now_ns); /* the disk stands still */
    assert_true(slow.late);
    assert_int_equal(slow.told, 0);
    assert_false(lab_put(&l, &next, "k", 1));
    assert_int_equal(next.why, MEMBER_WHY_SLOW_DISK);
    lab_run(&l);
    assert_int_equal(slow.told, 1);
    assert_true(lab_put(&l, &next, "k", 1));
    lab_close(&l);
    assert_int_equal(next.told, 1);
}

static void who_asked_for_a_compaction_waits_for_its_sweep(void **state)
{
    (void)state;
    struct lab l;
    struct asker a;
    lab_open(&l);
    for (int i = 0; i < 5; i++) {
        assert_true(lab_put(&l, &a, "k", 1));
        lab_pass_ms(&l, STATE_FLUSH_MS);
    }
    const struct pb_compaction_request r = {.revision = revision(&l), .physical = true};
    assert_true(lab_ask(&l, &a, RAFT_REQUEST_COMPACTION, &wire_compaction_request, &r));
    lab_turn(&l);
    assert_int_equal(kv_compacted(state_kv(l.node.state)), r.revision);
    assert_int_equal(a.told, 0);
    lab_pass_ms(&l, STATE_FLUSH_MS);
    lab_pass_ms(&l, STATE_FLUSH_MS);
    assert_int_equal(a.told, 1);
    assert_int_equal(a.error, ETCD_OK);
    lab_close(&l);
}

static void a_dead_log_takes_nothing(void **state)
{
    (void)state;
    struct lab l;
    struct asker dying;
    struct asker after;
    lab_open(&l);
    sim_disk_fail_at(l.disk, sim_disk_effects(l.disk) + 1, RC_IO);
    assert_true(lab_put(&l, &dying, "k", 1));
    lab_turn(&l);
    assert_true(l.node.stopped);
    assert_int_equal(dying.told, 0); /* it may be on the disk */
    assert_false(lab_put(&l, &after, "k", 1));
    assert_int_equal(after.error, ETCD_STOPPED);
    assert_int_equal(after.why, MEMBER_WHY_STOPPED);
    assert_string_equal(member_stopped(l.node.member), l.node.why);
    lab_close(&l);
    assert_int_equal(dying.told, 1);
    assert_int_equal(dying.error, ETCD_STOPPED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_is_told_of_when_it_is_applied),
        cmocka_unit_test(what_is_too_large_is_refused_at_once),
        cmocka_unit_test(what_has_no_room_waits_but_not_for_who_is_gone),
        cmocka_unit_test(too_much_that_waits_is_refused),
        cmocka_unit_test(where_the_disk_is_full_nobody_waits_for_room),
        cmocka_unit_test(deletes_that_have_no_room_are_refused),
        cmocka_unit_test(who_waits_too_long_is_told_so_and_others_are_refused),
        cmocka_unit_test(who_asked_for_a_compaction_waits_for_its_sweep),
        cmocka_unit_test(a_dead_log_takes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
