#include "db/member/scrub.h"

#include "core/base/mem.h"
#include "core/env/metrics.h"
#include "db/member/inner.h"
#include "db/wal/damage.h"

#include <stdlib.h>

#define TRIM_POLL_NS (100ull * NS_PER_MS)

/* The state of one scrub: a background verification of the database and then the WAL, done in small
 * steps. While a step is running, only the worker thread may use this state. */
struct pass {
    bool begun;
    bool in_wal; /* the database is done, and the WAL is being verified */
    uint64_t begun_ns;
    uint64_t safe_index;   /* the database's durable index when the pass began */
    uint64_t unused_bytes; /* free space in the database file when the pass began */
    /* sequence number of the WAL segment known to be damaged when the pass began, or 0 */
    uint64_t damaged_seq;
    struct storage_check *database;
    struct wal_check wal;
    enum rc rc; /* result of the last step */
    uint64_t step_ns;
};

struct scrub {
    struct member *m;
    struct pass pass;
    struct timer next_step;
    struct job job;
    bool busy;
    bool yielding;        /* a defragmentation waits for the running step */
    bool shrink_hindered; /* the scrub's read transaction has kept free pages from being released */
    uint64_t retry_ns;    /* no scrub begins before this time */
    struct timer trim;
    uint64_t damaged_seq; /* the damaged WAL segment that was reported, or 0 */
    /* The database contains all entries up to this index, and has passed a scrub since the WAL
     * damage was reported. These entries can therefore be removed from the WAL. */
    uint64_t verified_index;
};

static bool is_halted(const struct member *m)
{
    return m->stopped[0] || storage_damage(m->storage);
}

static uint64_t unused_bytes(const struct storage_stats *stats)
{
    return stats->file_bytes > stats->used_bytes ? stats->file_bytes - stats->used_bytes : 0;
}

static void close_database(struct scrub *s)
{
    if (s->pass.database)
        s->m->storage->ops->check_close(s->pass.database);
    s->pass.database = NULL;
}

static void end_pass(struct scrub *s, uint64_t next_ns)
{
    close_database(s);
    /* The scrub's read transaction kept free pages from being returned to the file system, so
     * return them now. On a nearly full disk, do so only if a defragmentation was requested. */
    if (s->yielding || (s->shrink_hindered && !state_is_tight(s->m->state)))
        state_shrink(s->m->state);
    s->shrink_hindered = s->yielding = false;
    s->pass = (struct pass){0};
    timer_stop(s->m->env->timers, &s->next_step);
    if (s->m->opt.scrub_ns > 0)
        env_after(s->m->env, &s->next_step, next_ns);
}

static void abandon(struct scrub *s, const char *why)
{
    uint64_t delay_ns = (uint64_t)SCRUB_RETRY_MS * NS_PER_MS;
    log_debug(s->m->env->log, "storage.scrub_postponed", "why", STR(why));
    s->retry_ns = env_now_ns(s->m->env) + delay_ns;
    end_pass(s, delay_ns);
}

static void complete(struct scrub *s)
{
    struct env *env = s->m->env;
    if (s->pass.damaged_seq == s->damaged_seq)
        s->verified_index = s->pass.safe_index;
    env_gauge(env, scrub_completed, env->clock->wall_ns(env->clock) / NS_PER_S);
    log_info(env->log, "storage.scrubbed", "took", NS(env_now_ns(env) - s->pass.begun_ns));
    end_pass(s, s->m->opt.scrub_ns);
}

static enum rc step_database(struct scrub *s)
{
    struct storage *storage = s->m->storage;
    struct pass *p = &s->pass;
    enum rc rc = p->database ? RC_OK : storage->ops->check_open(storage, &p->database);
    if (rc == RC_OK)
        rc = storage->ops->check_step(p->database, SCRUB_STEP_BYTES);
    if (rc != RC_OK)
        return rc;
    close_database(s);
    p->in_wal = true;
    return RC_AGAIN;
}

static void step_run(struct job *job)
{
    struct scrub *s = CONTAINER_OF(job, struct scrub, job);
    struct pass *p = &s->pass;
    uint64_t begun_ns = env_now_ns(s->m->env);
    p->rc = p->in_wal ? wal_check_step(s->m->wal, &p->wal, SCRUB_STEP_BYTES) : step_database(s);
    p->step_ns = env_now_ns(s->m->env) - begun_ns;
}

static uint64_t pause_ns(const struct scrub *s)
{
    struct storage_stats stats;
    storage_stats(s->m->storage, &stats);
    uint64_t allowed = s->pass.unused_bytes + SCRUB_GROWTH_BYTES + stats.used_bytes / 4;
    /* Skip the pause between steps if the scrub must finish soon. That is so if the file has grown
     * too much, because free pages cannot be reused during a scrub. It is also so if a WAL segment
     * is damaged, because a follower may be waiting for its entries. */
    if (s->damaged_seq || unused_bytes(&stats) > allowed)
        return 0;
    uint64_t ms = s->pass.step_ns * SCRUB_PAUSE_FACTOR / NS_PER_MS;
    if (ms > SCRUB_PAUSE_MS_MAX)
        ms = SCRUB_PAUSE_MS_MAX;
    return (ms > SCRUB_PAUSE_MS_MIN ? ms : SCRUB_PAUSE_MS_MIN) * NS_PER_MS;
}

/* Handle the end of one step of the scrub. The next step starts from a timer, never directly, so
 * that a caller that drains the worker queue waits for at most one step. */
static void step_done(struct job *job)
{
    struct scrub *s = CONTAINER_OF(job, struct scrub, job);
    s->busy = false;
    if (s->pass.rc == RC_OK || (s->pass.in_wal && !s->m->wal))
        complete(s);
    else if (s->pass.rc != RC_AGAIN)
        abandon(s, rc_text(s->pass.rc));
    else if (s->yielding)
        abandon(s, "defragmentation");
    else
        env_after(s->m->env, &s->next_step, pause_ns(s));
}

static void begin_step(struct timer *t)
{
    struct scrub *s = CONTAINER_OF(t, struct scrub, next_step);
    struct member *m = s->m;
    struct storage_stats stats;
    storage_stats(m->storage, &stats);
    if (!s->pass.begun && !s->damaged_seq && state_is_shrinking(m->state)) {
        env_after(m->env, t, (uint64_t)SCRUB_PAUSE_MS_MAX * NS_PER_MS);
        return;
    }
    if (!s->pass.begun)
        s->pass = (struct pass){.begun = true,
                                .begun_ns = env_now_ns(m->env),
                                .safe_index = m->safe_index,
                                .unused_bytes = unused_bytes(&stats),
                                .damaged_seq = s->damaged_seq};
    /* Database pages that are freed during the scrub cannot be reused until it ends. Abandon the
     * scrub if such pages make up more than half of the free space (room_bytes, which includes
     * them). */
    bool fills_disk = unused_bytes(&stats) > s->pass.unused_bytes + stats.room_bytes / 2;
    if (is_halted(m)) {
        abandon(s, "the member has stopped");
    } else if (!s->pass.in_wal && (fills_disk || state_is_tight(m->state))) {
        abandon(s, "the disk is almost full");
    } else {
        s->busy = true;
        worker_submit(m->env->workers, QUEUE_POOL, &s->job);
    }
}

/* Take the next step towards the removal of a damaged WAL segment. */
static void trim_damage(struct timer *t)
{
    struct scrub *s = CONTAINER_OF(t, struct scrub, trim);
    struct member *m = s->m;
    struct wal_damage d = wal_damage(m->wal);
    if (d.seq != s->damaged_seq || d.seq == 0 || is_halted(m))
        return;
    env_after(m->env, t, TRIM_POLL_NS);
    if (d.trim_index == UINT64_MAX) {
        if (!wal_is_tight(m->wal) && wal_hard_is_durable(m->wal))
            wal_repeat_hard_state(m->wal); /* this write starts a new segment */
    } else if (m->safe_index < d.trim_index) {
        state_request_sync(m->state);
    } else if (s->verified_index >= d.trim_index) {
        consensus_trim(m->consensus, m->safe_index, m->safe_index - d.trim_index);
    } else if (!s->pass.begun && env_now_ns(m->env) >= s->retry_ns) {
        env_after(m->env, &s->next_step, 0);
    }
}

void member_shrink(struct member *m)
{
    struct scrub *s = m->scrub;
    state_shrink(m->state);
    if (s->busy)
        s->yielding = true;
    else if (s->pass.database)
        abandon(s, "defragmentation");
}

bool member_is_shrinking(const struct member *m)
{
    return m->scrub->yielding || state_is_shrinking(m->state);
}

struct scrub *scrub_new(struct member *m)
{
    struct scrub *s = mem_alloc(sizeof(*s));
    *s = (struct scrub){.m = m,
                        .next_step.fire = begin_step,
                        .trim.fire = trim_damage,
                        .job = {.run = step_run, .done = step_done}};
    env_gauge(m->env, scrub_interval, (m->opt.scrub_ns + NS_PER_S - 1) / NS_PER_S);
    if (m->opt.scrub_ns > 0)
        env_after(m->env, &s->next_step, (uint64_t)SCRUB_FIRST_MS * NS_PER_MS);
    return s;
}

void scrub_free(struct scrub *s)
{
    if (!s)
        return;
    struct env *env = s->m->env;
    if (s->busy)
        worker_drain(env->workers, QUEUE_POOL);
    close_database(s);
    timer_stop(env->timers, &s->next_step);
    timer_stop(env->timers, &s->trim);
    env_gauge(env, wal_damaged, 0);
    free(s);
}

void scrub_turn(struct scrub *s)
{
    struct env *env = s->m->env;
    if (s->pass.begun && state_is_shrinking(s->m->state))
        s->shrink_hindered = true;
    struct wal_damage d = s->m->wal ? wal_damage(s->m->wal) : (struct wal_damage){0};
    if (d.seq == s->damaged_seq)
        return;
    char name[WAL_NAME_BYTES];
    wal_segment_name(d.seq ? d.seq : s->damaged_seq, name);
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", s->m->opt.log_dir, name);
    s->damaged_seq = d.seq;
    s->verified_index = 0;
    env_gauge(env, wal_damaged, d.seq != 0);
    if (d.seq == 0) {
        log_info(env->log, "wal.repaired", "removed", STR(path));
        return;
    }
    env_count(env, wal_damage, 1);
    log_error(env->log, "wal.damaged", "file", STR(path), "offset", U64(d.at), "do",
              STR("check the disk, and keep this member running until it has removed the file"));
    env_after(env, &s->trim, 0);
}
