/* bootstrap_request - `moat bootstrap`: permits the servers of a members file, once, to create
 * their cluster. Unlike a flag, the permission is gone when the volumes are lost later. */
#ifndef MOAT_SERVER_RUN_BOOTSTRAP_REQUEST_H
#define MOAT_SERVER_RUN_BOOTSTRAP_REQUEST_H

#include "net/tls/tls.h"

struct bootstrap_request {
    const char *members_file;
    struct tls_options tls;
    void (*on_waiting)(const char *reason); /* called when the reason changes */
};

/* Block until a listed server belongs to a cluster, and return that cluster's ID. Fails if the file
 * is invalid, or when its bootstrap-until has passed. */
MUST_USE enum rc bootstrap_request_run(const struct bootstrap_request *b, uint64_t *cluster,
                                       struct err *err);

#endif
