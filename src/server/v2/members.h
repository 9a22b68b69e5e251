/* members - serves /v2/members and /v2/machines, as etcd 3.4 does (v2http/client.go).
 *
 * Membership changes follow the rules of server/v3/cluster.h. While v3 authentication is on,
 * --auth-member-list decides what a caller who is not a v3 user may see. */
#ifndef MOAT_SERVER_V2_MEMBERS_H
#define MOAT_SERVER_V2_MEMBERS_H

#include "server/v2/call.h"

void v2_members_serve(struct v2_call *call);
void v2_members_machines(struct v2_call *call);

/* Return true if the caller may see the member list at this level of detail. Otherwise end the call
 * and return false. */
MUST_USE bool v2_members_may_know(struct v2_call *call, enum api_member_list what);

#endif
