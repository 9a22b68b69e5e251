/* lost_ca - gives new CAs to a cluster whose CA keys are gone.
 *
 * The new directory is in the middle of a rotation: the new CAs sign, and the lost ones are still
 * trusted. Nobody can sign for a lost CA, so its last revocation list stays in use. */
#ifndef MOAT_SETUP_AUTHORITY_LOST_CA_H
#define MOAT_SETUP_AUTHORITY_LOST_CA_H

#include "setup/authority/recovery_input.h"

/* Fill an empty directory with the lost CAs, from the copy's record or else from the member's
 * files, and open it for writing. Call ca_close afterwards, even on failure. */
MUST_USE enum rc lost_ca_open(struct ca_dir *ca, const char *dir, const struct recovery_input *from,
                              struct err *err);
/* Add the new CAs, and mark all machines as adopted. passphrase may be NULL. Call
 * trust_update_take_over with TRUST_UPDATE_NEW_KEY next. */
MUST_USE enum rc lost_ca_replace(struct ca_dir *ca, const struct recovery_input *from,
                                 const char *passphrase, struct err *err);

/* Return whether lost_ca_replace has created the CAs that sign in this directory. */
bool lost_ca_is_recorded(const char *dir);

#endif
