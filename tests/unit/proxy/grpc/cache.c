/* An answer is given again only to its caller, and only while no write may have changed it. */
#include "proxy/grpc/cache.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct cache cache;

static int begin(void **state)
{
    struct rng rng;
    (void)state;
    rng_seed(&rng, 1);
    cache_init(&cache, &rng);
    return 0;
}

static int end(void **state)
{
    (void)state;
    cache_fini(&cache);
    return cache.bytes != 0;
}

/* Was it there? It is afterwards. */
static bool hits(const struct cache_question *q, uint64_t now_ms)
{
    struct cache_ticket ticket = {0};
    bool found = cache_find(&cache, q, now_ms * NS_PER_MS, &ticket).p;
    cache_fill(&cache, &ticket, SLICE_LIT("answer"));
    return found;
}

static void test_callers_share_nothing(void **state)
{
    (void)state;
    const struct caller all[] = {{{0}},
                                 {.token = SLICE_INIT("")},
                                 {.token = SLICE_INIT("ab")},
                                 {.name = SLICE_INIT("ab")},
                                 {.token = SLICE_INIT("a"), .name = SLICE_INIT("b")},
                                 {.needs_leader = true}};
    for (size_t i = 0; i < 2 * ARRAY_LEN(all); i++) {
        const struct cache_question q = {all[i % ARRAY_LEN(all)], SLICE_INIT("r")};
        assert_int_equal(hits(&q, 0), i >= ARRAY_LEN(all));
    }
}

static void test_a_write_removes_what_overlaps(void **state)
{
    (void)state;
    const struct cache_question q = {
        .request = SLICE_INIT("r"), .key = SLICE_INIT("c"), .range_end = SLICE_INIT("e")};
    const struct {
        const char *key;
        struct slice end;
        bool stays;
    } writes[] = {{"b", {0}, true},
                  {"c", {0}, false},
                  {"e", {0}, true},
                  {"a", SLICE_INIT("c"), true},
                  {"a", SLICE_INIT("d"), false},
                  {"a", SLICE_INIT("\0"), false},
                  {"e", SLICE_INIT("\0"), true}};
    assert_false(hits(&q, 0));
    for (size_t i = 0; i < ARRAY_LEN(writes); i++) {
        cache_invalidate(&cache, slice_str(writes[i].key), writes[i].end);
        assert_int_equal(hits(&q, 0), writes[i].stays);
    }
}

static void test_an_answer_that_a_write_overtook_is_not_kept(void **state)
{
    (void)state;
    const struct cache_question q = {.request = SLICE_INIT("r"), .key = SLICE_INIT("k")};
    struct cache_ticket ticket = {0};
    assert_null(cache_find(&cache, &q, 0, &ticket).p);
    cache_invalidate(&cache, q.key, (struct slice){0});
    cache_fill(&cache, &ticket, SLICE_LIT("old"));
    assert_false(hits(&q, 0));
}

static void test_age_number_and_bytes_are_bounded(void **state)
{
    (void)state;
    static uint8_t large[CACHE_ENTRY_MAX];
    size_t i = 0;
    const struct cache_question q = {.request = slice_of(&i, sizeof(i))};
    assert_false(hits(&q, 0));
    assert_true(hits(&q, CACHE_AGE_MS - 1));
    assert_false(hits(&q, CACHE_AGE_MS));
    for (i = 1; i <= CACHE_ENTRIES_MAX; i++)
        assert_false(hits(&q, CACHE_AGE_MS));
    assert_int_equal(cache.by_key.n, CACHE_ENTRIES_MAX);
    cache_clear(&cache);
    for (i = 0; i <= CACHE_BYTES_MAX / CACHE_ENTRY_MAX; i++) {
        struct cache_ticket ticket = {0};
        assert_null(cache_find(&cache, &q, 0, &ticket).p);
        cache_fill(&cache, &ticket, slice_of(large, sizeof(large)));
    }
    assert_in_range(cache.bytes, CACHE_BYTES_MAX / 2, CACHE_BYTES_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_callers_share_nothing, begin, end),
        cmocka_unit_test_setup_teardown(test_a_write_removes_what_overlaps, begin, end),
        cmocka_unit_test_setup_teardown(test_an_answer_that_a_write_overtook_is_not_kept, begin,
                                        end),
        cmocka_unit_test_setup_teardown(test_age_number_and_bytes_are_bounded, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
