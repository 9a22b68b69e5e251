/* env - the interface through which the code in src/db reaches the operating system.
 *
 * That code gets time, randomness, files and threads only from struct env. tests/sim/lib can
 * therefore run it with a simulated disk and clock, reproducibly from a seed. src/net/io provides
 * the real implementation, on libuv. */
#ifndef MOAT_CORE_ENV_ENV_H
#define MOAT_CORE_ENV_ENV_H

#include "core/base/log.h"
#include "core/base/rng.h"
#include "core/base/timers.h"
#include "core/env/disk.h"
#include "core/env/fault.h"
#include "core/env/worker.h"

#define NS_PER_MS 1000000u
#define NS_PER_S  1000000000u

struct clock {
    uint64_t (*mono_ns)(struct clock *c); /* monotonic time, with an arbitrary origin */
    uint64_t (*wall_ns)(struct clock *c); /* Unix time, which may jump */
};

struct metrics;

struct env {
    struct clock *clock;
    struct timers *timers; /* due times are on the mono_ns clock */
    struct rng *rng;
    struct disk *disk;
    struct workers *workers;
    struct faults *faults; /* NULL if fault injection is off */
    struct log *log;
    struct metrics *metrics; /* NULL disables counting (core/env/metrics.h) */
};

static inline uint64_t env_now_ns(const struct env *env)
{
    return env->clock->mono_ns(env->clock);
}

/* Start a timer that fires after delay_ns. */
static inline void env_after(struct env *env, struct timer *t, uint64_t delay_ns)
{
    timer_start(env->timers, t, env_now_ns(env) + delay_ns);
}

#endif
