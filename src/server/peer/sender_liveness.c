/* sender_liveness - decides whether the peer of an active connection is alive. It makes the pings,
 * measures their round-trip time, and closes the connection to a silent peer. */
#include "server/peer/sender_inner.h"

#include "core/base/rd.h"
#include "core/base/wr.h"

void sender_liveness_start(struct sender *o)
{
    o->heard_ns = env_now_ns(o->peers->env);
    sender_start_timer(o, SENDER_PING_MS);
}

static void measure_round_trip(struct sender *o, struct slice echo)
{
    struct rd r = {.in = slice_skip(echo, 1)};
    uint64_t sent_ns = rd_u64(&r);
    if (rd_done(&r) != RC_OK || sent_ns > o->heard_ns)
        return;
    o->rtt_ns = o->heard_ns - sent_ns;
    o->quick_retries = SENDER_QUICK_RETRIES;
    metric_observe_ns(&peer_stats_of(&o->peers->peer_stats_table, o->id)->rtt, o->rtt_ns);
}

bool sender_liveness_receive(struct sender *o, struct slice message)
{
    bool is_echo = message.n > 0 && message.p[0] == PEER_PING;
    o->heard_ns = env_now_ns(o->peers->env);
    /* On a snapshot connection, pings are queued behind snapshot data, so their round-trip time is
     * meaningless. */
    if (is_echo && !o->snapshot_send)
        measure_round_trip(o, message);
    return is_echo;
}

bool sender_liveness_check(struct sender *o, struct buf *ping)
{
    uint64_t now_ns = env_now_ns(o->peers->env);
    if (now_ns - o->heard_ns > (uint64_t)SENDER_SILENT_MS * NS_PER_MS) {
        sender_log_failure(o, "the peer has stopped responding");
        sender_hang_up(o);
        return false;
    }
    buf_append_u8(ping, PEER_PING);
    buf_append_u64(ping, now_ns);
    sender_start_timer(o, SENDER_PING_MS);
    return true;
}
