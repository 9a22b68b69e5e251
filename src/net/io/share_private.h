/* share_private - the functions by which connections, listeners and the loop use a share. */
#ifndef MOAT_NET_IO_SHARE_PRIVATE_H
#define MOAT_NET_IO_SHARE_PRIVATE_H

#include "core/base/list.h"
#include "net/io/share.h"

struct share_event { /* embedded in its owner; list_remove(&link) cancels it */
    struct list link;
    void (*serve)(struct share_event *e);
};

struct io_share *share_hold(struct io_share *share); /* adds a reference; accepts NULL */

/* Serve the event now, or queue it. Returns true if it was queued; the caller must then stop
 * polling. */
bool share_defers(struct io_share *share, struct share_event *e);
/* Call conn_flush now, or queue the call. The connection must have a share, and must not be in a
 * flush list. */
void share_flush(struct io_conn *c);
/* Run the queued work of each share, within its remaining budgets. Called at the end of a loop
 * iteration. */
void shares_serve(struct io_loop *loop);

#endif
