/* A stream gives the file of one moment, in steps that are small, whatever is stored meanwhile; and
 * where that cannot be, it says so. */
#include "db/snapshot/stream.h"
#include "lab.h"
#include "unit/seeds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define ROWS (SNAPSHOT_COUNT_ROWS + 1000) /* more than one step counts */

static void put(struct lab *l, unsigned n)
{
    char key[16];
    char value[128];
    snprintf(key, sizeof(key), "k%u", n);
    snprintf(value, sizeof(value), "%0120u", n);
    kv_begin(l->kv);
    kv_put(l->kv, slice_str(key), slice_str(value), 0);
    kv_end(l->kv);
}

static void fill(struct lab *l)
{
    lab_open(l);
    for (unsigned i = 0; i < ROWS; i++)
        put(l, i);
    lab_flush(l);
}

static void later_changes_are_not_in_it(void **state)
{
    (void)state;
    struct lab l;
    struct buf out = {0};
    fill(&l);
    struct buf wanted = lab_snapshot(&l);
    struct snapshot_stream *s = snapshot_stream_new(l.storage, &l.source, &out);
    enum rc rc;
    unsigned steps = 0;
    while ((rc = snapshot_stream_step(s, &l.err)) == RC_OK) {
        char key[16];
        if (++steps > 8 && steps % 100 >= seed_count(100)) /* a commit copies the whole storage */
            continue;
        snprintf(key, sizeof(key), "%08u", steps);
        put(&l, steps);
        lab_flush(&l);
        lab_store(&l, TABLE_LEASE, slice_str(key), SLICE_LIT("\x08\x01\x10\x3c"));
        lab_store(&l, TABLE_ALARM, slice_str(key), (struct slice){0});
        lab_store_named(&l, TABLE_AUTH_USER, 100 + steps, SLICE_LIT("\x0a\x01x\x12\x01q"));
    }
    assert_int_equal(rc, RC_END);
    assert_true(steps > 6);
    assert_true(slice_eq(buf_slice(&out), buf_slice(&wanted)));
    snapshot_stream_free(s);
    buf_fini(&out);
    buf_fini(&wanted);
    lab_close(&l);
}

static void a_step_is_small_and_its_size_is_known_before(void **state)
{
    (void)state;
    struct lab l;
    struct buf out = {0};
    uint64_t size = 0;
    uint64_t taken = 0;
    fill(&l);
    struct snapshot_stream *s = snapshot_stream_new(l.storage, &l.source, &out);
    enum rc rc;
    do {
        rc = snapshot_stream_step(s, &l.err);
        assert_true(out.n < SNAPSHOT_PIECE_BYTES + 65536);
        assert_true(size == 0 ? taken == 0 : size == snapshot_stream_size(s));
        size = snapshot_stream_size(s);
        assert_true((out.n > 0) == (size > 0));
        taken += out.n;
        buf_clear(&out);
    } while (rc == RC_OK);
    assert_int_equal(rc, RC_END);
    assert_int_equal(taken, size);
    assert_true(size > 4 * SNAPSHOT_PIECE_BYTES);
    snapshot_stream_free(s);
    buf_fini(&out);
    lab_close(&l);
}

/* Nobody sweeps while a stream is read. Should it happen, the file must not look whole. */
static void rows_that_go_meanwhile_are_told(void **state)
{
    (void)state;
    struct lab l;
    struct buf out = {0};
    uint8_t key[REVISION_TOMBSTONE_LEN];
    fill(&l);
    struct snapshot_stream *s = snapshot_stream_new(l.storage, &l.source, &out);
    while (snapshot_stream_size(s) == 0)
        assert_int_equal(snapshot_stream_step(s, &l.err), RC_OK);
    for (int64_t main = ROWS - 1000; main < ROWS; main++) {
        revision_key_store(key, (struct revision){.main = main}, false);
        struct storage_op op = {
            .table = TABLE_KEY, .change = STORAGE_DELETE, .key = slice_of(key, REVISION_KEY_LEN)};
        assert_int_equal(storage_commit(l.storage, &op, 1), RC_OK);
    }
    enum rc rc;
    while ((rc = snapshot_stream_step(s, &l.err)) == RC_OK)
        ;
    assert_int_equal(rc, RC_INVALID);
    assert_string_equal(l.err.text, "the stored data changed while the snapshot was being sent");
    snapshot_stream_free(s);
    buf_fini(&out);
    lab_close(&l);
}

static void damage_is_told(void **state)
{
    (void)state;
    static const struct slice bad[] = {SLICE_INIT("x"), SLICE_INIT("xxxxx")};
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct lab l;
        struct buf out = {0};
        lab_open(&l);
        lab_store(&l, TABLE_KEY, SLICE_LIT("\0\0\0\0\0\0\0\5_\0\0\0\0\0\0\0\1"), bad[i]);
        assert_int_equal(lab_stream(&l, &out), RC_CORRUPT);
        buf_fini(&out);
        lab_close(&l);
    }
}

/* Revision 2 is below the compaction, and revision 5 is the last one. */
static void a_row_under_another_revision_fails_the_snapshot(void **state)
{
    (void)state;
    static const int64_t moves[][2] = {{2, 1}, {5, 7}, {3, 1000}};
    for (size_t i = 0; i < ARRAY_LEN(moves); i++) {
        struct lab l;
        struct slice stored;
        uint8_t keys[2][REVISION_TOMBSTONE_LEN];
        AUTO(buf_fini) struct buf out = {0};
        lab_open(&l);
        for (size_t k = 0; k < 2; k++)
            revision_key_store(keys[k], (struct revision){moves[i][k], 0}, false);
        struct slice from = slice_of(keys[0], REVISION_KEY_LEN);
        assert_int_equal(storage_get(l.storage, TABLE_KEY, from, &stored), RC_OK);
        const struct storage_op ops[] = {
            {TABLE_KEY, STORAGE_PUT, slice_of(keys[1], REVISION_KEY_LEN), stored},
            {TABLE_KEY, STORAGE_DELETE, from, {0}}};
        assert_int_equal(storage_commit(l.storage, ops, ARRAY_LEN(ops)), RC_OK);
        assert_int_equal(lab_stream(&l, &out), RC_CORRUPT);
        assert_non_null(strstr(l.err.text, "damaged: revision "));
        lab_close(&l);
    }
}

static enum rc get_damaged_auth(struct storage_view *v, enum table t, struct slice key,
                                struct slice *value)
{
    (void)v;
    (void)t;
    (void)value;
    return slice_is(key, "authEnabled") ? RC_CORRUPT : RC_NOT_FOUND;
}

static void an_unreadable_auth_row_fails_the_snapshot(void **state)
{
    (void)state;
    struct lab l;
    lab_open(&l);
    struct storage_ops ops = *l.storage->ops;
    struct storage damaged = {.ops = &ops};
    ops.view_get = get_damaged_auth;
    l.source.storage = &damaged;
    AUTO(buf_fini) struct buf out = {0};
    assert_int_equal(lab_rows(&l, &out), RC_CORRUPT);
    assert_string_equal(storage_damage(&damaged), "a row of bucket auth is damaged");
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(later_changes_are_not_in_it),
        cmocka_unit_test(a_step_is_small_and_its_size_is_known_before),
        cmocka_unit_test(rows_that_go_meanwhile_are_told),
        cmocka_unit_test(damage_is_told),
        cmocka_unit_test(a_row_under_another_revision_fails_the_snapshot),
        cmocka_unit_test(an_unreadable_auth_row_fails_the_snapshot),
    };
    return cmocka_run_group_tests_name("snapshot/stream", tests, NULL, NULL);
}
