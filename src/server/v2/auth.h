/* auth - serves /v2/auth: v2's users and roles, and the switch of its authentication.
 *
 * Bodies, statuses and the order of the checks are those of etcd 3.4 (v2http/client_auth.go). A new
 * password is hashed in the pool before anything is proposed. */
#ifndef MOAT_SERVER_V2_AUTH_H
#define MOAT_SERVER_V2_AUTH_H

#include "server/v2/call.h"

#define V2_AUTH_BYTES_MAX (16u << 20) /* of all users and roles; beyond it none can grow */

void v2_auth_enable(struct v2_call *call);
/* The call's path is empty, or "/NAME". */
void v2_auth_users(struct v2_call *call);
void v2_auth_roles(struct v2_call *call);

#endif
