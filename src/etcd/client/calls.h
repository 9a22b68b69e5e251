/* calls - blocking requests to a cluster, for commands. */
#ifndef MOAT_ETCD_CLIENT_CALLS_H
#define MOAT_ETCD_CLIENT_CALLS_H

#include "etcd/client/client.h"

#define CALLS_TIMEOUT_MS 5000u

/* Selects which failed requests are retried until their timeout, in addition to those that the
 * client itself retries (etcd/client/client.h). */
enum calls_retry {
    CALLS_RETRY_NONE,
    /* Retry after the status Unavailable, unless the request changes the membership. A write may
     * then be applied twice, so it must be idempotent. */
    CALLS_RETRY_UNAVAILABLE,
    CALLS_RETRY_RATE_LIMIT, /* retry after "too many requests", which has had no effect */
};

/* A series of requests. Only `client`, which is not owned, must be set. */
struct calls {
    struct client *client;
    uint64_t timeout_ms; /* timeout of each request; 0 means CALLS_TIMEOUT_MS */
    enum calls_retry retry;
    struct arena arena;          /* holds the responses */
    struct client_status status; /* status of the last request */
    struct err lost;             /* why no endpoint answers; set by the client's owner */
};
void calls_fini(struct calls *c);

/* Make a request. `response` may be NULL if it is not needed. Returns RC_TIMEOUT if the cluster
 * does not answer, RC_PERMISSION if it denies access, RC_CANCELED if interrupted, or RC_INVALID for
 * other errors. */
MUST_USE enum rc calls_run(struct calls *c, enum wire_method_id method, const void *request,
                           void *response);
/* Like calls_run, with the response in the caller's arena. */
MUST_USE enum rc calls_run_in(struct calls *c, enum wire_method_id method, const void *request,
                              struct arena *arena, void *response);
/* Like calls_run_in, with the request's own deadline. */
MUST_USE enum rc calls_run_until(struct calls *c, const struct client_request *r,
                                 struct arena *arena, void *response);
/* Like calls_run without a response, but treats the etcd error `done` (such as "already exists") as
 * success. */
MUST_USE enum rc calls_ensure(struct calls *c, enum wire_method_id method, const void *request,
                              enum etcd_error done);
bool calls_failed_with(const struct calls *c, enum etcd_error e);
/* Unless rc is RC_OK, set err to "cannot `action`: " and the last request's error. Returns rc. */
enum rc calls_explain(const struct calls *c, enum rc rc, const char *action, struct err *err);
/* Return the last request's error as "ERROR; EXPLANATION". Its code is RC_PERMISSION if the server
 * refused the caller, RC_NO_SPACE if the cluster's quota is exhausted, and otherwise RC_PROTOCOL.
 */
struct err calls_failure(const struct calls *c);
/* Set err to "cannot `action`: " followed by the text of calls_failure, and return that failure's
 * code. */
enum rc calls_cannot(const struct calls *c, const char *action, struct err *err);

/* Get the cluster's ID and current revision with a linearizable read of a key, which may be empty.
 * The member that answers has then applied that revision. */
MUST_USE enum rc calls_get_header(struct calls *c, struct slice key,
                                  struct pb_response_header *out);
MUST_USE enum rc calls_get_prefix(struct calls *c, const char *prefix, bool keys_only,
                                  struct pb_range_response *out);
MUST_USE enum rc calls_put(struct calls *c, const char *key, struct slice value);
/* Write a key unless it has changed since mod_revision, which is 0 for a key that did not exist. */
MUST_USE enum rc calls_put_if(struct calls *c, const char *key, struct slice value,
                              int64_t mod_revision, bool *written);
/* Like calls_put_if, for several keys. Either all of them are written, or none. */
MUST_USE enum rc calls_put_all_if(struct calls *c, const struct pb_key_value *kvs, size_t n,
                                  bool *written);
MUST_USE enum rc calls_delete(struct calls *c, const char *key, bool prefix);
/* Test whether a snapshot can be taken, by starting one and canceling it. Returns calls_failure if
 * the server ends the call first. */
struct err calls_try_snapshot(struct calls *c, uint64_t deadline_ns);

/* Return the key's entry in a response. For a missing key, all its fields are zero. */
struct pb_key_value calls_find(const struct pb_range_response *r, const char *key);
/* Return the key's value in a struct pb_range_response. The void pointer lets this function serve
 * as a callback. */
struct slice calls_value(const void *response, const char *key);
/* Return the end of the range of keys that begin with prefix. */
struct slice calls_prefix_end(struct arena *arena, struct slice prefix);

/* Wait while the loop runs. Returns RC_CANCELED as soon as the loop's stop_fd is readable. */
MUST_USE enum rc calls_pause(struct blocking_loop *loop, uint64_t until_ns);

int64_t calls_now_s(void); /* seconds since 1970 */

#endif
