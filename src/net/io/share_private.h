/* share_private - the functions by which connections, listeners and the event loop use a time
 * budget (net/io/share.h). */
#ifndef MOAT_NET_IO_SHARE_PRIVATE_H
#define MOAT_NET_IO_SHARE_PRIVATE_H

#include "core/base/list.h"
#include "net/io/share.h"

struct share_event { /* embedded in a connection or listener; list_remove(&link) cancels it */
    struct list link;
    void (*serve)(struct share_event *e);
};

struct io_share *share_hold(struct io_share *share); /* adds a reference; accepts NULL */

/* Handle a socket event now, or queue it if the time budget is used up. Returns true if the event
 * was queued; the caller must then stop polling the socket. */
bool share_defers(struct io_share *share, struct share_event *e);
/* Call conn_flush now, or queue the call if the time budget is used up. The connection must have a
 * time budget, and must not be in a flush list. */
void share_flush(struct io_conn *c);
/* Run the deferred work of each group of sockets, within the group's remaining time budgets. Called
 * at the end of a loop iteration. */
void shares_serve(struct io_loop *loop);

#endif
