/* share_private - how connections, listeners and the loop use a share. */
#ifndef MOAT_NET_IO_SHARE_PRIVATE_H
#define MOAT_NET_IO_SHARE_PRIVATE_H

#include "core/base/list.h"
#include "net/io/share.h"

struct share_event { /* to be embedded; list_remove of `link` cancels it */
    struct list link;
    void (*serve)(struct share_event *e);
};

struct io_share *share_hold(struct io_share *share); /* takes NULL */

/* Serve the event now, or queue it. True: it is queued, and the caller must stop polling. */
bool share_defers(struct io_share *share, struct share_event *e);
/* conn_flush, now or later, of a connection that has a share and is in no list of dirty ones. */
void share_flush(struct io_conn *c);
/* At the end of a turn: give each share that has queued work the rest of its budgets. */
void shares_serve(struct io_loop *loop);

#endif
