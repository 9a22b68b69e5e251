/* events - the lifecycle events (server/life/life.h) that callbacks have recorded, and that the
 * server has not handled yet. */
#ifndef MOAT_SERVER_RUN_EVENTS_H
#define MOAT_SERVER_RUN_EVENTS_H

#include "net/io/loop.h"
#include "server/life/life.h"

struct events {
    unsigned pending; /* set of enum life_event */
    /* The event loop while it runs for LIFE_RUN. NULL during any other step, because a step that
     * runs the loop must not be cut short. */
    struct io_loop *running;
};

static inline void events_add(struct events *e, unsigned event)
{
    e->pending |= event;
    if (e->running)
        io_loop_stop(e->running);
}

#endif
