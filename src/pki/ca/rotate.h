/* rotate - another CA in the place of an old one, step by step: of the one for clients and servers,
 * or of the one for members.
 *
 *     begin    the next CA is made, and trusted beside the old one; it does not sign yet
 *     switch   once every server trusts it: it signs from now on
 *     end      once nobody needs a certificate of the old one: that is not trusted any more
 *
 * Between the steps, however long that takes, all certificates are good everywhere. For a directory
 * that is open for writing, and unlocked; ca_finish (pki/ca/revoke.h) comes last. */
#ifndef MOAT_PKI_CA_ROTATE_H
#define MOAT_PKI_CA_ROTATE_H

#include "pki/ca/ca.h"

struct rotation {
    const struct ca *signer;
    const struct ca *next; /* begun, and not switched to; NULL: none */
    const struct ca *old;  /* switched from, and still trusted; NULL: none */
    size_t left;           /* names whose certificate is the old one's */
};

void rotation_status(const struct ca_dir *a, enum ca_role role, struct rotation *out);

/* The next CA is like the one that signs. passphrase seals its key; NULL: it is not sealed. */
MUST_USE enum rc rotation_begin(struct ca_dir *a, enum ca_role role, const char *passphrase,
                                struct err *err);
MUST_USE enum rc rotation_switch(struct ca_dir *a, enum ca_role role, struct err *err);
/* RC_EXISTS: some names still need the old one. */
MUST_USE enum rc rotation_end(struct ca_dir *a, enum ca_role role, struct err *err);

#endif
