/* invitee - confines the user of an invitation token to one enrolment, in a server with --pki.
 *
 * A role cannot limit the size of writes or forbid leases, and per-user limits belong to the
 * operator. The member that receives a request checks it before proposing it, so applying an entry
 * is the same in every release. */
#ifndef MOAT_SERVER_V3_INVITEE_H
#define MOAT_SERVER_V3_INVITEE_H

#include "server/v3/inner.h"

/* The size of one write: the largest message that the attendant reads, and its keys. */
#define INVITEE_WRITE_BYTES_MAX (33u << 10)
/* What one token may write through this member. Overwritten values count too, because they fill
 * the quota until a compaction. */
#define INVITEE_TOTAL_BYTES_MAX (256u << 10)
/* Each write counts as at least this size, because the attendant may respond with its own. */
#define INVITEE_WRITE_BYTES_MIN (4u << 10)

/* Return true if this is the name in the certificate of an invitation token. */
bool invitee_is_user(struct slice name);
/* Return true if the caller is not a token's user, or may make this request. Otherwise answer the
 * call with an error. */
bool invitee_admit(struct api *a, struct rpc_call *call, struct slice message);

#endif
