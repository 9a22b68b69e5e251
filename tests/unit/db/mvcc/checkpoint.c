#include "db/mvcc/checkpoint.h"

#include "lab.h"
#include "sim/lib/disk.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

/* Format 1, as docs/internals/formats/index.md explains it. Never change these bytes. */
static const char sample[] =
    "\x6d\x6f\x61\x74\x69\x6e\x64\x78\x01\x00\x00\x00"                 /* magic, version */
    "\x01\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00" /* cluster, member */
    "\x03\x00\x00\x00\x00\x00\x00\x00\x06\x00\x00\x00\x00\x00\x00\x00" /* ID, revision */
    "\x66\x6f\x76\xb1"                                                 /* CRC32C */
    "\x1e\x00\x00\x00\xd8\x74\xae\x64"                                 /* first block */
    "\x01\x00\x00\x02\x2f\x61"                                         /* key /a */
    "\x03\x03\x00\x0f\x02\x02"         /* put at 3, created at 2, version 2 */
    "\x01\x07\x01\x01\x62"             /* key /b, lease 7 */
    "\x02\x04\x00\x0f"                 /* put at 4 */
    "\x01\x00\x01\x01\x63"             /* key /c */
    "\x02\x05\x00\x0f"                 /* put at 5 */
    "\x04\x00\x00\x00\x18\x81\xb0\x6e" /* second block */
    "\x04\x01\x00"                     /* tombstone at 6 */
    "\x00";                            /* end */

struct bench {
    struct lab l;
    struct checkpoint_encoder e;
    struct buf file;
    uint64_t newer_bytes;
    int64_t lease_of_b; /* as the key space has reported it */
};

static int64_t lease_of(void *arg, struct slice key)
{
    (void)arg;
    return slice_eq(key, SLICE_LIT("/b")) ? 7 : 0;
}

static void named(void *arg, struct slice key, int64_t lease)
{
    struct bench *b = arg;
    if (slice_eq(key, SLICE_LIT("/b")))
        b->lease_of_b = lease;
}

static void *no_binding(void *arg, struct slice key)
{
    (void)arg;
    (void)key;
    return NULL;
}

static void bench_open(struct bench *b)
{
    *b = (struct bench){0};
    lab_open(&b->l);
}

static void bench_close(struct bench *b)
{
    checkpoint_encoder_fini(&b->e);
    buf_fini(&b->file);
    lab_close(&b->l);
}

static void begin(struct bench *b)
{
    checkpoint_encoder_fini(&b->e);
    buf_clear(&b->file);
    b->e.lease_of = lease_of;
    checkpoint_begin(&b->e, &(struct checkpoint_header){1, 2, 3, kv_revision(b->l.kv)});
}

/* Each step becomes a block. */
static bool step(struct bench *b, size_t revisions)
{
    bool complete = checkpoint_step(&b->e, b->l.kv, revisions, SIZE_MAX);
    checkpoint_seal(&b->e);
    buf_append_slice(&b->file, buf_slice(&b->e.out));
    buf_clear(&b->e.out);
    return complete;
}

static void finish(struct bench *b, size_t revisions)
{
    while (!step(b, revisions)) {
    }
    lab_flush(&b->l);
}

static enum rc load(struct bench *b, struct slice bytes)
{
    static const struct kv_lease_ops ops = {.named = named, .find = no_binding};
    struct rng rng;
    struct file *f = NULL;
    rng_seed(&rng, 1);
    struct sim_disk *disk = sim_disk_new(&rng);
    sim_disk_put(disk, "/index", bytes);
    assert_int_equal(disk_open(sim_disk_env(disk), "/index", DISK_READ, &f, NULL), RC_OK);
    kv_free(b->l.kv);
    b->l.kv = kv_new(&b->l.env, b->l.storage);
    b->lease_of_b = 0;
    kv_on_lease(b->l.kv, &ops, b);
    enum rc rc = checkpoint_load(b->l.kv, f, &b->l.marks, &b->newer_bytes);
    file_close(f);
    sim_disk_free(disk);
    return rc;
}

static uint64_t indexed(const struct bench *b)
{
    struct kv_stats stats;
    kv_stats(b->l.kv, &stats);
    return stats.index.revisions;
}

/* After the sweep, the index must know exactly the stored rows. */
static void assert_loads_as_it_was(struct bench *b, struct slice bytes)
{
    int64_t first = kv_compacted(b->l.kv) > 0 ? kv_compacted(b->l.kv) : 1;
    AUTO(buf_fini) struct buf before = lab_everything(&b->l, first);
    assert_int_equal(load(b, bytes), RC_OK);
    kv_check(b->l.kv);
    lab_sweep(&b->l);
    AUTO(buf_fini) struct buf after = lab_everything(&b->l, first);
    assert_true(slice_eq(buf_slice(&before), buf_slice(&after)));
    assert_int_equal(indexed(b), lab_stored(&b->l));
}

static void assert_refused(struct bench *b, struct slice bytes, enum rc rc)
{
    assert_int_equal(load(b, bytes), rc);
    assert_int_equal(indexed(b), 0);
    assert_int_equal(b->lease_of_b, 0);
}

static void compact(struct bench *b, int64_t revision)
{
    assert_int_equal(kv_compact(b->l.kv, revision), ETCD_OK);
    lab_sweep(&b->l);
}

static void make_sample_history(struct bench *b)
{
    lab_put(&b->l, "/a", "1");
    lab_put(&b->l, "/a", "2");
    compact(b, 3);
    lab_put(&b->l, "/b", "3");
    lab_put(&b->l, "/c", "4");
    lab_delete(&b->l, "/c", "");
    lab_flush(&b->l);
}

static void test_the_stored_sample_is_read_and_written(void **state)
{
    (void)state;
    struct bench b;
    bench_open(&b);
    make_sample_history(&b);
    begin(&b);
    finish(&b, 3);
    assert_true(slice_eq(buf_slice(&b.file), slice_of(sample, sizeof(sample) - 1)));
    assert_loads_as_it_was(&b, slice_of(sample, sizeof(sample) - 1));
    assert_int_equal(b.lease_of_b, 7);
    assert_int_equal(b.newer_bytes, 0);
    bench_close(&b);
}

static void test_a_cut_extended_or_changed_file_leaves_nothing_behind(void **state)
{
    (void)state;
    struct bench b;
    bench_open(&b);
    make_sample_history(&b);
    begin(&b);
    finish(&b, 1);
    for (size_t i = 0; i < b.file.n; i++) {
        assert_refused(&b, slice_of(b.file.p, i), RC_CORRUPT);
        b.file.p[i] ^= 0x10;
        assert_refused(&b, buf_slice(&b.file), i >= 8 && i < 12 ? RC_VERSION : RC_CORRUPT);
        b.file.p[i] ^= 0x10;
    }
    buf_append_u8(&b.file, 0);
    assert_refused(&b, buf_slice(&b.file), RC_CORRUPT);
    assert_int_equal(kv_restore(b.l.kv, &b.l.marks, NULL), RC_OK);
    bench_close(&b);
}

static void test_a_later_compaction_may_hide_a_delete_so_the_file_is_refused(void **state)
{
    (void)state;
    struct bench b;
    bench_open(&b);
    make_sample_history(&b);
    begin(&b);
    finish(&b, 100);
    lab_delete(&b.l, "/a", "");
    lab_put(&b.l, "/d", "5");
    compact(&b, kv_revision(b.l.kv));
    assert_refused(&b, buf_slice(&b.file), RC_INVALID);
    bench_close(&b);
}

static void test_a_file_that_is_ahead_of_the_database_is_refused(void **state)
{
    (void)state;
    struct bench b;
    bench_open(&b);
    make_sample_history(&b);
    lab_put(&b.l, "/unflushed", "5");
    begin(&b);
    assert_true(step(&b, 100));
    assert_refused(&b, buf_slice(&b.file), RC_INVALID);
    bench_close(&b);
}

static void test_a_key_that_is_compacted_between_two_steps_stays_deleted(void **state)
{
    (void)state;
    struct bench b;
    bench_open(&b);
    for (int i = 0; i < 5; i++)
        lab_put(&b.l, "/a", "old");
    lab_delete(&b.l, "/a", "");
    lab_put(&b.l, "/other", "1");
    begin(&b);
    assert_false(step(&b, 2));
    compact(&b, kv_revision(b.l.kv));
    finish(&b, 2);
    assert_loads_as_it_was(&b, buf_slice(&b.file));
    assert_false(kv_exists(b.l.kv, SLICE_LIT("/a")));
    bench_close(&b);
}

static void test_a_step_is_short_even_if_one_key_has_many_revisions(void **state)
{
    (void)state;
    struct bench b;
    unsigned steps = 1;
    bench_open(&b);
    for (int i = 0; i < 1000; i++)
        lab_put(&b.l, "/a", "v");
    begin(&b);
    while (!step(&b, 10))
        steps++;
    assert_int_equal(steps, 100);
    bench_close(&b);
}

static void change(struct bench *b, struct rng *rng, int64_t compact_max)
{
    char key[8];
    uint64_t what = rng_below(rng, 20);
    int64_t revision = kv_compacted(b->l.kv) + 2 + (int64_t)rng_below(rng, 30);
    snprintf(key, sizeof(key), "/%u", (unsigned)rng_below(rng, 12));
    if (what < 12) {
        lab_put(&b->l, key, key + what % 3);
    } else if (what < 15) {
        lab_delete(&b->l, key, what == 14 ? "/5" : "");
    } else if (what == 15) { /* two revisions of one key in one transaction */
        kv_begin(b->l.kv);
        (void)kv_delete(b->l.kv, slice_str(key), SLICE_LIT(""));
        kv_put(b->l.kv, slice_str(key), SLICE_LIT("again"), 0);
        kv_end(b->l.kv);
    } else if (what == 16 && revision <= compact_max) {
        assert_int_equal(kv_compact(b->l.kv, revision), ETCD_OK);
    } else if (what > 16) {
        (void)kv_sweep(b->l.kv);
        lab_flush(&b->l);
    }
}

static void test_changes_and_compactions_during_and_after_the_encoding_are_kept(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 300; seed++) {
        struct bench b;
        struct rng rng;
        rng_seed(&rng, seed);
        bench_open(&b);
        for (int i = 0; i < 150; i++)
            change(&b, &rng, kv_revision(b.l.kv) / 2);
        int64_t revision = kv_revision(b.l.kv);
        begin(&b);
        while (!step(&b, 1 + seed % 5))
            change(&b, &rng, revision);
        for (uint64_t i = 0; i < seed % 40; i++)
            change(&b, &rng, revision);
        lab_flush(&b.l);
        assert_loads_as_it_was(&b, buf_slice(&b.file));
        lab_put(&b.l, "/last", "");
        compact(&b, kv_revision(b.l.kv));
        assert_int_equal(indexed(&b), lab_stored(&b.l));
        bench_close(&b);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_stored_sample_is_read_and_written),
        cmocka_unit_test(test_a_cut_extended_or_changed_file_leaves_nothing_behind),
        cmocka_unit_test(test_a_later_compaction_may_hide_a_delete_so_the_file_is_refused),
        cmocka_unit_test(test_a_file_that_is_ahead_of_the_database_is_refused),
        cmocka_unit_test(test_a_key_that_is_compacted_between_two_steps_stays_deleted),
        cmocka_unit_test(test_a_step_is_short_even_if_one_key_has_many_revisions),
        cmocka_unit_test(test_changes_and_compactions_during_and_after_the_encoding_are_kept),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
