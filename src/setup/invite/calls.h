/* calls - blocking requests to the cluster, for both sides of the mailbox. */
#ifndef MOAT_SETUP_INVITE_CALLS_H
#define MOAT_SETUP_INVITE_CALLS_H

#include "etcd/client/client.h"

#define CALLS_TIMEOUT_MS 5000u

/* A series of requests. Initialize `client`, and leave the rest zero. */
struct calls {
    struct client *client;
    uint64_t timeout_ms;         /* of each request; 0 means CALLS_TIMEOUT_MS */
    struct arena arena;          /* holds the responses */
    struct client_status status; /* of the last request */
};
void calls_fini(struct calls *c);

/* Make a request, whose response may be ignored with NULL. A request that finds the cluster
 * unavailable is repeated, unless it changes the membership. Returns RC_TIMEOUT if the cluster does
 * not answer, RC_PERMISSION if it denies access, RC_CANCELED, or RC_INVALID for other errors. */
MUST_USE enum rc calls_run(struct calls *c, enum wire_method_id method, const void *request,
                           void *response);
/* Like calls_run without a response, but the error `done` means that there was nothing to do. */
MUST_USE enum rc calls_ensure(struct calls *c, enum wire_method_id method, const void *request,
                              enum etcd_error done);
bool calls_failed_with(const struct calls *c, enum etcd_error e);
/* Unless rc is RC_OK, set err to "cannot `action`: " and the last request's error. Returns rc. */
enum rc calls_explain(const struct calls *c, enum rc rc, const char *action, struct err *err);

MUST_USE enum rc calls_get_prefix(struct calls *c, const char *prefix, bool keys_only,
                                  struct pb_range_response *out);
MUST_USE enum rc calls_put(struct calls *c, const char *key, struct slice value);
/* Write a key unless it has changed since mod_revision, which is 0 for a key that did not exist. */
MUST_USE enum rc calls_put_if(struct calls *c, const char *key, struct slice value,
                              int64_t mod_revision, bool *written);
MUST_USE enum rc calls_delete(struct calls *c, const char *key, bool prefix);

/* Return the key's entry in a response. For a missing key, all its fields are zero. */
struct pb_key_value calls_find(const struct pb_range_response *r, const char *key);
/* Return the end of the range of keys that begin with prefix. */
struct slice calls_prefix_end(struct arena *arena, struct slice prefix);

/* Wait while the loop runs. Returns RC_CANCELED as soon as the loop's stop_fd is readable. */
MUST_USE enum rc calls_pause(struct blocking_loop *loop, uint64_t until_ns);

int64_t calls_now_s(void); /* seconds since 1970 */

#endif
