/* gate - lets a server delay or reject the requests of some callers, before their methods run.
 *
 * A message that the gate holds stays in its call, and later messages of that call wait behind it.
 * Other calls on the same connection are not affected. A large message can be held before it has
 * arrived: its client then cannot send more than the first flow-control window (HTTP_WINDOW_FIRST).
 *
 * The gate keeps its own state in rpc_call.gated. */
#ifndef MOAT_ETCD_RPC_GATE_H
#define MOAT_ETCD_RPC_GATE_H

#include "etcd/rpc/rpc.h"

struct rpc_gate {
    /* Called once for each message. Return true to hold the message until rpc_gate_release. Also
     * return true after calling rpc_gate_reject. */
    bool (*holds)(struct rpc_gate *g, struct rpc_call *call, struct slice message);
    /* Like `holds`, for the large message of a unary call that has begun to arrive. In JSON, bytes
     * is an estimate. `holds` is still called for the complete message, possibly before
     * rpc_gate_release. */
    bool (*holds_large)(struct rpc_gate *g, struct rpc_call *call, size_t bytes);
    /* Called when the transport has finished with a call whose gated.owner is set. */
    void (*closed)(struct rpc_gate *g, struct rpc_call *call);
    bool wants_sizes; /* holds_large is called only while this is true */
};

/* Let a held message pass. The call may end before this function returns. */
void rpc_gate_release(struct rpc_call *call);
/* End a call with an error. A streaming method is notified as if its client had disconnected. */
void rpc_gate_reject(struct rpc_call *call, enum etcd_error error, const char *explain);
/* Replace the call's origin (rpc_call_origin), so that calls on several connections share one turn
 * in the fair queues. */
void rpc_gate_set_origin(struct rpc_call *call, uint64_t origin);
/* Call fn for each open call that a method with rpc_stream_ops serves. fn may end that call. */
void rpc_gate_each_stream(struct rpc_server *s, void (*fn)(void *arg, struct rpc_call *call));
/* Return the approximate memory used per byte of the call's protobuf responses. JSON is about twice
 * as large. */
static inline size_t rpc_gate_expansion(const struct rpc_call *call)
{
    return call->json ? 2 : 1;
}

#endif
