/* login - finds out who sends a request of the v2 API.
 *
 * Every request brings its password (Basic, RFC 7617). It is compared with the hashes of the v2
 * user and of the v3 user of that name, in the pool (server/v3/passwords.h). Requests with the same
 * password wait for one comparison, and a password that was right is remembered: as a SHA-256 over
 * a secret of this process, the hashes and the password. A new hash so makes it unknown. */
#ifndef MOAT_SERVER_V2_LOGIN_H
#define MOAT_SERVER_V2_LOGIN_H

#include "core/base/slice.h"

#define V2_LOGINS_MAX 4096u /* that are remembered; the one that was not used for longest goes */

struct v2_api;
struct v2_call;

/* What a caller has proved. Whether that still counts is for server/v2/rights.h to say. */
struct v2_who {
    bool claims;          /* it sent Authorization; else the name is its certificate's, or empty */
    struct slice name;    /* of the user */
    struct slice v2_hash; /* that its password matches; empty: none */
    struct slice v3_hash;
    struct slice token; /* v3's, not judged yet; p NULL: none */
};

/* Fill call->who, and go on with `then`, at once or later, with the client still there. Or end the
 * call: its client has gone, or too many passwords wait. Without `verify` a password proves
 * nothing.
 */
void v2_login(struct v2_call *call, bool verify, void (*then)(struct v2_call *call));

void v2_logins_limit(struct v2_api *v2, size_t n); /* for tests: instead of V2_LOGINS_MAX */
void v2_logins_free(struct v2_api *v2);            /* after api_stop_passwords */

#endif
