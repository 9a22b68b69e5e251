/* Decides when the log is trimmed, and how many entries it keeps. */
#include "core/base/compare.h"
#include "core/env/metrics.h"
#include "db/member/inner.h"
#include "db/state/members.h"

static void count_snapshot(struct env *env, uint64_t trim_ns)
{
    env_observe_ns(env, snap_fsync, env->metrics->last_commit_ns);
    env_observe_ns(env, snap_save, env->metrics->last_commit_ns + trim_ns);
}

/* With large entries, trim_step alone would let the log take gigabytes. */
static void limit_log_bytes(struct member *m, uint64_t safe_index)
{
    uint64_t steps = min_u64(max_u64(m->opt.trim_step / MEMBER_LOG_STEP, 1), UINT32_MAX);
    uint64_t index = min_u64(wal_index_beyond(m->wal, steps * MEMBER_LOG_BYTES), safe_index);
    uint64_t promised = state_members(m->state)->n > 1 ? m->opt.trailing : 0;
    uint64_t kept = max_u64(safe_index - index, promised);
    if (kept < safe_index && env_now_ns(m->env) >= m->log_kept_ns)
        consensus_trim(m->consensus, safe_index, kept);
}

static bool is_trim_due(const struct member *m, uint64_t index)
{
    return index >= m->trimmed + m->opt.trim_step && env_now_ns(m->env) >= m->log_kept_ns;
}

void trim_log(struct member *m, uint64_t safe_index)
{
    bool tight = wal_is_tight(m->wal) || state_is_tight(m->state); /* keep but what is lacking */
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

void trim_turn(struct member *m)
{
    if (!m->wal)
        return;
    /* On a full disk, a commit may release the reserve. One segment must not take all of it. */
    wal_set_small(m->wal, state_reserve_shift(m->state) > 0);
    if (is_trim_due(m, state_applied(m->state)))
        state_request_flush(m->state); /* --snapshot-count also holds for short bursts */
}
