/* process - the lifecycle state of a simulated server. Each simulator executes the steps of
 * server/life/life.h on its own model of the data directory. */
#ifndef MOAT_SIM_LIB_PROCESS_H
#define MOAT_SIM_LIB_PROCESS_H

#include "server/life/life.h"

struct sim_process { /* {0} while the server does not run */
    bool running;
    enum life_state state;
    unsigned events;
    /* A step has decided to open the member. Time passes first, so that faults can intervene. */
    bool opens;
    bool reconciles; /* of that step */
};

/* Do the step's bookkeeping, after its close and before its action. */
static inline void sim_process_enter(struct sim_process *p, const struct life_step *step)
{
    p->events &= ~step->handled;
    p->state = step->next;
    p->opens = step->action == LIFE_OPEN || step->action == LIFE_REPAIR;
    p->reconciles = step->reconciles;
}

#endif
