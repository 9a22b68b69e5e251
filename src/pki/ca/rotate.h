/* rotate - replaces a CA with a new one in three steps. The CA for clients and servers and the CA
 * for members are rotated separately.
 *
 * begin    creates the new CA, which is trusted along with the old CA but does not sign yet
 * switch   makes the new CA the signer; run it once every server trusts the new CA
 * end      stops trusting the old CA; run it once no certificate from the old CA is in use
 *
 * All certificates stay valid between the steps, however long the rotation takes. The directory
 * must be open for writing and unlocked (ca_unlock). Call ca_finish (pki/ca/revoke.h) after a
 * step. */
#ifndef MOAT_PKI_CA_ROTATE_H
#define MOAT_PKI_CA_ROTATE_H

#include "pki/ca/ca.h"

struct rotation {
    const struct ca *signer;
    /* the new CA, while it is trusted but does not sign yet; otherwise NULL */
    const struct ca *next;
    /* the previous CA, while it is trusted but no longer signs; otherwise NULL */
    const struct ca *old;
    size_t left; /* number of names whose current certificate is from the old CA */
};

bool issued_is_in_token(const struct issued *i);
bool rotation_is_old(const struct ca_dir *ca, const struct ca *one); /* its role has a later CA */

void rotation_status(const struct ca_dir *a, enum ca_role role, struct rotation *out);

/* Create the new CA with the same properties as the current signer. passphrase encrypts the new
 * key; NULL leaves it unencrypted. */
MUST_USE enum rc rotation_begin(struct ca_dir *a, enum ca_role role, const char *passphrase,
                                struct err *err);
MUST_USE enum rc rotation_switch(struct ca_dir *a, enum ca_role role, struct err *err);
/* Stop trusting the old CA. Returns RC_EXISTS if some names still have a valid current certificate
 * from the old CA. */
MUST_USE enum rc rotation_end(struct ca_dir *a, enum ca_role role, struct err *err);

#endif
