#include "setup/node/steps.h"

/* The member's state counts too: earlier releases stored nothing else, and another operation may
 * have run since. */
static bool is_finished(const struct plan *p, const struct operation *op,
                        const struct node_step *step)
{
    for (; step->name; step++) {
        if (steps_are_pending(p, op->name) && strcmp(p->finished, step->name) == 0)
            return true;
        if (step->reaches != PLAN_NONE && step->reaches <= p->progress &&
            p->progress != PLAN_FAILED)
            return true;
    }
    return false;
}

enum rc steps_run(struct node *n, const struct operation *op, void *arg)
{
    enum rc rc = RC_OK;
    for (const struct node_step *step = op->steps; step->name && rc == RC_OK; step++) {
        if (!step->always && is_finished(&n->plan, op, step))
            continue;
        n->operation = op;
        n->running = step;
        rc = step->run(arg);
        n->operation = op; /* the step may have run another operation */
        n->running = step;
        if (rc == STEP_LATER && n->s && n->s->err.rc == RC_OK)
            return RC_OK;
        if (rc == RC_OK && plan_exists(&n->plan) && !is_finished(&n->plan, op, step))
            rc = steps_commit(n);
    }
    return rc;
}

bool steps_are_pending(const struct plan *p, const char *operation)
{
    return p->operation && strcmp(p->operation, operation) == 0;
}

enum rc steps_commit(struct node *n)
{
    const struct node_step *step = n->running;
    bool is_last = !step[1].name;
    if (step->reaches != PLAN_NONE)
        n->plan.progress = step->reaches;
    n->plan.operation = is_last ? "" : n->operation->name;
    n->plan.finished = is_last ? "" : step->name;
    n->s->changed = true;
    return node_save(n);
}

enum rc steps_abandon(struct node *n)
{
    n->plan.progress = PLAN_FAILED;
    n->plan.operation = n->plan.finished = "";
    return node_save(n);
}
