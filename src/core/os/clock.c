#include "core/os/clock.h"

#include "core/base/must.h"

#include <time.h>

static uint64_t read_ns(clockid_t id)
{
    struct timespec ts;
    must(clock_gettime(id, &ts) == 0);
    return (uint64_t)ts.tv_sec * NS_PER_S + (uint64_t)ts.tv_nsec;
}

uint64_t os_clock_now_ns(void)
{
    return read_ns(CLOCK_MONOTONIC);
}

int64_t os_clock_wall_ms(void)
{
    return (int64_t)(read_ns(CLOCK_REALTIME) / NS_PER_MS);
}

static uint64_t mono_ns(struct clock *c)
{
    (void)c;
    return os_clock_now_ns();
}

static uint64_t wall_ns(struct clock *c)
{
    (void)c;
    return read_ns(CLOCK_REALTIME);
}

void os_clock_init(struct clock *c)
{
    *c = (struct clock){.mono_ns = mono_ns, .wall_ns = wall_ns};
}
