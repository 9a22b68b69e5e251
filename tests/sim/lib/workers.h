/* workers - implements the job queues of core/env/worker.h on a single thread, so that the
 * simulation decides when each job runs.
 *
 * A job's `run` and `done` callbacks are separate steps. As with real threads, anything may happen
 * between them. */
#ifndef MOAT_SIM_LIB_WORKERS_H
#define MOAT_SIM_LIB_WORKERS_H

#include "core/env/worker.h"

#include <stdbool.h>
#include <stddef.h>

struct sim_queue {
    struct job *first;
    struct job *last;
    struct job *ran; /* the job whose `run` has returned and whose `done` is still to be called */
};

struct sim_workers {
    struct workers workers;
    struct sim_queue queues[QUEUE_COUNT];
};

void sim_workers_init(struct sim_workers *w);

static inline bool sim_workers_idle(const struct sim_workers *w, enum worker_queue queue)
{
    return !w->queues[queue].first && !w->queues[queue].ran;
}

/* Call `run` of the queue's next job. Returns false if there is no job, or if the previous job's
 * `done` has not been called. */
bool sim_workers_begin(struct sim_workers *w, enum worker_queue queue);

/* Call `done` of the job that has run. Returns false if there is no such job. */
bool sim_workers_finish(struct sim_workers *w, enum worker_queue queue);

/* Run one job to completion, beginning it if necessary. Returns false if the queue is idle. */
bool sim_workers_run_one(struct sim_workers *w, enum worker_queue queue);

/* Drop all jobs without calling their callbacks, as when the process dies. */
void sim_workers_forget(struct sim_workers *w);

#endif
