/* What was saved, change by change, loads as the same store; damage does not load. */
#include "db/v2store/rows.h"

#include "core/base/wr.h"
#include "lab.h"

#include <stdlib.h>

#define NUMBERS 4096u

/* Rows by kind and number, which is the order of their keys. */
static struct buf table[3][NUMBERS];
static const uint8_t kinds[] = "cen";
static unsigned changes;

static struct buf *row_at(struct slice key)
{
    assert_true(key.n == 9 && load_u64_big(key.p + 1) < NUMBERS);
    changes++;
    return &table[key.p[0] == 'c' ? 0 : key.p[0] == 'e' ? 1 : 2][load_u64_big(key.p + 1)];
}

static void put(void *arg, struct slice key, struct slice value)
{
    struct buf *row = row_at(key);
    (void)arg;
    buf_clear(row);
    buf_append_slice(row, value);
}

static void remove_row(void *arg, struct slice key)
{
    struct buf *row = row_at(key);
    (void)arg;
    assert_true(row->n > 0);
    buf_fini(row);
}

static unsigned save(struct lab *l)
{
    changes = 0;
    v2_save(l->store, &(struct v2_sink){NULL, put, remove_row});
    assert_int_equal(v2_unsaved_bytes(l->store) + v2_unsaved_rows(l->store), 0);
    return changes;
}

static enum rc load(struct lab *l)
{
    v2_store_free(l->store);
    l->store = lab_new_store();
    struct v2_loader loader = {.store = l->store};
    for (size_t i = 0; i < 3 * NUMBERS; i++) {
        uint8_t key[9] = {kinds[i / NUMBERS]};
        const struct buf *row = &table[i / NUMBERS][i % NUMBERS];
        store_u64_big(key + 1, i % NUMBERS);
        if (row->n > 0 && !v2_load_row(&loader, slice_of(key, 9), buf_slice(row)))
            break;
    }
    return v2_load_end(&loader);
}

static int teardown(void **state)
{
    for (size_t i = 0; i < 3 * NUMBERS; i++)
        buf_fini(&table[i / NUMBERS][i % NUMBERS]);
    return lab_teardown(state);
}

static void test_only_what_has_changed_is_saved(void **state)
{
    struct lab *l = *state;
    assert_int_equal(save(l), 0);
    for (int i = 0; i < 1500; i++)
        WRITE(l, "/q", .method = V2_POST, .value = S("v"));
    assert_int_equal(save(l), 1 + V2_HISTORY_EVENTS + 1501);
    assert_int_equal(load(l), RC_OK);
    assert_int_equal(save(l), 0);
    lab_set(l, "/q/00000000000000000009", "1");
    lab_set(l, "/q/00000000000000000009", "2");
    lab_set(l, "/brief", "");
    WRITE(l, "/brief", .method = V2_DELETE);
    assert_int_equal(save(l), 1 + 2 * 4 + 1); /* counters, events that come and go, a node */
    WRITE(l, "/q", .method = V2_DELETE, .recursive = true);
    assert_int_equal(save(l), 1 + 2 + 1501);
    assert_int_equal(load(l), RC_OK);
    assert_string_equal(lab_get(l, "/", true), "{'action':'get','node':{'dir':true}}");
}

static void fill(struct lab *l)
{
    WRITE(l, "/d/a", .value = S("1"));
    WRITE(l, "/b", .value = S("2"), .expiration_ns = NOON + SECOND);
    WRITE(l, "/d/a", .value = S("3"), .expiration_ns = NOON + SECOND);
    WRITE(l, "/on", .root = V2_ADMIN);
    save(l);
}

static void test_a_loaded_store_goes_on_as_the_saved_one(void **state)
{
    struct lab *l = *state;
    uint64_t digests[2][2] = {{0}};
    fill(l);
    char *listing = strdup(lab_get(l, "/", true));
    for (size_t life = 0; life < 2; life++) {
        assert_string_equal(lab_get(l, "/", true), listing);
        assert_int_equal(v2_admin_index(l->store), 7);
        lab_expire(l, NOON + SECOND); /* two at the same time */
        lab_set(l, "/new", "");
        assert_true(v2_digest(l->store, 8, &digests[life][0]));
        assert_true(v2_digest(l->store, 10, &digests[life][1]));
        assert_int_equal(load(l), RC_OK);
    }
    assert_memory_equal(digests[0], digests[1], sizeof(digests[0]));
    free(listing);
}

static void test_a_row_that_is_cut_or_missing_is_noticed(void **state)
{
    struct lab *l = *state;
    fill(l);
    for (size_t i = 0; i < 3 * NUMBERS; i++) {
        struct buf *row = &table[i / NUMBERS][i % NUMBERS];
        size_t n = row->n;
        for (row->n = 0; row->n < n; row->n++)
            assert_int_equal(load(l), RC_CORRUPT);
        for (size_t at = 0; kinds[i / NUMBERS] == 'n' && at < n; at++) {
            row->p[at] ^= 1;
            assert_int_equal(load(l), RC_CORRUPT);
            row->p[at] ^= 1;
        }
    }
    assert_int_equal(load(l), RC_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, lab_setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_only_what_has_changed_is_saved),
        TEST(test_a_loaded_store_goes_on_as_the_saved_one),
        TEST(test_a_row_that_is_cut_or_missing_is_noticed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
