/* internal_call - an RPC call that the server makes to itself on behalf of a client.
 *
 * The Lock and Election services are built from such calls (etcd embeds a client for this). Each
 * call runs as the client's user, so the client's permissions apply. Embed a zeroed struct
 * internal_call; it handles one call at a time. */
#ifndef MOAT_SERVER_V3_INTERNAL_CALL_H
#define MOAT_SERVER_V3_INTERNAL_CALL_H

#include "server/v3/api.h"
#include "wire/etcd.h"

struct internal_answer {
    enum grpc_code code;
    const char *text;    /* error message; valid only during the done callback */
    const char *explain; /* explanation or NULL; valid only during the done callback */
    /* The response if code is GRPC_OK; valid only during the done callback. */
    struct slice message;
};

struct internal_call {
    void *call;       /* NULL if no call is in progress */
    struct buf parts; /* collects the parts of a large response */
    /* Called once with the result, possibly before internal_call_begin returns. The callback may
     * start the next call, or free this struct. */
    void (*done)(struct internal_call *e, const struct internal_answer *answer);
};

/* Call the unary method at path, such as "/etcdserverpb.KV/Range". Set e->done first. Only the
 * token and the certificate name of the client's call are used, and only during this function. */
void internal_call_begin(struct internal_call *e, struct api *a, const struct rpc_call *client,
                         const char *path, const struct wire_message *m, const void *request);
/* Cancel the call without calling done. A write that is already in the Raft log still takes
 * effect. */
void internal_call_cancel(struct internal_call *e);
/* Make an internal call and ignore its result. */
void internal_call_send(struct api *a, const struct rpc_call *client, const char *path,
                        const struct wire_message *m, const void *request);

#endif
