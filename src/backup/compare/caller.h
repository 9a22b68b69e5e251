/* caller - makes the blocking calls to a cluster with which a backup is compared or put back. */
#ifndef MOAT_BACKUP_COMPARE_CALLER_H
#define MOAT_BACKUP_COMPARE_CALLER_H

#include "core/base/err.h"
#include "etcd/client/client.h"

/* The least timeout of HashKV, which reads the whole database. */
#define CALLER_HASH_TIMEOUT_MS 600000u

struct caller {
    struct client *client;       /* not owned */
    uint64_t timeout_ms;         /* per call, including the waits for a rate limit */
    struct client_status status; /* of the last call */
};

void caller_fini(struct caller *c);

/* Make a unary call. A call that is refused with `too many requests` has had no effect, and is
 * repeated until the timeout. On failure, c->status has the reason. */
MUST_USE enum rc caller_call(struct caller *c, enum wire_method_id method, const void *request,
                             struct arena *arena, void *response);

/* Set err to "cannot WHAT: REASON" for the last call. Returns RC_PERMISSION if the user lacks a
 * right, RC_NO_SPACE if the cluster's quota is exhausted, and otherwise RC_PROTOCOL. */
enum rc caller_explain(const struct caller *c, const char *what, struct err *err);

/* Get the cluster's ID and current revision with a linearizable read of the first key under a
 * prefix. The member that answers has then applied that revision. */
MUST_USE enum rc caller_header(struct caller *c, struct slice prefix,
                               struct pb_response_header *out, struct err *err);

#endif
