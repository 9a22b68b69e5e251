/* auth - serves /v2/auth: the v2 users and roles, and enabling and disabling v2 authentication.
 *
 * Response bodies, statuses and the order of the checks match etcd 3.4 (v2http/client_auth.go). A
 * new password is hashed on a worker thread before anything is proposed. */
#ifndef MOAT_SERVER_V2_AUTH_H
#define MOAT_SERVER_V2_AUTH_H

#include "server/v2/call.h"

/* Maximum total size of all v2 users and roles. Once it is reached, none can be added or
 * enlarged. */
#define V2_AUTH_BYTES_MAX (16u << 20)

void v2_auth_enable(struct v2_call *call);
/* Serve /v2/auth/users and /v2/auth/roles. call->path is empty or "/NAME". */
void v2_auth_users(struct v2_call *call);
void v2_auth_roles(struct v2_call *call);

#endif
