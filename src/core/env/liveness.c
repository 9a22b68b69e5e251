#include "core/env/liveness.h"

static void on_tick(struct timer *t)
{
    struct liveness *l = CONTAINER_OF(t, struct liveness, tick);
    env_after(l->env, t, (uint64_t)LIVENESS_TICK_MS * NS_PER_MS);
    l->quiet_ms += LIVENESS_TICK_MS;
    if (l->quiet_ms >= LIVENESS_CHECK_MS && !l->check(l)) {
        liveness_stop(l);
    } else if (l->quiet_ms >= LIVENESS_SILENT_MS) {
        l->quiet_ms = 0;
        l->silent(l);
    }
}

void liveness_watch(struct liveness *l)
{
    l->tick.fire = on_tick;
    if (!timer_active(&l->tick))
        env_after(l->env, &l->tick, (uint64_t)LIVENESS_TICK_MS * NS_PER_MS);
}

void liveness_heard(struct liveness *l)
{
    l->quiet_ms = 0;
}

void liveness_stop(struct liveness *l)
{
    timer_stop(l->env->timers, &l->tick);
    l->quiet_ms = 0;
}
