/* size - enforces --max-request-bytes, counting bytes as etcd does.
 *
 * etcd limits the length of its own log entry: the request as re-encoded by Go, plus a header with
 * a request ID, the user and the auth revision. moat's entry has a request ID of a different length
 * and keeps the client's encoding, so limiting its actual length would accept and reject different
 * requests. */
#ifndef MOAT_DB_MEMBER_SIZE_H
#define MOAT_DB_MEMBER_SIZE_H

#include "db/member/member.h"

/* Return true if etcd, running as this member, would accept the size of this user's request. */
bool size_is_allowed(const struct member *m, const struct auth_who *who, uint32_t field,
                     struct slice request);

#endif
