/* Entries are found by their index however the ring has turned, and its bytes are counted. */
#include "db/raft/entry_cache.h"

#include "core/base/rng.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void push(struct entry_cache *t)
{
    struct buf body = {0};
    uint64_t index = entry_cache_next(t);
    buf_printf(&body, "%llu", (unsigned long long)index);
    struct cached_entry *e =
        entry_cache_push(t, index / 10, index % 2 ? WAL_COMMAND : WAL_BARRIER, &body, NULL);
    assert_null(body.p); /* taken over */
    e->ctx = t;
}

static void expect(const struct entry_cache *t, uint64_t index)
{
    const struct cached_entry *e = entry_cache_at(t, index);
    struct buf want = {0};
    buf_printf(&want, "%llu", (unsigned long long)index);
    assert_non_null(e);
    assert_int_equal(e->term, index / 10);
    assert_int_equal(e->kind, index % 2 ? WAL_COMMAND : WAL_BARRIER);
    assert_true(slice_eq(buf_slice(&e->body), buf_slice(&want)));
    assert_ptr_equal(e->ctx, t);
    buf_fini(&want);
}

static void take(struct entry_cache *t)
{
    uint64_t index = t->first;
    expect(t, index);
    entry_cache_pop_first(t);
    assert_int_equal(t->first, index + 1);
}

static void drop_last(struct entry_cache *t)
{
    struct buf body = entry_cache_pop_last(t);
    assert_true(body.n > 0);
    buf_fini(&body);
}

static void entries_keep_their_index(void **state)
{
    (void)state;
    struct entry_cache t;
    struct rng rng;
    rng_seed(&rng, 1);
    entry_cache_init(&t, 1000);
    for (int step = 0; step < 5000; step++) {
        uint64_t what = rng_below(&rng, 10);
        if (what < 5)
            push(&t);
        else if (what < 8 && t.n > 0)
            take(&t);
        else if (t.n > 0)
            drop_last(&t);
        assert_null(entry_cache_at(&t, t.first - 1));
        assert_null(entry_cache_at(&t, entry_cache_next(&t)));
        assert_null(entry_cache_at(&t, 0));
        assert_null(entry_cache_at(&t, UINT64_MAX));
        if (step % 50)
            continue;
        size_t bytes = 0;
        for (uint64_t i = t.first; i < entry_cache_next(&t); i++) {
            expect(&t, i);
            bytes += entry_cache_at(&t, i)->body.n;
        }
        assert_int_equal(t.bytes, bytes);
    }
    for (int i = 0; i < 1000; i++)
        push(&t);
    entry_cache_fini(&t);
    assert_int_equal(t.n, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(entries_keep_their_index)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
