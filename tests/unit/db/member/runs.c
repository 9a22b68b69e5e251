/* The record of runs outlives restarts and power losses, and shows what a member has lost. */
#include "db/member/runs.h"

#include "sim/lib/disk.h"
#include "sim/lib/workers.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SELF 7u
#define PATH "/wal/" RUNS_FILE

static struct {
    struct rng rng;
    struct sim_disk *disk;
    struct sim_workers workers;
    struct env env;
    struct runs runs;
    enum rc saved;
    uint64_t dies_after; /* effects of a save; 0: never */
} lab;

static void on_saved(struct runs *r, enum rc rc)
{
    (void)r;
    lab.saved = rc;
}

static int set_up(void **state)
{
    (void)state;
    lab.dies_after = 0;
    rng_seed(&lab.rng, 1);
    lab.disk = sim_disk_new(&lab.rng);
    sim_workers_init(&lab.workers);
    lab.env = (struct env){
        .rng = &lab.rng, .disk = sim_disk_env(lab.disk), .workers = &lab.workers.workers};
    return disk_mkdir(lab.env.disk, "/wal", NULL) != RC_OK ||
           disk_sync_dir(lab.env.disk, "/", NULL) != RC_OK;
}

static int tear_down(void **state)
{
    (void)state;
    sim_disk_free(lab.disk);
    return 0;
}

static enum rc start(uint64_t member, uint64_t last_index, struct err *err)
{
    lab.runs = (struct runs){.on_saved = on_saved};
    return runs_open(&lab.runs, &lab.env, "/wal", member, last_index, err);
}

/* Start, save, and return what another member sees of this run at that index. */
static struct sighting run_once(uint64_t last_index, uint64_t seen_index)
{
    const struct run_list *own = &lab.runs.now.own;
    assert_int_equal(start(SELF, last_index, &(struct err){0}), RC_OK);
    if (lab.dies_after > 0)
        sim_disk_die_at(lab.disk, sim_disk_effects(lab.disk) + lab.dies_after);
    runs_save(&lab.runs);
    worker_drain(lab.env.workers, QUEUE_WAL);
    return (struct sighting){SELF, own->first + own->n - 1, own->v[own->n - 1].nonce, seen_index};
}

static bool contains(struct sighting seen)
{
    return run_list_contains(&lab.runs.durable.own, seen);
}

static void a_member_contains_its_earlier_runs_up_to_where_they_ended(void **state)
{
    (void)state;
    struct sighting first = run_once(2, 50);
    assert_true(contains(first));
    (void)run_once(50, 50);
    assert_true(contains(first));
    first.index++;
    assert_false(contains(first));
}

static void a_copy_does_not_contain_a_later_run(void **state)
{
    (void)state;
    struct buf copy = {0};
    struct sighting first = run_once(2, 9);
    buf_append_slice(&copy, sim_disk_peek(lab.disk, PATH));
    struct sighting second = run_once(9, 9);
    struct sighting third = run_once(9, 9);
    sim_disk_put(lab.disk, PATH, buf_slice(&copy));
    assert_int_equal(run_once(9, 9).number, second.number);
    assert_true(contains(first));
    assert_false(contains(second));
    assert_false(contains(third));
    buf_fini(&copy);
}

static void runs_that_have_left_the_list_count_as_present(void **state)
{
    (void)state;
    struct sighting first = run_once(2, 9);
    for (unsigned i = 0; i < RUNS_MAX; i++)
        (void)run_once(9, 9);
    assert_int_equal(lab.runs.durable.own.first, 2);
    assert_true(contains(first));
}

static void a_run_that_was_reported_durable_outlives_a_power_loss(void **state)
{
    (void)state;
    struct sighting announced = run_once(2, 9);
    for (unsigned i = 0; i < 50; i++) {
        lab.dies_after = i % 8;
        struct sighting next = run_once(9, 9);
        assert_true(contains(announced));
        announced = lab.saved == RC_OK ? next : announced;
        sim_disk_crash(lab.disk, &lab.rng);
    }
    assert_true(announced.number > 1);
}

static void the_file_of_another_member_is_ignored(void **state)
{
    (void)state;
    (void)run_once(2, 9);
    assert_int_equal(start(SELF + 1, 2, &(struct err){0}), RC_OK);
    assert_int_equal(lab.runs.durable.own.n, 0);
}

static void every_cut_and_every_flipped_bit_is_refused(void **state)
{
    (void)state;
    struct buf good = {0};
    (void)run_once(2, 9);
    buf_append_slice(&good, sim_disk_peek(lab.disk, PATH));
    for (size_t i = 0; i < good.n; i++) {
        struct err err = {0};
        sim_disk_put(lab.disk, PATH, slice_of(good.p, i));
        assert_int_equal(start(SELF, 9, &err), RC_CORRUPT);
        assert_non_null(strstr(err.text, PATH " is damaged"));
        good.p[i] ^= 1;
        sim_disk_put(lab.disk, PATH, buf_slice(&good));
        assert_int_equal(start(SELF, 9, &err), RC_CORRUPT);
        good.p[i] ^= 1;
    }
    buf_fini(&good);
}

static void the_stored_sample_of_version_1_is_read_and_written_unchanged(void **state)
{
    (void)state;
    static const char sample[] =
        "\x6d\x6f\x61\x74\x2d\x72\x75\x6e\xef\xfe\x9f\xac\x01\x00\x00\x00\x07\x00\x00\x00"
        "\x00\x00\x00\x00\x08\x00\x00\x00\x00\x00\x00\x00\x03\x00\x00\x00\x00\x00\x00\x00"
        "\x02\x11\x00\x00\x00\x00\x00\x00\x00\x28\x00\x00\x00\x00\x00\x00\x00\x22\x00\x00"
        "\x00\x00\x00\x00\x00\xff\xff\xff\xff\xff\xff\xff\xff\x01\x08\x00\x00\x00\x00\x00"
        "\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00\x33\x00\x00\x00\x00\x00\x00\x00\x27\x00"
        "\x00\x00\x00\x00\x00\x00";
    const struct slice bytes = slice_of((const uint8_t *)sample, sizeof(sample) - 1);
    struct runs_record record = {0};
    struct buf again = {0};
    assert_int_equal(runs_record_decode(bytes, &record), RC_OK);
    assert_int_equal(record.member, 7);
    assert_int_equal(record.witness, 8);
    assert_true(run_list_contains(&record.own, (struct sighting){7, 3, 0x11, 40}));
    assert_int_equal(runs_sighting(&record, 8).index, 39);
    runs_record_encode(&record, &again);
    assert_true(slice_eq(buf_slice(&again), bytes));
    buf_fini(&again);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_member_contains_its_earlier_runs_up_to_where_they_ended),
        TEST(a_copy_does_not_contain_a_later_run),
        TEST(runs_that_have_left_the_list_count_as_present),
        TEST(a_run_that_was_reported_durable_outlives_a_power_loss),
        TEST(the_file_of_another_member_is_ignored),
        TEST(every_cut_and_every_flipped_bit_is_refused),
        TEST(the_stored_sample_of_version_1_is_read_and_written_unchanged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
