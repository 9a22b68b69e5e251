/* join - `moat join` with a tunnel's token, and `moat tunnel remove`.
 *
 * The new key is saved before the token is used, and replaces an older key only after the hub has
 * enrolled it. Repeating the command therefore continues after any interruption. */
#ifndef MOAT_SETUP_TUNNEL_JOIN_H
#define MOAT_SETUP_TUNNEL_JOIN_H

#include "setup/tunnel/device.h"

struct tunnel_join_options {
    const char *to;      /* [HOST:]PORT of the local service, or NULL */
    struct texts listen; /* [ADDRESS:]PORT for the token's first addresses */
    struct slice key;    /* a private key that the token has already enrolled, or empty */
};

MUST_USE enum rc tunnel_join(struct setup *s, const struct tunnel_token *token,
                             const struct tunnel_join_options *opt);
/* Run only tunnel_join's checks. Returns its configuration's path and its local addresses. */
MUST_USE enum rc tunnel_check(struct setup *s, const struct tunnel_token *token,
                              const struct tunnel_join_options *opt, const char **config,
                              struct texts *listen);
/* Only enrol the key in a file, which is created if it is missing. */
MUST_USE enum rc tunnel_enrol(struct setup *s, const struct tunnel_token *token, const char *file);
/* Start the tunnel that has joined here, after applying --address. Returns RC_NOT_FOUND, without a
 * message, if none has. */
MUST_USE enum rc tunnel_join_again(struct setup *s);
MUST_USE enum rc tunnel_remove(struct setup *s, const char *name);

/* Print a warning if nothing listens at the address. */
void tunnel_warn_if_unserved(const char *address);

#endif
