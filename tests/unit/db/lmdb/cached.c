/* Reads that do not wait for the disk, and the loading and read-ahead that worker threads do for
 * them, on a real file. */
#include "helper.h"

#include "db/lmdb/impl.h"

#include <sys/resource.h>

#define ROWS 30000u /* enough for a tree of three levels */

static long major_faults(void)
{
    struct rusage usage;
    assert_int_equal(getrusage(RUSAGE_THREAD, &usage), 0);
    return usage.ru_majflt;
}

static struct store *store_in(const struct place *p)
{
    return (void *)p->s;
}

static enum rc get_cached(const struct place *p, unsigned i, struct slice *value)
{
    uint8_t key[17];
    return p->s->ops->get_cached(p->s, filled_key(i, key), value);
}

struct rows {
    size_t n;
    uint64_t sum;
};

static bool add_row(void *arg, struct slice key, struct slice value)
{
    struct rows *rows = arg;
    rows->n++;
    rows->sum = rows->sum * 31 + (uintptr_t)key.p + key.n + (uintptr_t)value.p + value.n;
    for (size_t i = 0; i < value.n; i += 512)
        rows->sum += value.p[i];
    return true;
}

static struct rows rows_of_lmdb(const struct place *p, struct slice from)
{
    struct rows rows = {0};
    MDB_cursor *cursor;
    MDB_val k = val_of(from);
    MDB_val v;
    assert_int_equal(mdb_cursor_open(store_in(p)->view, store_in(p)->tables[TABLE_KEY], &cursor),
                     0);
    for (int code = mdb_cursor_get(cursor, &k, &v, from.n ? MDB_SET_RANGE : MDB_FIRST); code == 0;
         code = mdb_cursor_get(cursor, &k, &v, MDB_NEXT))
        (void)add_row(&rows, slice_of_val(&k), slice_of_val(&v));
    mdb_cursor_close(cursor);
    return rows;
}

static void same_as_lmdb(const struct place *p, unsigned step)
{
    for (unsigned i = 0; i < ROWS + 500; i++) {
        uint8_t key[17];
        struct slice ours = {0};
        struct slice theirs = {0};
        struct storage_view *v = p->s->ops->view_open(p->s);
        enum rc rc = p->s->ops->view_get(v, TABLE_KEY, filled_key(i, key), &theirs);
        p->s->ops->view_close(v);
        assert_int_equal(get_cached(p, i, &ours), rc);
        assert_true(ours.p == theirs.p && ours.n == theirs.n);
        if (i % step != 0)
            continue;
        struct rows a = {0};
        struct rows b = {0};
        struct slice from = i ? filled_key(i, key) : (struct slice){0};
        assert_int_equal(storage_scan(p->s, TABLE_KEY, from, add_row, &a), RC_OK);
        assert_int_equal(p->s->ops->scan_cached(p->s, from, add_row, &b), RC_OK);
        struct rows wanted = rows_of_lmdb(p, from);
        assert_true(a.n == wanted.n && a.sum == wanted.sum);
        assert_true(b.n == wanted.n && b.sum == wanted.sum);
    }
}

static void test_cached_reads_find_what_lmdb_finds(void **state)
{
    struct place *p = *state;
    assert_int_equal(place_open(p), RC_OK);
    same_as_lmdb(p, 9973);
    assert_int_equal(fill(p, 0, 3, 10), RC_OK);
    same_as_lmdb(p, 9973);
    assert_int_equal(fill(p, 3, ROWS - 3, 100), RC_OK);
    assert_int_equal(fill(p, ROWS, 200, 9000), RC_OK);
    for (unsigned first = 0; first < ROWS; first += 1000)
        assert_int_equal(unfill(p, first, 1 + first / 50), RC_OK);
    assert_true(store_in(p)->keys.record.depth >= (lmdb_page_bytes() == 4096 ? 3 : 2));
    same_as_lmdb(p, 499);
}

static void test_an_evicted_row_is_refused_until_a_view_loads_it(void **state)
{
    struct place *p = *state;
    struct rows rows = {0};
    struct slice value;
    uint8_t key[17];
    assert_int_equal(place_open(p), RC_OK);
    assert_int_equal(fill(p, 0, 1000, 9000), RC_OK);
    evict(p);
    assert_int_equal(get_cached(p, 500, &value), RC_AGAIN);
    assert_int_equal(p->s->ops->scan_cached(p->s, SLICE_LIT(""), add_row, &rows), RC_AGAIN);
    struct storage_view *v = p->s->ops->view_open(p->s);
    const struct slice wanted = filled_key(500, key);
    p->s->ops->view_load(v, &wanted, 1);
    p->s->ops->view_close(v);
    long before = major_faults();
    assert_int_equal(get_cached(p, 500, &value), RC_OK);
    assert_int_equal(get_cached(p, 502, &value), RC_AGAIN); /* only its leaf is in memory */
    assert_int_equal(get_cached(p, 5, &value), RC_AGAIN);
    assert_int_equal(p->s->ops->scan_cached(p->s, wanted, add_row, &rows), RC_AGAIN);
    assert_int_equal(rows.n, 1);
    assert_int_equal(major_faults(), before);
}

static void test_a_packed_value_is_refused_until_a_view_loads_it(void **state)
{
    struct place *p = *state;
    struct slice value;
    uint8_t key[17];
    assert_int_equal(place_open(p), RC_OK);
    raise_level(p);
    assert_int_equal(fill(p, 0, 3000, scaled(2100)), RC_OK);
    assert_true(store_in(p)->keys.record.rows > 3000);
    evict(p);
    for (unsigned i = 0; i < 2500; i += 23) {
        struct rows rows = {0};
        const struct slice wanted = filled_key(i, key);
        assert_int_equal(get_cached(p, i, &value), RC_AGAIN);
        struct storage_view *v = p->s->ops->view_open(p->s);
        p->s->ops->view_load(v, &wanted, 1);
        p->s->ops->view_close(v);
        long before = major_faults();
        assert_int_equal(get_cached(p, i, &value), RC_OK);
        assert_int_equal(p->s->ops->scan_cached(p->s, wanted, add_row, &rows), RC_AGAIN);
        assert_true(rows.n > 0);
        assert_int_equal(major_faults(), before);
    }
}

static void test_the_kernel_is_asked_again_only_when_its_answers_expire(void **state)
{
    struct place *p = *state;
    struct slice value;
    assert_int_equal(place_open(p), RC_OK);
    assert_int_equal(fill(p, 0, 1000, 300), RC_OK);
    const struct residency *r = &store_in(p)->residency;
    p->s->ops->begin_cached(p->s, RESIDENCY_LONG_NS);
    for (unsigned i = 0; i < 5000; i++)
        assert_int_equal(get_cached(p, i % 1000, &value), RC_OK);
    assert_in_range(r->queries, 1, 3);
    evict(p);
    p->s->ops->begin_cached(p->s, 2 * RESIDENCY_LONG_NS);
    assert_int_equal(get_cached(p, 1, &value), RC_AGAIN);

    /* After a missing page, the answers are trusted only briefly. */
    uint8_t key[17];
    assert_int_equal(storage_get(p->s, TABLE_KEY, filled_key(1, key), &value), RC_OK);
    assert_int_equal(value.p[0], 'v');
    assert_int_equal(get_cached(p, 1, &value), RC_OK);
    evict(p);
    p->s->ops->begin_cached(p->s, 2 * RESIDENCY_LONG_NS + RESIDENCY_SHORT_NS);
    assert_int_equal(get_cached(p, 1, &value), RC_AGAIN);
}

static bool keep_first(void *arg, struct slice key, struct slice value)
{
    (void)key;
    *(struct slice *)arg = value;
    return false;
}

/* A fault on a page that was requested in advance is not a major fault. */
static void test_a_view_scan_reads_ahead(void **state)
{
    struct place *p = *state;
    struct rows rows = {0};
    struct slice first;
    assert_int_equal(place_open(p), RC_OK);
    assert_int_equal(fill(p, 0, 1000, 9000), RC_OK);
    assert_int_equal(fill(p, 1000, ROWS, 300), RC_OK);
    evict(p);
    struct storage_view *v = p->s->ops->view_open(p->s);
    long before = major_faults();
    assert_int_equal(p->s->ops->view_scan(v, TABLE_KEY, SLICE_LIT(""), add_row, &rows), RC_OK);
    assert_int_equal(rows.n, 1000 + ROWS);
    assert_in_range(major_faults() - before, 0, 1000); /* of 5,500 pages */
    evict(p);
    p->s->ops->view_skip_values(v);
    assert_int_equal(p->s->ops->view_scan(v, TABLE_KEY, SLICE_LIT(""), keep_first, &first), RC_OK);
    assert_false(is_resident(p, first));
    p->s->ops->view_close(v);
}

/* The tree is one leaf here, so that its copy can be damaged. */
static void test_a_damaged_leaf_never_leads_outside_the_file(void **state)
{
    struct place *p = *state;
    assert_int_equal(place_open(p), RC_OK);
    assert_int_equal(fill(p, 0, 5, 100), RC_OK);
    assert_int_equal(fill(p, 5, 1, 3000), RC_OK);
    struct btree t = store_in(p)->keys;
    size_t bytes = t.pages * t.page_bytes;
    uint8_t *copy = memcpy(test_malloc(bytes), t.map.base, bytes);
    unsigned refused = 0;
    t.map = (struct map){copy, bytes};
    t.residency = NULL;
    for (size_t at = t.record.root * t.page_bytes; at < (t.record.root + 1) * t.page_bytes; at++) {
        copy[at] ^= 0xff;
        for (unsigned i = 0; i < 6; i++) {
            uint8_t key[17];
            struct slice value;
            enum rc rc = btree_get(&t, filled_key(i, key), &value);
            assert_true(rc != RC_OK || (value.p > copy && value.p + value.n <= copy + bytes));
            refused += rc == RC_CORRUPT;
        }
        struct slice first = {copy, 0};
        refused += btree_scan(&t, SLICE_LIT(""), keep_first, &first) == RC_CORRUPT;
        assert_true(first.p >= copy && first.p + first.n <= copy + bytes);
        copy[at] ^= 0xff;
    }
    assert_true(refused > 0);
    test_free(copy);
}

struct bounded {
    struct slice end;
    unsigned rows;
};

static bool count_below(void *arg, struct slice key, struct slice value)
{
    struct bounded *b = arg;
    bool below = slice_cmp(key, b->end) < 0;
    (void)value;
    b->rows += below;
    return below;
}

/* Each key in turn becomes too large or too small, also the first and the last of a leaf. */
static void test_a_key_out_of_order_never_shortens_a_scan(void **state)
{
    struct place *p = *state;
    assert_int_equal(place_open(p), RC_OK);
    assert_int_equal(fill(p, 1000, 200, 300), RC_OK);
    struct btree t = store_in(p)->keys;
    size_t bytes = t.pages * t.page_bytes;
    uint8_t *copy = memcpy(test_malloc(bytes), t.map.base, bytes);
    t.map = (struct map){copy, bytes};
    t.residency = NULL;
    for (unsigned i = 2 * 1001; i < 2 * 1199; i++) {
        uint8_t key[17];
        uint8_t end[17];
        struct slice value;
        assert_int_equal(btree_get(&t, filled_key(i / 2, key), &value), RC_OK);
        uint8_t *stored = copy + (value.p - copy) - sizeof(key);
        (void)filled_key(i % 2 ? 5000 : 5, stored);
        for (unsigned from = 1000; from <= i / 2; from++) {
            struct bounded b = {.end = filled_key(1200, end)};
            assert_int_equal(btree_scan(&t, filled_key(from, key), count_below, &b), RC_CORRUPT);
        }
        (void)filled_key(i / 2, stored);
    }
    test_free(copy);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, place_setup, place_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_cached_reads_find_what_lmdb_finds),
        TEST(test_an_evicted_row_is_refused_until_a_view_loads_it),
        TEST(test_a_packed_value_is_refused_until_a_view_loads_it),
        TEST(test_the_kernel_is_asked_again_only_when_its_answers_expire),
        TEST(test_a_view_scan_reads_ahead),
        TEST(test_a_damaged_leaf_never_leads_outside_the_file),
        TEST(test_a_key_out_of_order_never_shortens_a_scan),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
