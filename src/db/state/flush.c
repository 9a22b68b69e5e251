/* Writes applied changes to the database in batches, one batch at a time. */
#include "core/base/compare.h"
#include "core/base/must.h"
#include "core/env/metrics.h"
#include "db/mvcc/hash.h"
#include "db/state/inner.h"
#include "db/state/meta.h"
#include "db/v2store/rows.h"

/* After a database commit, return free pages to the file system for up to STATE_SHRINK_MS. If the
 * commit failed for lack of space, this may make room for a retry. Returns true if more pages can
 * be released. */
static bool shrink(struct state *s)
{
    uint64_t end = env_now_ns(s->env) + (uint64_t)STATE_SHRINK_MS * NS_PER_MS;
    bool more = s->flush.shrinking || s->flush.rc == RC_NO_SPACE;
    while (more && env_now_ns(s->env) < end)
        more = storage_shrink(s->opt.storage);
    return more;
}

static void run(struct job *job)
{
    struct state *s = CONTAINER_OF(job, struct state, flush.job);
    uint64_t begun_ns = env_now_ns(s->env);
    pending_fill(&s->pending, &s->flush.batch);
    kv_flush_gather(&s->flush.batch);
    s->flush.rc = fault_hit(s->env->faults, "state.flush") || !changes_persist(s)
                      ? RC_IO
                      : storage_commit(s->opt.storage, s->flush.batch.ops, s->flush.batch.n);
    if (s->flush.rc == RC_OK && s->flush.syncing)
        s->flush.rc = storage_sync(s->opt.storage);
    if (s->flush.rc == RC_OK && s->flush.batch.cap / 4 > STATE_FLUSH_OPS)
        kv_flush_fini(&s->flush.batch); /* do not keep an unusually large array */
    s->flush.ns = env_now_ns(s->env) - begun_ns;
    s->flush.shrink_more = shrink(s);
}

/* Start the database commit only when all entries that it covers are durable in the WAL. The
 * database must never be ahead of the WAL, or the member could not restart. Index checkpoints and
 * WAL trims depend on database commits, so they wait too. */
static void release_if_logged(struct state *s)
{
    s->flush.held = min_u64(s->flush.index, s->flush.early) > s->flush.logged;
    if (s->flush.held)
        return;
    changes_release(s);
    worker_submit(s->env->workers, QUEUE_STORE, &s->flush.job);
}

static void submit(struct state *s)
{
    s->flush.out = true;
    s->flush.syncing = s->flush.sync_wanted || s->flush.low;
    s->flush.sync_wanted = false;
    s->flush.shrinking = s->flush.shrink == SHRINK_ON;
    release_if_logged(s);
}

/*~ 11. Long after the response was sent, everything applied since the last database commit is
 * written in one transaction, which also records the applied index. A commit is certain to survive
 * a power loss only after the next commit. Its entries may then be trimmed from the WAL
 * (on_flushed). */
static void begin(struct state *s)
{
    struct meta meta = {.applied_index = s->applied, .applied_term = s->applied_term};
    struct buf conf = {0};
    must(!s->flush.out && !s->flush.retry);
    s->flush.batch.n = 0;
    kv_flush_begin(s->kv, &s->flush.batch);
    state_v2_save(s);
    pending_take(&s->pending, &s->flush.batch);
    kv_marks(s->kv, &meta.marks);
    s->opt.configuration(s->opt.arg, &meta.conf_index, &conf);
    meta.conf = buf_slice(&conf);
    meta.applied_ns = s->flush.applied_ns;
    meta_store(&meta, &s->flush.batch, &s->flush.meta);
    buf_fini(&conf);
    changes_seal(s);
    s->flush.index = s->applied;
    s->flush.dirty = false;
    timer_stop(s->env->timers, &s->flush.timer);
    checkpointer_batch_begins(s->checkpointer, kv_unflushed_bytes(s->kv));
    submit(s);
}

/* Return true if a compaction is still deleting old revisions, and thereby freeing pages. */
static bool is_sweeping(const struct state *s)
{
    return !kv_swept(s->kv, kv_compacted(s->kv)) && !kv_sweep_waits(s->kv) &&
           !kv_sweep_is_damaged(s->kv);
}

/* After a commit, decide whether to return free database pages to the file system. This is done on
 * request (state_shrink), or when many pages have become free since the last attempt.
 *
 * While disk space is short, free pages are normally kept, because reusing them needs no new space.
 * But if the database has used up its disk space reserve, pages are released to restore the
 * reserve. */
static void plan_shrink(struct state *s, const struct storage_stats *stats)
{
    uint64_t free_bytes = stats->file_bytes - stats->used_bytes;
    bool enough = s->flush.refill && !stats->room_tight;
    if (s->flush.shrinking && (enough || !s->flush.shrink_more)) {
        s->flush.shrink = s->flush.shrink_again ? SHRINK_WANTED : SHRINK_IDLE;
        s->flush.shrink_again = false;
        s->flush.free_bytes = free_bytes;
    } else if (s->flush.shrink == SHRINK_WANTED && !is_sweeping(s)) {
        s->flush.shrink = SHRINK_ON;
    }
    s->flush.free_bytes = free_bytes < s->flush.free_bytes ? free_bytes : s->flush.free_bytes;
    uint64_t kept = s->flush.full ? STATE_FREE_BYTES / 2 >> s->reserve_shift
                                  : STATE_FREE_BYTES + stats->used_bytes / 2;
    if (s->flush.shrink == SHRINK_IDLE && (!stats->room_tight || s->flush.full) &&
        free_bytes > s->flush.free_bytes + kept) {
        s->flush.shrink = SHRINK_WANTED;
        s->flush.refill = s->flush.full;
    }
}

/* Return the milliseconds until the next database commit is due, assuming that no more entries are
 * applied. Returns 0 if no commit is needed. */
static uint64_t next_ms(const struct state *s)
{
    if (s->flush.shrink == SHRINK_ON)
        return STATE_SHRINK_MS;
    if (s->flush.dirty || s->flush.sync_wanted || s->flush.shrink == SHRINK_WANTED ||
        (s->flush.low && !s->flush.full))
        return STATE_FLUSH_MS;
    return s->flush.full ? STATE_RETRY_MS : 0; /* check for free space again */
}

/* Call on_storage when the database runs out of space, and when it has space again. Low space is
 * reported only if two consecutive commits find it, because a WAL trim may free enough in
 * between. */
static void report_space(struct state *s, bool was_low)
{
    bool full = s->flush.retry || (s->flush.low && (was_low || s->flush.full));
    if (full == s->flush.full)
        return;
    s->flush.full = full;
    s->opt.on_storage(s->opt.arg, full ? RC_NO_SPACE : RC_OK);
}

/* Handle a successful commit. A commit syncs its data pages but not its LMDB meta page, which
 * becomes durable with the next commit's sync. So only the previous commit is now certain to
 * survive a power loss, unless this one was fully synced (flush.syncing). */
static void committed(struct state *s)
{
    struct storage_stats stats;
    bool was_low = s->flush.low;
    storage_refresh(s->opt.storage);
    kv_flush_done(s->kv);
    pending_done(&s->pending);
    storage_stats(s->opt.storage, &stats);
    s->used_bytes = stats.used_bytes;
    s->room_bytes = stats.room_bytes;
    s->reserve_shift = stats.reserve_shift;
    s->flush.safe = s->flush.syncing ? s->flush.index : s->flush.kept;
    s->flush.kept = s->flush.index;
    s->flush.retry = false;
    s->flush.low = stats.room_low;
    s->flush.tight = stats.room_tight;
    report_space(s, was_low);
    plan_shrink(s, &stats);
    checkpointer_batch_committed(s->checkpointer);
    if (next_ms(s) > 0)
        env_after(s->env, &s->flush.timer, next_ms(s) * NS_PER_MS);
    s->opt.on_flushed(s->opt.arg, s->flush.safe);
}

/* Update a requested shrink (a release of free pages to the file system) after a commit has failed
 * for lack of space. Do nothing while more pages can be released. If the failed commit was part of
 * the shrink, end the shrink. If it was not, start the shrink now, and repeat it once
 * afterwards. */
static void shrink_after_no_space(struct state *s)
{
    if (s->flush.shrink == SHRINK_IDLE || s->flush.shrink_more)
        return;
    s->flush.shrink = s->flush.shrinking ? SHRINK_IDLE : SHRINK_ON;
    s->flush.shrink_again = !s->flush.shrinking;
}

static void done(struct job *job)
{
    struct state *s = CONTAINER_OF(job, struct state, flush.job);
    s->flush.out = false;
    if (s->flush.rc == RC_OK) {
        env_observe_ns(s->env, backend_commit, s->flush.ns);
        env_gauge(s->env, last_commit_ns, s->flush.ns);
        committed(s);
        return;
    }
    if (s->flush.rc == RC_NO_SPACE) {
        /* Nothing was written. The WAL still has every entry, and the same batch is retried until
         * it fits. */
        s->flush.retry = true;
        shrink_after_no_space(s);
        env_after(s->env, &s->flush.timer, (uint64_t)STATE_RETRY_MS * NS_PER_MS);
        report_space(s, true);
        /* Call on_flushed although the commit failed, so that the WAL can be trimmed to free
         * space. */
        s->opt.on_flushed(s->opt.arg, s->flush.safe);
        return;
    }
    s->flush.broken = true;
    s->opt.on_storage(s->opt.arg, s->flush.rc);
}

/* Submit the failed batch again. */
static void retry_batch(struct state *s)
{
    storage_refresh(s->opt.storage); /* the storage may have to reopen its file */
    submit(s);
}

/* Return true if all changes already survive a power loss, so that no further batch is needed. */
static bool is_synced(const struct state *s)
{
    return !s->flush.dirty && !checkpointer_awaits_batch(s->checkpointer) &&
           s->flush.safe == s->applied && !s->flush.low && s->flush.shrink == SHRINK_IDLE;
}

static void report_synced(struct state *s)
{
    s->flush.sync_wanted = false;
    s->opt.on_flushed(s->opt.arg, s->flush.safe);
}

/* Removing a large v2 directory, or writing the tombstones for the keys of a large lease, takes
 * several event loop iterations. Return false while either is in progress, because a database
 * commit must contain all of its rows or none. */
static bool has_all_rows(const struct state *s)
{
    return v2_is_tidy(s->v2) && !kv_is_deferring(s->kv);
}

/* Return true if the next database commit should wait for more changes. Only frequent changes, such
 * as those of keys and leases, may wait. Changes of members and permissions must be written
 * promptly, because a member that restarts without a quorum serves only what its database has. */
static bool should_delay(struct state *s)
{
    const uint64_t delay_ns = (uint64_t)STATE_DELAY_MS * NS_PER_MS;
    uint64_t now = env_now_ns(s->env);
    bool busy = s->flush.busy;
    s->flush.busy = false;
    if (busy)
        s->flush.applied_ns = s->env->clock->wall_ns(s->env->clock);
    if (!s->flush.dirty || now >= s->flush.latest_ns || s->flush.sync_wanted || s->pending.urgent ||
        state_unflushed_bytes(s) >= STATE_DELAY_BYTES || state_is_tight(s) ||
        state_is_shrinking(s) || is_sweeping(s))
        return false;
    if (busy || s->flush.paused_ns > now + (STATE_PAUSE_COMMITS - 1) * delay_ns)
        return true;
    s->flush.paused_ns = max_u64(s->flush.paused_ns, now) + delay_ns;
    return false;
}

static void due(struct timer *t)
{
    struct state *s = CONTAINER_OF(t, struct state, flush.timer);
    if (s->flush.out || s->flush.broken)
        return;
    if (s->flush.retry)
        retry_batch(s);
    else if (s->flush.sync_wanted && is_synced(s))
        report_synced(s);
    else if (!has_all_rows(s))
        env_after(s->env, t, NS_PER_MS);
    else if (should_delay(s))
        env_after(s->env, t, (uint64_t)STATE_FLUSH_MS * NS_PER_MS);
    else
        begin(s);
}

void flush_init(struct state *s)
{
    s->flush.timer.fire = due;
    s->flush.job.run = run;
    s->flush.job.done = done;
}

void flush_fini(struct state *s)
{
    must(!s->flush.out || s->flush.held);
    timer_stop(s->env->timers, &s->flush.timer);
    kv_flush_fini(&s->flush.batch);
    buf_fini(&s->flush.meta);
}

void flush_note(struct state *s)
{
    bool first = !s->flush.dirty;
    s->flush.dirty = true;
    s->flush.busy = !first;
    if (!first)
        return;
    s->flush.applied_ns = s->env->clock->wall_ns(s->env->clock);
    s->flush.latest_ns =
        env_now_ns(s->env) + (uint64_t)(STATE_DELAY_MS - STATE_FLUSH_MS) * NS_PER_MS;
    if (!s->flush.out && !s->flush.retry)
        env_after(s->env, &s->flush.timer, next_ms(s) * NS_PER_MS);
}

void flush_hurry(struct state *s)
{
    s->flush.sync_wanted = true;
    if (!s->flush.out && !s->flush.retry)
        env_after(s->env, &s->flush.timer, 0);
}

void state_await_log(struct state *s, uint64_t index)
{
    s->flush.early = index;
    /* This entry is not durable, even if an entry with the same index was durable before the WAL
     * was truncated. */
    s->flush.logged = min_u64(s->flush.logged, index - 1);
    changes_hold(s, true);
}

void state_logged(struct state *s, uint64_t index)
{
    bool catches_up = s->flush.logged < s->flush.early && index >= s->flush.early;
    s->flush.logged = index;
    if (s->flush.held)
        release_if_logged(s);
    if (catches_up)
        changes_hold(s, false);
}

void state_request_sync(struct state *s)
{
    s->flush.sync_wanted = true;
    if (!s->flush.out && !timer_active(&s->flush.timer))
        env_after(s->env, &s->flush.timer, 0);
}

void state_request_flush(struct state *s)
{
    s->flush.latest_ns = 0;
}

void state_flush_now(struct state *s)
{
    state_request_flush(s);
    if (s->flush.dirty && !state_is_flushing(s) && !s->flush.broken && has_all_rows(s))
        begin(s);
}

bool state_is_flushing(const struct state *s)
{
    return s->flush.out || s->flush.retry;
}

void state_shrink(struct state *s)
{
    s->flush.refill = false;
    /* If free pages are already being released, do so again afterwards, for the pages that were
     * freed in the meantime. */
    if (s->flush.shrink == SHRINK_ON)
        s->flush.shrink_again = true;
    else
        s->flush.shrink = SHRINK_WANTED;
    if (!s->flush.out && !timer_active(&s->flush.timer))
        env_after(s->env, &s->flush.timer, 0);
}

bool state_is_shrinking(const struct state *s)
{
    return s->flush.shrink != SHRINK_IDLE;
}

bool state_is_tight(const struct state *s)
{
    return s->flush.tight || s->flush.low || s->flush.retry;
}

static bool is_batch_full(const struct state *s)
{
    return kv_flush_urgent(s->kv) ||
           kv_unflushed_ops(s->kv) + pending_count(&s->pending) + v2_unsaved_rows(s->v2) >=
               STATE_FLUSH_OPS ||
           state_unflushed_bytes(s) >= STATE_FLUSH_BYTES;
}

bool state_turn(struct state *s)
{
    bool deferring = deferred_turn(s);
    /* While the keys of a revoked lease still await their tombstones, the lease table is needed to
     * identify them, so it must not be cleaned up. */
    bool pending = kv_is_deferring(s->kv);
    bool more = !pending && leases_tidy(&s->leases);
    more = kv_tidy(s->kv) || more;
    bool sweeping = kv_sweep(s->kv);
    more = kv_hash_turn(s->kv) || more;
    bool applying = state_v2_turn(s) || kv_is_planned(s->kv) || deferring;
    bool encoding = !pending && checkpointer_turn(s->checkpointer, state_is_tight(s));
    /* If a commit is in progress, its completion wakes the event loop. Until then, a compaction can
     * keep collecting deletes for the next commit. */
    if (s->flush.out || s->flush.retry || s->flush.broken)
        return applying || encoding || (s->flush.out && sweeping && !kv_flush_urgent(s->kv));
    if (checkpointer_awaits_batch(s->checkpointer))
        flush_hurry(s);
    if (is_batch_full(s) && has_all_rows(s))
        begin(s);
    return more || sweeping || applying || encoding;
}

enum rc state_sync(struct state *s)
{
    deferred_finish(s);
    worker_drain(s->env->workers, QUEUE_STORE);
    if (s->flush.broken)
        return RC_IO;
    if (s->flush.early > s->flush.logged)
        return RC_AGAIN;
    if (s->flush.retry) {
        retry_batch(s);
        worker_drain(s->env->workers, QUEUE_STORE);
    }
    if ((s->flush.dirty || checkpointer_awaits_batch(s->checkpointer)) && !s->flush.retry) {
        begin(s);
        worker_drain(s->env->workers, QUEUE_STORE);
    }
    if (s->flush.retry || s->flush.broken)
        return s->flush.rc;
    return storage_sync(s->opt.storage);
}
