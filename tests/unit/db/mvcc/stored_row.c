/* The verification of rows, and what each reader of the key space does with a damaged row. */
#include "db/mvcc/stored_row.h"

#include "db/mvcc/hash.h"
#include "db/mvcc/inner.h"
#include "db/mvcc/watch.h"
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

struct row {
    uint8_t bytes[64]; /* the key, then the stored value */
    size_t key_n;
    size_t n;
};

static struct slice key_of(const struct row *r)
{
    return slice_of(r->bytes, r->key_n);
}

static struct slice stored_of(const struct row *r)
{
    return slice_of(r->bytes + r->key_n, r->n - r->key_n);
}

static bool is_valid(const struct row *r)
{
    struct slice encoded;
    return stored_row(key_of(r), stored_of(r), &encoded) == RC_OK;
}

static void commit(struct lab *l, enum storage_change change, const struct row *r)
{
    struct storage_op op = {TABLE_KEY, change, key_of(r), stored_of(r)};
    assert_int_equal(storage_commit(l->storage, &op, 1), RC_OK);
    storage_refresh(l->storage);
}

/* Remove a row from storage, and return it. */
static struct row take(struct lab *l, int64_t main, int64_t sub, bool tombstone)
{
    struct row r = {.key_n = tombstone ? REVISION_TOMBSTONE_LEN : REVISION_KEY_LEN};
    struct slice stored;
    revision_key_store(r.bytes, (struct revision){main, sub}, tombstone);
    assert_int_equal(storage_get(l->storage, TABLE_KEY, key_of(&r), &stored), RC_OK);
    memcpy(r.bytes + r.key_n, stored.p, stored.n);
    r.n = r.key_n + stored.n;
    commit(l, STORAGE_DELETE, &r);
    return r;
}

/* 2.0 puts a, 2.1 puts b, 3.0 deletes a, 4.0 puts c and 5.0 puts d. */
static void fill(struct lab *l, bool plain)
{
    lab_open(l);
    if (!plain)
        kv_checksum_revisions(l->kv);
    kv_begin(l->kv);
    kv_put(l->kv, SLICE_LIT("a"), SLICE_LIT("1"), 0);
    kv_put(l->kv, SLICE_LIT("b"), SLICE_LIT("2"), 0);
    kv_end(l->kv);
    lab_delete(l, "a", "");
    lab_put(l, "c", "3");
    lab_put(l, "d", "4");
    lab_flush(l);
}

/* ---- Readers ---- */

struct client {
    struct watcher w;
    struct listener listener;
    unsigned calls;
    int64_t compacted;
    enum rc rc;
};

static bool wants(struct watcher *w)
{
    (void)w;
    return true;
}

static void on_events(struct watcher *w, const struct watch_events *e)
{
    (void)e;
    CONTAINER_OF(w, struct client, w)->calls++;
}

static void on_lost(struct watcher *w, int64_t compacted)
{
    CONTAINER_OF(w, struct client, w)->compacted = compacted;
}

static void on_failed(struct watcher *w, enum rc rc)
{
    CONTAINER_OF(w, struct client, w)->rc = rc;
}

static void on_change(struct listener *l, const struct change *c)
{
    (void)c;
    CONTAINER_OF(l, struct client, listener)->calls++;
}

static const struct watcher_ops client_ops = {wants, on_events, on_lost, on_failed};

static struct client watch_from(struct lab *l, int64_t from)
{
    struct client c = {.w.ops = &client_ops};
    watcher_open(&c.w, l->kv, SLICE_LIT("a"), SLICE_LIT("z"), WATCH_PREV_KV, from);
    lab_run(l);
    watcher_close(&c.w);
    return c;
}

static enum rc read_history(struct lab *l)
{
    return watch_from(l, 1).rc;
}

static enum rc read_previous(struct lab *l)
{
    lab_delete(l, "c", "z");
    return watch_from(l, 6).rc;
}

static enum rc read_range(struct lab *l)
{
    AUTO(buf_fini) struct buf out = {0};
    struct pb_range_request all = {.key = SLICE_INIT("a"), .range_end = SLICE_INIT("z")};
    struct kv_range r;
    assert_int_equal(kv_range_open(l->kv, &all, &r), ETCD_OK);
    enum rc rc = kv_range_read(&r, &out, r.body_len);
    kv_range_close(&r);
    return rc == RC_END ? RC_OK : rc;
}

static void on_hash(struct kv_hash *h, enum rc rc)
{
    h->rc = rc;
}

static struct kv_hash hash_of(struct lab *l)
{
    struct kv_hash h = {.done = on_hash};
    bool known;
    assert_int_equal(kv_hash_begin(l->kv, 0, &h, &known), ETCD_OK);
    while (kv_hash_turn(l->kv)) {
    }
    return h;
}

static enum rc read_hash(struct lab *l)
{
    return hash_of(l).rc;
}

static enum rc read_tail(struct lab *l)
{
    uint64_t bytes;
    struct kv *kv = kv_new(&l->env, l->storage);
    enum rc rc = kv_restore_after(kv, &l->marks, 3, &bytes);
    kv_free(kv);
    return rc;
}

static enum rc sweep(struct lab *l)
{
    assert_int_equal(kv_compact(l->kv, 5), ETCD_OK);
    (void)kv_sweep(l->kv);
    return kv_sweep_is_damaged(l->kv) ? RC_CORRUPT : RC_OK;
}

static enum rc check_storage(struct lab *l)
{
    struct storage_check *c = NULL;
    enum rc rc;
    assert_int_equal(l->storage->ops->check_open(l->storage, &c), RC_OK);
    while ((rc = l->storage->ops->check_step(c, 1)) == RC_AGAIN) {
    }
    l->storage->ops->check_close(c);
    return rc;
}

static const struct {
    enum rc (*read)(struct lab *l);
    bool needs_every_row;
} readers[] = {{lab_restore, true},  {read_tail, true},     {read_range, true},
               {read_history, true}, {read_previous, true}, {read_hash, true},
               {sweep, false},       {check_storage, false}};

/* ---- Tests ---- */

static void every_covered_bit_and_every_truncation_is_detected(void **state)
{
    (void)state;
    for (unsigned variant = 0; variant < 4; variant++) {
        bool plain = variant & 1;
        bool tombstone = variant & 2;
        struct lab l;
        fill(&l, plain);
        const struct row good = take(&l, tombstone ? 3 : 4, 0, tombstone);
        assert_true(is_valid(&good));
        for (size_t bit = 0; bit < good.n * 8; bit++) {
            struct row r = good;
            size_t at = bit / 8;
            r.bytes[at] ^= (uint8_t)(1u << bit % 8);
            if (!plain || at >= REVISION_KEY_LEN || (at < sizeof(int64_t) && !tombstone))
                assert_false(is_valid(&r));
        }
        for (struct row r = good; r.n-- > r.key_n;)
            assert_false(is_valid(&r));
        struct row other = good; /* a put as a tombstone, and the reverse */
        struct slice encoded;
        other.bytes[REVISION_KEY_LEN] = 't';
        other.key_n = tombstone ? REVISION_KEY_LEN : REVISION_TOMBSTONE_LEN;
        assert_int_equal(stored_row(key_of(&other), stored_of(&good), &encoded), RC_CORRUPT);
        lab_close(&l);
    }
}

static void every_reader_reports_a_damaged_name_and_nothing_else(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(readers) * 4; i++) {
        bool damaged = i & 2;
        struct lab l;
        fill(&l, i & 1);
        struct row r = take(&l, 4, 0, false);
        r.bytes[r.key_n + 2] ^= damaged;
        commit(&l, STORAGE_PUT, &r);
        assert_int_equal(readers[i / 4].read(&l), damaged ? RC_CORRUPT : RC_OK);
        assert_int_equal(storage_damage(l.storage) != NULL, damaged);
        lab_close(&l);
    }
}

static void readers_report_a_missing_row(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(readers) * 2; i++) {
        struct lab l;
        if (!readers[i / 2].needs_every_row)
            continue;
        fill(&l, false);
        (void)take(&l, i % 2 ? 4 : 5, 0, false);
        assert_int_equal(readers[i / 2].read(&l), RC_CORRUPT);
        assert_non_null(strstr(storage_damage(l.storage), "missing"));
        lab_close(&l);
    }
}

static void a_gap_in_imported_history_is_not_damage_but_ends_a_watch(void **state)
{
    (void)state;
    struct lab l;
    fill(&l, true);
    (void)take(&l, 4, 0, false);
    assert_int_equal(lab_restore(&l), RC_OK);
    assert_int_equal(read_hash(&l), RC_OK);
    assert_int_equal(watch_from(&l, 2).compacted, 5);
    assert_int_equal(watch_from(&l, 5).calls, 1);
    assert_null(storage_damage(l.storage));
    assert_int_equal(read_tail(&l), RC_CORRUPT); /* rows after a checkpoint were not imported */
    lab_close(&l);
}

static void a_plain_tombstone_at_the_revision_of_a_put_is_reported(void **state)
{
    (void)state;
    struct lab l;
    fill(&l, true);
    struct row r = take(&l, 3, 0, true);
    revision_key_store(r.bytes, (struct revision){2, 1}, true);
    commit(&l, STORAGE_PUT, &r);
    assert_int_equal(lab_restore(&l), RC_CORRUPT);
    assert_string_equal(storage_damage(l.storage), "revision 2.1 is out of order");
    lab_close(&l);
}

static void the_sweep_keeps_a_live_row_whose_sub_revision_is_damaged(void **state)
{
    (void)state;
    struct lab l;
    fill(&l, true);
    assert_int_equal(kv_compact(l.kv, 4), ETCD_OK);
    lab_sweep(&l);
    struct row r = take(&l, 2, 1, false);
    r.bytes[REVISION_KEY_LEN - 1] ^= 1;
    commit(&l, STORAGE_PUT, &r);
    assert_int_equal(sweep(&l), RC_CORRUPT);
    assert_int_equal(kv_unflushed_ops(l.kv), 0);
    lab_close(&l);
}

static void the_hash_does_not_depend_on_the_kind_of_checksum(void **state)
{
    (void)state;
    struct lab plain;
    struct lab covered;
    fill(&plain, true);
    fill(&covered, false);
    assert_int_equal(hash_of(&plain).value.hash, hash_of(&covered).value.hash);
    lab_close(&plain);
    lab_close(&covered);
}

static void nobody_hears_of_a_transaction_that_damage_has_cut_short(void **state)
{
    (void)state;
    for (unsigned planned = 0; planned < 2; planned++) {
        struct lab l;
        struct slice encoded;
        struct client c = {.w.ops = &client_ops, .listener.changed = on_change};
        fill(&l, false);
        (void)take(&l, 2, 1, false);
        watcher_open(&c.w, l.kv, SLICE_LIT("a"), SLICE_LIT("z"), 0, 0);
        listener_begin(&c.listener, l.kv, SLICE_LIT("a"), SLICE_LIT("z"));
        if (planned)
            kv_plan_delete(l.kv, 2, SLICE_LIT("c"), SLICE_LIT("z"));
        assert_true(kv_prepare(l.kv, 100));
        kv_begin(l.kv);
        kv_put(l.kv, SLICE_LIT("a"), SLICE_LIT("half"), 0);
        assert_int_equal(kv_get(l.kv, SLICE_LIT("b"), &encoded), RC_CORRUPT);
        kv_end(l.kv);
        struct client late = watch_from(&l, 5);
        assert_int_equal(late.rc, RC_CORRUPT);
        assert_int_equal(c.calls + late.calls, 0);
        listener_end(&c.listener);
        watcher_close(&c.w);
        lab_close(&l);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_covered_bit_and_every_truncation_is_detected),
        cmocka_unit_test(every_reader_reports_a_damaged_name_and_nothing_else),
        cmocka_unit_test(readers_report_a_missing_row),
        cmocka_unit_test(a_gap_in_imported_history_is_not_damage_but_ends_a_watch),
        cmocka_unit_test(a_plain_tombstone_at_the_revision_of_a_put_is_reported),
        cmocka_unit_test(the_sweep_keeps_a_live_row_whose_sub_revision_is_damaged),
        cmocka_unit_test(the_hash_does_not_depend_on_the_kind_of_checksum),
        cmocka_unit_test(nobody_hears_of_a_transaction_that_damage_has_cut_short),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
