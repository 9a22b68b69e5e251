/* internal_call - a call that the server makes to itself on behalf of a client.
 *
 * The Lock and Election services are made of other calls (etcd embeds a client for that). Each is
 * handled like a call of the client's own, by the same user, so the same permissions apply.
 * One call at a time; embed the struct, zeroed. */
#ifndef MOAT_SERVER_V3_INTERNAL_CALL_H
#define MOAT_SERVER_V3_INTERNAL_CALL_H

#include "server/v3/api.h"
#include "wire/etcd.h"

struct internal_answer {
    enum grpc_code code;
    const char *text;     /* of a refusal, valid for the call */
    const char *explain;  /* likewise, or NULL */
    struct slice message; /* when code is GRPC_OK; likewise */
};

struct internal_call {
    void *call;       /* NULL: no call is in progress */
    struct buf parts; /* of a large answer */
    /* Runs once, perhaps within internal_call_begin. It may begin the next call, and may free the
     * struct. */
    void (*done)(struct internal_call *e, const struct internal_answer *answer);
};

/* Call a unary method: "/etcdserverpb.KV/Range". The caller sets e->done before. Of the client's
 * call, which is looked at now alone, its token and name count. */
void internal_call_begin(struct internal_call *e, struct api *a, const struct rpc_call *client,
                         const char *path, const struct wire_message *m, const void *request);
/* done is not called. A request that is in the log already still takes effect. */
void internal_call_cancel(struct internal_call *e);
/* Make a call whose outcome does not matter. */
void internal_call_send(struct api *a, const struct rpc_call *client, const char *path,
                        const struct wire_message *m, const void *request);

#endif
