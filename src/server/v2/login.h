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

/* Maximum number of cached logins. The least recently used one is evicted. */
#define V2_LOGINS_MAX 4096u

struct v2_api;
struct v2_call;

/* The credentials that a caller has presented. server/v2/rights.h decides whether they are still
 * valid. */
struct v2_who {
    /* The request has an Authorization header. If false, name is the certificate's name or
     * empty. */
    bool claims;
    struct slice name; /* user name */
    /* The stored v2 hash that the password matches; empty if it does not match. Likewise
     * v3_hash. */
    struct slice v2_hash;
    struct slice v3_hash;
    struct slice token; /* v3 token, not verified yet; p is NULL if there is none */
};

/* Fill call->who, then call `then`, immediately or later, with the client still connected. If the
 * client disconnects or too many passwords are waiting, the call is ended instead. If verify is
 * false, a password is not checked and does not authenticate the caller. */
void v2_login(struct v2_call *call, bool verify, void (*then)(struct v2_call *call));

/* Set the size of the login cache to n instead of V2_LOGINS_MAX. For tests. */
void v2_logins_limit(struct v2_api *v2, size_t n);
void v2_logins_free(struct v2_api *v2); /* call it after api_stop_passwords */

#endif
