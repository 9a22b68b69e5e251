/* upstream_call - one request to the cluster, and its answer or answers. It is repeated elsewhere
 * while that does no harm: a write only if no server has seen it, a stream only before its first
 * message. */
#ifndef MOAT_PROXY_GRPC_UPSTREAM_CALL_H
#define MOAT_PROXY_GRPC_UPSTREAM_CALL_H

#include "proxy/grpc/upstream.h"

struct ask {
    struct leg leg;       /* its owner sets up, method, who, lasts, and client or probe */
    struct slice request; /* borrowed until the end */
    /* One of several answers has come. False: it is of no use, which ends the ask. NULL: there is
     * only one. */
    bool (*part)(struct ask *a);
    /* The only answer has come. False: it is out of date, and another endpoint is to be asked. May
     * be NULL. */
    bool (*is_fresh)(struct ask *a);
    /* So many bytes of answers wait. False: there is no room, which ends the ask. May be NULL. */
    bool (*affords)(struct ask *a, size_t bytes);
    /* The end; a may be freed, or begun again. With GRPC_OK the only answer is there. */
    void (*done)(struct ask *a, const struct client_status *status);
    bool paused; /* no part is taken, which stops the cluster; leg_wake goes on */
    struct buf answer;
    struct buf own; /* the request of ask_own */
};

void ask_begin(struct ask *a);
/* Ask in the proxy's own name. a is {0} but for done, or has ended. */
void ask_own(struct ask *a, struct uplink *up, enum wire_method_id m, const void *request);
/* Decode the answer. */
MUST_USE bool ask_read(const struct ask *a, struct arena *arena, void *out);
void ask_fini(struct ask *a); /* cancels it; done is not called */

#endif
