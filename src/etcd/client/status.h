/* status - the result of a gRPC call, and its error message.
 *
 * The messages match etcd's Go client. An error that etcd defines is printed as its text alone, and
 * any other as "rpc error: code = Unavailable desc = ...". */
#ifndef MOAT_ETCD_CLIENT_STATUS_H
#define MOAT_ETCD_CLIENT_STATUS_H

#include "core/base/buf.h"
#include "wire/status.h"

struct client_status {
    enum grpc_code code;
    struct buf text; /* the decoded grpc-message header */
    /* The decoded moat-explain header, in which a moat server explains the error. May be empty. */
    struct buf explain;
    unsigned http; /* HTTP status of a response that was not gRPC; otherwise 0 */
};

void client_status_fini(struct client_status *s);
/* Set a status that the client generates itself. */
void client_status_set(struct client_status *s, enum grpc_code code, const char *fmt, ...)
    PRINTF(3, 4);
void client_status_copy(struct client_status *to, const struct client_status *from);

/* Set the message or the explanation from a percent-encoded header value (gRPC's PROTOCOL-HTTP2,
 * Status-Message). */
void client_status_message(struct client_status *s, struct slice value);
void client_status_explain(struct client_status *s, struct slice value);

/* Return true if the status is the etcd error e. */
bool client_status_is(const struct client_status *s, enum etcd_error e);

/* Return true if this error text of a call or a watch means that the token must be renewed. Either
 * the server has forgotten the token (simple tokens do not survive a restart), or users or roles
 * have changed. */
bool client_status_is_stale(struct slice text);

/* Append the error message to out. */
void client_status_print(const struct client_status *s, struct buf *out);

#endif
