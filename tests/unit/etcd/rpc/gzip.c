/* What was packed comes back, and nothing is unpacked beyond what was allowed. */
#include "etcd/rpc/gzip.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct buf packed(size_t n)
{
    struct buf plain = {0};
    struct buf out = {0};
    for (size_t i = 0; i < n; i++)
        buf_append_u8(&plain, (uint8_t)(i / 100));
    gzip_pack(buf_slice(&plain), &out);
    buf_fini(&plain);
    return out;
}

static void what_was_packed_comes_back_up_to_the_limit(void **state)
{
    (void)state;
    static const size_t sizes[] = {0, 1, 100000};
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        struct buf in = packed(sizes[i]);
        struct buf out = {0};
        buf_append_str(&out, "x");
        assert_int_equal(gzip_unpack(buf_slice(&in), sizes[i], &out), RC_OK);
        assert_int_equal(out.n, 1 + sizes[i]);
        for (size_t k = 0; k < sizes[i]; k++)
            assert_int_equal(out.p[1 + k], (uint8_t)(k / 100));
        if (sizes[i] > 0)
            assert_int_equal(gzip_unpack(buf_slice(&in), sizes[i] - 1, &out), RC_LIMIT);
        buf_fini(&in);
        buf_fini(&out);
    }
}

static void what_lies_about_its_length_is_refused(void **state)
{
    (void)state;
    struct buf in = packed(100000);
    struct buf out = {0};
    for (int by = -1; by <= 1; by += 2) {
        in.p[in.n - 4] = (uint8_t)(in.p[in.n - 4] + by);
        assert_int_equal(gzip_unpack(buf_slice(&in), 1u << 20, &out), RC_MALFORMED);
        in.p[in.n - 4] = (uint8_t)(in.p[in.n - 4] - by);
    }
    memset(in.p + in.n - 4, 0, 4);
    assert_int_equal(gzip_unpack(buf_slice(&in), 1u << 20, &out), RC_MALFORMED);
    buf_fini(&in);
    buf_fini(&out);
}

static void cut_anywhere_it_is_malformed(void **state)
{
    (void)state;
    struct buf in = packed(1000);
    for (size_t n = 0; n < in.n; n++) {
        struct buf out = {0};
        assert_int_not_equal(gzip_unpack(slice_of(in.p, n), 1u << 20, &out), RC_OK);
        buf_fini(&out);
    }
    buf_fini(&in);
}

static bool accepted(const char *text)
{
    return gzip_is_accepted(slice_str(text));
}

static void a_client_says_what_it_takes(void **state)
{
    (void)state;
    assert_true(accepted("gzip"));
    assert_true(accepted("deflate, GZIP , br"));
    assert_true(accepted("br;q=1.0, gzip; q=0.8, *;q=0.1"));
    assert_false(accepted(""));
    assert_false(accepted("identity"));
    assert_false(accepted("gzipped, x-gzip"));
    assert_false(accepted("gzip;q=0"));
    assert_false(accepted("gzip ; q=0.000, deflate"));
    assert_false(accepted(","));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_packed_comes_back_up_to_the_limit),
        cmocka_unit_test(what_lies_about_its_length_is_refused),
        cmocka_unit_test(cut_anywhere_it_is_malformed),
        cmocka_unit_test(a_client_says_what_it_takes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
