/* v2 - proposes a write of the v2 store. Reads go to state_v2, a quorum read after member_read. */
#ifndef MOAT_DB_MEMBER_V2_H
#define MOAT_DB_MEMBER_V2_H

#include "db/member/member.h"
#include "db/v2store/request.h"

/* As member_propose; r is borrowed for the call, and its permission was checked by the caller
 * (db/state/v2.h).
 *
 * When done has reply->error ETCD_OK, the request was applied: reply->v2 says how it ended, and
 * reply->body has the JSON of the event or of the error. Any other error is the member's (size,
 * quota, time, no leader); etcd tells those as V2_RAFT_INTERNAL, with their text as the cause. */
bool member_propose_v2(struct member *m, struct member_proposal *p, const struct v2_request *r,
                       uint64_t origin);

#endif
