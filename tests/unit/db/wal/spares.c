/* Segment sizes follow the load, and two files of any origin are enough on a full disk. */
#include "rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SMALL      RIG_SEGMENT_BYTES
#define LARGE      (4 * SMALL)
#define BODY_BYTES 1500 /* padded to a page */

static int setup(void **state)
{
    static struct rig rig;
    rig_init(&rig, 2);
    rig.now_ns = NS_PER_S;
    rig.opt.segment_bytes_max = LARGE;
    *state = &rig;
    return 0;
}

static int teardown(void **state)
{
    rig_fini(*state);
    return 0;
}

static void open_with(struct rig *r, uint64_t segment_bytes)
{
    r->opt.segment_bytes = segment_bytes;
    rig_reopen(r);
    rig_run(r);
}

/* Append many segments' worth of entries at once, and trim whatever becomes durable. */
static void write_burst(struct rig *r)
{
    const unsigned entries = 100;
    for (unsigned i = 0; i < entries; i++)
        rig_append(r, wal_next_index(r->wal), 1, SMALL / 2);
    for (unsigned i = 0; i < entries; i++) {
        rig_run(r);
        wal_trim(r->wal, r->durable);
    }
    rig_run(r);
    assert_int_equal(r->durable, wal_next_index(r->wal) - 1);
    assert_int_equal(r->errors, 0);
    assert_int_equal(wal_disk_bytes(r->wal), sim_disk_used(r->disk));
}

static void write_on_a_full_disk(struct rig *r)
{
    wal_set_lean(r->wal, true);
    rig_run(r);
    sim_disk_set_capacity(r->disk, 0); /* others take all space that becomes free */
    write_burst(r);
    rig_reopen(r);
    write_burst(r);
}

static void test_segments_grow_under_load(void **state)
{
    struct rig *r = *state;
    open_with(r, SMALL);
    rig_fill(r, 1, 200, 1, BODY_BYTES);
    static const size_t sizes[] = {SMALL, SMALL, 2 * SMALL, LARGE, LARGE};
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++)
        assert_int_equal(sim_disk_peek(r->disk, rig_segment(i + 1)).n, sizes[i]);
    wal_trim(r->wal, 200);
    rig_run(r);
    assert_true(wal_disk_bytes(r->wal) <= 3 * LARGE);
    write_on_a_full_disk(r);
}

static void test_a_slow_log_has_small_segments_until_it_is_long(void **state)
{
    struct rig *r = *state;
    open_with(r, SMALL);
    for (uint64_t i = 1; i <= 200; i++) {
        rig_pass(r, NS_PER_S);
        rig_fill(r, i, i, 1, BODY_BYTES);
    }
    assert_int_equal(sim_disk_peek(r->disk, rig_segment(WAL_GROWTH_SEGMENTS)).n, SMALL);
    assert_int_equal(sim_disk_peek(r->disk, rig_segment(WAL_GROWTH_SEGMENTS + 3)).n, LARGE);
}

static void test_a_spare_that_cannot_grow_leaves_the_free_space(void **state)
{
    struct rig *r = *state;
    open_with(r, SMALL);
    sim_disk_set_capacity(r->disk, 2 * SMALL + SMALL / 2);
    write_burst(r);
    assert_int_equal(sim_disk_used(r->disk), 2 * SMALL);
}

static void test_two_small_segments_suffice(void **state)
{
    open_with(*state, SMALL);
    write_on_a_full_disk(*state);
}

/* Release 0.3 wrote segments of four times the largest size. */
static void test_oversized_segments_are_reused_until_there_is_room(void **state)
{
    struct rig *r = *state;
    open_with(r, 4 * LARGE);
    sim_disk_set_capacity(r->disk, 0);
    open_with(r, SMALL);
    write_on_a_full_disk(r);
    sim_disk_set_capacity(r->disk, UINT64_MAX);
    write_burst(r);
    assert_true(wal_disk_bytes(r->wal) <= 3 * LARGE);
}

/* A higher --max-request-bytes makes the newest segment too small for reuse. */
static void test_a_disk_may_fill_after_the_smallest_size_was_raised(void **state)
{
    open_with(*state, SMALL);
    open_with(*state, 3 * SMALL);
    write_on_a_full_disk(*state);
}

int main(void)
{
#define WITH_RIG(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        WITH_RIG(test_segments_grow_under_load),
        WITH_RIG(test_a_slow_log_has_small_segments_until_it_is_long),
        WITH_RIG(test_a_spare_that_cannot_grow_leaves_the_free_space),
        WITH_RIG(test_two_small_segments_suffice),
        WITH_RIG(test_oversized_segments_are_reused_until_there_is_room),
        WITH_RIG(test_a_disk_may_fill_after_the_smallest_size_was_raised),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
