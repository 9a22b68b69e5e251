/* reissue - the CA's side of a member's move: an issuer for the new address, with a new key.
 *
 * A member has at most two issuer keys. The attendant revokes the old one when the member list has
 * the new peer URL, and the new one if that does not happen. */
#ifndef MOAT_SETUP_ATTENDANT_REISSUE_H
#define MOAT_SETUP_ATTENDANT_REISSUE_H

#include "setup/attendant/attendant.h"
#include "setup/mailbox/request.h"

/* Execute a REQUEST_MOVE on the CA's machine.
 * `alone` is NULL, or the new client URL of the only voter, which gets its issuer without the
 * cluster. *out is valid until attendant_free. Returns RC_INVALID for a refusal. */
MUST_USE enum rc reissue_locally(struct attendant *a, const char *member, const char *alone,
                                 const struct request *r, struct request_answer *out,
                                 struct err *err);

#endif
