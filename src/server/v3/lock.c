/* The Lock service (etcd's v3lock.proto). */
#include "core/base/mem.h"
#include "server/v3/inner.h"
#include "server/v3/lock_waiter.h"

#include <stdlib.h>

/* Fail with the gRPC code Unknown, as etcd does. Its lock service passes on the errors of an
 * internal client unchanged, and gRPC reports those as Unknown. */
void lock_refuse(struct rpc_call *call, const char *text, const char *explain)
{
    rpc_fail(call, GRPC_UNKNOWN, text, explain);
}

static void lock_done(struct lock_waiter *c, const char *error, const char *explain)
{
    struct rpc_call *call = c->client;
    if (error) {
        lock_refuse(call, error, explain);
    } else {
        const struct pb_lock_response out = {.header = &c->checked, .key = buf_slice(&c->key)};
        api_reply(call, &wire_lock_response, &out);
    }
    lock_waiter_end(c);
    free(c);
}

void serve_lock(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_lock_request r;
    if (!api_decode(call, &wire_lock_request, message, &r))
        return;
    struct lock_waiter *c = mem_alloc(sizeof(*c));
    *c = (struct lock_waiter){
        .api = arg, .client = call, .name = r.name, .lease = r.lease, .done = lock_done};
    call->user = c;
    lock_waiter_begin(c);
}

static void lock_closed(void *arg, struct rpc_call *call)
{
    struct lock_waiter *c = call->user;
    (void)arg;
    lock_waiter_withdraw(c);
    lock_waiter_end(c);
    free(c);
}

const struct rpc_stream_ops lock_ops = {.closed = lock_closed, .unary = true};

/* ---- Unlock ---- */

struct unlocking {
    struct internal_call internal_call;
    struct rpc_call *call;
};

static void unlocked(struct internal_call *e, const struct internal_answer *answer)
{
    struct unlocking *u = CONTAINER_OF(e, struct unlocking, internal_call);
    struct rpc_call *call = u->call;
    struct pb_delete_range_response r;
    if (answer->code != GRPC_OK) {
        lock_refuse(call, answer->text, answer->explain);
    } else if (api_decode(call, &wire_delete_range_response, answer->message, &r)) {
        const struct pb_unlock_response out = {.header = r.header};
        api_reply(call, &wire_unlock_response, &out);
    }
}

void serve_unlock(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_unlock_request r;
    if (!api_decode(call, &wire_unlock_request, message, &r))
        return;
    struct unlocking *u = arena_zalloc(&call->arena, sizeof(*u));
    const struct pb_delete_range_request request = {.key = r.key};
    u->call = call;
    u->internal_call.done = unlocked;
    internal_call_begin(&u->internal_call, arg, call, "/etcdserverpb.KV/DeleteRange",
                        &wire_delete_range_request, &request);
}
