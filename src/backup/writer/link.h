/* link - a client for exactly one endpoint. No function blocks.
 *
 * The writer must know which member gave each answer, so it does not let a client fail over. */
#ifndef MOAT_BACKUP_WRITER_LINK_H
#define MOAT_BACKUP_WRITER_LINK_H

#include "backup/writer/writer.h"

#define WRITER_LINK_PING_MS 10000u /* keepalive interval and timeout, unless the user set them */

struct writer_link { /* {0} is closed; must not be moved while open */
    struct client *client;
    char *endpoint;
    struct client_unary *call;   /* the unary call in progress, or NULL */
    struct client_status status; /* of the last call that failed */
    struct err trouble;          /* why the endpoint has not answered since the last success */
};

MUST_USE enum rc writer_link_open(struct writer_link *l, const struct writer_options *opt,
                                  struct slice endpoint, struct err *err);
void writer_link_close(struct writer_link *l); /* free all other calls on l->client first */

/* Log in if a user is configured. Returns RC_AGAIN until the login has ended. */
MUST_USE enum rc writer_link_login(struct writer_link *l, struct err *err);

/* Begin a unary call; only one may be in progress. */
void writer_link_ask(struct writer_link *l, enum wire_method_id m, const void *request,
                     uint64_t timeout_ms);
/* Get its result. Returns RC_AGAIN until it has ended. After a failure, l->status says why. */
MUST_USE enum rc writer_link_answer(struct writer_link *l, struct arena *arena, void *response);

/* Begin a linearizable read that returns no keys. revision is 0 for the current one. */
void writer_link_read(struct writer_link *l, int64_t revision, uint64_t timeout_ms);
/* Get its header. Returns RC_AGAIN until it has ended, and RC_NOT_FOUND, without setting err, if
 * the revision is compacted. */
MUST_USE enum rc writer_link_read_next(struct writer_link *l, struct pb_response_header *out,
                                       struct err *err);

/* Describe the failure in l->status as "cannot ACTION ENDPOINT: reason". `right` is a clause that
 * is added if the user lacks a permission. Returns RC_PERMISSION if the server refused the caller,
 * and otherwise RC_CLOSED. */
enum rc writer_link_failed(const struct writer_link *l, const char *action, const char *right,
                           struct err *err);

#define WRITER_NEEDS_READ "the backup's user needs read permission on all keys"

#endif
