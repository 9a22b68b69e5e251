/* What is counted of members is told by member, and of more members than there is room for, too,
 * something can be counted. */
#include "db/member/peer_stats.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static bool says(const struct peer_stats_table *t, const char *line)
{
    struct buf out = {0};
    peer_stats_print(t, 0xa, &out);
    buf_append_u8(&out, '\0');
    bool is = strstr((const char *)out.p, line);
    buf_fini(&out);
    return is;
}

static void each_member_has_its_own(void **state)
{
    static struct peer_stats_table t;
    (void)state;
    assert_false(says(&t, "etcd_network"));
    peer_stats_of(&t, 0xb)->sent += 7;
    peer_stats_of(&t, 0xc)->received = 8;
    peer_stats_of(&t, 0xc)->lost++;
    peer_stats_of(&t, 0xc)->connected = true;
    peer_stats_of(&t, 0xb)->sent += 2;
    metric_observe_ns(&peer_stats_of(&t, 0xb)->rtt, 150000);
    assert_true(says(&t, "\netcd_network_peer_sent_bytes_total{To=\"b\"} 9\n"));
    assert_true(says(&t, "\netcd_network_peer_received_bytes_total{From=\"c\"} 8\n"));
    assert_true(says(&t, "\netcd_network_active_peers{Local=\"a\",Remote=\"c\"} 1\n"));
    assert_true(says(&t, "\netcd_network_active_peers{Local=\"a\",Remote=\"b\"} 0\n"));
    assert_true(says(&t, "\netcd_network_disconnected_peers_total{Local=\"a\",Remote=\"c\"} 1\n"));
    assert_true(
        says(&t, "\netcd_network_peer_round_trip_time_seconds_bucket{To=\"b\",le=\"0.0002\"} 1\n"));
}

static void there_may_be_more_than_fit(void **state)
{
    static struct peer_stats_table t;
    (void)state;
    for (uint64_t id = 1; id <= PEER_STATS_MAX + 2; id++)
        metric_observe_ns(&peer_stats_of(&t, id)->rtt, 150000);
    assert_int_equal(t.n, PEER_STATS_MAX);
    assert_int_equal(metric_count(&t.rest.rtt), 2);
    assert_int_equal(metric_count(&peer_stats_of(&t, 1)->rtt), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_member_has_its_own),
        cmocka_unit_test(there_may_be_more_than_fit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
