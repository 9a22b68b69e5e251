/* invitations - shows invitations as text and as JSON, for `moat invite`. */
#ifndef MOAT_CMD_PKI_INVITATIONS_H
#define MOAT_CMD_PKI_INVITATIONS_H

#include "cmd/pki/pki.h"
#include "setup/attendant/invitation.h"

/* Append what an invitation is for, such as "a new member at 10.0.0.4". */
void invitations_describe(const struct invitation_terms *terms, struct buf *out);

/* Append an invitation as a JSON object, which the caller ends. */
void invitations_put_json(struct json_writer *w, const struct invitation *i, int64_t now_s,
                          bool with_token);

/* Print all invitations, without their tokens. This needs neither the cluster nor the CA's key. */
MUST_USE enum rc invitations_print(struct pki *p);

#endif
