/* inbox - queues the messages of a call that its method has not received yet. Private to this
 * folder. */
#ifndef MOAT_ETCD_RPC_INBOX_H
#define MOAT_ETCD_RPC_INBOX_H

#include "etcd/rpc/rpc.h"

/* Append a message, taking ownership of it, and add its size to call->in.unread. */
void inbox_append(struct rpc_call *call, struct buf *message);
/* Remove the first message, which the caller then owns. The inbox must not be empty. */
struct buf inbox_take(struct rpc_call *call);

/* Take ownership of a message and put it first in the call's queue. No message is delivered until
 * inbox_take has removed this one. */
void inbox_hold(struct rpc_call *call, struct buf *message);
/* Return true if the first message waits because of inbox_hold. */
bool inbox_is_held(const struct rpc_call *call);

/* Ask the callback rpc_options.defers whether the message must wait. If so, take ownership of the
 * message, put it first in the call's queue and return true. */
MUST_USE bool inbox_defer(struct rpc_call *call, struct buf *message);
/* Check each deferred message again, and call resume for the calls that no longer have to wait. */
void inbox_retry(struct rpc_server *s, void (*resume)(struct rpc_call *call));

#endif
