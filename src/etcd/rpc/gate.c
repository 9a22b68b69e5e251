#include "etcd/rpc/gate.h"

#include "etcd/rpc/inbox.h"
#include "etcd/rpc/inner.h"

/* Memory of an idle call in bytes, including its transport and its HTTP stream. */
#define CALL_COST 3072u

/* Restart a unary call's clock, so that the time for which the server held the call back on purpose
 * does not count towards its duration. Otherwise every request of a flood would be logged as
 * slow. */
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

void rpc_gate_each_stream(struct rpc_server *s, void (*fn)(void *arg, struct rpc_call *call))
{
    list_each (item, &s->streams) {
        struct rpc_call *call = CONTAINER_OF(item, struct rpc_call, in.link);
        if (call->in.served && !call->in.finished && !rpc_gone(call))
            fn(s->opt.arg, call);
    }
}

/* Record the call's current memory use on its HTTP stream. The amount is kept there because the
 * stream outlives the call: a call closes as soon as its last response is queued, and the stream
 * holds that response until it is sent. */
void gate_account(const struct rpc_call *call)
{
    const struct call_inner *in = &call->in;
    size_t request = in->finished ? 0 : in->charged + call->arena.total;
    size_t response = in->queued + (in->finished ? 0 : call->gated.reserved);
    if (call->gated.stream)
        http_stream_account(call->gated.stream, call->gated.account,
                            CALL_COST + request + response * rpc_gate_expansion(call));
}

bool gate_wants_sizes(const struct rpc_server *s)
{
    return s->opt.gate && s->opt.gate->wants_sizes;
}

bool gate_announce(const struct rpc_server *s, void *call, size_t bytes)
{
    return !s->opt.gate->holds_large(s->opt.gate, call, bytes);
}

/* Return the ID by which requests are grouped for fair scheduling. By default, the ID identifies
 * the connection. `call` is used only if opt.gate is set, because without opt.gate it may point to
 * another type than struct rpc_call (see rpc_options.dispatch). */
uint64_t gate_origin(const struct rpc_server *s, const void *call, struct http_stream *stream)
{
    return s->opt.gate && call ? rpc_call_origin(call) : (uintptr_t)http_stream_conn(stream);
}
