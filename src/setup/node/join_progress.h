/* join_progress - shows how much data the joining member has received.
 *
 * It reads the metrics of the member's own server, which work with a leader of any release and
 * need no route to the other members. If they cannot be read, nothing is shown. */
#ifndef MOAT_SETUP_NODE_JOIN_PROGRESS_H
#define MOAT_SETUP_NODE_JOIN_PROGRESS_H

#include "core/cli/progress.h"
#include "net/io/blocking.h"
#include "setup/node/node.h"

struct join_progress {
    const struct node *n;
    const char *url; /* of the server, on this machine */
    struct blocking_loop *loop;
    struct timer tick;
    struct progress progress;
};

/* Show the progress whenever `loop` is waiting. n and loop are borrowed until join_progress_stop,
 * which erases the line. */
void join_progress_start(struct join_progress *p, const struct node *n, struct blocking_loop *loop);
void join_progress_stop(struct join_progress *p);

#endif
