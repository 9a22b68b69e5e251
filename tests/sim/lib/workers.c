#include "sim/lib/workers.h"

#include "core/base/cc.h"
#include "core/base/must.h"

static struct sim_workers *of(struct workers *w)
{
    return CONTAINER_OF(w, struct sim_workers, workers);
}

static void submit(struct workers *workers, enum worker_queue queue, struct job *job)
{
    struct sim_queue *l = &of(workers)->queues[queue];
    job->next = NULL;
    if (l->last)
        l->last->next = job;
    else
        l->first = job;
    l->last = job;
}

static void drain(struct workers *workers, enum worker_queue queue)
{
    while (sim_workers_run_one(of(workers), queue)) {
    }
}

static const struct workers_ops ops = {.submit = submit, .drain = drain};

void sim_workers_init(struct sim_workers *w)
{
    *w = (struct sim_workers){.workers.ops = &ops};
}

bool sim_workers_begin(struct sim_workers *w, enum worker_queue queue)
{
    struct sim_queue *l = &w->queues[queue];
    struct job *job = l->first;
    if (!job || l->ran)
        return false;
    l->first = job->next;
    if (!l->first)
        l->last = NULL;
    l->ran = job;
    job->run(job);
    return true;
}

bool sim_workers_finish(struct sim_workers *w, enum worker_queue queue)
{
    struct sim_queue *l = &w->queues[queue];
    struct job *job = l->ran;
    if (!job)
        return false;
    l->ran = NULL;
    job->done(job);
    return true;
}

bool sim_workers_run_one(struct sim_workers *w, enum worker_queue queue)
{
    if (!w->queues[queue].ran && !sim_workers_begin(w, queue))
        return false;
    return sim_workers_finish(w, queue);
}

void sim_workers_forget(struct sim_workers *w)
{
    for (int i = 0; i < QUEUE_COUNT; i++)
        w->queues[i] = (struct sim_queue){0};
}
