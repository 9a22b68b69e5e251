#include "backup/writer/lane.h"

#include "core/base/must.h"
#include "net/io/workers.h"

#include <sys/eventfd.h>

static void finish(struct lane *l)
{
    atomic_store(&l->done, true);
    (void)eventfd_write(l->wake_fd, 1);
}

static void *run(void *arg)
{
    struct lane *l = arg;
    l->rc = l->job(l->arg, l->store, &l->err);
    finish(l);
    return NULL;
}

/* A thread for each job costs far less than the request that the job makes. */
void lane_start(struct lane *l, lane_job *job, void *arg)
{
    must(!l->busy);
    l->busy = true;
    l->job = job;
    l->arg = arg;
    l->err = (struct err){0};
    atomic_store(&l->done, false);
    int failure = io_thread_start(&l->thread, run, l, l->name);
    l->has_thread = failure == 0;
    if (l->has_thread)
        return;
    l->rc = err_set(&l->err, RC_LIMIT, "cannot start a thread: %s", strerrordesc_np(failure));
    finish(l);
}

static void join(struct lane *l)
{
    if (l->has_thread)
        pthread_join(l->thread, NULL);
    l->has_thread = l->busy = false;
}

enum rc lane_poll(struct lane *l, struct err *err)
{
    if (!l->busy || !atomic_load(&l->done))
        return RC_AGAIN;
    join(l);
    must(l->rc != RC_AGAIN);
    if (l->rc != RC_OK)
        err_set(err, l->rc, "%s", l->err.text[0] ? l->err.text : rc_text(l->rc));
    return l->rc;
}

void lane_close(struct lane *l)
{
    if (l->busy)
        backup_store_cancel(l->store);
    join(l);
    backup_store_close(l->store);
    l->store = NULL;
}
