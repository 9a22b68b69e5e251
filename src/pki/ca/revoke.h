/* revoke - revokes certificates and generates certificate revocation lists (CRLs).
 *
 * The directory must be open for writing and unlocked (ca_unlock). After revoking, call ca_finish
 * to write the CRL. */
#ifndef MOAT_PKI_CA_REVOKE_H
#define MOAT_PKI_CA_REVOKE_H

#include "pki/ca/ca.h"

#define CA_MEMBER_SERIAL_HINT "A member signs its own certificates, so revoke a member by its name."

/* Return a valid certificate of the name from a->issued or a->ssh, or NULL. */
const struct issued *ca_find_valid(const struct ca_dir *a, const struct issued_list *list,
                                   const char *name);
/* Return the certificate that was issued here with this hexadecimal or decimal serial, or NULL. */
const struct issued *ca_find_serial(const struct ca_dir *a, const char *serial);

/* Return whether this directory or, as far as it knows, another copy has issued for the name. */
bool ca_can_revoke(const struct ca_dir *a, const char *name);
/* Revoke all certificates of a name, also replaced ones, those of other copies and those that seem
 * to have expired, and set *count to their number. A cluster's CA also revokes their keys. Returns
 * RC_NOT_FOUND if no certificate was issued for the name. */
MUST_USE enum rc ca_revoke(struct ca_dir *a, const char *name, size_t *count, struct err *err);

/* Revoke one certificate. Sets *count to 1, or to 0 if the certificate was already revoked. An
 * unknown serial number is hexadecimal, and gives RC_NOT_FOUND unless the CA was imported or
 * `force` is set. */
MUST_USE enum rc ca_revoke_serial(struct ca_dir *a, const char *serial, bool force, size_t *count,
                                  struct err *err);

/* Return whether a CRL must list the certificate. Its expiry is no reason to omit it, because this
 * machine's clock may be wrong. Tokens are an exception, because their users are deleted. So are
 * the entries of pki/ca/logins.h. */
bool ca_must_list(const struct ca_dir *a, const struct issued *i);

/* Verify that the CA's CRL file exists and is the latest CRL according to the CA's record file. */
MUST_USE enum rc ca_check_crl(const struct ca_dir *a, const struct ca *ca, struct err *err);

/* Return whether the CA needs a new CRL: the current CRL is marked as outdated, and the CA has
 * revoked a certificate. */
bool ca_crl_is_outdated(const struct ca_dir *a, const struct ca *ca);

/* Revoke a key itself (core/crypto/key_serial.h) and all its certificates, and add their number to
 * *count. The CA never signs the key again. */
MUST_USE enum rc ca_revoke_forever(struct ca_dir *a, const struct ca_key *key, size_t *count,
                                   struct err *err);

/* Revoke the certificates of a name that have this public key. The key can be signed again. */
MUST_USE enum rc ca_revoke_key(struct ca_dir *a, const char *name, const struct pki_key *key,
                               struct err *err);

/* Return whether ca_finish would renew a CRL. */
bool ca_crls_are_due(const struct ca_dir *a);

/* Generate a new CRL for every CA now, and update all derived files. */
MUST_USE enum rc ca_renew_crls(struct ca_dir *a, struct err *err);

/* Renew the CRLs and server certificates that are due, and update all derived files. Every command
 * that has unlocked the CAs' keys calls this last. A CRL is due if a certificate was revoked since
 * it was generated, if half of its lifetime has passed, or if its file is missing or is not the
 * latest. */
MUST_USE enum rc ca_finish(struct ca_dir *a, struct err *err);

#endif
