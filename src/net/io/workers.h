/* workers - threads, as struct workers (core/env/worker.h).
 *
 * QUEUE_WAL and QUEUE_STORE have a thread each, the others a few. A thread that has run a job puts
 * it on its queue's list of finished ones and calls notify, from that thread; the loop's thread
 * then calls io_workers_complete, which runs the done callbacks. Within a queue done runs in the
 * order in which the jobs finished, also when a done callback itself drains the queue. */
#ifndef MOAT_NET_IO_WORKERS_H
#define MOAT_NET_IO_WORKERS_H

#include "core/base/err.h"
#include "core/env/worker.h"

#include <pthread.h>

struct io_workers;

/* Start a thread without signals, which only the loop thread handles: none may interrupt a sync. 0,
 * or an errno. */
int io_thread_start(pthread_t *out, void *(*run)(void *arg), void *arg, const char *name);

/* notify is called with arg, on any thread, when there may be something to complete. */
MUST_USE enum rc io_workers_new(unsigned pool_threads, void (*notify)(void *arg), void *arg,
                                struct io_workers **out, struct err *err);

/* Drain every queue, end the threads. */
void io_workers_free(struct io_workers *ws);

struct workers *io_workers_env(struct io_workers *ws);
void io_workers_complete(struct io_workers *ws);

#endif
