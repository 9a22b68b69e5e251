#include "etcd/rpc/gate.h"

#include "etcd/rpc/inbox.h"
#include "etcd/rpc/inner.h"

/* Otherwise each request of a flood would be logged as slow. */
static void discount_delay(struct rpc_call *call)
{
    if (!call->method->stream)
        call->in.begun_ns = env_now_ns(call->server->opt.env);
}

void rpc_gate_release(struct rpc_call *call)
{
    if (rpc_gone(call) || call->in.finished)
        return;
    discount_delay(call);
    if (inbox_is_held(call))
        call_deliver_held(call);
    else
        call->in.ops->proceed(call->in.transport);
}

void rpc_gate_reject(struct rpc_call *call, enum etcd_error error, const char *explain)
{
    discount_delay(call);
    call_reject(call, etcd_error_code(error), etcd_error_text(error), explain);
}

void rpc_gate_set_origin(struct rpc_call *call, uint64_t origin)
{
    call->in.origin = origin;
}

bool gate_wants_sizes(const struct rpc_server *s)
{
    return s->opt.gate && s->opt.gate->wants_sizes;
}

bool gate_announce(const struct rpc_server *s, void *call, size_t bytes)
{
    return !s->opt.gate->holds_large(s->opt.gate, call, bytes);
}

/* Without a gate, the handle of a call need not be a struct rpc_call. */
uint64_t gate_origin(const struct rpc_server *s, const void *call, struct http_stream *stream)
{
    return s->opt.gate && call ? rpc_call_origin(call) : (uintptr_t)http_stream_conn(stream);
}
