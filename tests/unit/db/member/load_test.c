/* A load test passes on a link with spare capacity, and costs little on one without. */
#include "db/member/load_test.h"

#include "core/env/env.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define RTT_US     50000u
#define LOAD_BYTES 120000u
#define VALID_NS   (LOAD_TEST_VALID_MS * (uint64_t)NS_PER_MS)

struct link {
    struct load_test test;
    uint64_t now_ns;
};

/* Return the bytes that the test has sent. */
static uint64_t run(struct link *l, uint64_t bytes_per_s)
{
    uint64_t sent = 0;
    for (uint32_t n = load_test_begin(&l->test, LOAD_BYTES, RTT_US, l->now_ns); n > 0;
         n = load_test_receipt(&l->test, n, l->now_ns)) {
        sent += n;
        l->now_ns += RTT_US * 1000ull + n * (uint64_t)NS_PER_S / bytes_per_s;
    }
    return sent;
}

static void a_link_with_spare_capacity_passes_whatever_its_distance(void **state)
{
    (void)state;
    struct link l = {0};
    assert_int_equal(run(&l, 10ull * LOAD_BYTES), LOAD_BYTES);
    assert_in_range(load_test_delay_us(&l.test, l.now_ns), 99000, 100000);
    assert_int_equal(load_test_delay_us(&l.test, l.now_ns + VALID_NS), 0);
}

static void a_slow_link_fails_early_and_is_tested_ever_less_often(void **state)
{
    (void)state;
    struct link l = {0};
    for (unsigned i = 0; i < LOAD_TEST_DOUBLINGS_MAX + 2; i++) {
        assert_int_equal(run(&l, LOAD_BYTES / 10), LOAD_TEST_FIRST_BYTES);
        l.now_ns += (VALID_NS << (i < LOAD_TEST_DOUBLINGS_MAX ? i : LOAD_TEST_DOUBLINGS_MAX)) - 1;
        assert_int_equal(run(&l, LOAD_BYTES / 10), 0);
        assert_int_equal(load_test_delay_us(&l.test, l.now_ns++), UINT32_MAX);
    }
}

static void a_test_without_a_receipt_fails(void **state)
{
    (void)state;
    struct load_test t = {0};
    const uint64_t limit_ns = LOAD_TEST_LIMIT_MS * (uint64_t)NS_PER_MS;
    uint32_t padding = load_test_begin(&t, LOAD_BYTES, 0, 0);
    assert_int_equal(load_test_receipt(&t, padding + 1, 1), 0);
    assert_int_equal(load_test_delay_us(&t, limit_ns), 0);
    assert_int_equal(load_test_delay_us(&t, 2 * limit_ns), UINT32_MAX);
    assert_int_equal(load_test_receipt(&t, padding, 3 * limit_ns), 0);
}

static void only_a_whole_message_is_accepted(void **state)
{
    (void)state;
    for (enum load_test_step step = LOAD_TEST_REQUEST; step < LOAD_TEST_STEPS; step++) {
        AUTO(buf_fini) struct buf b = {0};
        struct load_test_message m;
        load_test_encode((struct load_test_message){step, 1500}, &b);
        assert_int_equal(load_test_decode(buf_slice(&b), &m), RC_OK);
        assert_true(m.step == step && m.bytes == 1500);
        for (size_t n = 0; n < b.n; n++)
            assert_int_equal(load_test_decode(slice_of(b.p, n), &m), RC_MALFORMED);
        b.p[b.n - 1] = 1; /* too many bytes, or padding that is not zero */
        assert_int_equal(load_test_decode(buf_slice(&b), &m), RC_MALFORMED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_link_with_spare_capacity_passes_whatever_its_distance),
        cmocka_unit_test(a_slow_link_fails_early_and_is_tested_ever_less_often),
        cmocka_unit_test(a_test_without_a_receipt_fails),
        cmocka_unit_test(only_a_whole_message_is_accepted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
