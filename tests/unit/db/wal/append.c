/* Batches are written as whole pages: with padding, with witnesses, and past the page cache. */
#include "db/wal/append.h"

#include "core/os/disk.h"
#include "db/wal/segment.h"
#include "rig.h"
#include "unit/seeds.h"

#include <ftw.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static struct rig rig;

static const struct segment *newest(struct rig *r)
{
    return segments_last(wal_segments(r->wal));
}

static void test_padding_fills_every_gap_and_keeps_the_vote(void **state)
{
    (void)state;
    struct rig *r = &rig;
    for (size_t bytes = APPEND_PAD_BYTES; bytes < 2 * WAL_PAGE_BYTES; bytes += 7) {
        rig_init(r, bytes);
        rig_reopen(r);
        wal_set_hard_state(r->wal, (struct wal_hard_state){.term = 3, .vote = bytes});
        for (uint64_t i = 1; i <= 3; i++) {
            rig_fill(r, i, i, 3, bytes);
            assert_true(-newest(r)->end % WAL_PAGE_BYTES < 112); /* too small for padding */
            rig_reopen(r);
            rig_expect(r, 1, i, 3, bytes);
            assert_false(r->found.torn);
            assert_int_equal(r->found.hard.vote, bytes);
        }
        rig_fini(r);
    }
}

static void ignore(void *arg, const struct wal_entry *e)
{
    (void)arg;
    (void)e;
}

static void lose_each_page(struct rig *r)
{
    static const uint8_t zeros[WAL_PAGE_BYTES];
    const char *path = rig_segment(newest(r)->header.seq);
    struct wal_options opt = r->opt;
    opt.unlocked = true;
    for (size_t at = WAL_HEADER_BYTES; at < newest(r)->end; at += WAL_PAGE_BYTES) {
        uint8_t page[WAL_PAGE_BYTES];
        struct wal_recovered found;
        memcpy(page, sim_disk_peek(r->disk, path).p + at, sizeof(page));
        assert_true(sim_disk_poke(r->disk, path, at, slice_of(zeros, sizeof(zeros))));
        enum rc rc = wal_inspect(&opt, r->durable, ignore, &found, NULL);
        assert_true(rc == RC_CORRUPT || (rc == RC_OK && found.next_index >= r->durable));
        assert_true(sim_disk_poke(r->disk, path, at, slice_of(page, sizeof(page))));
    }
}

static void test_the_loss_of_any_page_with_several_batches_is_detected(void **state)
{
    (void)state;
    struct rig *r = &rig;
    for (uint64_t seed = 1; seed <= seed_count(60); seed++) {
        rig_init(r, seed);
        rig_reopen(r);
        for (uint64_t i = 1; newest(r)->header.seq == 1; i++) {
            rig_fill(r, i, i, 1, rng_below(&r->rng, rng_chance(&r->rng, 200000) ? 6000 : 400));
            if (rng_chance(&r->rng, 100000))
                rig_reopen(r);
            lose_each_page(r);
        }
        rig_fini(r);
    }
}

/* ---- On the real disk ---- */

struct reader {
    struct wal *wal;
    uint64_t entries;
    enum rc rc;
};

/* Read the newest entry over and over, which loads the pages that are being written. */
static void *follow(void *arg)
{
    struct reader *reader = arg;
    for (uint64_t index = 1; index < reader->entries && reader->rc == RC_OK;) {
        AUTO(wal_read_fini) struct wal_read got = {0};
        reader->rc = wal_read(reader->wal, index, SIZE_MAX, &got);
        index += got.n - 1;
    }
    return NULL;
}

static int remove_one(const char *path, const struct stat *st, int flag, struct FTW *ftw)
{
    (void)st;
    (void)flag;
    (void)ftw;
    return remove(path);
}

static void write_while_reading(struct disk *disk, uint64_t segment_bytes)
{
    struct rig *r = &rig;
    char dir[] = "/tmp/moat-wal-XXXXXX";
    rig_init(r, 1);
    r->env.disk = disk;
    r->opt.dir = mkdtemp(dir);
    r->opt.segment_bytes = segment_bytes;
    rig_reopen(r);
    rig_fill(r, 1, 1, 1, 10);
    struct reader reader = {.wal = r->wal, .entries = 50 + seed_count(200)};
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, follow, &reader), 0);
    for (uint64_t i = 2; i <= reader.entries && r->errors == 0; i++)
        rig_fill(r, i, i, 1, rng_below(&r->rng, i % 4 ? 300 : 20000));
    assert_int_equal(r->errors, 0);
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_int_equal(reader.rc, RC_OK);
    rig_close(r);
    assert_int_equal(rig_open_from(r, reader.entries), RC_OK);
    assert_int_equal(r->seen_n, 1);
    rig_fini(r);
    assert_int_equal(nftw(dir, remove_one, 2, FTW_DEPTH | FTW_PHYS), 0);
}

static void test_a_reader_sees_direct_writes(void **state)
{
    (void)state;
    struct disk disk;
    os_disk_init(&disk);
    write_while_reading(&disk, WAL_FIRST_BYTES);
}

/* The kernel refuses the direct write of such a segment's last, partial page. */
static void test_a_misaligned_write_uses_the_page_cache(void **state)
{
    (void)state;
    struct disk disk;
    os_disk_init(&disk);
    write_while_reading(&disk, 5 * WAL_PAGE_BYTES - WAL_ALIGN);
}

static enum rc open_cached_only(struct disk *d, const char *path, unsigned flags, struct file **out,
                                struct err *err)
{
    (void)d;
    struct disk real;
    os_disk_init(&real);
    return flags & DISK_DIRECT ? RC_INVALID : disk_open(&real, path, flags, out, err);
}

static void test_a_file_system_may_refuse_direct_access(void **state)
{
    (void)state;
    struct disk disk;
    os_disk_init(&disk);
    struct disk_ops ops = *disk.ops;
    ops.open = open_cached_only;
    disk.ops = &ops;
    write_while_reading(&disk, 64 * WAL_PAGE_BYTES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_padding_fills_every_gap_and_keeps_the_vote),
        cmocka_unit_test(test_the_loss_of_any_page_with_several_batches_is_detected),
        cmocka_unit_test(test_a_reader_sees_direct_writes),
        cmocka_unit_test(test_a_misaligned_write_uses_the_page_cache),
        cmocka_unit_test(test_a_file_system_may_refuse_direct_access),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
