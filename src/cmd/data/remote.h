/* remote - a running server that a command talks to (src/etcd/client). */
#ifndef MOAT_CMD_DATA_REMOTE_H
#define MOAT_CMD_DATA_REMOTE_H

#include "core/base/err.h"
#include "etcd/client/client.h"
#include "ssh/client/bastion.h"

#define REMOTE_CALL_MS 10000u /* time limit of a call */

struct remote {
    const char *url; /* as it was given */
    struct blocking_loop loop;
    struct client *client;
    struct client_status status;
    struct err lost; /* why no server answers; empty while one does */
};

/* The user, the files for a server with TLS, and the way there. */
struct remote_options {
    const char *user; /* NAME:PASSWORD, or NULL */
    struct tls_options tls;
    struct bastion_options ssh;
};

/* Connect to one or several URLs, separated by commas, of which one must answer. Call remote_close
 * after a failure, too. */
MUST_USE enum rc remote_open(struct remote *r, const char *urls, const struct remote_options *who,
                             struct err *err);
void remote_close(struct remote *r);

/* Make a unary call. On failure err says which server refused it, and why. */
MUST_USE enum rc remote_call(struct remote *r, enum wire_method_id m, const void *request,
                             struct arena *arena, void *response, struct err *err);
/* The sentence for r->status. */
enum rc remote_failed(struct remote *r, struct err *err);

/* Its current revision. */
MUST_USE enum rc remote_revision(struct remote *r, int64_t *out, struct err *err);

#endif
