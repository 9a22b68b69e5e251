#include "sim/lib/schedule.h"

#include "core/env/env.h"

static uint64_t due(struct schedule *l, const struct sim_workers *w, struct rng *rng,
                    uint64_t now_ns, enum worker_queue queue)
{
    struct job_times *c = &l->v[queue];
    if (sim_workers_idle(w, queue)) {
        *c = (struct job_times){0};
        return UINT64_MAX;
    }
    if (c->begin_ns == 0) {
        bool slow = !l->steady && rng_chance(rng, 20000);
        uint64_t most = slow ? 300 * (uint64_t)NS_PER_MS : 2 * (uint64_t)NS_PER_MS;
        c->begin_ns = now_ns + 1 + rng_below(rng, most);
        if (l->slow.queues >> queue & 1 && now_ns < l->slow.until_ns)
            c->begin_ns += l->slow.ns;
        c->end_ns = c->begin_ns + rng_below(rng, NS_PER_MS);
    }
    uint64_t at = w->queues[queue].ran ? c->end_ns : c->begin_ns;
    return at < l->hung_until_ns && l->hung_queues >> queue & 1 ? l->hung_until_ns : at;
}

enum worker_queue schedule_next(struct schedule *l, const struct sim_workers *w, struct rng *rng,
                                uint64_t now_ns, uint64_t *due_ns)
{
    enum worker_queue first = QUEUE_COUNT;
    for (enum worker_queue queue = 0; queue < QUEUE_COUNT; queue++) {
        uint64_t at = due(l, w, rng, now_ns, queue);
        if (at >= *due_ns)
            continue;
        *due_ns = at;
        first = queue;
    }
    return first;
}

void schedule_step(struct schedule *l, struct sim_workers *w, enum worker_queue queue)
{
    if (!w->queues[queue].ran) {
        sim_workers_begin(w, queue);
        return;
    }
    l->v[queue] = (struct job_times){0};
    sim_workers_finish(w, queue);
}
