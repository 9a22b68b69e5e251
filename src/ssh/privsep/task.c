#include "ssh/privsep/task.h"

#include "core/base/must.h"
#include "net/io/workers.h"

#include <fcntl.h>
#include <unistd.h>

/* Run a task, then write its address to the pipe. The write is atomic and never blocks, because the
 * pipe has room for all running tasks. */
static void *thread_main(void *task)
{
    struct task *t = task;
    t->run(t);
    ssize_t n = write(t->report, (const void *)&task, sizeof(task));
    must(n == sizeof(task));
    return NULL;
}

void tasks_init(struct tasks *all)
{
    *all = (struct tasks){0};
    list_init(&all->waiting);
    int failed = pipe2(all->finished, O_CLOEXEC);
    must(!failed);
}

void tasks_fini(struct tasks *all)
{
    close(all->finished[0]);
    close(all->finished[1]);
}

void tasks_start(struct tasks *all, struct task *t)
{
    pthread_t thread;
    if (all->running == TASKS_MAX) {
        list_add_tail(&all->waiting, &t->link);
        return;
    }
    all->running++;
    t->report = all->finished[1];
    if (io_thread_start(&thread, thread_main, t, "moat-keeper") == 0)
        pthread_detach(thread);
    else
        thread_main(t); /* no thread available: run the task synchronously */
}

void tasks_complete(struct tasks *all)
{
    void *task;
    ssize_t n = read(all->finished[0], (void *)&task, sizeof(task));
    must(n == sizeof(task));
    all->running--;
    if (!list_empty(&all->waiting))
        tasks_start(all, CONTAINER_OF(list_pop(&all->waiting), struct task, link));
    struct task *t = task;
    t->done(t);
}
