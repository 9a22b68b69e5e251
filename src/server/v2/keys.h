/* keys - serves /v2/keys: reads come from the v2 store, and writes go through the Raft log.
 *
 * A read is answered from this member's local state, unless it has quorum=true or the member has no
 * v2 data yet. An error from the member, such as no leader or no space, is reported as error 300
 * with etcd's text as the cause. */
#ifndef MOAT_SERVER_V2_KEYS_H
#define MOAT_SERVER_V2_KEYS_H

#include "server/v2/form.h"

void v2_keys_serve(struct v2_call *call);

/* End the call with an error in the format of the keys API. */
void v2_keys_refuse(struct v2_call *call, struct v2_refusal no);

#endif
