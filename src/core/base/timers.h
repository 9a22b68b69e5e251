/* timers - timers in an intrusive binary heap.
 *
 * This module never reads a clock. The event loop or the simulator passes in the time, so runs are
 * reproducible. Timers that are due at the same time fire in the order in which they were started,
 * as in libuv's src/timer.c. */
#ifndef MOAT_CORE_BASE_TIMERS_H
#define MOAT_CORE_BASE_TIMERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TIMERS_NEVER UINT64_MAX

struct timer {
    void (*fire)(struct timer *t);
    uint64_t due_ns;
    uint64_t seq;
    size_t slot; /* heap index plus one, or 0 if the timer is stopped */
};

struct timers {
    struct timer **heap;
    size_t n;
    size_t cap;
    uint64_t seq;
    uint64_t now_ns; /* the time last passed to timers_run */
};

void timers_fini(struct timers *ts);

/* Start or reschedule a timer. When it is due, timers_run stops it and calls `fire` once. */
void timer_start(struct timers *ts, struct timer *t, uint64_t due_ns);
void timer_stop(struct timers *ts, struct timer *t); /* does nothing if the timer is stopped */

static inline bool timer_active(const struct timer *t)
{
    return t->slot != 0;
}

/* Fire all timers that are due at now_ns. If a callback starts a timer, that timer does not fire
 * before the next call of timers_run. */
void timers_run(struct timers *ts, uint64_t now_ns);

/* Stop and return the next due timer without firing it, or return NULL if none is due. Use this
 * instead of timers_run to handle several due timers together. */
struct timer *timers_take(struct timers *ts, uint64_t now_ns);

/* Return the time at which the next timer is due, or TIMERS_NEVER. */
uint64_t timers_next(const struct timers *ts);

#endif
