/* lost_ca - gives new CAs to a cluster whose CA keys are gone.
 *
 * The new directory is in the middle of a rotation: the new CAs sign, and the lost ones are still
 * trusted. Nobody can sign for a lost CA, so its last revocation list stays in use. */
#ifndef MOAT_SETUP_INVITE_LOST_CA_H
#define MOAT_SETUP_INVITE_LOST_CA_H

#include "core/text/fields.h"
#include "setup/invite/custody.h"

/* What a member knows about its cluster's CA. */
struct ca_remains {
    const char *cluster;
    struct texts endpoints;
    struct trust_bundle pin;         /* may be {0}, as may the copy */
    struct sealed_copy copy;         /* verified; its record is not encrypted */
    struct slice cas[CA_ROLE_COUNT]; /* the member's ca.pem and members.pem */
    struct slice issuer;             /* its cert.pem, which has the cluster's shared names */
    struct texts crls;               /* one list each, as PEM; not verified */
};

/* Fill an empty directory with the lost CAs, and open it for writing. All its machines count as
 * adopted. Call ca_close afterwards, even on failure. */
MUST_USE enum rc lost_ca_open(struct ca_dir *ca, const char *dir, const struct ca_remains *from,
                              struct err *err);
/* Add the new CAs, and sign the bundle. passphrase may be NULL. Call custody_take_over next. */
MUST_USE enum rc lost_ca_replace(struct ca_dir *ca, const struct ca_remains *from,
                                 const struct recovery_key *key, const char *passphrase,
                                 struct err *err);

/* Return whether lost_ca_replace has created the CAs that sign in this directory. */
bool lost_ca_is_recorded(const char *dir);

#endif
