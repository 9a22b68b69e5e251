#include "db/member/lease_handover.h"

#include "core/base/compare.h"
#include "core/base/rd.h"
#include "core/base/wr.h"
#include "db/member/inner.h"
#include "db/member/lease_messages.h"

/* A lease that is about to expire after a leadership transfer gets at least this much time. A
 * client whose renewal failed during the transfer, or during the fault that caused it, retries
 * within a second. */
#define GRACE_MIN_NS (1500ull * NS_PER_MS)

struct kept_deadline {
    int64_t id;
    uint64_t ns;
    bool extended;
};

static bool can_hand_over(const struct member *m, uint64_t peer)
{
    return member_speaks_protocol_4(m, peer) && leases_count(state_leases(m->state)) > 0;
}

/* Send a message only if the peer supports it, because the peer may have restarted with an earlier
 * release. */
static void send_to(struct member *m, uint64_t peer, const struct buf *message)
{
    if (member_speaks_protocol_4(m, peer))
        consensus_send(m->consensus, peer, buf_slice(message));
}

static uint64_t give_up_ns(const struct member *m, uint64_t since_ns)
{
    return since_ns + LEASE_HANDOVER_TIMEOUTS * member_election_ns(m);
}

/* ---- The former leader ---- */

void lease_handover_follow(struct member *m)
{
    struct lease_handover *h = &m->lease_handover;
    const struct leases *all = state_leases(m->state);
    const struct handover *transfer = &m->monitor.handover;
    h->fetch.from = 0;
    if (transfer->latest.from != m->id.member || transfer->latest.term != h->led_term + 1 ||
        !can_hand_over(m, transfer->latest.to))
        return;
    buf_clear(&h->kept.deadlines);
    h->kept.term = h->led_term;
    h->kept.as_of = all->last_granted;
    h->kept.until_ns = give_up_ns(m, transfer->latest_ns);
    for (const struct lease *l = leases_after(all, NULL); l; l = leases_after(all, l))
        buf_append(&h->kept.deadlines,
                   &(struct kept_deadline){l->id, l->term.deadline_ns, l->term.extended},
                   sizeof(struct kept_deadline));
}

bool member_has_handed_over(const struct member *m)
{
    return !m->expires_leases && m->lease_handover.kept.deadlines.n == 0;
}

/* Send the new leader the remaining time of each lease, starting at index `position`. A request for
 * the index after the last lease confirms that all have arrived, so the saved deadlines are then
 * freed. */
static void answer(struct member *m, uint64_t to, uint64_t term, uint64_t position)
{
    AUTO(buf_fini) struct buf rows = {0};
    AUTO(buf_fini) struct buf message = {0};
    struct lease_handover *h = &m->lease_handover;
    const struct kept_deadline *all = (const void *)h->kept.deadlines.p;
    uint64_t now = env_now_ns(m->env);
    bool has_times = term == h->kept.term && now < h->kept.until_ns;
    uint64_t total = has_times ? h->kept.deadlines.n / sizeof(*all) : 0;
    if (position > 0 && position >= total) {
        if (has_times)
            buf_fini(&h->kept.deadlines);
        return;
    }
    if (has_times)
        h->kept.until_ns = give_up_ns(m, now);
    for (uint64_t i = position; i < min_u64(total, position + LEASE_TIMES_MAX); i++)
        lease_time_append(&rows, (struct lease_time){all[i].id, all[i].ns - min_u64(all[i].ns, now),
                                                     all[i].extended});
    buf_append_u8(&message, MEMBER_MESSAGE_LEASE_TIMES);
    lease_times_encode(
        &(struct lease_times){term, h->kept.as_of, total, position, buf_slice(&rows)}, &message);
    send_to(m, to, &message);
}

/* ---- The new leader ---- */

static void ask(struct member *m)
{
    AUTO(buf_fini) struct buf message = {0};
    struct lease_handover *h = &m->lease_handover;
    buf_append_u8(&message, MEMBER_MESSAGE_ASK_LEASE_TIMES);
    buf_append_u64(&message, h->fetch.term - 1);
    buf_append_u64(&message, h->fetch.position);
    send_to(m, h->fetch.from, &message);
    h->fetch.again_ns = env_now_ns(m->env) + member_election_ns(m);
}

/* If a leadership transfer made this member the leader, start fetching the leases' remaining times
 * from the former leader. This is also called on each tick, because this member may learn of the
 * transfer only after winning the election. */
static void begin_if_due(struct member *m)
{
    struct lease_handover *h = &m->lease_handover;
    const struct leader_move move = member_last_move(m);
    if (!m->expires_leases || move.term != h->led_term || h->fetch.term == h->led_term)
        return;
    h->fetch.term = h->led_term;
    h->fetch.from = can_hand_over(m, move.from) ? move.from : 0;
    h->fetch.position = 0;
    h->fetch.until_ns = give_up_ns(m, env_now_ns(m->env));
    if (h->fetch.from != 0)
        ask(m);
}

void lease_handover_lead(struct member *m)
{
    m->lease_handover.led_term = consensus_term(m->consensus);
    begin_if_due(m);
}

static void inherit(struct member *m, uint64_t from, struct lease_times times)
{
    struct lease_handover *h = &m->lease_handover;
    uint64_t grace_ns = max_u64(member_election_ns(m) * 3 / 2, GRACE_MIN_NS);
    if (from != h->fetch.from || times.term + 1 != h->fetch.term ||
        times.position != h->fetch.position)
        return;
    for (struct lease_time t; lease_time_take(&times.rows, &t); h->fetch.position++)
        lessor_inherit(state_lessor(m->state), times.as_of, t, grace_ns);
    h->fetch.until_ns = give_up_ns(m, env_now_ns(m->env));
    if (times.total > 0)
        ask(m);
    if (h->fetch.position == times.total)
        h->fetch.from = 0;
}

/* The result does not depend on whether this member knows of any lease. A new leader that has not
 * caught up may not have applied the lease grants yet. */
bool lease_handover_is_pending(const struct member *m)
{
    const struct lease_handover *h = &m->lease_handover;
    const struct leader_move move = member_last_move(m);
    bool finished = h->fetch.term == move.term && h->fetch.from == 0;
    return move.to == m->id.member && !finished && member_speaks_protocol_4(m, move.from) &&
           consensus_is_connected(m->consensus, move.from) &&
           move.age_ms < MEMBER_POSTPONED_TIMEOUTS * member_election_ns(m) / NS_PER_MS;
}

/* ---- Timer and message dispatch ---- */

void lease_handover_tick(struct member *m)
{
    struct lease_handover *h = &m->lease_handover;
    uint64_t now = env_now_ns(m->env);
    begin_if_due(m);
    if (now >= h->kept.until_ns)
        buf_fini(&h->kept.deadlines);
    if (now >= h->fetch.until_ns)
        h->fetch.from = 0;
    if (h->fetch.from != 0 && now >= h->fetch.again_ns)
        ask(m);
}

enum rc lease_handover_receive(struct member *m, uint64_t from, unsigned kind, struct slice body)
{
    struct rd r = {.in = body};
    struct lease_times times;
    if (kind == MEMBER_MESSAGE_LEASE_TIMES) {
        enum rc rc = lease_times_decode(body, &times);
        if (rc == RC_OK)
            inherit(m, from, times);
        return rc;
    }
    uint64_t term = rd_u64(&r);
    uint64_t position = rd_u64(&r);
    if (rd_done(&r) != RC_OK)
        return RC_MALFORMED;
    if (!m->expires_leases || m->lease_handover.led_term != term)
        answer(m, from, term, position);
    return RC_OK;
}
