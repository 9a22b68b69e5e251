/* rights - authorizes requests to the v2 API against the current users and roles.
 *
 * While v2 authentication is off, everything is allowed. Otherwise a caller has the permissions of
 * its v2 user's roles, and a caller without credentials has those of the role "guest" (etcd 3.4,
 * v2http/client_auth.go).
 *
 * While v3 authentication is on, the v2 API is "closed" (blocked) until a v3 root user "opens" it
 * by enabling v2 authentication. A v3 root user then also has root permission in v2, but a v2 root
 * user has none in v3. The v3 rules decide who may see or change the cluster's members.
 * With `tenants` (db/state/limits.h), only a v3 root user is served, because v2 has no limits. */
#ifndef MOAT_SERVER_V2_RIGHTS_H
#define MOAT_SERVER_V2_RIGHTS_H

#include "db/v2store/request.h"
#include "server/v2/call.h"

#define V2_RIGHTS_METHOD "/v2" /* value of the log field "method" for v2 requests */
#define V2_RIGHTS_CLOSED                                                                           \
    "the v2 API is blocked while only v3 authentication is enabled. Enable v2 authentication as "  \
    "the v3 root user: ETCDCTL_API=2 etcdctl --username root auth enable, or curl -u root -X PUT " \
    "URL/v2/auth/enable"

/* Return true if v2 authentication is in effect. */
bool v2_rights_auth_enabled(struct api *a);
bool v2_rights_is_closed(struct api *a);

/* Return true if the store still records that a v3 root user has unblocked the v2 API, although v3
 * authentication is now off. *out is then the write that deletes this setting, and must be applied
 * before any other change. v2 authentication stays on if v2 has its own root user. */
MUST_USE bool v2_rights_lapsed(struct api *a, struct v2_request *out);

/* Return true if the caller may read or write (depending on the HTTP method) the key in
 * call->path. */
bool v2_rights_key(const struct v2_call *call, bool recursive);
/* Return true if the caller is a v3 user (AUTH_LOGIN) or a v3 root user (AUTH_ROOT). Always true
 * while v3 authentication is off. */
bool v2_rights_in_v3(const struct v2_call *call, enum auth_need need);

/* Return true if v3 authentication does not block the v2 API, or if the request is from a v3 root
 * user and enables v2 authentication (`opens` is true). Otherwise end the call with status 401. */
MUST_USE bool v2_rights_admit(struct v2_call *call, bool opens);
/* Return true if the caller may manage v2 users and roles. Otherwise end the call with status
 * 401. */
MUST_USE bool v2_rights_need_root(struct v2_call *call);
/* Return true if the caller may change the cluster's members. Otherwise end the call with status
 * 401. */
MUST_USE bool v2_rights_need_cluster_root(struct v2_call *call);

/* Log that access to the key in call->path was denied. */
void v2_rights_log_key(const struct v2_call *call);

/* Return true if v2 or v3 users, roles or authentication settings have changed since the last
 * call. */
bool v2_rights_changed(struct v2_api *v2);

#endif
