/* Starts every leadership transfer. It collects the facts for placement.h, waits until the advice
 * has lasted long enough, and tells the other members why the leader moves. */
#include "core/base/compare.h"
#include "db/member/inner.h"

#include <inttypes.h>
#include <stdio.h>

/* In election timeouts: */
#define STALL_TIMEOUTS 3u /* a shorter WAL write counts only if it keeps clients waiting */
#define HUNG_TIMEOUTS  5u /* a WAL write that takes this long always counts */
#define RETRY_TIMEOUTS 3u /* writes wait during a transfer, so a failed one is repeated late */

#define STEP_MS_MAX    1000u /* one pause of this process is no lasting evidence */
#define RECENT_SYNC_NS ((uint64_t)PLACEMENT_PREFERENCE_MS / 2 * NS_PER_MS)

/* ---- Moving ---- */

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
    if (has_attempted(m)) /* only the first attempt is repeated without new evidence */
        h->reach_ms = h->outranked_ms = 0;
    h->retry_ns = env_now_ns(m->env) + RETRY_TIMEOUTS * member_election_ns(m);
    moves_record(m, &move);
    log_move(m, p);
    monitor_report(m);
    return RC_OK;
}

/* ---- The facts ---- */

/* Return the duration of the WAL write in progress if it counts as hung, and otherwise 0. While
 * the others are ahead of it, it does so soon if this member cannot apply entries, and later if
 * applying them early hides the stall. A follower may be unable to get ahead because it needs old
 * entries from this disk, so the wait for that is limited. */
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

/* The leader's disk is a reason to move only while it delays writes. */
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
    member_condition(m, m->id.member, &own);
    own.disk = disk_as_leader(m, own.disk, view.wal_hung_us > 0);
    /* A write needs the leader's processor twice: to be sent on, and to be committed. */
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

/* ---- When to move ---- */

/* A short gap in the evidence, as is usual with packet loss, does not restart the wait. */
static uint32_t accumulate(uint32_t ms, bool holds, uint64_t step_ms)
{
    return (uint32_t)(holds ? min_u64(ms + step_ms, PLACEMENT_PREFERENCE_MS)
                            : ms - min_u64(ms, 2 * step_ms));
}

/* The load test begins when half of the wait is over, so that it adds no delay. */
static bool is_due(struct member *m, const struct leader_choice *p)
{
    const struct handover *h = &m->monitor.handover;
    uint32_t held_ms = p->patience_ms == PLACEMENT_REACH_MS ? h->reach_ms : h->outranked_ms;
    if (p->reason == MOVE_NONE || env_now_ns(m->env) < h->retry_ns ||
        held_ms < p->patience_ms / 2 || lease_handover_is_pending(m) ||
        moves_are_paused(m, p->reason))
        return false;
    /* A slow disk or processor names the move, but the gain may still come from idle links. */
    bool for_latency =
        p->reason == MOVE_LINK_SLOW || p->reason == MOVE_DISK_SLOW || p->reason == MOVE_CPU_SLOW;
    return (!for_latency || monitor_test_links_of(m, p->to)) && held_ms >= p->patience_ms;
}

static void move_if_due(struct member *m, const struct leader_choice *p)
{
    struct leader_choice move = *p;
    /* A write on a slow disk can also miss the deadline for a hung one. */
    if (p->reason == MOVE_DISK_HUNG && m->monitor.logged_disk == DISK_SLOW)
        move.reason = MOVE_DISK_SLOW;
    if (is_due(m, p))
        (void)start_transfer(m, &move); /* the next tick tries again */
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
        (void)start_transfer(m, &h->postponed); /* its requester notices a failure by waiting */
        h->postponed.reason = MOVE_NONE;
    }
    /* A pause of this process also pauses its WAL write, which then needs a moment to finish. A
     * process that is late every time is excused only every second time. */
    h->excused = late && !h->excused;
    if (h->excused)
        return;
    const struct leader_choice p = choose(m, false);
    h->reach_ms = accumulate(h->reach_ms, p.patience_ms == PLACEMENT_REACH_MS, MONITOR_TICK_MS);
    /* A member that is short of CPU time has few ticks, so the time between them counts. */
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
    /* A leader that moved on now would pass on full TTLs, so repeated transfers would keep leases
     * alive. */
    if (!lease_handover_is_pending(m) || !consensus_is_voter(m->consensus, p.to))
        return start_transfer(m, &p);
    h->postponed = p;
    return RC_OK;
}

bool member_transfer_is_postponed(const struct member *m)
{
    return m->monitor.handover.postponed.reason != MOVE_NONE;
}
