/* exchange - logs in to a hub of a token, and sends one enrolment request. Only the token's host
 * key is trusted, and no known_hosts file or agent is used. */
#ifndef MOAT_SETUP_TUNNEL_EXCHANGE_H
#define MOAT_SETUP_TUNNEL_EXCHANGE_H

#include "setup/command/setup.h"
#include "setup/tunnel/token.h"
#include "ssh/enrol/request.h"

struct exchange {
    const char *config; /* the text of the tunnel's ssh_config, with the hub path */
    const struct token_hub *hub;
    const struct token_hub *jump;  /* the hub through which `hub` is reached, or NULL */
    const struct pki_key *signer;  /* logs in to `hub` */
    const struct pki_key *key;     /* is enrolled, and logs in to `jump`; may be NULL */
    struct enrol_request *request; /* NULL only tests the login */
    bool may_be_done;              /* set if the hub has, or may have, executed the request */
};

/* Returns RC_PERMISSION if the login is denied, RC_INVALID if the request is refused, and
 * RC_NOT_FOUND, without a message, if there was no such guest to revoke. */
MUST_USE enum rc exchange_run(struct setup *s, struct exchange *x);

#endif
