/* rights - the rights of a new invitation: they must be free, and the hub's own rules must allow
 * them, so that a token that is printed also works. Private to this folder. */
#ifndef MOAT_SETUP_TUNNEL_RIGHTS_H
#define MOAT_SETUP_TUNNEL_RIGHTS_H

#include "setup/tunnel/inviter.h"

/* Set the rights in v->record, the addresses in v->token.reach, and v->store.account. */
MUST_USE enum rc rights_assign(struct inviter *v, const struct inviter_terms *terms);
/* The first step of rights_assign, which also works before the hub's files are loaded. */
MUST_USE enum rc rights_take_terms(struct inviter *v, const struct inviter_terms *terms);

/* Return a random port that no common service and no outgoing connection uses. */
uint16_t rights_random_port(void);

#endif
