/* login - authenticates the sender of a v2 request.
 *
 * Every request carries its password (Basic authentication, RFC 7617). A worker thread compares it
 * with the hashes of the v2 user and the v3 user of that name (server/v3/passwords.h). Concurrent
 * requests with the same password share one comparison. A correct password is cached as the SHA-256
 * of a per-process secret, the stored hashes and the password, so a password change invalidates the
 * cache entry. */
#ifndef MOAT_SERVER_V2_LOGIN_H
#define MOAT_SERVER_V2_LOGIN_H

#include "core/base/slice.h"

/* Maximum number of verified passwords in the cache. The least recently used entry is evicted. */
#define V2_LOGINS_MAX 4096u

struct v2_api;
struct v2_call;

/* The credentials that a caller has presented. server/v2/rights.h decides whether they are still
 * valid. */
struct v2_who {
    /* True if the request has an Authorization header. If false, `name` is the user name from the
     * client certificate, or empty. */
    bool claims;
    struct slice name; /* user name */
    /* The stored hashes of the v2 user and of the v3 user that match the request's password. A hash
     * that does not match is left empty. */
    struct slice v2_hash;
    struct slice v3_hash;
    struct slice token; /* v3 token, not verified yet; p is NULL if there is none */
};

/* Authenticate the request and fill call->who. Then call `then`, immediately or later, with the
 * client still connected. If the client disconnects or too many password checks are queued, the
 * call is ended instead. If verify is false, a password is not checked and does not authenticate
 * the caller. */
void v2_login(struct v2_call *call, bool verify, void (*then)(struct v2_call *call));

/* Return the user that the caller has proved to be, for the audit log. The name is empty while
 * authentication is off, and for a guest. */
struct slice v2_login_user(const struct v2_call *call);

/* Set the size of the login cache to n instead of V2_LOGINS_MAX. For tests. */
void v2_logins_limit(struct v2_api *v2, size_t n);
/* Free the password cache. Call this after api_stop_passwords. */
void v2_logins_free(struct v2_api *v2);

#endif
