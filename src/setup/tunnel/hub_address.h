/* hub_address - the hub's address in a new invitation. The hub has one default address: the last
 * one that was given and that can lead to the hub. Private to this folder. */
#ifndef MOAT_SETUP_TUNNEL_HUB_ADDRESS_H
#define MOAT_SETUP_TUNNEL_HUB_ADDRESS_H

#include "setup/tunnel/inviter.h"

/* Check --address before the hub is started. */
MUST_USE enum rc hub_address_check(struct inviter *v, const struct inviter_terms *terms);
/* Set v->token.hub.address and v->new_default. The hub's files and host key must be loaded. */
MUST_USE enum rc hub_address_choose(struct inviter *v, const struct inviter_terms *terms);
/* Store v->new_default, if it is set. The records must be locked. */
MUST_USE enum rc hub_address_save(struct inviter *v);

#endif
