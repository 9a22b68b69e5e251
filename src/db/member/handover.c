/* Starts every leadership transfer. This file gathers the measurements from which placement.h picks
 * the best leader, waits until that choice is stable, and tells the other members the reason for
 * the transfer. */
#include "core/base/compare.h"
#include "db/member/inner.h"

#include <inttypes.h>
#include <stdio.h>

/* The next three limits are in election timeouts. */
#define STALL_TIMEOUTS 3u /* a WAL write is hung if followers stay ahead this long */
#define HUNG_TIMEOUTS  5u /* a WAL write that takes this long always counts as hung */
#define RETRY_TIMEOUTS 3u /* pause before retrying a transfer; each attempt blocks writes */

/* outranked_ms measures how long another member has been the better leader. One tick adds at most
 * this much to it, even after a long pause of this process. */
#define STEP_MS_MAX    1000u
#define RECENT_SYNC_NS ((uint64_t)PLACEMENT_PREFERENCE_MS / 2 * NS_PER_MS)

/* ---- Starting a transfer ---- */

/* Return true if this leader has already attempted a transfer in its term. */
static bool has_attempted(const struct member *m)
{
    return m->monitor.handover.latest.term > consensus_term(m->consensus);
}

static void log_move(const struct member *m, const struct leader_choice *p)
{
    static const char *const texts[MOVE_REASON_COUNT] = {
        [MOVE_NONE] = "",
        [MOVE_OPERATOR] = "a client has requested the transfer (move-leader)",
        [MOVE_LEAVING] = "this member is stopping, being repaired or being removed",
        [MOVE_DISK_FULL] = "this member's disk is full",
        [MOVE_DISK_HUNG] = "a write to this member's disk does not finish",
        [MOVE_LINK_DOWN] = "this member has no working link to member",
        [MOVE_PRIORITY] = "the other member has a higher --leader-priority",
        [MOVE_DISK_SLOW] = "this member's disk is slow",
        [MOVE_LINK_SLOW] = "this member has a slow, overloaded or lossy link to member",
        [MOVE_CPU_SLOW] = "this member is short of CPU time",
    };
    char with_peer[ERR_TEXT_MAX];
    snprintf(with_peer, sizeof(with_peer), "%s %" PRIx64, texts[p->reason], p->peer);
    const char *reason = move_reason_name(p->reason);
    const char *why = p->peer ? with_peer : texts[p->reason];
    if (p->reason == MOVE_OPERATOR || p->reason == MOVE_LEAVING || p->reason == MOVE_PRIORITY)
        log_info(m->env->log, "leader.moving", "to", HEX64(p->to), "reason", STR(reason), "why",
                 STR(why));
    else
        log_warn(m->env->log, "leader.moving", "to", HEX64(p->to), "reason", STR(reason), "why",
                 STR(why));
}

static enum rc start_transfer(struct member *m, const struct leader_choice *p)
{
    struct handover *h = &m->monitor.handover;
    const struct leader_move move = {.reason = p->reason,
                                     .term = consensus_term(m->consensus) + 1,
                                     .from = m->id.member,
                                     .to = p->to,
                                     .peer = p->peer,
                                     .streak = moves_streak_after(m, p->reason)};
    bool under_way = p->to != 0 && p->to == consensus_transferee(m->consensus);
    enum rc rc = under_way ? RC_OK : consensus_transfer(m->consensus, p->to);
    if (rc != RC_OK)
        return rc;
    /* If this is not the first attempt in this term, reset the counters of how long a transfer has
     * been justified. The next attempt must then wait the full time again. */
    if (has_attempted(m))
        h->reach_ms = h->outranked_ms = 0;
    h->retry_ns = env_now_ns(m->env) + RETRY_TIMEOUTS * member_election_ns(m);
    moves_record(m, &move);
    log_move(m, p);
    monitor_report(m);
    return RC_OK;
}

/* ---- Collecting the input for placement ---- */

/* Return how long the current WAL write has been running if it counts as hung, or else 0. It counts
 * as hung in two cases:
 *
 * - The followers have committed entries that this leader has not synced, and this has lasted for
 *   STALL_TIMEOUTS. Half an election timeout is enough if entries cannot be applied meanwhile.
 * - The write has run for HUNG_TIMEOUTS. This covers followers that cannot get ahead because they
 *   need old entries from this disk. */
static uint64_t measure_wal_hang(struct member *m)
{
    struct handover *h = &m->monitor.handover;
    uint64_t now = env_now_ns(m->env);
    uint64_t writing_ns = m->wal ? wal_writing_ns(m->wal) : 0;
    if (writing_ns == 0 || consensus_committed(m->consensus) <= wal_durable_index(m->wal))
        h->lagging_since_ns = 0;
    else if (h->lagging_since_ns == 0 || h->lagging_since_ns < now - writing_ns)
        h->lagging_since_ns = now;
    uint64_t patience_ns = consensus_awaits_disk(m->consensus)
                               ? member_election_ns(m) / 2
                               : STALL_TIMEOUTS * member_election_ns(m);
    bool lags = h->lagging_since_ns != 0 && now - h->lagging_since_ns >= patience_ns;
    return lags || writing_ns >= HUNG_TIMEOUTS * member_election_ns(m) ? writing_ns : 0;
}

/* Return the leader's disk state for ranking. A slow or hung disk is a reason to transfer
 * leadership only while it delays writes. */
static enum disk_state disk_as_leader(const struct member *m, enum disk_state state, bool wal_hangs)
{
    bool storage_hangs =
        !waiting_empty(&m->waiting) &&
        monitor_disk_committing_ns(m) >= (uint64_t)MONITOR_STORAGE_HUNG_MS * NS_PER_MS;
    if (state == DISK_FULL && !m->delegate)
        return state;
    if (wal_hangs || storage_hangs)
        return DISK_HUNG;
    return state == DISK_SLOW && wal_typical_write_ns(m->wal, RECENT_SYNC_NS) > 0 ? state : DISK_OK;
}

static struct placement_voter describe_voter(const struct member *m, uint64_t id)
{
    const struct monitor_link *l = monitor_link_to(m, id);
    return (struct placement_voter){.id = id,
                                    .condition = monitor_report_of(m, id),
                                    .stored = consensus_match(m->consensus, id),
                                    .older = monitor_is_older(m, id),
                                    .unreported = l && l->heard_ticks > 0 && !l->reported,
                                    .connected = consensus_is_connected(m->consensus, id),
                                    .recent = l && l->up_ms < MONITOR_SETTLE_MS,
                                    .lags = monitor_lags(m, id),
                                    .removed = members_was_removed(state_members(m->state), id)};
}

static struct leader_choice choose(struct member *m, bool leaving)
{
    const struct consensus *q = m->consensus;
    struct consensus_server servers[MEMBERS_MAX];
    struct condition own;
    struct placement_view view = {.n = 1,
                                  .wal_hung_us = samples_us(measure_wal_hang(m)),
                                  .leaving = leaving,
                                  .pinned = member_last_move(m).reason == MOVE_OPERATOR ||
                                            m->monitor.handover.pinned_term == consensus_term(q)};
    view.wal_may_be_slow = view.wal_hung_us > 0 &&
                           view.wal_hung_us < samples_us(HUNG_TIMEOUTS * member_election_ns(m));
    view.elected = member_last_move(m).reason == MOVE_NONE;
    for (size_t i = 0; i < m->monitor.link_n; i++)
        if (monitor_is_missing(m->monitor.links[i]))
            view.missing[view.missing_n++] = m->monitor.links[i]->own.peer;
    member_condition(m, m->id.member, &own);
    own.disk = disk_as_leader(m, own.disk, view.wal_hung_us > 0);
    view.late_us = own.late_us;
    /* Count the mean scheduling delay twice, because a write needs the leader's CPU twice: to be
     * replicated and to be committed. */
    own.late_us = (uint32_t)min_u64(2ull * samples_mean(&m->monitor.lateness), own.late_us);
    for (struct condition_link *l = own.links; l < own.links + own.link_n; l++)
        l->rtt_high_us = monitor_suffered_us(m, monitor_link_to(m, l->peer));
    view.voters[0] = (struct placement_voter){
        .id = m->id.member, .condition = &own, .stored = m->wal ? wal_durable_index(m->wal) : 0};
    size_t n = consensus_servers(q, servers, ARRAY_LEN(servers));
    for (size_t i = 0; i < n; i++)
        if (servers[i].id != m->id.member && consensus_is_voter(q, servers[i].id))
            view.voters[view.n++] = describe_voter(m, servers[i].id);
    return placement_choose_leader(&view);
}

/* ---- Deciding when to transfer ---- */

/* Add step_ms to the time for which a condition has held, or subtract twice that if it does not
 * hold now. Thus a short interruption, which is common with packet loss, does not restart the
 * wait. */
static uint32_t accumulate(uint32_t ms, bool holds, uint64_t step_ms)
{
    return (uint32_t)(holds ? min_u64(ms + step_ms, PLACEMENT_PREFERENCE_MS)
                            : ms - min_u64(ms, 2 * step_ms));
}

/* Return true if the transfer should start now. A transfer for lower latency first needs a test of
 * the candidate's links under load (load_test.h). The test starts halfway through the waiting time,
 * so that it does not delay the transfer. */
static bool is_due(struct member *m, const struct leader_choice *p)
{
    const struct handover *h = &m->monitor.handover;
    uint32_t held_ms = p->patience_ms == PLACEMENT_REACH_MS ? h->reach_ms : h->outranked_ms;
    if (p->reason == MOVE_NONE || env_now_ns(m->env) < h->retry_ns ||
        held_ms < p->patience_ms / 2 || lease_handover_is_pending(m) ||
        moves_are_paused(m, p->reason))
        return false;
    /* Test the links even if the reason is a slow disk or CPU, because the candidate may look
     * faster only because its links are idle. */
    bool for_latency =
        p->reason == MOVE_LINK_SLOW || p->reason == MOVE_DISK_SLOW || p->reason == MOVE_CPU_SLOW;
    return (!for_latency || monitor_test_links_of(m, p->to)) && held_ms >= p->patience_ms;
}

static void move_if_due(struct member *m, const struct leader_choice *p)
{
    struct leader_choice move = *p;
    /* A write to a disk that is only slow can also exceed the limit for a hung write. If the disk
     * is known to be slow, give that as the reason. */
    if (p->reason == MOVE_DISK_HUNG && m->monitor.logged_disk == DISK_SLOW)
        move.reason = MOVE_DISK_SLOW;
    if (is_due(m, p))
        (void)start_transfer(m, &move); /* after a failure, the next tick tries again */
}

void handover_tick(struct member *m, bool late)
{
    struct handover *h = &m->monitor.handover;
    moves_note_success(m);
    if (!consensus_is_leader(m->consensus)) {
        h->reach_ms = h->outranked_ms = 0;
        h->retry_ns = h->lagging_since_ns = 0;
        h->postponed.reason = MOVE_NONE;
        return;
    }
    if (h->postponed.reason != MOVE_NONE && !lease_handover_is_pending(m)) {
        /* The error is ignored: whoever requested the transfer will time out waiting for a new
         * leader. */
        (void)start_transfer(m, &h->postponed);
        h->postponed.reason = MOVE_NONE;
    }
    /* If this timer fired late, the whole process may have been paused, which makes a WAL write
     * look hung. So skip the check, but never twice in a row, or a process that is always late
     * would never be checked. */
    h->excused = late && !h->excused;
    if (h->excused)
        return;
    const struct leader_choice p = choose(m, false);
    h->reach_ms = accumulate(h->reach_ms, p.patience_ms == PLACEMENT_REACH_MS, MONITOR_TICK_MS);
    /* Use the elapsed time instead of the tick count, because a member that lacks CPU time has few
     * ticks. */
    uint64_t step_ms = min_u64((env_now_ns(m->env) - h->ranked_ns) / NS_PER_MS, STEP_MS_MAX);
    h->ranked_ns = env_now_ns(m->env);
    h->outranked_ms = accumulate(h->outranked_ms, p.reason != MOVE_NONE, step_ms);
    move_if_due(m, &p);
}

void handover_consider(struct member *m)
{
    if (!consensus_is_leader(m->consensus))
        return;
    const struct leader_choice p = choose(m, false);
    move_if_due(m, &p);
}

enum rc member_transfer(struct member *m, uint64_t to, enum move_reason reason)
{
    struct handover *h = &m->monitor.handover;
    if (to == 0 && reason == MOVE_LEAVING && !h->leaving) {
        h->leaving = true;
        monitor_report(m);
    }
    if (!consensus_is_leader(m->consensus))
        return RC_NOT_LEADER;
    uint64_t transferee = consensus_transferee(m->consensus);
    if (to == m->id.member) {
        if (transferee != 0)
            return RC_NOT_LEADER;
        h->pinned_term = consensus_term(m->consensus);
        return RC_OK;
    }
    if (m->delegate)
        return consensus_transfer(m->consensus, to);
    to = to ? to : transferee;
    const struct leader_choice p = {.reason = reason, .to = to ? to : choose(m, true).to};
    /* Postpone the transfer while this leader is still fetching the leases' remaining times from
     * the previous leader. Until they arrive, every lease has its full TTL here. If repeated
     * transfers passed on these full TTLs, leases would never expire. */
    if (!lease_handover_is_pending(m) || !consensus_is_voter(m->consensus, p.to))
        return start_transfer(m, &p);
    h->postponed = p;
    return RC_OK;
}

bool member_transfer_is_postponed(const struct member *m)
{
    return m->monitor.handover.postponed.reason != MOVE_NONE;
}
