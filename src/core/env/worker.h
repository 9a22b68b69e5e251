/* worker - the interface for running jobs outside the loop thread.
 *
 * A job's `run` is called on a worker thread and may block. Its `done` is then called on the loop
 * thread. QUEUE_WAL and QUEUE_STORE run one job at a time, in order; the other queues may run
 * several at once, in any order. A job must stay valid until its `done` is called. The simulator
 * runs all queues on its one thread, at times that it chooses. */
#ifndef MOAT_CORE_ENV_WORKER_H
#define MOAT_CORE_ENV_WORKER_H

struct workers;

enum worker_queue {
    QUEUE_WAL,   /* WAL writes and syncs */
    QUEUE_STORE, /* database commits */
    QUEUE_POOL,  /* slow work, such as snapshots and password hashes */
    QUEUE_KEYS,  /* public-key operations of handshakes; nothing waits for this queue to empty */
    QUEUE_FILES, /* reads of TLS files, which can block on a hung file system; one job at a time */
    QUEUE_READ,  /* reads of database pages that are not in memory; threads start on demand */
    QUEUE_COUNT
};

struct job {
    void (*run)(struct job *job);
    void (*done)(struct job *job);
    struct job *next; /* private to the queue */
};

struct workers_ops {
    void (*submit)(struct workers *w, enum worker_queue queue, struct job *job);
    /* Block until the queue has run every submitted job, and call their `done` functions in
     * order. */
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
