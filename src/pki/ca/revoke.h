/* revoke - certificates that nobody is to trust any more, and the list that says so.
 *
 * For a directory that is open for writing, and unlocked. ca_finish writes the list. */
#ifndef MOAT_PKI_CA_REVOKE_H
#define MOAT_PKI_CA_REVOKE_H

#include "pki/ca/ca.h"

/* Revoke all that a name has had and that others still accept: what was replaced may have the same
 * key. *count: how many there were. RC_NOT_FOUND: nothing was issued for it. */
MUST_USE enum rc ca_revoke(struct ca_dir *a, const char *name, size_t *count, struct err *err);

/* Revoke a single certificate of the CA, issued here or elsewhere, by its serial number in
 * hexadecimal; *count is 0 if it was revoked before. */
MUST_USE enum rc ca_revoke_serial(struct ca_dir *a, const char *serial, size_t *count,
                                  struct err *err);

/* Is the file with a CA's list there, and the last one? */
MUST_USE enum rc ca_check_crl(const struct ca_dir *a, const struct ca *ca, struct err *err);

/* Has a CA revoked somebody who is not in its list, and not gone? */
bool ca_crl_is_outdated(const struct ca_dir *a, const struct ca *ca);

/* Have each CA make a new list now, and bring all files up to date. */
MUST_USE enum rc ca_renew_crls(struct ca_dir *a, struct err *err);

/* The end of each command that has the CAs' keys: renew a list if something was revoked since, half
 * of its life is over or its files are not those; and bring all other files up to date. */
MUST_USE enum rc ca_finish(struct ca_dir *a, struct err *err);

#endif
