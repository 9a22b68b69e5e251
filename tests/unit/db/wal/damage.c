/* Damage in an open WAL is found, and the damaged segment can be trimmed. */
#include "db/wal/damage.h"

#include "rig.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ENTRIES     40u
#define ENTRY_BYTES 1000u
#define NEWEST      4u /* the segments hold 11 entries each */

static struct rig rig;

static struct rig *filled(void)
{
    struct rig *r = &rig;
    rig_init(r, 1);
    r->opt.segment_bytes = WAL_HEADER_BYTES + 11 * WAL_PAGE_BYTES;
    assert_int_equal(rig_open(r), RC_OK);
    wal_set_hard_state(r->wal, (struct wal_hard_state){.term = 1, .vote = 7});
    for (uint64_t i = 1; i <= ENTRIES; i++) {
        rig_append(r, i, 1, ENTRY_BYTES);
        rig_run(r);
    }
    assert_int_equal(rig_count(r, ".seg"), NEWEST);
    return r;
}

static void flip(struct rig *r, uint64_t seq, uint64_t at)
{
    uint8_t byte = sim_disk_peek(r->disk, rig_segment(seq)).p[at] ^ 4;
    assert_true(sim_disk_poke(r->disk, rig_segment(seq), at, slice_of(&byte, 1)));
}

static struct wal_damage checked(struct rig *r)
{
    struct wal_check check = {0};
    enum rc rc = RC_AGAIN;
    while (rc == RC_AGAIN)
        rc = wal_check_step(r->wal, &check, 2000);
    assert_int_equal(rc, RC_OK);
    return wal_damage(r->wal);
}

static void trim_and_reopen(struct rig *r)
{
    wal_repeat_hard_state(r->wal);
    rig_run(r);
    uint64_t index = wal_damage(r->wal).trim_index;
    wal_trim(r->wal, index);
    for (unsigned i = 0; i <= NEWEST; i++) {
        rig_pass(r, NS_PER_S);
        rig_run(r);
    }
    assert_int_equal(checked(r).seq, 0);
    assert_int_equal(r->errors, 0);
    rig_reopen(r);
    assert_int_equal(r->found.first_index, index + 1);
    assert_int_equal(r->found.next_index, ENTRIES + 1);
    assert_int_equal(r->found.hard.vote, 7);
    rig_fini(r);
}

static void test_a_flipped_bit_is_found_and_trimmed_in_every_segment(void **state)
{
    (void)state;
    for (uint64_t seq = 1; seq <= NEWEST; seq++)
        for (uint64_t at = 0; at < 11400; at += 379) {
            struct rig *r = filled();
            flip(r, seq, at);
            struct wal_damage d = checked(r);
            assert_int_equal(d.seq, seq);
            assert_in_range(at - d.at, 0, at < WAL_HEADER_BYTES ? at : WAL_PAGE_BYTES);
            assert_int_equal(d.trim_index, seq == NEWEST ? UINT64_MAX : seq * 11);
            trim_and_reopen(r);
        }
}

static void test_a_deleted_segment_is_damage(void **state)
{
    (void)state;
    struct rig *r = filled();
    assert_int_equal(disk_unlink(r->env.disk, rig_segment(NEWEST), NULL), RC_OK);
    assert_int_equal(checked(r).seq, NEWEST);
    trim_and_reopen(r);
}

static void test_a_failed_read_marks_the_segment(void **state)
{
    (void)state;
    struct rig *r = filled();
    struct wal_read read;
    flip(r, 2, 5000);
    assert_int_equal(wal_read(r->wal, 12, 1, &read), RC_CORRUPT);
    assert_int_equal(wal_damage(r->wal).seq, 2);
    trim_and_reopen(r);
}

static void test_changes_during_a_check_are_no_damage(void **state)
{
    (void)state;
    struct rig *r = filled();
    struct wal_check check = {0};
    unsigned completed = 0;
    for (uint64_t term = 2; term < 2000; term++) {
        uint64_t next = wal_next_index(r->wal);
        uint64_t some = next - rng_below(&r->rng, next - wal_first_index(r->wal) + 1);
        uint64_t choice = rng_below(&r->rng, 50);
        if (choice == 0)
            assert_int_equal(wal_reset(r->wal, next, term), RC_OK);
        else if (choice < 3)
            wal_trim(r->wal, some - 1);
        else
            rig_append(r, choice < 5 ? some : next, term, ENTRY_BYTES);
        rig_pass(r, NS_PER_S);
        rig_run(r);
        if (wal_check_step(r->wal, &check, 1) == RC_OK) {
            check = (struct wal_check){0};
            completed++;
        }
        assert_int_equal(wal_damage(r->wal).seq, 0);
    }
    assert_true(completed > 10);
    rig_fini(r);
}

static void test_recovery_skips_a_damaged_segment_only_if_it_is_stored(void **state)
{
    (void)state;
    struct rig *r = filled();
    rig_close(r);
    flip(r, 2, 5000);
    r->opt.stored_index = 21;
    assert_int_equal(rig_open(r), RC_CORRUPT);
    r->opt.stored_index = 22;
    assert_int_equal(rig_open(r), RC_OK);
    rig_expect(r, 23, ENTRIES, 1, ENTRY_BYTES);
    assert_int_equal(rig_count(r, ".seg"), NEWEST);
    assert_int_equal(wal_damage(r->wal).seq, 2);
    trim_and_reopen(r);
}

enum failure { BAD_HEADER, TRUNCATED, MISSING, RENAMED, FAILURES };

static void spoil(struct rig *r, uint64_t seq, enum failure how)
{
    struct buf first = {0};
    buf_append_slice(&first, sim_disk_peek(r->disk, rig_segment(1)));
    if (how == BAD_HEADER)
        flip(r, seq, 40);
    else if (how == TRUNCATED)
        sim_disk_put(r->disk, rig_segment(seq), SLICE_LIT("moat"));
    else if (how == MISSING)
        assert_int_equal(disk_unlink(r->env.disk, rig_segment(seq), NULL), RC_OK);
    else
        sim_disk_put(r->disk, rig_segment(seq), buf_slice(&first));
    buf_fini(&first);
}

static void test_recovery_skips_a_stored_segment_that_cannot_be_opened(void **state)
{
    (void)state;
    for (enum failure how = 0; how < FAILURES; how++) {
        struct rig *r = filled();
        rig_close(r);
        spoil(r, 2, how);
        r->opt.stored_index = 21;
        assert_int_equal(rig_open(r), RC_CORRUPT);
        r->opt.stored_index = 22;
        assert_int_equal(rig_open(r), RC_OK);
        rig_expect(r, 23, ENTRIES, 1, ENTRY_BYTES);
        assert_int_equal(rig_count(r, ".seg"), NEWEST - (how == MISSING));
        assert_int_equal(wal_damage(r->wal).seq, 2);
        r->opt.stored_index = 0; /* the trimmed log must open without skipping anything */
        trim_and_reopen(r);
    }
}

static void test_recovery_skips_a_stored_segment_that_cannot_be_read(void **state)
{
    (void)state;
    static const char *const points[] = {"wal.open", "wal.pread"};
    unsigned skipped[ARRAY_LEN(points)] = {0};
    for (size_t i = 0; i < ARRAY_LEN(points); i++) {
        for (unsigned after = 0; after < 12; after++) {
            struct rig *r = filled();
            rig_close(r);
            r->opt.optional_index = 22;
            r->fault_point = points[i];
            r->fault_after = after;
            if (rig_open(r) == RC_OK && wal_damage(r->wal).seq != 0) {
                rig_expect(r, wal_damage(r->wal).seq * 11 + 1, ENTRIES, 1, ENTRY_BYTES);
                assert_in_range(wal_damage(r->wal).seq, 1, 2);
                skipped[i]++;
            }
            r->fault_point = NULL;
            rig_fini(r);
        }
    }
    assert_int_equal(skipped[0], 2);
    assert_true(skipped[1] > 2); /* the two headers, and records */
}

static void test_recovery_skips_several_damaged_segments(void **state)
{
    (void)state;
    struct rig *r = filled();
    rig_close(r);
    spoil(r, 1, BAD_HEADER);
    flip(r, 2, 5000);
    flip(r, 3, 5000);
    r->opt.optional_index = UINT64_MAX;
    assert_int_equal(rig_open(r), RC_OK);
    rig_expect(r, 34, ENTRIES, 1, ENTRY_BYTES);
    trim_and_reopen(r);
}

static void test_recovery_never_skips_the_newest_segment(void **state)
{
    (void)state;
    struct rig *r = filled();
    rig_close(r);
    flip(r, NEWEST, 5000);
    r->opt.stored_index = ENTRIES;
    r->opt.optional_index = UINT64_MAX;
    assert_int_equal(rig_open(r), RC_CORRUPT);
    spoil(r, NEWEST, BAD_HEADER);
    assert_int_equal(rig_open(r), RC_CORRUPT);
    rig_fini(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_flipped_bit_is_found_and_trimmed_in_every_segment),
        cmocka_unit_test(test_a_deleted_segment_is_damage),
        cmocka_unit_test(test_a_failed_read_marks_the_segment),
        cmocka_unit_test(test_changes_during_a_check_are_no_damage),
        cmocka_unit_test(test_recovery_skips_a_damaged_segment_only_if_it_is_stored),
        cmocka_unit_test(test_recovery_skips_a_stored_segment_that_cannot_be_opened),
        cmocka_unit_test(test_recovery_skips_a_stored_segment_that_cannot_be_read),
        cmocka_unit_test(test_recovery_skips_several_damaged_segments),
        cmocka_unit_test(test_recovery_never_skips_the_newest_segment),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
