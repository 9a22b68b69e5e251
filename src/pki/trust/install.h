/* install - applies a trust bundle to a member's --pki directory.
 *
 * The pin is written after the CA files, so an interrupted call can be repeated. A lock on the
 * directory lets a command replace the pin while the server runs. Call these functions as the owner
 * of the directory. */
#ifndef MOAT_PKI_TRUST_INSTALL_H
#define MOAT_PKI_TRUST_INSTALL_H

#include "pki/trust/bundle.h"

/* Replace the CA files and the pin without any check, for a bundle that the operator approves. */
MUST_USE enum rc trust_install(const char *dir, const struct trust_bundle *b, struct err *err);

/* Like trust_check_next, with the directory's pin and CAs. */
MUST_USE enum rc trust_check_member(const char *dir, const struct trust_bundle *next,
                                    struct err *err);
/* Install `next` if trust_check_member returns RC_OK. The CA files are rewritten only if the
 * bundle's number rises, so files that were replaced by hand survive a recovery of the CA. */
MUST_USE enum rc trust_follow(const char *dir, const struct trust_bundle *next, struct err *err);

#endif
