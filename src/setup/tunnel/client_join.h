/* client_join - `moat join` with a token from `moat invite --ssh`: enrols an SSH key at the hub,
 * and then the user through the hub. The client directory has the key, and the tunnel of --listen
 * has a copy, because it may run as another account. */
#ifndef MOAT_SETUP_TUNNEL_CLIENT_JOIN_H
#define MOAT_SETUP_TUNNEL_CLIENT_JOIN_H

#include "setup/node/joining.h"
#include "setup/tunnel/join.h"

/* Like join_user. j->token is the parsed token->cluster. */
int client_join(struct joining *j, const struct tunnel_token *token, struct texts listen,
                const char *owner);
/* Like tunnel_join_again, but --address also applies to a client directory that uses a hub. */
MUST_USE enum rc client_join_again(struct setup *s);
/* Remove a client directory's tunnel, if it has one. */
MUST_USE enum rc client_remove_tunnel(struct setup *s, const struct profile *p);

#endif
