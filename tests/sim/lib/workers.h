/* workers - the job queues of core/env/worker.h on one thread: a job runs when the simulation
 * decides it.
 *
 * A job's run and its done are two separate steps, and anything may happen in between, as with real
 * threads. */
#ifndef MOAT_SIM_LIB_WORKERS_H
#define MOAT_SIM_LIB_WORKERS_H

#include "core/env/worker.h"

#include <stdbool.h>
#include <stddef.h>

struct sim_queue {
    struct job *first;
    struct job *last;
    struct job *ran; /* run has returned, done has not been called */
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

/* Call run of the queue's next job; false when there is none, or one waits for its done. */
bool sim_workers_begin(struct sim_workers *w, enum worker_queue queue);

/* Call done of the job that ran; false when none did. */
bool sim_workers_finish(struct sim_workers *w, enum worker_queue queue);

/* Run a job completely: begin it if necessary, then finish it. False when the queue is idle. */
bool sim_workers_run_one(struct sim_workers *w, enum worker_queue queue);

/* The process died: forget all jobs, without a call. */
void sim_workers_forget(struct sim_workers *w);

#endif
