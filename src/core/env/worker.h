/* worker - runs jobs on other threads than the loop's.
 *
 * A job's run is called on another thread and may block; then its done is called on the loop
 * thread. QUEUE_WAL and QUEUE_STORE run their jobs one at a time, in order; the others run several
 * at once, in any order. The caller's memory of a job must stay valid until done has begun. The
 * simulator runs all queues on its one thread, at times of its choosing. */
#ifndef MOAT_CORE_ENV_WORKER_H
#define MOAT_CORE_ENV_WORKER_H

struct workers;

enum worker_queue {
    QUEUE_WAL,   /* log writes and syncs */
    QUEUE_STORE, /* commits of the applied state */
    QUEUE_POOL,  /* what may take long: cold reads, hashing */
    QUEUE_KEYS,  /* what is computed with keys while connections begin; nobody drains it */
    QUEUE_FILES, /* TLS files, which may be on a mount that hangs; one job at a time */
    QUEUE_COUNT
};

struct job {
    void (*run)(struct job *job);
    void (*done)(struct job *job);
    struct job *next; /* the queue's */
};

struct workers_ops {
    void (*submit)(struct workers *w, enum worker_queue queue, struct job *job);
    /* Block the loop until the queue has run every submitted job, calling their done in order. */
    void (*drain)(struct workers *w, enum worker_queue queue);
};

struct workers {
    const struct workers_ops *ops;
};

static inline void worker_submit(struct workers *w, enum worker_queue queue, struct job *job)
{
    w->ops->submit(w, queue, job);
}

static inline void worker_drain(struct workers *w, enum worker_queue queue)
{
    w->ops->drain(w, queue);
}

#endif
