/* inbox - the messages of a call that its method has not received yet; for this folder only. */
#ifndef MOAT_ETCD_RPC_INBOX_H
#define MOAT_ETCD_RPC_INBOX_H

#include "etcd/rpc/rpc.h"

/* Take the message over, and count it in call->in.unread. */
void inbox_append(struct rpc_call *call, struct buf *message);
/* Remove the first message, which the caller then owns. The inbox must not be empty. */
struct buf inbox_take(struct rpc_call *call);

/* Ask rpc_options.defers. True: the message was taken over, and is the first in the inbox. */
MUST_USE bool inbox_defer(struct rpc_call *call, struct buf *message);
/* Ask again for each deferred message; resume takes those that wait no longer. */
void inbox_retry(struct rpc_server *s, void (*resume)(struct rpc_call *call));

#endif
