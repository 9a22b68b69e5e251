/* The live keys of a history are those of a simple model, in little memory. */
#include "backup/compare/live_keys.h"

#include "core/base/arena.h"
#include "core/base/rng.h"
#include "db/mvcc/write_buffer.h"
#include "wire/kv_codec.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define KEYS 3000u

static bool add(struct live_keys *keys, struct arena *arena, const char *key, int64_t revision,
                bool deleted)
{
    const struct pb_key_value kv = {.key = slice_str(key), .mod_revision = deleted ? 0 : revision};
    AUTO(buf_fini) struct buf encoded = {0};
    uint8_t row[REVISION_TOMBSTONE_LEN];
    revision_key_store(row, (struct revision){revision, 0}, deleted);
    codec_key_value(&kv, &encoded);
    return live_keys_add_row(keys,
                             slice_of(row, deleted ? REVISION_TOMBSTONE_LEN : REVISION_KEY_LEN),
                             arena_copy(arena, buf_slice(&encoded)));
}

static void test_a_random_history_ends_as_its_model(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(live_keys_fini) struct live_keys keys = {.prefix = SLICE_INIT("/in/")};
    int64_t model[KEYS] = {0};
    struct rng rng;
    char key[16];
    rng_seed(&rng, 1);
    for (int64_t revision = 2; revision < 60000; revision++) {
        unsigned i = (unsigned)rng_below(&rng, KEYS);
        bool deleted = rng_below(&rng, 3) == 0;
        bool inside = rng_below(&rng, 4) != 0;
        snprintf(key, sizeof(key), inside ? "/in/%04u" : "/io/%04u", i);
        assert_true(add(&keys, &arena, key, revision, deleted));
        if (inside)
            model[i] = deleted ? 0 : revision;
    }
    assert_int_equal(live_keys_finish(&keys, NULL), RC_OK);
    assert_true(keys.cap <= 4 * KEYS);
    size_t at = 0;
    for (unsigned i = 0; i < KEYS; i++) {
        if (model[i] == 0)
            continue;
        snprintf(key, sizeof(key), "/in/%04u", i);
        assert_true(at < keys.n && slice_is(keys.v[at].key, key));
        assert_int_equal(live_key_decode(&keys.v[at++]).mod_revision, model[i]);
    }
    assert_int_equal(at, keys.n);
}

static void test_a_row_without_a_key_is_ignored(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(live_keys_fini) struct live_keys keys = {0};
    assert_true(add(&keys, &arena, "", 1000, false));
    assert_int_equal(live_keys_finish(&keys, NULL), RC_OK);
    assert_int_equal(keys.n, 0);
}

static void test_a_damaged_row_is_reported(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(live_keys_fini) struct live_keys keys = {0};
    struct err err = {0};
    assert_true(add(&keys, &arena, "a", 7, false));
    assert_false(live_keys_add_row(&keys, SLICE_LIT("short"), SLICE_LIT("\x0a\1k")));
    assert_int_equal(live_keys_finish(&keys, &err), RC_CORRUPT);
    assert_non_null(strstr(err.text, "after revision 7"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_random_history_ends_as_its_model),
        cmocka_unit_test(test_a_row_without_a_key_is_ignored),
        cmocka_unit_test(test_a_damaged_row_is_reported),
    };
    return cmocka_run_group_tests_name("live_keys", tests, NULL, NULL);
}
