/* What is pushed is found, in order, with the bytes that storage will get, until it is popped; a
 * steady load goes round in the same memory. */
#include "db/mvcc/write_buffer.h"

#include "core/base/crc32c.h"
#include "core/base/wr.h"

#include "core/base/rng.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static uint32_t length_of(int64_t main)
{
    return (uint32_t)(main * 7919 % 400) + (main % 97 == 0 ? WRITE_BUFFER_CHUNK_BYTES : 0);
}

static void push(struct write_buffer *r, int64_t main, int64_t sub)
{
    uint32_t n = length_of(main);
    memset(write_buffer_push(r, (struct revision){main, sub}, main % 3 == 0, n), (int)(main & 0xff),
           n);
    write_buffer_seal_last(r);
}

static void expect_entry(const struct write_buffer_entry *e, int64_t main, int64_t sub)
{
    struct revision rev;
    bool tombstone;
    struct slice value = write_buffer_entry_value(e);
    assert_non_null(e);
    assert_int_equal(revision_key_parse(write_buffer_entry_key(e), &rev, &tombstone), RC_OK);
    assert_int_equal(rev.main, main);
    assert_int_equal(rev.sub, sub);
    assert_int_equal(tombstone, main % 3 == 0);
    assert_int_equal(load_u32(write_buffer_entry_stored(e).p + value.n), crc32c(0, value));
    assert_int_equal(value.n, length_of(main));
    for (size_t i = 0; i < value.n; i++)
        assert_int_equal(value.p[i], main & 0xff);
}

static void keeps_what_is_between_push_and_pop(void **state)
{
    (void)state;
    struct write_buffer r = {0};
    struct rng rng;
    int64_t first = 1;
    int64_t next = 1;
    rng_seed(&rng, 1);
    for (int step = 0; step < 300; step++) {
        for (uint64_t i = rng_below(&rng, 40); i > 0; i--, next++)
            for (int64_t sub = 0; sub < 2; sub++)
                push(&r, next, sub);
        uint64_t drop = rng_below(&rng, 40);
        drop = drop < (uint64_t)(next - first) ? drop : (uint64_t)(next - first);
        write_buffer_pop(&r, 2 * drop);
        first += (int64_t)drop;
        assert_int_equal(r.n, 2 * (next - first));
        assert_null(write_buffer_find(&r, (struct revision){first - 1, 1}));
        assert_null(write_buffer_find(&r, (struct revision){next, 0}));
        if (step % 10)
            continue;
        size_t bytes = 0;
        for (int64_t main = first; main < next; main++)
            for (int64_t sub = 0; sub < 2; sub++) {
                const struct write_buffer_entry *e =
                    write_buffer_find(&r, (struct revision){main, sub});
                expect_entry(e, main, sub);
                assert_ptr_equal(e, write_buffer_at(&r, (size_t)(2 * (main - first) + sub)));
                bytes += e->key_len + write_buffer_entry_stored(e).n;
            }
        assert_int_equal(r.bytes, bytes);
    }
    write_buffer_fini(&r);
}

static void a_steady_load_allocates_nothing(void **state)
{
    (void)state;
    struct write_buffer r = {0};
    const struct write_buffer_chunk *seen[8] = {0};
    size_t seen_n = 0;
    for (int64_t main = 1; main < 20000; main++) {
        memset(write_buffer_push(&r, (struct revision){main, 0}, false, 100), 1, 100);
        write_buffer_seal_last(&r);
        const struct write_buffer_chunk *c = write_buffer_at(&r, r.n - 1)->chunk;
        size_t i = 0;
        while (i < seen_n && seen[i] != c)
            i++;
        if (i == seen_n) {
            assert_true(seen_n < 3);
            seen[seen_n++] = c;
        }
        if (r.n == 500)
            write_buffer_pop(&r, 400);
    }
    assert_true(seen_n >= 2);
    write_buffer_fini(&r);
    assert_int_equal(r.bytes, 0);
}

static void revision_keys_are_etcds(void **state)
{
    (void)state;
    uint8_t key[REVISION_TOMBSTONE_LEN];
    struct revision rev;
    bool tombstone;
    revision_key_store(key, (struct revision){0x0102030405060708, 0x0a}, true);
    assert_true(
        slice_eq(slice_of(key, sizeof(key)), SLICE_LIT("\1\2\3\4\5\6\7\10_\0\0\0\0\0\0\0\12t")));
    for (size_t n = 0; n <= sizeof(key); n++) {
        bool whole = n == REVISION_KEY_LEN || n == REVISION_TOMBSTONE_LEN;
        assert_int_equal(revision_key_parse(slice_of(key, n), &rev, &tombstone),
                         whole ? RC_OK : RC_CORRUPT);
    }
    assert_true(tombstone);
    key[17] = 'x';
    assert_int_equal(revision_key_parse(slice_of(key, 18), &rev, &tombstone), RC_CORRUPT);
    key[8] = '-';
    assert_int_equal(revision_key_parse(slice_of(key, 17), &rev, &tombstone), RC_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keeps_what_is_between_push_and_pop),
        cmocka_unit_test(a_steady_load_allocates_nothing),
        cmocka_unit_test(revision_keys_are_etcds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
