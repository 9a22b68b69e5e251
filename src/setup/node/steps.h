/* steps - runs an operation on a member as a table of named steps.
 *
 * setup.json records each finished step, so a repeated command continues with the next one. A step
 * may have been interrupted at any point, and must be repeatable. */
#ifndef MOAT_SETUP_NODE_STEPS_H
#define MOAT_SETUP_NODE_STEPS_H

#include "setup/node/node.h"

/* A step returns this, without an error message, to leave the rest to a later command. */
#define STEP_LATER RC_AGAIN

struct node_step {
    const char *name;           /* stored in setup.json; NULL ends the table */
    enum rc (*run)(void *arg);  /* a failure is described in the node's struct setup */
    enum plan_progress reaches; /* the member's state afterwards; PLAN_NONE if it is unchanged */
    bool always;                /* the step also runs when a later step is resumed */
};

struct operation {
    const char *name; /* "init", "restore", "join", "move" or "leave" */
    const struct node_step *steps;
};

/* Run the steps that have not finished yet, and save the plan after each. Nothing is saved while
 * the directory has no plan. An operation whose steps reach no state can run again. */
MUST_USE enum rc steps_run(struct node *n, const struct operation *op, void *arg);
/* Return whether the operation with this name was begun and has not finished. */
bool steps_are_pending(const struct plan *p, const char *operation);

/* Record the running step as finished now. A step that makes a new plan must call this. */
MUST_USE enum rc steps_commit(struct node *n);
/* End a join whose member the cluster has removed again. */
MUST_USE enum rc steps_abandon(struct node *n);

#endif
