/* Whatever is damaged in a closed or open store, each result is the correct data or reported
 * damage. A healthy store is never reported. */
#include "helper.h"

#include "core/base/mem.h"
#include "core/base/rng.h"
#include "db/lmdb/image.h"
#include "db/lmdb/impl.h"
#include "db/lmdb/remains.h"
#include "db/mvcc/stored_row.h"
#include "unit/seeds.h"

#include <fcntl.h>
#include <unistd.h>

#define ROWS                4000u
#define LEASES              60u
#define BATCH_MAX           40u
#define VALUES_PER_PAGE_MAX 4u /* that overlap one page of a pack */

/* The size of each row's value, or 0 if the row does not exist. */
struct model {
    unsigned revision;
    unsigned packed; /* 1 if many values have a size that is packed */
    unsigned sizes[2][ROWS];
};
static const enum table tables[] = {TABLE_KEY, TABLE_LEASE};

static enum rc change(struct place *p, struct model *m, struct rng *rng)
{
    struct storage_op ops[BATCH_MAX];
    uint8_t keys[BATCH_MAX][17];
    struct buf values[BATCH_MAX] = {{0}};
    struct model next = *m;
    size_t n = 1 + rng_below(rng, BATCH_MAX);
    unsigned swept = (unsigned)rng_below(rng, m->revision + 1);
    for (size_t i = 0; i < n; i++) {
        bool lease = rng_below(rng, 4) == 0;
        bool deletes = rng_below(rng, 2) == 0 && (lease || swept <= m->revision);
        unsigned row = lease     ? (unsigned)rng_below(rng, LEASES)
                       : deletes ? swept++
                                 : ++next.revision;
        unsigned size = 40 + (unsigned)rng_below(rng, rng_below(rng, 30) ? 400 : 12000);
        if (m->packed && !lease && rng_below(rng, 2) == 0)
            size += (unsigned)scaled(2100);
        assert_true(row < ROWS);
        next.sizes[lease][row] = deletes ? 0 : size;
        revision_row(row, size, &values[i]);
        ops[i] = (struct storage_op){tables[lease],
                                     deletes ? STORAGE_DELETE
                                     : lease ? STORAGE_PUT
                                             : STORAGE_APPEND,
                                     filled_key(row, keys[i]), buf_slice(&values[i])};
    }
    enum rc rc = storage_commit(p->s, ops, n);
    storage_refresh(p->s);
    for (size_t i = 0; i < n; i++)
        buf_fini(&values[i]);
    if (rc == RC_OK)
        *m = next;
    return rc;
}

static enum rc check(struct storage *s)
{
    struct storage_check *c;
    enum rc rc = s->ops->check_open(s, &c);
    if (rc != RC_OK)
        return rc;
    while ((rc = s->ops->check_step(c, 20000)) == RC_AGAIN)
        continue;
    s->ops->check_close(c);
    return rc;
}

struct reading {
    struct storage *storage;
    const unsigned *sizes;
    enum table table;
    unsigned next;
    bool wrong;
};

static bool read_row(void *arg, struct slice key, struct slice value)
{
    struct reading *r = arg;
    AUTO(buf_fini) struct buf expected = {0};
    uint8_t bytes[17];
    if (r->table == TABLE_KEY && stored_row(key, value, &(struct slice){0}) != RC_OK)
        storage_report_damage(r->storage, "as every reader of this table does");
    while (r->next < ROWS - 1 && r->sizes[r->next] == 0)
        r->next++;
    revision_row(r->next, r->sizes[r->next], &expected);
    r->wrong |=
        !slice_eq(key, filled_key(r->next, bytes)) || !slice_eq(value, buf_slice(&expected));
    r->next += r->next < ROWS - 1;
    return true;
}

static bool scans_correctly(struct storage *s, const struct model *m, unsigned t, unsigned from)
{
    struct reading r = {s, m->sizes[t], tables[t], from, false};
    uint8_t key[17];
    enum rc rc = storage_scan(s, tables[t], filled_key(from, key), read_row, &r);
    for (; r.next < ROWS; r.next++)
        r.wrong |= r.sizes[r.next] > 0;
    return rc == RC_OK && !r.wrong;
}

static bool gets_correctly(struct storage *s, const struct model *m, unsigned row)
{
    struct reading r = {s, m->sizes[1], TABLE_LEASE, row, false};
    uint8_t key[17];
    struct slice value;
    enum rc rc = storage_get(s, TABLE_LEASE, filled_key(row, key), &value);
    if (rc != RC_OK)
        return rc == RC_NOT_FOUND && r.sizes[row] == 0;
    return read_row(&r, filled_key(row, key), value) && !r.wrong;
}

static bool is_correct(struct storage *s, const struct model *m)
{
    return scans_correctly(s, m, 0, 0) && scans_correctly(s, m, 1, 0);
}

static void read_file(const char *path, struct buf *out)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    size_t n = size_of_file(path);
    buf_clear(out);
    assert_int_equal(read(fd, buf_extend(out, n), n), n);
    close(fd);
}

enum damage { FLIP, ZERO, OUTDATED };

struct sample {
    struct model model;
    struct model previous;
    struct buf files[8]; /* after each of the last commits, the newest first */
    size_t page;
};

static void make_sample(struct place *p, struct sample *s, struct rng *rng, bool digests)
{
    s->model = (struct model){.packed = digests && rng_below(rng, 2) == 0};
    s->page = lmdb_page_bytes();
    (void)unlink(p->path);
    place_reopen(p);
    if (digests)
        raise_level(p);
    for (size_t i = 14; i-- > 0;) {
        s->previous = s->model;
        while (memcmp(&s->previous, &s->model, sizeof(s->model)) ==
               0) /* LMDB skips such a commit */
            assert_int_equal(change(p, &s->model, rng), RC_OK);
        read_file(p->path, &s->files[i % ARRAY_LEN(s->files)]);
    }
    place_close(p);
}

/* Most bytes are values or unused, so most flips aim at headers and nodes. Returns the page. */
static size_t damage(struct place *p, const struct sample *s, struct rng *rng, enum damage kind)
{
    static const uint8_t zeros[65536];
    const struct buf *file = &s->files[kind == OUTDATED ? 1 + rng_below(rng, 7) : 0];
    size_t number = rng_below(rng, rng_below(rng, 20) ? file->n / s->page : HEADER_PAGES);
    const uint8_t *page = file->p + number * s->page;
    size_t nodes = (load_u16(page + PAGE_LOWER_AT) - PAGE_HEAD) % 64 / 2;
    size_t node = load_u16(page + PAGE_HEAD + 2 * rng_below(rng, nodes ? nodes : 1));
    const size_t ends[] = {s->page, 32, DBFILE_HEADER_BYTES, NODE_HEAD, 32, 64};
    size_t aim = rng_below(rng, number < HEADER_PAGES ? 3 : ARRAY_LEN(ends));
    size_t at = ((aim < 3 ? 0 : node) + rng_below(rng, ends[aim])) % s->page;
    uint8_t byte = page[at] ^ (uint8_t)(1u << rng_below(rng, 8));
    if (kind == FLIP)
        poke_file(p->path, number * s->page + at, &byte, 1);
    else
        poke_file(p->path, number * s->page, kind == ZERO ? zeros : page, s->page);
    return number;
}

/* Returns a fault, or NULL. */
static const char *use_damaged(struct place *p, struct model *m, struct rng *rng, enum damage kind)
{
    bool passed = rng_below(rng, 3) == 0 && check(p->s) == RC_OK;
    bool right = true;
    if (rng_below(rng, 2) == 0) { /* otherwise a commit meets the damage first */
        for (unsigned row = 0; row < LEASES && kind != OUTDATED && right; row++)
            right = gets_correctly(p->s, m, row);
        if (kind != OUTDATED)
            right = right && scans_correctly(p->s, m, 1, (unsigned)rng_below(rng, LEASES));
        right = right && is_correct(p->s, m);
    }
    for (unsigned i = 0; i < 3 && right; i++) {
        bool known = storage_damage(p->s);
        right = change(p, m, rng) == RC_OK;
        if (right && known)
            return "a commit followed known damage";
        (void)storage_shrink(p->s);
    }
    right = right && is_correct(p->s, m) && check(p->s) == RC_OK;
    if (passed && storage_damage(p->s))
        return "the check missed the damage";
    return right || storage_damage(p->s) ? NULL : "a wrong result was not reported";
}

static void run_trials(struct place *p, enum damage kind, uint64_t trials)
{
    struct sample s = {0};
    uint64_t reported = 0;
    for (uint64_t seed = 0; seed < trials; seed++) {
        struct rng rng;
        bool running = seed % 2;
        rng_seed(&rng, seed);
        if (seed % 50 == 0)
            make_sample(p, &s, &rng, kind == OUTDATED || seed % 100);
        struct model m = s.model;
        write_file(p->path, s.files[0].p, s.files[0].n);
        if (running)
            place_reopen(p);
        size_t page = damage(p, &s, &rng, kind);
        enum rc rc = running ? RC_OK : place_open(p);
        /* A power failure can undo the last commit in the same way. */
        if (!running && rc == RC_OK && page < HEADER_PAGES && is_correct(p->s, &s.previous))
            m = s.previous;
        const char *fault = rc == RC_OK        ? use_damaged(p, &m, &rng, kind)
                            : rc == RC_CORRUPT ? NULL
                                               : p->err.text;
        if (fault)
            fail_msg("seed %u, page %zu: %s", (unsigned)seed, page, fault);
        reported += rc != RC_OK || storage_damage(p->s);
        place_close(p);
    }
    assert_in_range(reported, trials / 10, trials - 1);
    for (size_t i = 0; i < ARRAY_LEN(s.files); i++)
        buf_fini(&s.files[i]);
}

static void a_flipped_bit_is_harmless_or_reported(void **state)
{
    run_trials(*state, FLIP, 50 + seed_count(1000));
}

static void a_zeroed_page_is_harmless_or_reported(void **state)
{
    run_trials(*state, ZERO, 50 + seed_count(100));
}

static void an_outdated_page_is_harmless_or_reported(void **state)
{
    run_trials(*state, OUTDATED, 50 + seed_count(300));
}

/* Count the rows that the salvage lacks, or return ROWS if it has a wrong row. */
static unsigned lost_rows(const struct remains *r, const struct model *m)
{
    unsigned lost = 0;
    for (unsigned t = 0; t < ARRAY_LEN(tables); t++) {
        const struct remaining_table *found = &r->tables[tables[t]];
        for (unsigned row = 0; row < ROWS; row++)
            lost += m->sizes[t][row] > 0;
        for (size_t i = 0; i < found->n; i++) {
            AUTO(buf_fini) struct buf expected = {0};
            if (found->rows[i].damaged)
                continue;
            unsigned row = (unsigned)load_u64_big(found->rows[i].key.p);
            revision_row(row, m->sizes[t][row], &expected);
            if (!slice_has_prefix(buf_slice(&expected), found->rows[i].value))
                return ROWS;
            lost--;
        }
    }
    return lost;
}

/* Count the rows that may have bytes in the damaged part of a page. */
static unsigned rows_at_risk(const struct sample *s, size_t number, enum damage kind)
{
    struct slice page = slice_of(s->files[0].p + number * s->page, s->page);
    unsigned nodes = page_nodes(page, number, PAGE_LEAF);
    if (kind != ZERO)
        return 1;
    return nodes > 0 ? nodes : VALUES_PER_PAGE_MAX;
}

static void a_salvage_loses_only_the_damaged_rows(void **state)
{
    struct place *p = *state;
    struct sample s = {0};
    AUTO(mem_free_at) char *scratch = mem_printf("%s.new", p->path);
    for (uint64_t seed = 0; seed < 50 + seed_count(1000); seed++) {
        AUTO(remains_fini) struct remains r = {0};
        enum damage kind = seed % 5 ? FLIP : ZERO;
        struct rng rng;
        rng_seed(&rng, seed);
        if (seed % 50 == 0)
            make_sample(p, &s, &rng, seed % 100);
        write_file(p->path, s.files[0].p, s.files[0].n);
        size_t page = damage(p, &s, &rng, kind);
        assert_int_equal(remains_read(p->path, scratch, &r, &p->err), RC_OK);
        unsigned lost = lost_rows(&r, &s.model);
        if (lost > rows_at_risk(&s, page, kind) && !(r.outdated && lost_rows(&r, &s.previous) == 0))
            fail_msg("seed %u, page %zu: %u rows are lost", (unsigned)seed, page, lost);
    }
    for (size_t i = 0; i < ARRAY_LEN(s.files); i++)
        buf_fini(&s.files[i]);
}

static void a_healthy_store_passes_while_it_changes(void **state)
{
    struct place *p = *state;
    p->opt.bulk_load = p->opt.verifies_all = true;
    for (uint64_t seed = 0; seed < seed_count(3); seed++) {
        struct model m = {.packed = seed % 2 == 0};
        struct rng rng;
        rng_seed(&rng, seed);
        (void)unlink(p->path);
        for (unsigned round = 0; m.revision < ROWS / 3; round++) {
            struct storage_check *c;
            enum rc rc = RC_AGAIN;
            place_reopen(p);
            if (round == 8)
                raise_level(p);
            assert_int_equal(p->s->ops->check_open(p->s, &c), RC_OK);
            while (rc == RC_AGAIN) {
                assert_int_equal(change(p, &m, &rng), RC_OK);
                (void)storage_shrink(p->s);
                rc = p->s->ops->check_step(c, 50000);
            }
            p->s->ops->check_close(c);
            assert_true(rc == RC_OK && is_correct(p->s, &m) && !storage_damage(p->s));
            place_close(p);
            if (rng_below(&rng, 5) == 0)
                assert_int_equal(store_compact(p->path, &p->err), RC_OK);
        }
    }
}

static struct slice value_of(struct place *p, unsigned row)
{
    uint8_t key[17];
    struct slice value;
    assert_int_equal(storage_get(p->s, TABLE_KEY, filled_key(row, key), &value), RC_OK);
    return value;
}

static void a_damaged_value_is_neither_sent_nor_defragmented(void **state)
{
    struct place *p = *state;
    struct image *image;
    uint64_t size;
    place_reopen(p);
    fill_revisions(p, 1, 100, 9000);
    const struct store *s = (const void *)p->s;
    poke_file(p->path, (uint64_t)(value_of(p, 77).p + 8000 - s->map.base), "w", 1);
    assert_int_equal(image_open(p->s, &image, &size), RC_OK);
    assert_int_equal(image_verify(image, 1), RC_AGAIN);
    assert_int_equal(image_verify(image, SIZE_MAX), RC_CORRUPT);
    assert_non_null(strstr(storage_damage(p->s), "revision 77 is damaged"));
    image_close(image);
    place_close(p);
    assert_int_equal(store_compact(p->path, &p->err), RC_CORRUPT);
    says(p, "revision 77 is damaged");
}

static void a_check_leaves_the_page_cache_alone(void **state)
{
    struct place *p = *state;
    place_reopen(p);
    fill_revisions(p, 1, 2000, 1000);
    struct slice cold = value_of(p, 500);
    evict(p);
    struct slice hot = value_of(p, 1500);
    assert_int_equal(check(p->s), RC_OK);
    assert_true(is_resident(p, hot) && !is_resident(p, cold));
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, place_setup_in_memory, place_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_healthy_store_passes_while_it_changes),
        TEST(a_flipped_bit_is_harmless_or_reported),
        TEST(a_zeroed_page_is_harmless_or_reported),
        TEST(an_outdated_page_is_harmless_or_reported),
        TEST(a_salvage_loses_only_the_damaged_rows),
        TEST(a_damaged_value_is_neither_sent_nor_defragmented),
        cmocka_unit_test_setup_teardown(a_check_leaves_the_page_cache_alone, place_setup,
                                        place_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
