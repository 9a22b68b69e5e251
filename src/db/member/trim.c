/* Decides when the Raft log is trimmed, and how many entries it keeps.
 *
 * The log is limited both in entries and in bytes, with two exceptions. A leader keeps more bytes
 * for a lagging follower if the missing entries are smaller than a snapshot. And while any member
 * is receiving a snapshot, all members ignore both limits, so that a new leader does not have to
 * send another snapshot. */
#include "core/base/compare.h"
#include "core/env/metrics.h"
#include "db/member/conflict_inner.h"
#include "db/member/inner.h"
#include "db/state/members.h"

static void count_snapshot(struct env *env, uint64_t trim_ns)
{
    env_observe_ns(env, snap_fsync, env->metrics->last_commit_ns);
    env_observe_ns(env, snap_save, env->metrics->last_commit_ns + trim_ns);
}

/* ---- Members that receive a snapshot ---- */

/* Return the last entry that member `id` is known to have. Only the leader has a match index, so
 * also use the applied index that the member reports to all peers. */
static uint64_t last_confirmed(const struct member *m, uint64_t id)
{
    const struct contact *p = find_contact(m->conflict, id);
    return max_u64(consensus_match(m->consensus, id), p && p->reported ? p->report.applied : 0);
}

void member_keep_log(struct member *m, uint64_t to, uint64_t ns)
{
    size_t i = 0;
    while (i < m->hold_n && m->holds[i].member != to)
        i++;
    if (i == ARRAY_LEN(m->holds))
        return;
    m->hold_n += i == m->hold_n;
    m->holds[i] = (struct log_hold){.member = to,
                                    .match = last_confirmed(m, to),
                                    .lag = UINT64_MAX,
                                    .period_ns = ns,
                                    .until_ns = env_now_ns(m->env) + ns};
}

/* Return the last entry that the member has confirmed since its snapshot, or 0. */
static uint64_t confirmed_since(const struct member *m, const struct log_hold *h)
{
    uint64_t match = last_confirmed(m, h->member);
    return match > h->match ? match : 0;
}

/* Return true if log entries must still be kept for a member that received a snapshot. They are
 * kept until that member has caught up. Return false earlier if its lag is not decreasing, because
 * it would never catch up. */
static bool renew_hold(const struct member *m, struct log_hold *h)
{
    uint64_t confirmed = confirmed_since(m, h);
    if (member_has_left(m, h->member) || (confirmed > 0 && confirmed >= m->safe_index))
        return false;
    if (env_now_ns(m->env) < h->until_ns)
        return true;
    uint64_t lag = consensus_last_index(m->consensus) - confirmed;
    bool gains = confirmed > 0 && lag < h->lag;
    h->lag = lag;
    h->until_ns = env_now_ns(m->env) + h->period_ns;
    return gains;
}

static void renew_holds(struct member *m)
{
    for (size_t i = m->hold_n; i-- > 0;)
        if (!renew_hold(m, &m->holds[i]))
            m->holds[i] = m->holds[--m->hold_n];
}

/* ---- The limits ---- */

/* Return the last entry that every connected follower has. Ignore a follower that lags too far,
 * because sending it a snapshot is cheaper. The bound, in bytes, is `limit` plus the larger of
 * `limit` and the database's size. */
static uint64_t index_for_followers(const struct member *m, uint64_t limit)
{
    const struct members *ms = state_members(m->state);
    struct storage_stats stats;
    uint64_t index = UINT64_MAX;
    if (!consensus_is_leader(m->consensus) || ms->n <= 1)
        return index;
    storage_stats(m->storage, &stats);
    uint64_t oldest = max_u64(wal_index_beyond(m->wal, limit + max_u64(limit, stats.used_bytes)),
                              wal_first_index(m->wal) - 1);
    for (size_t i = 0; i < ms->n; i++) {
        uint64_t match = consensus_match(m->consensus, ms->v[i]->m.id);
        if (consensus_is_connected(m->consensus, ms->v[i]->m.id) && match >= oldest)
            index = min_u64(index, match);
    }
    return index;
}

/* Trim the log to its byte limit. With large entries, the limit on the number of entries alone
 * would let the log grow to gigabytes. */
static void limit_log_bytes(struct member *m, uint64_t safe_index)
{
    uint64_t steps = min_u64(max_u64(m->opt.trim_step / MEMBER_LOG_STEP, 1), UINT32_MAX);
    uint64_t limit = steps * (m->opt.log_bytes ? m->opt.log_bytes : MEMBER_LOG_BYTES);
    uint64_t index = min_u64(wal_index_beyond(m->wal, limit), safe_index);
    uint64_t confirmed = index_for_followers(m, limit);
    for (size_t i = 0; i < m->hold_n; i++)
        confirmed = min_u64(confirmed, confirmed_since(m, &m->holds[i]));
    /* Also keep entry `confirmed`, the last one that the slowest follower has. libraft can send the
     * entries after it only while it is still in the log. */
    index = min_u64(index, confirmed > 0 ? confirmed - 1 : 0);
    bool promised = m->opt.keeps_trailing && state_members(m->state)->n > 1;
    uint64_t kept = max_u64(safe_index - index, promised ? m->opt.trailing : 0);
    if (kept < safe_index)
        consensus_trim(m->consensus, safe_index, kept);
}

static bool is_trim_due(const struct member *m, uint64_t index)
{
    return index >= m->trimmed + m->opt.trim_step && m->hold_n == 0;
}

void trim_log(struct member *m, uint64_t safe_index)
{
    /* When disk space is low, keep only the entries that the database lacks. */
    bool tight = wal_is_tight(m->wal) || state_is_tight(m->state);
    wal_set_lean(m->wal, state_is_tight(m->state));
    bool due = is_trim_due(m, safe_index);
    if (due)
        log_info(m->env->log, "saved snapshot", "snapshot-index", U64(safe_index));
    if (tight || due) {
        uint64_t begun_ns = env_now_ns(m->env);
        consensus_trim(m->consensus, safe_index, tight ? 0 : m->opt.trailing);
        m->trimmed = safe_index;
        if (due)
            count_snapshot(m->env, env_now_ns(m->env) - begun_ns);
    }
    limit_log_bytes(m, safe_index);
}

/* When the WAL starts a new segment, commit one of its entries to the database without delay. If
 * the newest segment file is lost, the remaining WAL looks complete. Startup can detect the loss
 * only if the database has an entry from that segment. */
static void record_new_segment(struct member *m)
{
    uint64_t before = wal_index_beyond(m->wal, 0);
    if (before > 0 && state_applied(m->state) > before && state_flushed(m->state) <= before) {
        m->segment_unsynced = true;
        state_flush_now(m->state);
    } else if (m->segment_unsynced) {
        m->segment_unsynced = false;
        /* Sync the database commit that an earlier call started, because a power failure could
         * still undo it. */
        state_request_sync(m->state);
    }
}

void trim_turn(struct member *m)
{
    if (!m->wal)
        return;
    renew_holds(m);
    record_new_segment(m);
    /* If the WAL is low on space, trim it now instead of after the next database commit. That
     * commit waits for a WAL write, which may itself be waiting for space. */
    if (wal_is_tight(m->wal) && state_applied(m->state) > wal_durable_index(m->wal))
        trim_log(m, m->safe_index);
    /* While the database preallocates only a little disk space, use small WAL segments. On a full
     * disk, the database may release that space for its next commit, and a large new segment could
     * take all of it first. */
    wal_set_small(m->wal, state_reserve_shift(m->state) > 0);
    if (is_trim_due(m, state_applied(m->state)))
        /* The log is trimmed after a database commit. Request one now, so that --snapshot-count is
         * honored even for a short burst of writes. */
        state_request_flush(m->state);
}

uint64_t trim_first_index(const struct member *m, uint64_t stored)
{
    return stored >= m->opt.trim_step && stored > m->opt.trailing ? stored - m->opt.trailing : 0;
}
