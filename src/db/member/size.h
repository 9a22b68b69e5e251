/* size - --max-request-bytes, counted as etcd counts it.
 *
 * etcd limits the length of its own log entry: the request as Go encodes it again, and a header
 * with a request ID, the user and the auth revision. moat's entry differs in the length of the ID,
 * and keeps the client's encoding, so its own length would draw the line elsewhere. */
#ifndef MOAT_DB_MEMBER_SIZE_H
#define MOAT_DB_MEMBER_SIZE_H

#include "db/member/member.h"

/* Would etcd, as this member, accept the request from that user? */
bool size_is_allowed(const struct member *m, const struct auth_who *who, uint32_t field,
                     struct slice request);

#endif
