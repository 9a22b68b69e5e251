/* schedule - decides when the threads of a simulated server start and finish their jobs. */
#ifndef MOAT_SIM_LIB_SCHEDULE_H
#define MOAT_SIM_LIB_SCHEDULE_H

#include "core/base/rng.h"
#include "sim/lib/workers.h"

struct schedule {
    struct job_times {
        uint64_t begin_ns; /* when the queue's next job runs; 0 if not decided yet */
        uint64_t end_ns;   /* when that job finishes */
    } v[QUEUE_COUNT];
    bool steady; /* no job takes more than 3 ms, unless its queue is slow or hung */
    /* Until until_ns, each job of these queues (a bit set) takes ns longer. */
    struct schedule_delay {
        unsigned queues;
        uint64_t ns;
        uint64_t until_ns;
    } slow;
    /* No job of these queues (a bit set) begins or ends before hung_until_ns. */
    unsigned hung_queues;
    uint64_t hung_until_ns;
};

/* If some queue has a step before *due_ns, return the queue with the earliest step and set *due_ns
 * to its time. Otherwise return QUEUE_COUNT. */
enum worker_queue schedule_next(struct schedule *l, const struct sim_workers *w, struct rng *rng,
                                uint64_t now_ns, uint64_t *due_ns);
/* Run the queue's next step, which is either a job's `run` or its `done` callback. */
void schedule_step(struct schedule *l, struct sim_workers *w, enum worker_queue queue);

#endif
