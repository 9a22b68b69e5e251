/* client_invite - the hub's half of `moat invite --user NAME --ssh`.
 *
 * The cluster's invitation names the hub, and the hub's record names the invitation. A revocation
 * therefore finds the SSH key, and spares another key that has since taken its name. */
#ifndef MOAT_SETUP_TUNNEL_CLIENT_INVITE_H
#define MOAT_SETUP_TUNNEL_CLIENT_INVITE_H

#include "setup/attendant/attendant.h"
#include "setup/tunnel/inviter.h"

/* `hub` is a configuration file, a state directory, or NULL for the default hub. */
struct inviter client_inviter(struct setup *s, const char *hub);
/* Let a new invitation's client reach the members. Without a key file, i->token becomes a token for
 * both the hub and the cluster. */
MUST_USE enum rc client_invite(struct inviter *v, struct inviter_terms terms,
                               const struct attendant_options *ca, struct invitation *i);
/* Revoke a machine's or invitation's hub_key, or print the command. Returns an exit status. */
int client_revoke(const struct attendant_options *ca, const char *hub_key);

#endif
