#include "net/io/trim.h"

#include "core/base/recycle.h"

#include <malloc.h>

/* Return free memory to the system. This blocks the event loop, so it is rate-limited. If it takes
 * time T, it is not done again until TRIM_PAUSE_FACTOR * T has passed. */
static void give_back(struct trim *t)
{
    uint64_t begun_ns = env_now_ns(t->env);
    timer_stop(t->env->timers, &t->timer);
    if (begun_ns < t->next_ns) {
        env_after(t->env, &t->timer, t->next_ns - begun_ns);
        return;
    }
    t->most = t->now;
    recycle_flush();
#ifdef __GLIBC__ /* malloc_trim is specific to glibc */
    (void)malloc_trim(0);
#endif
    uint64_t ended_ns = env_now_ns(t->env);
    t->next_ns = ended_ns + (ended_ns - begun_ns) * TRIM_PAUSE_FACTOR;
}

static void nobody_left(struct timer *timer)
{
    give_back(CONTAINER_OF(timer, struct trim, timer));
}

static void poll_quiet(struct timer *timer)
{
    struct trim *t = CONTAINER_OF(timer, struct trim, poll_quiet);
    bool quiet = *t->reads - t->reads_seen < TRIM_READS;
    recycle_flush(); /* empty the cache of freed blocks; their sizes may no longer be needed */
    if (quiet && t->busy)
        give_back(t);
    t->busy = !quiet;
    t->reads_seen = *t->reads;
    env_after(t->env, timer, (uint64_t)TRIM_POLL_MS * NS_PER_MS);
}

void trim_init(struct trim *t, struct env *env, const uint64_t *reads)
{
    *t = (struct trim){
        .env = env, .timer.fire = nobody_left, .poll_quiet.fire = poll_quiet, .reads = reads};
    env_after(env, &t->poll_quiet, (uint64_t)TRIM_POLL_MS * NS_PER_MS);
}

void trim_fini(struct trim *t)
{
    timer_stop(t->env->timers, &t->timer);
    timer_stop(t->env->timers, &t->poll_quiet);
}

void trim_count(struct trim *t, uint64_t connections)
{
    bool left = connections < t->now;
    t->now = connections;
    if (connections > t->most)
        t->most = connections;
    if (left && t->most - connections >= TRIM_AT_ONCE)
        give_back(t);
    else if (left && t->most - connections >= TRIM_MIN)
        env_after(t->env, &t->timer, (uint64_t)TRIM_MS * NS_PER_MS);
}
