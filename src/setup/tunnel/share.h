/* share - `moat share`: a device offers its ports to guests, through a hub that sees only
 * ciphertext.
 *
 * The device runs an inner hub on loopback, and its tunnel makes that hub a tunnel endpoint of the
 * public one. A guest is enrolled at both. Only the inner hub grants access to the device's ports.
 */
#ifndef MOAT_SETUP_TUNNEL_SHARE_H
#define MOAT_SETUP_TUNNEL_SHARE_H

#include "setup/tunnel/inviter.h"

/* terms.name is the guest, and terms.reach has the shared ports. */
MUST_USE enum rc share_invite(struct setup *s, struct inviter_terms terms);
MUST_USE enum rc share_list(struct setup *s);
/* Takes effect even if the public hub cannot be reached. */
MUST_USE enum rc share_revoke(struct setup *s, const char *guest);

#endif
