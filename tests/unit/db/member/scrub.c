/* When the scrub runs, pauses and gives way, with a database whose verification the test controls.
 */
#include "db/member/scrub.h"

#include "db/member/inner.h"
#include "db/mvcc/map_storage.h"
#include "db/wal/damage.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define INTERVAL_MS 60000u

static struct lab lab;
static struct fake {
    struct storage storage; /* for the scrub; the state machine keeps the real one */
    unsigned opened, closed, steps;
    enum rc result; /* of each step */
    uint64_t step_ms;
    uint64_t held_bytes;
} fake;

static enum rc fake_open(struct storage *s, struct storage_check **out)
{
    fake.opened++;
    *out = (struct storage_check *)s;
    return RC_OK;
}

static enum rc fake_step(struct storage_check *c, size_t bytes)
{
    (void)c;
    (void)bytes;
    fake.steps++;
    lab.node.now_ns += fake.step_ms * NS_PER_MS;
    return fake.result;
}

static void fake_close(struct storage_check *c)
{
    (void)c;
    fake.closed++;
}

static void fake_stats(struct storage *s, struct storage_stats *out)
{
    (void)s;
    storage_stats(lab.storage, out);
    out->file_bytes += fake.held_bytes;
}

static void pass_ms(unsigned times, uint64_t ms)
{
    for (unsigned i = 0; i < times; i++) {
        lab_pass_ms(&lab, ms);
        worker_drain(lab.node.env.workers, QUEUE_POOL);
    }
}

/* Return a member whose first scrub, if it has one, has taken one step. */
static struct member *started(uint64_t interval_ms)
{
    lab_open(&lab);
    struct member *m = lab.node.member;
    static const struct storage_ops ops = {.check_open = fake_open,
                                           .check_step = fake_step,
                                           .check_close = fake_close,
                                           .stats = fake_stats};
    fake = (struct fake){.storage.ops = &ops, .result = RC_AGAIN};
    m->storage = &fake.storage;
    scrub_free(m->scrub);
    m->opt.scrub_ns = interval_ms * NS_PER_MS;
    m->scrub = scrub_new(m);
    pass_ms(1, SCRUB_FIRST_MS);
    assert_int_equal(fake.steps, interval_ms > 0);
    return m;
}

static void finish(void)
{
    lab_close(&lab);
    assert_int_equal(fake.closed, fake.opened);
}

static void expect_pause(uint64_t ms)
{
    unsigned steps = fake.steps;
    pass_ms(1, ms - 1);
    assert_int_equal(fake.steps, steps);
    pass_ms(1, 1);
    assert_int_equal(fake.steps, steps + 1);
}

static void test_the_scrub_repeats_at_its_interval(void **state)
{
    (void)state;
    started(INTERVAL_MS);
    fake.result = RC_OK;
    pass_ms(2, SCRUB_PAUSE_MS_MIN);
    assert_int_equal(fake.closed, 1);
    expect_pause(INTERVAL_MS);
    finish();
}

static void test_pauses_follow_the_disk_until_the_file_grows(void **state)
{
    (void)state;
    started(INTERVAL_MS);
    fake.step_ms = 1;
    expect_pause(SCRUB_PAUSE_MS_MIN);
    fake.step_ms = 500;
    expect_pause(SCRUB_PAUSE_FACTOR);
    fake.held_bytes = 2ull * SCRUB_GROWTH_BYTES;
    expect_pause(SCRUB_PAUSE_MS_MAX);
    pass_ms(3, 0);
    assert_int_equal(fake.steps, 7);
    finish();
}

static void test_a_defragmentation_ends_the_scrub(void **state)
{
    (void)state;
    struct member *m = started(INTERVAL_MS);
    member_shrink(m);
    assert_int_equal(fake.closed, 1);
    pass_ms(10, SCRUB_RETRY_MS / 10);
    assert_int_equal(fake.opened, 2);
    lab_pass_ms(&lab, SCRUB_PAUSE_MS_MIN); /* a step is submitted, and does not run yet */
    member_shrink(m);
    for (int i = 0; i < 10; i++)
        lab_pass_ms(&lab, 100);
    assert_true(member_is_shrinking(m));
    pass_ms(10, 100);
    assert_int_equal(fake.closed, 2);
    assert_false(member_is_shrinking(m));
    finish();
}

static void test_the_scrub_holds_no_pages_when_space_is_short(void **state)
{
    (void)state;
    struct member *m = started(INTERVAL_MS);
    map_storage_set_capacity(lab.storage, 1000000);
    fake.held_bytes = 600000;
    pass_ms(1, SCRUB_PAUSE_MS_MIN);
    assert_int_equal(fake.closed, 1);
    map_storage_set_low(lab.storage, true);
    state_request_sync(m->state);
    pass_ms(30, 1000);
    assert_int_equal(fake.opened, 1);
    map_storage_set_low(lab.storage, false);
    pass_ms(30, 1000);
    assert_int_equal(fake.opened, 2);
    finish();
}

static void test_a_damaged_segment_stays_until_the_database_is_verified(void **state)
{
    (void)state;
    struct member *m = started(0);
    struct wal_read read;
    struct asker a;
    char path[100];
    assert_true(lab_put(&lab, &a, "key", 100));
    lab_run(&lab);
    snprintf(path, sizeof(path), "%s/0000000000000001.seg", m->opt.log_dir);
    assert_true(sim_disk_poke(lab.disk, path, WAL_HEADER_BYTES + 30, SLICE_LIT("damage")));
    assert_int_equal(wal_read(m->wal, 1, 1, &read), RC_CORRUPT);
    pass_ms(50, 100);
    assert_int_equal(wal_damage(m->wal).seq, 1);
    fake.result = RC_OK;
    pass_ms(10, 100);
    assert_int_equal(wal_damage(m->wal).seq, 0);
    lab_restart(&lab, false);
    assert_int_equal(kv_revision(state_kv(lab.node.state)), 2);
    finish();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_scrub_repeats_at_its_interval),
        cmocka_unit_test(test_pauses_follow_the_disk_until_the_file_grows),
        cmocka_unit_test(test_a_defragmentation_ends_the_scrub),
        cmocka_unit_test(test_the_scrub_holds_no_pages_when_space_is_short),
        cmocka_unit_test(test_a_damaged_segment_stays_until_the_database_is_verified),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
