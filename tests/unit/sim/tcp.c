/* The simulated connection behaves as TCP does on a slow, distant or lossy link. */
#include "sim/lib/tcp.h"

#include "core/base/compare.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define TOTAL (100 * (size_t)TCP_PACKET_BYTES)
#define MS(n) ((n) * (uint64_t)NS_PER_MS)

static struct rng rng;

static void write_pattern(struct tcp *t, size_t n)
{
    AUTO(buf_fini) struct buf bytes = {0};
    for (size_t i = 0; i < n; i++)
        buf_append_u8(&bytes, (uint8_t)(i % 251));
    tcp_write(t, buf_slice(&bytes), &rng, 0, 0);
}

/* Read the pattern, reset the connection, and return when the last byte arrived. */
static uint64_t read_pattern(struct tcp *t, size_t n)
{
    AUTO(buf_fini) struct buf bytes = {0};
    uint64_t now_ns = 0;
    while (tcp_due_ns(t) != UINT64_MAX) {
        now_ns = max_u64(now_ns, tcp_due_ns(t));
        tcp_read(t, &bytes);
    }
    assert_int_equal(bytes.n, n);
    for (size_t i = 0; i < bytes.n; i++)
        assert_int_equal(bytes.p[i], i % 251);
    tcp_reset(t);
    return now_ns;
}

static void a_slow_link_paces_packets_and_blocks_the_sender(void **state)
{
    (void)state;
    struct tcp t = {.link.bytes_per_s = TOTAL};
    write_pattern(&t, TOTAL);
    assert_int_equal(tcp_due_ns(&t), MS(10));
    assert_int_equal(tcp_writable_ns(&t), MS(1000) - TCP_UNSENT_BYTES / TCP_PACKET_BYTES * MS(10));
    assert_int_equal(read_pattern(&t, TOTAL), MS(1000));
}

static void slow_start_takes_several_round_trips(void **state)
{
    (void)state;
    struct tcp t = {.link.delay_ns = MS(50)};
    write_pattern(&t, TOTAL); /* 10, 20, 40 and 30 packets */
    assert_int_equal(read_pattern(&t, TOTAL), MS(350));
}

static void only_the_last_packet_of_a_burst_needs_a_timeout(void **state)
{
    (void)state;
    struct tcp t = {.link.loss_ppm = 50000};
    unsigned late = 0;
    rng_seed(&rng, 1);
    for (size_t i = 0; i < 1000; i++) {
        write_pattern(&t, TOTAL / 20);
        late += read_pattern(&t, TOTAL / 20) >= MS(TCP_TIMEOUT_MS);
    }
    assert_in_range(late, 40, 90); /* about 230 bursts lose a packet */
}

static void a_repaired_link_delivers_its_backlog(void **state)
{
    (void)state;
    struct tcp t = {.link.bytes_per_s = 1};
    write_pattern(&t, TOTAL);
    tcp_set_link(&t, (struct tcp_link){0}, &rng, MS(7));
    assert_int_equal(read_pattern(&t, TOTAL), MS(7));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_link_paces_packets_and_blocks_the_sender),
        cmocka_unit_test(slow_start_takes_several_round_trips),
        cmocka_unit_test(only_the_last_packet_of_a_burst_needs_a_timeout),
        cmocka_unit_test(a_repaired_link_delivers_its_backlog),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
