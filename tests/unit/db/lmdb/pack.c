/* Packs save space and change no result, whatever is deleted and however full the disk is. */
#include "helper.h"

#include "core/base/mem.h"
#include "core/base/rng.h"
#include "db/lmdb/impl.h"
#include "db/lmdb/pack.h"
#include "db/lmdb/remains.h"
#include "db/lmdb/verify.h"
#include "db/mvcc/map_storage.h"
#include "unit/seeds.h"

#include <unistd.h>

#define BATCH_MAX 120u
#define ROUNDS    40u

static struct store *store_in(const struct place *p)
{
    return (void *)p->s;
}

static void open_empty(struct place *p)
{
    place_close(p);
    (void)unlink(p->path);
    place_reopen(p);
    raise_level(p);
}

static struct slice value_of(const struct place *p, unsigned row)
{
    uint8_t key[17];
    struct slice value;
    assert_int_equal(storage_get(p->s, TABLE_KEY, filled_key(row, key), &value), RC_OK);
    return value;
}

static uint64_t offset_of(const struct place *p, const uint8_t *byte)
{
    return (uint64_t)(byte - store_in(p)->map.base);
}

static void flip(const struct place *p, const uint8_t *byte, unsigned bit)
{
    poke_file(p->path, offset_of(p, byte), &(uint8_t){*byte ^ (uint8_t)(1u << bit)}, 1);
}

static enum rc verify(struct place *p)
{
    return verify_file(store_in(p)->fd, p->path, true, &p->err);
}

struct census {
    struct btree tree;
    unsigned packs;
    unsigned deleted_members;
};

static bool count_pack(void *arg, struct slice key, struct slice value)
{
    struct census *c = arg;
    struct slice keys;
    struct pack_ref ref;
    unsigned live = 0;
    if (!pack_is_key(key))
        return true;
    assert_true(pack_header_parse(key, value, &keys));
    for (; keys.n > 0; keys = slice_skip(keys, REVISION_KEY_LEN)) {
        struct slice member = slice_of(keys.p, REVISION_KEY_LEN);
        bool exists = btree_get(&c->tree, member, &value) == RC_OK;
        assert_true(!exists || (pack_ref_parse(member, value, &ref) && slice_eq(ref.pack, key)));
        live += exists;
        c->deleted_members += !exists;
    }
    assert_true(live > 0);
    c->packs++;
    return true;
}

/* Fails if a pack has no member left. */
static struct census census_of(const struct place *p)
{
    struct census c = {.tree = commit_tree(&store_in(p)->base, TABLE_KEY)};
    assert_int_equal(btree_scan(&c.tree, (struct slice){0}, count_pack, &c), RC_OK);
    return c;
}

/* Make the store believe that the disk is full, and that this much of its reserve is left. */
static void leave_reserve(struct place *p, uint64_t bytes)
{
    store_in(p)->reserve.end = store_in(p)->end + bytes;
    arm(p, "store.room", 0, UINT32_MAX);
}

/* ---- Random batches ---- */

struct run {
    struct place *p;
    struct storage *map;
    struct rng rng;
    unsigned last; /* revision */
};

static void commit_both(struct run *r)
{
    static const unsigned largest[] = {2500, 6000, 6000, 20000, 70000};
    struct storage_op ops[BATCH_MAX];
    uint8_t keys[BATCH_MAX][17];
    struct buf values[BATCH_MAX] = {{0}};
    unsigned stored = r->last;
    unsigned step = rng_below(&r->rng, 2) ? 1 : 9;
    size_t n = 0;
    for (size_t appends = rng_below(&r->rng, BATCH_MAX / 4); n < appends; n++) {
        unsigned most = largest[rng_below(&r->rng, ARRAY_LEN(largest))];
        revision_row(++r->last, rng_between(&r->rng, 1, most), &values[n]);
        ops[n] = (struct storage_op){TABLE_KEY, STORAGE_APPEND, filled_key(r->last, keys[n]),
                                     buf_slice(&values[n])};
    }
    unsigned row = (unsigned)rng_below(&r->rng, stored + 1);
    for (size_t end = rng_below(&r->rng, BATCH_MAX); n < end && row <= stored; n++) {
        ops[n] = (struct storage_op){TABLE_KEY, STORAGE_DELETE, filled_key(row, keys[n])};
        row += (unsigned)rng_between(&r->rng, 1, step);
    }
    enum rc rc = storage_commit(r->p->s, ops, n);
    arm(r->p, NULL, 0, 0);
    assert_int_equal(rc == RC_NO_SPACE ? storage_commit(r->p->s, ops, n) : rc, RC_OK);
    assert_int_equal(storage_commit(r->map, ops, n), RC_OK);
    for (size_t i = 0; i < n; i++)
        buf_fini(&values[i]);
}

static bool dump_row(void *arg, struct slice key, struct slice value)
{
    buf_append_slice(arg, key);
    buf_append_slice(arg, value);
    return true;
}

static void compare(struct run *r)
{
    AUTO(buf_fini) struct buf ours = {0};
    AUTO(buf_fini) struct buf theirs = {0};
    uint8_t key[17];
    struct slice from = filled_key((unsigned)rng_below(&r->rng, r->last + 1), key);
    assert_int_equal(storage_scan(r->p->s, TABLE_KEY, from, dump_row, &ours), RC_OK);
    assert_int_equal(storage_scan(r->map, TABLE_KEY, from, dump_row, &theirs), RC_OK);
    assert_true(slice_eq(buf_slice(&ours), buf_slice(&theirs)));
    for (unsigned row = 0; row <= r->last; row++) {
        struct slice a = {0};
        struct slice b = {0};
        assert_int_equal(storage_get(r->p->s, TABLE_KEY, filled_key(row, key), &a),
                         storage_get(r->map, TABLE_KEY, filled_key(row, key), &b));
        assert_true(slice_eq(a, b));
    }
}

/* Returns the number of deleted members that packs kept, summed over all commits. */
static unsigned run_seed(struct place *p, uint64_t seed, bool disk_fills)
{
    struct run r = {.p = p, .map = map_storage_new()};
    unsigned deleted_members = 0;
    unsigned packs = 0;
    rng_seed(&r.rng, seed);
    open_empty(p);
    for (unsigned round = 0; round < ROUNDS; round++) {
        if (disk_fills && round % 4 == 1)
            leave_reserve(p, 0);
        if (disk_fills && round % 4 == 2)
            arm(p, "store.full", (unsigned)rng_below(&r.rng, 40), (unsigned)rng_below(&r.rng, 3));
        commit_both(&r);
        compare(&r); /* the event loop still reads the previous commit */
        storage_refresh(p->s);
        storage_refresh(r.map);
        if (rng_below(&r.rng, 20) == 0) {
            place_close(p);
            assert_int_equal(store_compact(p->path, &p->err), RC_OK);
            place_reopen(p);
        }
        compare(&r);
        assert_int_equal(verify(p), RC_OK);
        packs += census_of(p).packs;
        deleted_members += census_of(p).deleted_members;
    }
    assert_true(packs > 0);
    if (disk_fills)
        leave_reserve(p, 0);
    assert_int_equal(unfill(p, 0, r.last + 1), RC_OK);
    assert_int_equal(census_of(p).tree.record.rows, 0);
    arm(p, NULL, 0, 0);
    storage_close(r.map);
    return deleted_members;
}

static void random_batches_read_as_in_the_map_and_leave_no_deleted_bytes(void **state)
{
    for (uint64_t seed = 0; seed < seed_count(5); seed++)
        assert_int_equal(run_seed(*state, seed, false), 0);
}

static void a_full_disk_only_postpones_moves(void **state)
{
    unsigned postponed = 0;
    for (uint64_t seed = 0; seed < seed_count(5); seed++)
        postponed += run_seed(*state, seed, true);
    assert_true(postponed > 0);
}

/* ---- Space ---- */

static void delete_odd_rows(struct place *p, unsigned last)
{
    for (unsigned row = 1; row <= last; row += 2)
        assert_int_equal(unfill(p, row, 1), RC_OK);
}

static void values_take_little_more_than_their_size(void **state)
{
    static const size_t sizes[] = {1400, 2100, 3000, 4200, 8300, 15000};
    struct place *p = *state;
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        size_t bytes = 300 * scaled(sizes[i]);
        open_empty(p);
        fill_revisions(p, 1, 300, scaled(sizes[i]));
        struct tree_record keys = census_of(p).tree.record;
        assert_in_range(record_pages(&keys) * lmdb_page_bytes(), bytes, bytes + bytes / 5);
    }
}

static void a_full_disk_uses_scattered_free_pages_before_its_reserve(void **state)
{
    struct place *p = *state;
    p->opt.room_bytes = scaled(p->opt.room_bytes);
    open_empty(p);
    fill_revisions(p, 1, 2400, scaled(4000));
    delete_odd_rows(p, 2400);
    leave_reserve(p, p->opt.room_bytes);
    for (unsigned row = 3000; row < 3800; row += 20) {
        fill_revisions(p, row, 20, scaled(2100));
        assert_false(store_in(p)->reserve.low);
    }
}

static void deletes_free_space_when_the_reserve_has_just_become_low(void **state)
{
    struct place *p = *state;
    p->opt.room_bytes = scaled(8u << 20);
    open_empty(p);
    fill_revisions(p, 1, 100, scaled(3000));
    leave_reserve(p, p->opt.room_bytes / 4 - 1);
    delete_odd_rows(p, 100);
    assert_true(store_in(p)->reserve.low);
    assert_int_equal(census_of(p).deleted_members, 0);
}

/* ---- Formats ---- */

static void only_an_import_packs_below_level_5(void **state)
{
    struct place *p = *state;
    place_reopen(p);
    fill_revisions(p, 1, 50, scaled(2100));
    assert_int_equal(census_of(p).packs, 0);
    assert_int_equal(store_in(p)->base.tables.format, STORE_FORMAT);
    p->opt.bulk_load = p->opt.verifies_all = true;
    place_reopen(p);
    fill_revisions(p, 51, 50, scaled(2100));
    place_reopen(p);
    assert_true(census_of(p).packs > 0);
    assert_int_equal(store_in(p)->base.tables.format, STORE_FORMAT_PACKS);
}

static void a_flipped_bit_in_the_format_of_an_import_is_damage(void **state)
{
    struct place *p = *state;
    p->opt.bulk_load = true;
    for (unsigned bit = 0; bit < 8; bit++) {
        struct slice format;
        (void)unlink(p->path);
        place_reopen(p);
        fill_revisions(p, 1, 10, scaled(2100));
        struct btree own = commit_tree(&store_in(p)->base, OWN_TREE);
        assert_int_equal(btree_get(&own, SLICE_LIT(KEY_FORMAT), &format), RC_OK);
        flip(p, format.p, bit);
        place_close(p);
        assert_int_equal(place_open(p), RC_CORRUPT);
    }
}

/* ---- Damage ---- */

static void is_correct_or_refused(const struct place *p, unsigned row, size_t size)
{
    AUTO(buf_fini) struct buf expected = {0};
    uint8_t key[17];
    struct slice value;
    revision_row(row, size, &expected);
    enum rc rc = storage_get(p->s, TABLE_KEY, filled_key(row, key), &value);
    if (rc == RC_OK)
        rc = stored_row(filled_key(row, key), value, &(struct slice){0});
    assert_true(rc == RC_CORRUPT || (rc == RC_OK && slice_eq(value, buf_slice(&expected))));
}

/* Return byte `at` of a reference, a pack's key, its header and the start of its first value. */
static const uint8_t *byte_to_damage(const struct place *p, size_t at)
{
    struct btree tree = census_of(p).tree;
    struct btree_cursor c;
    struct page_row ref;
    struct page_row pack;
    assert_int_equal(btree_seek(&c, &tree, (struct slice){0}), RC_OK);
    assert_int_equal(btree_row(&c, &ref), RC_OK);
    assert_int_equal(btree_next(&c), RC_OK);
    assert_int_equal(btree_row(&c, &pack), RC_OK);
    assert_true(pack_is_key(pack.key));
    if (at < PACK_REF_LEN)
        return ref.value.p + at;
    at -= PACK_REF_LEN;
    return at < PACK_KEY_LEN ? pack.key.p + at : pack.value.p + (at - PACK_KEY_LEN);
}

static void damage_to_any_part_of_a_pack_is_found_even_after_a_move(void **state)
{
    struct place *p = *state;
    for (unsigned i = 0; i < 2 * (PACK_REF_LEN + PACK_KEY_LEN + pack_header_len(4) + 8); i++) {
        open_empty(p);
        fill_revisions(p, 1, 8, scaled(3000));
        flip(p, byte_to_damage(p, i / 2), i % 7);
        enum rc rc = i % 2 ? unfill(p, 4, 1) : RC_OK;
        assert_true(rc == RC_OK || rc == RC_CORRUPT);
        for (unsigned row = 1; row < 4; row++)
            is_correct_or_refused(p, row, scaled(3000));
        assert_int_equal(verify(p), RC_CORRUPT);
    }
}

static void a_report_names_the_page_where_the_damaged_value_begins(void **state)
{
    struct place *p = *state;
    for (unsigned row = 1; row <= 8; row++) {
        open_empty(p);
        fill_revisions(p, 1, 8, scaled(3000));
        size_t page = offset_of(p, value_of(p, row).p) / lmdb_page_bytes();
        flip(p, value_of(p, row).p, 0);
        AUTO(mem_free_at)
        char *expected = mem_printf("page %zu (offset %zu): revision %u is damaged", page,
                                    page * lmdb_page_bytes(), row);
        assert_int_equal(verify(p), RC_CORRUPT);
        says(p, expected);
    }
}

/* Without header pages, a salvage also finds the free pages, with outdated packs and references. */
static void a_salvage_tells_a_pack_from_its_earlier_versions(void **state)
{
    static const uint8_t zeros[HEADER_PAGES * DBFILE_PAGE_BYTES_MAX];
    struct place *p = *state;
    AUTO(mem_free_at) char *scratch = mem_printf("%s.new", p->path);
    for (unsigned step = 2; step < 12; step++) {
        AUTO(remains_fini) struct remains r = {0};
        unsigned intact = 0;
        open_empty(p);
        fill_revisions(p, 1, 200, scaled(2100));
        for (unsigned row = step; row <= 200; row += step)
            assert_int_equal(unfill(p, row, 1), RC_OK);
        place_close(p);
        poke_file(p->path, 0, zeros, HEADER_PAGES * lmdb_page_bytes());
        assert_int_equal(remains_read(p->path, scratch, &r, &p->err), RC_OK);
        const struct remaining_table *t = &r.tables[TABLE_KEY];
        for (size_t i = 0; i < t->n; i++)
            intact += !t->rows[i].damaged && load_u64_big(t->rows[i].key.p) % step != 0;
        assert_int_equal(intact, 200 - 200 / step);
    }
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, place_setup_in_memory, place_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(random_batches_read_as_in_the_map_and_leave_no_deleted_bytes),
        TEST(a_full_disk_only_postpones_moves),
        TEST(values_take_little_more_than_their_size),
        TEST(a_full_disk_uses_scattered_free_pages_before_its_reserve),
        TEST(deletes_free_space_when_the_reserve_has_just_become_low),
        TEST(only_an_import_packs_below_level_5),
        TEST(a_flipped_bit_in_the_format_of_an_import_is_damage),
        TEST(damage_to_any_part_of_a_pack_is_found_even_after_a_move),
        TEST(a_report_names_the_page_where_the_damaged_value_begins),
        TEST(a_salvage_tells_a_pack_from_its_earlier_versions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
