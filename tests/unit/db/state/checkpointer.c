#include "db/mvcc/map_storage.h"
#include "db/state/leases.h"
#include "db/state/meta.h"
#include "lab.h"
#include "sim/lib/disk.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define MIN_BYTES 10000u

struct bench {
    struct lab l;
    struct rng rng;
    struct sim_disk *disk;
};

static void bench_open(struct bench *b)
{
    *b = (struct bench){0};
    rng_seed(&b->rng, 1);
    b->disk = sim_disk_new(&b->rng);
    lab_open(&b->l);
    b->l.env.disk = sim_disk_env(b->disk);
    b->l.checkpoints = (struct checkpointer_options){"/index", MIN_BYTES, 100, 10};
    assert_int_equal(lab_restart(&b->l), RC_OK);
}

static void bench_close(struct bench *b)
{
    lab_close(&b->l);
    sim_disk_free(b->disk);
}

/* Run one event loop iteration and all jobs. */
static void turn(struct bench *b)
{
    (void)state_turn(b->l.state);
    lab_pass_ms(&b->l, 0);
    lab_store(&b->l);
    worker_drain(b->l.env.workers, QUEUE_POOL);
}

static void settle(struct bench *b)
{
    assert_int_equal(state_sync(b->l.state), RC_OK);
    for (int i = 0; i < 200; i++)
        turn(b);
}

/* Put keys with values of 200 bytes. */
static void fill(struct bench *b, unsigned keys)
{
    char key[16];
    char value[201] = "";
    memset(value, 'v', sizeof(value) - 1);
    for (unsigned i = 0; i < keys; i++) {
        snprintf(key, sizeof(key), "/%u", i);
        assert_int_equal(lab_put(&b->l, key, value), ETCD_OK);
    }
    assert_int_equal(state_sync(b->l.state), RC_OK);
}

static bool exists(struct bench *b, const char *path)
{
    return sim_disk_peek(b->disk, path).p != NULL;
}

/* Returns true if the start has used the checkpoint. */
static bool restart(struct bench *b)
{
    uint64_t hash = state_hash(b->l.state);
    assert_int_equal(lab_restart(&b->l), RC_OK);
    assert_int_equal(state_hash(b->l.state), hash);
    return checkpointer_was_used(state_checkpointer(b->l.state));
}

static void test_a_small_database_gets_no_checkpoint(void **state)
{
    (void)state;
    struct bench b;
    bench_open(&b);
    b.l.checkpoints.bytes = 1u << 20;
    assert_int_equal(lab_restart(&b.l), RC_OK);
    fill(&b, 100);
    settle(&b);
    state_finish_checkpoint(b.l.state);
    assert_false(exists(&b, "/index"));
    bench_close(&b);
}

static void test_an_installed_database_gets_no_commit_before_an_entry_is_applied(void **state)
{
    (void)state;
    struct bench b;
    bench_open(&b);
    fill(&b, 100);
    const struct storage_op mark = {TABLE_META, STORAGE_PUT, SLICE_INIT(META_INSTALLED),
                                    SLICE_INIT("")};
    assert_int_equal(storage_commit(b.l.storage, &mark, 1), RC_OK);
    assert_false(restart(&b));
    unsigned flushes = b.l.flushes;
    settle(&b);
    assert_int_equal(b.l.flushes, flushes);
    lab_put(&b.l, "/first", "");
    settle(&b);
    assert_true(restart(&b));
    bench_close(&b);
}

static void test_keys_return_to_their_leases(void **state)
{
    (void)state;
    struct bench b;
    const struct pb_lease_grant_request grant = {.id = -5, .ttl = 60};
    struct pb_put_request put = {.key = SLICE_LIT("/kept"), .lease = grant.id};
    bench_open(&b);
    lab_apply(&b.l, RAFT_REQUEST_LEASE_GRANT, &wire_lease_grant_request, &grant);
    lab_apply(&b.l, RAFT_REQUEST_PUT, &wire_put_request, &put);
    put.key = SLICE_LIT("/detached");
    lab_apply(&b.l, RAFT_REQUEST_PUT, &wire_put_request, &put);
    fill(&b, 100);
    settle(&b);
    lab_put(&b.l, "/detached", "");
    settle(&b);
    assert_true(restart(&b));
    assert_int_equal(leases_find(state_leases(b.l.state), grant.id)->key_n, 1);
    bench_close(&b);
}

static void test_the_next_checkpoint_waits_for_many_times_its_size_in_writes(void **state)
{
    (void)state;
    struct bench b;
    bench_open(&b);
    fill(&b, 400);
    settle(&b);
    size_t enough = sim_disk_peek(b.disk, "/index").n * CHECKPOINT_GROWTH;
    uint64_t effects = sim_disk_effects(b.disk);
    assert_true(enough > 2 * (size_t)MIN_BYTES);
    fill(&b, (unsigned)enough / 300);
    settle(&b);
    assert_int_equal(sim_disk_effects(b.disk), effects);
    fill(&b, (unsigned)enough / 300);
    settle(&b);
    assert_true(sim_disk_effects(b.disk) > effects);
    bench_close(&b);
}

static void compact_all(struct bench *b)
{
    lab_put(&b->l, "/new", "");
    assert_int_equal(lab_compact(&b->l, kv_revision(state_kv(b->l.state)), false), ETCD_OK);
    settle(b);
}

static void test_compactions_cause_checkpoints_at_a_limited_rate(void **state)
{
    (void)state;
    struct bench b;
    bench_open(&b);
    fill(&b, 100);
    settle(&b);
    compact_all(&b);
    assert_true(restart(&b));
    compact_all(&b);
    uint64_t effects = sim_disk_effects(b.disk);
    compact_all(&b);
    assert_int_equal(sim_disk_effects(b.disk), effects);
    lab_pass_ms(&b.l, 10);
    settle(&b);
    assert_true(restart(&b));
    bench_close(&b);
}

static void test_a_checkpoint_of_another_history_is_ignored_and_removed(void **state)
{
    (void)state;
    struct bench b;
    bench_open(&b);
    lab_put(&b.l, "/common", "");
    settle(&b);
    struct storage *copy = map_storage_copy(b.l.storage);
    lab_put(&b.l, "/one", "");
    fill(&b, 100);
    settle(&b);
    assert_true(exists(&b, "/index"));

    struct storage *first = b.l.storage;
    b.l.storage = copy;
    b.l.checkpoints.path = NULL; /* like an older release */
    assert_int_equal(lab_restart(&b.l), RC_OK);
    storage_close(first);
    lab_put(&b.l, "/two", "");
    fill(&b, 100);
    b.l.checkpoints.path = "/index";
    assert_false(restart(&b));
    assert_false(exists(&b, "/index"));
    bench_close(&b);
}

static void test_a_crash_at_any_moment_leaves_a_usable_checkpoint(void **state)
{
    (void)state;
    for (int turns = 0; turns < 80; turns++) {
        struct bench b;
        bench_open(&b);
        fill(&b, 60);
        settle(&b);
        assert_int_equal(disk_sync_dir(b.l.env.disk, "/", NULL), RC_OK);
        fill(&b, 60);
        for (int i = 0; i < turns / 2; i++)
            turn(&b);
        sim_disk_crash(b.disk, &b.rng);
        map_storage_power_loss(b.l.storage, true);
        assert_true(restart(&b));
        assert_false(exists(&b, "/index.new"));
        bench_close(&b);
    }
}

static void test_a_full_disk_only_postpones_the_checkpoint(void **state)
{
    (void)state;
    struct bench b;
    bench_open(&b);
    sim_disk_set_capacity(b.disk, 300);
    fill(&b, 100);
    settle(&b);
    assert_int_equal(sim_disk_used(b.disk), 0);
    assert_int_equal(b.l.storage_events, 0);
    sim_disk_set_capacity(b.disk, UINT64_MAX);
    settle(&b);
    assert_false(exists(&b, "/index"));
    lab_pass_ms(&b.l, (uint64_t)CHECKPOINT_RETRY_S * 1000);
    settle(&b);
    assert_true(restart(&b));
    bench_close(&b);
}

static void test_a_clean_stop_completes_the_checkpoint(void **state)
{
    (void)state;
    struct bench b;
    bench_open(&b);
    fill(&b, 100);
    turn(&b);
    assert_false(exists(&b, "/index"));
    state_finish_checkpoint(b.l.state);
    assert_true(restart(&b));
    bench_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_small_database_gets_no_checkpoint),
        cmocka_unit_test(test_an_installed_database_gets_no_commit_before_an_entry_is_applied),
        cmocka_unit_test(test_keys_return_to_their_leases),
        cmocka_unit_test(test_the_next_checkpoint_waits_for_many_times_its_size_in_writes),
        cmocka_unit_test(test_compactions_cause_checkpoints_at_a_limited_rate),
        cmocka_unit_test(test_a_checkpoint_of_another_history_is_ignored_and_removed),
        cmocka_unit_test(test_a_crash_at_any_moment_leaves_a_usable_checkpoint),
        cmocka_unit_test(test_a_full_disk_only_postpones_the_checkpoint),
        cmocka_unit_test(test_a_clean_stop_completes_the_checkpoint),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
