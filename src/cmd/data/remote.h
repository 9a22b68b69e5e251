/* remote - a connection from a data command, such as import or verify, to a running server
 * (src/etcd/client). */
#ifndef MOAT_CMD_DATA_REMOTE_H
#define MOAT_CMD_DATA_REMOTE_H

#include "core/base/err.h"
#include "etcd/client/client.h"
#include "ssh/client/bastion.h"

#define REMOTE_CALL_MS 10000u /* timeout for a call */

struct remote {
    const char *url; /* as given by the user */
    struct blocking_loop loop;
    struct client *client;
    struct client_status status;
    struct err lost; /* the reason why no server is reachable; empty while a server is reachable */
};

/* How to connect to a server: the user, the TLS files and any SSH bastion. */
struct remote_options {
    const char *user; /* NAME:PASSWORD, or NULL */
    struct tls_options tls;
    struct bastion_options ssh;
};

/* Connect to a comma-separated list of URLs, at least one of which must respond. Call remote_close
 * afterwards, even on failure. */
MUST_USE enum rc remote_open(struct remote *r, const char *urls, const struct remote_options *who,
                             struct err *err);
void remote_close(struct remote *r);

/* Make a unary call. On failure, err names the server and the reason. */
MUST_USE enum rc remote_call(struct remote *r, enum wire_method_id m, const void *request,
                             struct arena *arena, void *response, struct err *err);
/* Set err to a message that describes the failure in r->status, and return the error code. */
enum rc remote_failed(struct remote *r, struct err *err);

/* Get the server's current revision. */
MUST_USE enum rc remote_revision(struct remote *r, int64_t *out, struct err *err);

#endif
