#include "etcd/rpc/inbox.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "etcd/rpc/inner.h"

#include <stdlib.h>

struct inbox_item {
    struct list link; /* entry in the call's queue of undelivered messages */
    struct buf message;
    /* Used only if the server has postponed the message (rpc_options.defers): the entry in
     * rpc_server.deferred, the message's call, and the time when the wait began. */
    struct list deferred;
    struct rpc_call *call;
    uint64_t since_ns;
};

static struct inbox_item *insert(struct rpc_call *call, struct buf *message, struct list *before)
{
    struct inbox_item *item = mem_zalloc(sizeof(*item));
    item->message = *message;
    *message = (struct buf){0};
    list_init(&item->deferred);
    list_add_tail(before, &item->link);
    call->in.unread += item->message.n + RPC_MESSAGE_COST;
    return item;
}

void inbox_append(struct rpc_call *call, struct buf *message)
{
    insert(call, message, &call->in.inbox);
}

struct buf inbox_take(struct rpc_call *call)
{
    struct list *first = list_pop(&call->in.inbox);
    must(first);
    struct inbox_item *item = CONTAINER_OF(first, struct inbox_item, link);
    struct buf message = item->message;
    list_remove(&item->deferred);
    free(item);
    call->in.deferred = false;
    call->in.unread -= message.n + RPC_MESSAGE_COST;
    return message;
}

void inbox_hold(struct rpc_call *call, struct buf *message)
{
    insert(call, message, call->in.inbox.next);
    call->in.deferred = true;
}

bool inbox_is_held(const struct rpc_call *call)
{
    return call->in.deferred &&
           list_empty(&CONTAINER_OF(call->in.inbox.next, struct inbox_item, link)->deferred);
}

bool inbox_defer(struct rpc_call *call, struct buf *message)
{
    struct rpc_server *s = call->server;
    if (!s->opt.defers || !s->opt.defers(s->opt.arg, call, buf_slice(message), 0))
        return false;
    struct inbox_item *item = insert(call, message, call->in.inbox.next);
    item->call = call;
    item->since_ns = env_now_ns(s->opt.env);
    list_add_tail(&s->deferred, &item->deferred);
    call->in.deferred = true;
    return true;
}

void inbox_retry(struct rpc_server *s, void (*resume)(struct rpc_call *call))
{
    uint64_t now = env_now_ns(s->opt.env);
    struct list waiting;
    list_init(&waiting);
    list_move_all(&waiting, &s->deferred);
    for (struct list *link = list_pop(&waiting); link; link = list_pop(&waiting)) {
        struct inbox_item *item = CONTAINER_OF(link, struct inbox_item, deferred);
        if (s->opt.defers(s->opt.arg, item->call, buf_slice(&item->message), now - item->since_ns))
            list_add_tail(&s->deferred, link);
        else
            resume(item->call);
    }
}
