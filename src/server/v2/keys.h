/* keys - serves /v2/keys: reads from the v2 store, writes through the log.
 *
 * A read is answered from what this member has, unless it asks for the quorum, or the member has
 * nothing yet. Whatever the member refuses (no leader, no space) is error 300 with etcd's text as
 * its cause. */
#ifndef MOAT_SERVER_V2_KEYS_H
#define MOAT_SERVER_V2_KEYS_H

#include "server/v2/form.h"

void v2_keys_serve(struct v2_call *call);

/* End the call with an error of the keys API. */
void v2_keys_refuse(struct v2_call *call, struct v2_refusal no);

#endif
