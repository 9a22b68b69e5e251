/* Classifies the state of this member's disk, and logs its changes (monitor.h). */
#include "db/member/inner.h"

static uint64_t typical_sync_ns(const struct member *m)
{
    return m->wal ? wal_typical_write_ns(m->wal, (uint64_t)MONITOR_SYNC_AGE_MS * NS_PER_MS) : 0;
}

uint64_t monitor_disk_committing_ns(const struct member *m)
{
    return state_is_flushing(m->state) ? env_now_ns(m->env) - m->stored_ns : 0;
}

/* Return true if a WAL write or a database commit is hung. The database can hang while the WAL
 * works, if they are on different disks (--wal-dir). */
static bool hangs(const struct member *m)
{
    uint64_t usual_ns = CONDITION_HUNG_SYNCS * typical_sync_ns(m);
    return (m->wal && wal_writing_ns(m->wal) >= member_election_ns(m) + usual_ns) ||
           monitor_disk_committing_ns(m) >=
               (uint64_t)MONITOR_STORAGE_HUNG_MS * NS_PER_MS + usual_ns;
}

static enum disk_state classify(const struct member *m)
{
    if (storage_damage(m->storage))
        return DISK_DAMAGED;
    if (!member_has_room(m))
        return DISK_FULL;
    if (hangs(m))
        return DISK_HUNG;
    return typical_sync_ns(m) >= (uint64_t)MONITOR_SLOW_SYNC_MS * NS_PER_MS ? DISK_SLOW : DISK_OK;
}

void monitor_disk_describe(const struct member *m, struct condition *out)
{
    out->disk = classify(m);
    out->tight = state_is_tight(m->state) || (m->wal && wal_is_tight(m->wal));
    out->sync_us = samples_us(typical_sync_ns(m));
}

/* Log a change of the disk's state. Full and damaged disks are logged by the code that detects
 * them. */
static void log_change(struct member *m, enum disk_state state)
{
    enum disk_state was = m->monitor.logged_disk;
    bool unknown = state == DISK_OK && was == DISK_SLOW && typical_sync_ns(m) == 0;
    if (state == was || unknown || state == DISK_FULL || state == DISK_DAMAGED)
        return;
    m->monitor.logged_disk = state;
    if (state == DISK_SLOW)
        log_warn(m->env->log, "disk.slow", "wal", STR(m->opt.log_dir), "sync",
                 NS(typical_sync_ns(m)), "do",
                 STR("check the disk, and the other programs that use it"));
    else if (state == DISK_HUNG)
        log_warn(m->env->log, "disk.hung", "wal", STR(m->opt.log_dir), "database",
                 STR(m->opt.storage_name), "what", STR("a write to the disk does not finish"), "do",
                 STR("check the disk and the kernel's log"));
    else
        log_info(m->env->log, "disk.recovered");
}

static void detect_stall(struct member *m, enum disk_state state)
{
    struct monitor *o = &m->monitor;
    uint64_t applied = consensus_applied(m->consensus);
    if (applied != o->applied || !consensus_awaits_disk(m->consensus)) {
        o->applied = applied;
        o->stalled_ms = 0;
        o->stalled = false;
    } else if ((state == DISK_HUNG || state == DISK_FULL) && !o->stalled) {
        o->stalled_ms += MONITOR_TICK_MS;
        o->stalled =
            o->stalled_ms >= (state == DISK_FULL ? MONITOR_STALLED_FULL_MS : MONITOR_STALLED_MS);
        /* Time out the waiting requests, so that their clients try another member. */
        if (o->stalled) {
            /* Time out only the requests whose deadline is before member_due(m), the deadline that
             * a new request would get. This spares any request that a timeout callback submits
             * again. */
            uint64_t due = member_due(m) - 1;
            propose_time_out(m, due);
            read_time_out(m, due);
        }
    }
}

void monitor_disk_tick(struct member *m)
{
    struct monitor *o = &m->monitor;
    enum disk_state state = classify(m);
    log_change(m, state);
    /* After a slow database commit, report for a while that this member is not ready to lead. If
     * all members' databases are this slow, this keeps leadership from passing from one member to
     * the next. */
    const uint64_t hung_ns = (uint64_t)MONITOR_STORAGE_HUNG_MS * NS_PER_MS;
    if (monitor_disk_committing_ns(m) >= hung_ns / 2)
        o->struggles_until_ns = env_now_ns(m->env) + hung_ns;
    detect_stall(m, state);
}

bool member_is_stalled(const struct member *m)
{
    return m->monitor.stalled && consensus_applied(m->consensus) == m->monitor.applied;
}
