/* rights - what the sender of a request to the v2 API may do, as things stand now.
 *
 * While v2's authentication is off, everything. Else what the roles of its v2 user allow; without
 * credentials, what the role guest allows (etcd 3.4, v2http/client_auth.go).
 *
 * While v3's authentication is on, the v2 API is closed until a root of v3 opens it, which turns on
 * v2's authentication. A root of v3 is then a root of v2, but not the other way round: the members
 * belong to v3, and only its users see or change them as its rules say. */
#ifndef MOAT_SERVER_V2_RIGHTS_H
#define MOAT_SERVER_V2_RIGHTS_H

#include "db/v2store/request.h"
#include "server/v2/call.h"

#define V2_RIGHTS_METHOD "/v2" /* in the log, where v3 has the method */
#define V2_RIGHTS_CLOSED                                                                           \
    "the v2 API is blocked while only v3 authentication is enabled. Enable v2 authentication as "  \
    "the v3 root user: ETCDCTL_API=2 etcdctl --username root auth enable, or curl -u root -X PUT " \
    "URL/v2/auth/enable"

/* Is v2's authentication on? */
bool v2_rights_apply(struct api *a);
bool v2_rights_is_closed(struct api *a);

/* An opening ends with v3's authentication. v2's stays on if it has a root of its own. True: that
 * is still to be written down, by this request, before anything else is changed. */
MUST_USE bool v2_rights_lapsed(struct api *a, struct v2_request *out);

/* May the call read or write, as its method says, the key that is its path? */
bool v2_rights_key(const struct v2_call *call, bool recursive);
/* Is the caller a user of v3 (AUTH_LOGIN), or a root there (AUTH_ROOT)? True while v3's
 * authentication is off. */
bool v2_rights_in_v3(const struct v2_call *call, enum auth_need need);

/* Each of these ends the call with 401 if it returns false. May it pass the gate, … */
MUST_USE bool v2_rights_admit(struct v2_call *call, bool opens);
/* … manage v2's users and roles, … */
MUST_USE bool v2_rights_need_root(struct v2_call *call);
/* … change the members? */
MUST_USE bool v2_rights_need_cluster_root(struct v2_call *call);

/* Log that a key was refused. */
void v2_rights_log_key(const struct v2_call *call);

/* Has anything changed that rights depend on, since this last said so? */
bool v2_rights_changed(struct v2_api *v2);

#endif
