/* Distinguishes delays that a bad link causes from delays that any leader's traffic would cause.
 * Load tests (load_test.h) make the followers' idle links comparable with the leader's busy
 * ones. */
#include "core/base/compare.h"
#include "core/base/wr.h"
#include "db/member/inner.h"

#define TEST_RESULT_MS 3000u /* the results of a load test arrive within this time */
/* Below this many bytes per second, a link is idle: it carries only reports, heartbeats and a few
 * small requests. */
#define IDLE_BYTES    (10u << 10)
#define RETRANSMIT_US 180000u /* just below TCP's shortest retransmission timeout */
#define QUEUE_SPREAD  4u      /* queueing delays of equal links can differ by this factor */

static bool can_test_links(const struct member *m)
{
    for (size_t i = 0; i < m->monitor.link_n; i++) {
        const struct monitor_link *l = m->monitor.links[i];
        if (l->own.state == LINK_UP && !member_speaks_protocol_4(m, l->own.peer))
            return false;
    }
    return true;
}

/* Return true if link l is much slower than another follower's link, which carries the same
 * entries. Exception: return false if leadership was already transferred because of a slow link to
 * l's peer. The bottleneck is then at that peer, and another transfer would not help. */
static bool is_slower_than_others(const struct member *m, const struct monitor_link *l)
{
    const struct leader_move *made = &m->monitor.handover.made;
    if (!l->has_caught_up || (made->reason == MOVE_LINK_SLOW && made->peer == l->own.peer))
        return false;
    for (size_t i = 0; i < m->monitor.link_n; i++) {
        const struct monitor_link *other = m->monitor.links[i];
        if (other->has_caught_up && (uint64_t)other->usual_us * QUEUE_SPREAD < l->own.rtt_us)
            return true;
    }
    return false;
}

/* Return the part of a link's delay that another leader could avoid, for use when the links cannot
 * be tested under load. Leave out any delay that this leader's own traffic may cause:
 *
 * - For a busy link, use the shortest round trip.
 * - For any other link, use the median round trip.
 *
 * Use the link's whole usual delay instead if it is busy and much slower than the others, or if it
 * shows retransmissions while idle. */
static uint32_t certain_delay_us(const struct member *m, const struct monitor_link *l)
{
    if (env_now_ns(m->env) < l->loaded_ns)
        return is_slower_than_others(m, l) ? l->usual_us : l->round_trip.base_us;
    uint64_t lost_us = m->monitor.busiest_bytes < IDLE_BYTES ? l->usual_us : 0;
    return (uint32_t)min_u64(l->usual_us, lost_us >= RETRANSMIT_US ? lost_us : l->own.rtt_us);
}

/* While a snapshot is being sent, use the link's shortest round trip instead of its current delay.
 * The snapshot would continue from the same sender after a leadership transfer, so a transfer would
 * not remove that delay. */
uint32_t monitor_suffered_us(const struct member *m, const struct monitor_link *l)
{
    if (m->hold_n > 0)
        return l->round_trip.base_us;
    return can_test_links(m) ? l->usual_us : certain_delay_us(m, l);
}

static void send_load_test(struct member *m, uint64_t to, enum load_test_step step, uint32_t bytes)
{
    AUTO(buf_fini) struct buf message = {0};
    if (bytes == 0 || !member_speaks_protocol_4(m, to))
        return;
    buf_append_u8(&message, MEMBER_MESSAGE_LOAD_TEST);
    load_test_encode((struct load_test_message){step, bytes}, &message);
    consensus_send(m->consensus, to, buf_slice(&message));
}

bool monitor_test_links_of(struct member *m, uint64_t id)
{
    struct monitor_link *l = monitor_link_to(m, id);
    if (!l || !can_test_links(m))
        return true;
    uint64_t age_ms = (env_now_ns(m->env) - l->test_asked_ns) / NS_PER_MS;
    if (l->test_asked_ns != 0 && age_ms < LOAD_TEST_VALID_MS)
        return age_ms >= TEST_RESULT_MS;
    l->test_asked_ns = env_now_ns(m->env);
    send_load_test(m, id, LOAD_TEST_REQUEST,
                   (uint32_t)min_u64(m->monitor.busiest_bytes, LOAD_TEST_BYTES_MAX));
    return false;
}

static void test_links(struct member *m, uint64_t leader, uint32_t bytes)
{
    for (size_t i = 0; i < m->monitor.link_n; i++) {
        struct monitor_link *l = m->monitor.links[i];
        uint64_t id = l->own.peer;
        if (id != leader && l->own.state == LINK_UP && consensus_is_voter(m->consensus, id) &&
            member_speaks_protocol_4(m, id))
            send_load_test(
                m, id, LOAD_TEST_PADDING,
                load_test_begin(&l->load_test, bytes, l->own.rtt_us, env_now_ns(m->env)));
    }
}

enum rc monitor_receive_load_test(struct member *m, uint64_t from, struct slice body)
{
    struct monitor_link *l = monitor_link_to(m, from);
    struct load_test_message t;
    if (load_test_decode(body, &t) != RC_OK)
        return RC_MALFORMED;
    if (t.step == LOAD_TEST_REQUEST && from == consensus_leader(m->consensus))
        test_links(m, from, t.bytes);
    else if (t.step == LOAD_TEST_PADDING)
        send_load_test(m, from, LOAD_TEST_RECEIPT, t.bytes);
    else if (t.step == LOAD_TEST_RECEIPT && l)
        send_load_test(m, from, LOAD_TEST_PADDING,
                       load_test_receipt(&l->load_test, t.bytes, env_now_ns(m->env)));
    return RC_OK;
}
