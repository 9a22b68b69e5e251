/* members - serves /v2/members and /v2/machines, as etcd 3.4 does (v2http/client.go).
 *
 * The rules for changes are those of server/v3/cluster.h. While v3's authentication is on, who is
 * no user of v3 is told what --auth-member-list says. */
#ifndef MOAT_SERVER_V2_MEMBERS_H
#define MOAT_SERVER_V2_MEMBERS_H

#include "server/v2/call.h"

void v2_members_serve(struct v2_call *call);
void v2_members_machines(struct v2_call *call);

/* May the caller know this much of the members? Else the call is ended. */
MUST_USE bool v2_members_may_know(struct v2_call *call, enum api_member_list what);

#endif
