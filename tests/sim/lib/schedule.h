/* schedule - decides when the threads of a simulated server run their jobs, and when the jobs are
 * done. */
#ifndef MOAT_SIM_LIB_SCHEDULE_H
#define MOAT_SIM_LIB_SCHEDULE_H

#include "core/base/rng.h"
#include "sim/lib/workers.h"

struct schedule {
    struct job_times {
        uint64_t begin_ns; /* when the queue's next job runs; 0: not decided */
        uint64_t end_ns;   /* when it is done */
    } v[QUEUE_COUNT];
    bool steady; /* no job takes more than 3 ms */
};

/* The queue with the earliest step, if that is before *due_ns, which then becomes the time of the
 * step; else QUEUE_COUNT. */
enum worker_queue schedule_next(struct schedule *l, const struct sim_workers *w, struct rng *rng,
                                uint64_t now_ns, uint64_t *due_ns);
/* Run the queue's next step: a job, or the job's done. */
void schedule_step(struct schedule *l, struct sim_workers *w, enum worker_queue queue);

#endif
