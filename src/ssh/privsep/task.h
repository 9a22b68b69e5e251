/* task - work that the keeper does on a thread, so that other accounts do not wait for it. Only for
 * this folder. */
#ifndef MOAT_SSH_PRIVSEP_TASK_H
#define MOAT_SSH_PRIVSEP_TASK_H

#include "core/base/list.h"

#define TASKS_MAX 256u /* that run at once; others wait for their turn */

struct tasks {
    int finished[2]; /* a pipe; the first end is readable when tasks_complete has work */
    unsigned running;
    struct list waiting;
};

struct task {                     /* to be embedded */
    void (*run)(struct task *t);  /* on a thread, with root's rights */
    void (*done)(struct task *t); /* within tasks_complete */
    struct list link;
    int report; /* where its thread writes when it has finished */
};

void tasks_init(struct tasks *all);
void tasks_fini(struct tasks *all); /* when none runs */
void tasks_start(struct tasks *all, struct task *t);
void tasks_complete(struct tasks *all); /* one task; blocks until there is one */

#endif
