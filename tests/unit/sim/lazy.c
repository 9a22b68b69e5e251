/* Ranges that are read in pieces while the key space changes are what they were when they began,
 * and one that is not is told of. */
#include "sim/lib/lazy.h"

#include "db/mvcc/map_storage.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static uint64_t no_time(struct clock *c)
{
    (void)c;
    return 0;
}

static void put(struct kv *kv, unsigned i)
{
    char key[3];
    snprintf(key, sizeof(key), "%c", 'a' + i % 8); /* as sim/lib/client.h reads them */
    kv_begin(kv);
    kv_put(kv, slice_str(key), SLICE_LIT("a value"), 0);
    kv_end(kv);
}

static void test_only_a_difference_is_told(void **state)
{
    (void)state;
    struct timers timers = {0};
    struct log log = {.level = LOG_FATAL};
    struct clock clock = {.mono_ns = no_time, .wall_ns = no_time};
    struct env env = {.clock = &clock, .timers = &timers, .log = &log};
    struct storage *storage = map_storage_new();
    struct kv *kv = kv_new(&env, storage);
    struct lazy l = {0};
    struct arena a = {0};
    struct rng rng;
    unsigned ended = 0;
    const char *wrong = NULL;
    rng_seed(&rng, 1);
    for (unsigned i = 0; i < 3000; i++) {
        bool was_open = l.open;
        put(kv, i);
        assert_null(lazy_step(&l, &rng, kv, &a));
        ended += was_open && !l.open;
    }
    assert_true(ended > 10);
    while (!l.open || l.want.n == 0)
        assert_null(lazy_step(&l, &rng, kv, &a));
    l.want.p[l.want.n - 1] ^= 1;
    while (!wrong)
        wrong = lazy_step(&l, &rng, kv, &a);
    assert_string_equal(wrong, "a range read in pieces differs from the whole");
    lazy_close(&l);
    arena_fini(&a);
    kv_free(kv);
    storage_close(storage);
    timers_fini(&timers);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_difference_is_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
