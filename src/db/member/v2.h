/* v2 - proposes writes to the v2 store. Reads use state_v2 directly; a quorum read calls
 * member_read first. */
#ifndef MOAT_DB_MEMBER_V2_H
#define MOAT_DB_MEMBER_V2_H

#include "db/member/member.h"
#include "db/v2store/request.h"

/* Propose a v2 write; see member_propose. r is borrowed for the call, and the caller must have
 * checked its permission (db/state/v2.h).
 *
 * If done receives reply->error ETCD_OK, the request was applied: reply->v2 has its outcome, and
 * reply->body has the JSON of the event or of the error. Any other error comes from the member
 * (size, quota, timeout, no leader); etcd reports such errors as V2_RAFT_INTERNAL, with their text
 * as the cause. */
bool member_propose_v2(struct member *m, struct member_proposal *p, const struct v2_request *r,
                       uint64_t origin);

#endif
