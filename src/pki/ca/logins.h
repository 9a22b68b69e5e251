/* logins - makes the revocation lists of a cluster over SSH name each revoked SSH certificate in a
 * form that sshd's script can compute (ssh/proto/revoked.h).
 *
 * The script cannot find the serial number of the TLS certificate. It does recognize a revoked
 * P-256 key, so only the other certificates need an entry, such as those of tokens. */
#ifndef MOAT_PKI_CA_LOGINS_H
#define MOAT_PKI_CA_LOGINS_H

#include "pki/ca/ca.h"

/* Return whether the entry stands for an SSH certificate, not for a TLS certificate. */
bool ca_login_is_entry(const struct issued *i);

/* Return whether a revoked certificate lacks its entry, for example after an upgrade. */
bool ca_logins_are_due(const struct ca_dir *a);
/* Add the missing entries to the record. */
MUST_USE enum rc ca_logins_revoke(struct ca_dir *a, struct err *err);

#endif
