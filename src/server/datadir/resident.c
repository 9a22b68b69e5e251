#include "server/datadir/resident.h"

#include "core/os/process.h"
#include "db/lmdb/store.h"

static void release_pages(struct job *job)
{
    store_trim_resident(CONTAINER_OF(job, struct resident, job)->storage);
}

static void on_released(struct job *job)
{
    CONTAINER_OF(job, struct resident, job)->busy = false;
}

/* Release the database's resident pages on a worker thread, because that is slow for a large
 * file. */
static void release(struct resident *r)
{
    if (r->busy)
        return;
    r->busy = true;
    r->job = (struct job){.run = release_pages, .done = on_released};
    worker_submit(r->env->workers, QUEUE_POOL, &r->job);
}

static void on_quiet(struct timer *t)
{
    struct resident *r = CONTAINER_OF(t, struct resident, quiet);
    r->released = r->stored;
    release(r);
}

static void poll_resident(struct timer *t)
{
    struct resident *r = CONTAINER_OF(t, struct resident, timer);
    if (process_resident_file_bytes() > r->max_bytes)
        release(r);
    env_after(r->env, t, RESIDENT_POLL_NS);
}

void resident_begin(struct resident *r, struct env *env, struct storage *storage, size_t max_bytes)
{
    *r = (struct resident){
        .env = env, .storage = storage, .max_bytes = max_bytes, .timer.fire = poll_resident};
    r->quiet.fire = on_quiet;
    env_after(env, &r->timer, RESIDENT_POLL_NS);
}

void resident_turn(struct resident *r, uint64_t stored)
{
    if (!r->env || stored == r->stored)
        return;
    r->stored = stored;
    if (stored - r->released >= RESIDENT_BURST)
        env_after(r->env, &r->quiet, RESIDENT_QUIET_NS);
}

void resident_compacting(struct resident *r)
{
    struct storage_stats stats;
    if (!r->env || env_now_ns(r->env) - r->checked_ns < RESIDENT_COMPACTION_NS)
        return;
    r->checked_ns = env_now_ns(r->env);
    storage_stats(r->storage, &stats);
    if (process_resident_file_bytes() > r->max_bytes / 2 + stats.file_bytes / 16)
        release(r);
}

void resident_end(struct resident *r)
{
    if (!r->env)
        return;
    timer_stop(r->env->timers, &r->timer);
    timer_stop(r->env->timers, &r->quiet);
}
