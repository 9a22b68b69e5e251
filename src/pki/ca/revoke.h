/* revoke - certificates that nobody is to trust any more, and the list that says so.
 *
 * For a directory that is open for writing, and unlocked. authority_finish writes the list. */
#ifndef MOAT_PKI_CA_REVOKE_H
#define MOAT_PKI_CA_REVOKE_H

#include "pki/ca/ca.h"

/* Revoke all that a name has had and that others still accept: what was replaced may have the same
 * key. *count: how many there were. RC_NOT_FOUND: nothing was issued for it. */
MUST_USE enum rc authority_revoke(struct authority *a, const char *name, size_t *count,
                                  struct err *err);

/* Revoke a single certificate of the CA, issued here or elsewhere, by its serial number in
 * hexadecimal; *count is 0 if it was revoked before. */
MUST_USE enum rc authority_revoke_serial(struct authority *a, const char *serial, size_t *count,
                                         struct err *err);

/* Is the file with a CA's list there, and the last one? */
MUST_USE enum rc authority_check_list(const struct authority *a, const struct authority_ca *ca,
                                      struct err *err);

/* Has a CA revoked somebody who is not in its list, and not gone? */
bool authority_owes_list(const struct authority *a, const struct authority_ca *ca);

/* Have each CA make a new list now, and bring all files up to date. */
MUST_USE enum rc authority_list_revoked(struct authority *a, struct err *err);

/* The end of each command that has the CAs' keys: renew a list if something was revoked since, half
 * of its life is over or its files are not those; and bring all other files up to date. */
MUST_USE enum rc authority_finish(struct authority *a, struct err *err);

#endif
