/* upstream_call - one request to the cluster, and its response or responses. A failed request is
 * retried when that is safe: a write only if no server has processed it, and a streaming call only
 * before its first response. */
#ifndef MOAT_PROXY_GRPC_UPSTREAM_CALL_H
#define MOAT_PROXY_GRPC_UPSTREAM_CALL_H

#include "proxy/grpc/upstream.h"

struct upstream_call {
    struct upstream_stream
        stream; /* Set the fields `up`, `method`, `who`, `lasts`, and either `client` or `probe`. */
    struct slice request; /* must stay valid until the call ends */
    /* Called for each response of a streaming call. Return false to reject the response and end the
     * call. NULL for a call with one response. */
    bool (*part)(struct upstream_call *a);
    /* Called with the response of a unary call. Return false if it is stale, to retry on another
     * endpoint. May be NULL. */
    bool (*is_fresh)(struct upstream_call *a);
    /* Called with the number of response bytes that are buffered. Return false if there is no
     * memory for them, which ends the call. May be NULL. */
    bool (*affords)(struct upstream_call *a, size_t bytes);
    /* Called when the call has ended. With GRPC_OK, `answer` holds the response of a unary call.
     * The callback may free or restart the call. */
    void (*done)(struct upstream_call *a, const struct client_status *status);
    /* While true, responses are not read, which applies backpressure to the cluster. To resume,
     * clear this flag and call upstream_stream_wake. */
    bool paused;
    struct buf answer;
    struct buf own; /* holds the encoded request for upstream_call_own */
};

void upstream_call_begin(struct upstream_call *a);
/* Begin a call under the proxy's own identity. `a` must have ended, or be zeroed except for
 * `done`. */
void upstream_call_own(struct upstream_call *a, struct upstream *up, enum wire_method_id m,
                       const void *request);
/* Decode the response into out. Returns false if it is malformed. */
MUST_USE bool upstream_call_read(const struct upstream_call *a, struct arena *arena, void *out);
/* Cancel the call and free its buffers, without calling `done`. */
void upstream_call_fini(struct upstream_call *a);

#endif
