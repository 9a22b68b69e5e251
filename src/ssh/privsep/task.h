/* task - work that the privileged helper runs on a thread, so that other accounts do not wait for
 * it. Private to this folder. */
#ifndef MOAT_SSH_PRIVSEP_TASK_H
#define MOAT_SSH_PRIVSEP_TASK_H

#include "core/base/list.h"

#define TASKS_MAX 256u /* limit on running tasks; further tasks are queued */

struct tasks {
    int finished[2]; /* a pipe whose read end becomes readable when a task has finished */
    unsigned running;
    struct list waiting;
};

struct task {                     /* Embed this in the struct that holds the task's data. */
    void (*run)(struct task *t);  /* Runs on a thread, with root's permissions. */
    void (*done)(struct task *t); /* Called from tasks_complete. */
    struct list link;
    int report; /* the descriptor to which the thread writes when it has finished */
};

void tasks_init(struct tasks *all);
void tasks_fini(struct tasks *all); /* No task may be running. */
void tasks_start(struct tasks *all, struct task *t);
/* Complete one finished task, blocking until there is one. */
void tasks_complete(struct tasks *all);

#endif
